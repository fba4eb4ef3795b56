"""Moved to lab.studies.questions."""

from lab.studies.questions import DATA as DATA
from lab.studies.questions import problems as problems
