"""Generated word problems, with solutions.

Start with `story.py`.
"""

from quorum.problems.arith.story import SPLITS, STYLES, Split, Style, arith_problem, arith_problems

__all__ = ["SPLITS", "STYLES", "Split", "Style", "arith_problem", "arith_problems"]
