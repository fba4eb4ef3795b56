"""Extract answers from solutions and compare them.

`reading.py` reads samples: it skips their reasoning (`thinking.py`) and decides which were cut off (`endings.py`).
`marks.py` finds the final answer: the last box or tag (`boxes.py`) or statement (`statements.py`), or else a value in
the text's conclusion (`conclusion.py`, `numbers.py`).

`asked.py` and `choices.py` read an answer as its problem asks, and `equivalence.py` compares canonical keys. An answer
is cleaned (`cleaning.py`, `names.py`), parsed (`lexer.py`, `words.py`, `parser.py`) and evaluated (`numeric.py`,
`exact.py`); `keys.py` turns the result into a key.
"""

from quorum.answers.asked import as_asked
from quorum.answers.choices import has_choices
from quorum.answers.equivalence import Grade, Grouping, cluster, grade, group, is_correct, is_settled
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
