"""Extract answers from solutions and compare them.

`reading.py` reads samples, and decides which were cut off. `finding/` finds the answer in a text, `parsing/` turns it
into a tree, and `comparing/` gives equal answers the same key.
"""

from quorum.answers.comparing.asked import as_asked
from quorum.answers.comparing.choices import has_choices
from quorum.answers.comparing.equivalence import Grade, Grouping, cluster, grade, group, is_correct, is_settled
from quorum.answers.extract import extract_answer
from quorum.answers.policy import Policy
from quorum.answers.reading import Reading, read_sample, read_samples, settle

__all__ = [
    "Grade",
    "Grouping",
    "Policy",
    "Reading",
    "as_asked",
    "cluster",
    "extract_answer",
    "grade",
    "group",
    "has_choices",
    "is_correct",
    "is_settled",
    "read_sample",
    "read_samples",
    "settle",
]
