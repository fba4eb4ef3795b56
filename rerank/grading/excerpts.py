"""What a reranker reads of a solution: all of a short one, and the end of a long one.

An excerpt has a bounded size, so the time and memory of a reranker do not grow with the length of the solutions.
"""

import hashlib
import heapq
import zlib
from collections import Counter
from dataclasses import dataclass, field

from quorum.arithmetic.claims import claims

MAX_WHOLE = 4_000  # characters of a solution that is read whole
END = 400  # characters that are read of a longer one
STYLE = 4_000  # last characters in which hesitations are counted
LOOP = 1_000  # last characters that are tested for repetition
HESITATIONS = ("wait", "however", "but ", "alternatively", "hmm", "maybe", "perhaps", "actually", "mistake", "guess")

QUICK_CHARS = 6_000_000  # the budget of a report or a plan: a few seconds of reading
TRAINING_CHARS = 100_000_000
SAMPLE_COST = 100  # of a sample beside its text, in characters
MIN_PROBLEMS = 100  # that are kept beyond the budget, if they cost at most MAX_EXCESS more
MAX_EXCESS = 20_000_000
ALWAYS_KEPT = 30  # problems


@dataclass(frozen=True, slots=True)
class Excerpt:
    """A solution with its reasoning.

    Attributes:
        text: the whole solution, or its last lines.
        num_chars: the length of the whole solution.
        num_hesitations: words such as "wait" near its end.
        repetition: how well its end compresses, from 0 to nearly 1 for a model that is stuck in a loop.
        num_reasoning_chars: how much of `text` came from a separate field of reasoning, if `text` is whole.
    """

    text: str = ""
    num_chars: int = 0
    num_hesitations: int = 0
    repetition: float = 0.0
    num_reasoning_chars: int = 0
    _marks: dict[str, list[tuple[int, int, bool]]] = field(default_factory=dict, init=False, compare=False, repr=False)

    def marks(self, problem: str) -> list[tuple[int, int, bool]]:
        """The `claims` of the text. They are kept, so that all parts of a report share one reading."""
        if problem not in self._marks:
            self._marks[problem] = claims(self.text, problem)
        return self._marks[problem]


def excerpt_of(generation: str, reasoning: str = "", *, max_whole: int = MAX_WHOLE) -> Excerpt:
    """The excerpt of a solution. Reasoning counts the same in a field of its own as at the start of the text."""
    num_chars = len(reasoning) + len(generation)
    if not num_chars:
        return Excerpt()
    size = max(max_whole, STYLE)
    text = f"{reasoning[-size:]}\n{generation[-size:]}" if reasoning else generation[-size:]
    style, loop = text[-STYLE:].lower(), text[-LOOP:].encode("utf-8", "replace")
    return Excerpt(
        text=text if num_chars <= max_whole else _last_lines(text),
        num_chars=num_chars,
        num_hesitations=sum(map(style.count, HESITATIONS)),
        repetition=max(0.0, 1 - len(zlib.compress(loop, 1)) / (len(loop) + 20)),
        num_reasoning_chars=len(reasoning),
    )


def _last_lines(text: str) -> str:
    """The end of a text, from the start of a line or sentence: `2 + 3 = 15` must not be cut out of `12 + 3 = 15`."""
    end = text.rstrip()[-END:]
    for mark in ("\n", ". ", " "):
        if rest := end.partition(mark)[2]:
            return rest
    return end


class Excerpts:
    """Collects the excerpts of as many whole problems as fit into a budget.

    Those with the lowest hash of their id are kept, so they are a random sample that does not depend on the order of
    the rows.

    Args:
        max_chars: the budget; 0 keeps nothing.
    """

    def __init__(self, max_chars: int) -> None:
        self.by_problem: dict[str, dict[int, Excerpt]] = {}
        self._is_on = max_chars > 0
        self._chars_left = max_chars
        self._costs = Counter[str]()
        self._kept: list[tuple[int, str]] = []  # a heap, with the highest hash first
        self._lowest_dropped = 2**64

    def add(self, problem_id: str, sample: int, generation: str, reasoning: str) -> None:
        if not self._is_on:
            return
        if problem_id not in self.by_problem:
            key = int.from_bytes(hashlib.blake2b(problem_id.encode("utf-8", "replace"), digest_size=8).digest())
            if key >= self._lowest_dropped:
                return
            heapq.heappush(self._kept, (-key, problem_id))
            self.by_problem[problem_id] = {}
        excerpt = self.by_problem[problem_id][sample] = excerpt_of(generation, reasoning)
        self._costs[problem_id] += SAMPLE_COST + len(excerpt.text)
        self._chars_left -= SAMPLE_COST + len(excerpt.text)
        while self._chars_left < 0 and len(self._kept) > (
            MIN_PROBLEMS if self._chars_left > -MAX_EXCESS else ALWAYS_KEPT
        ):
            negated, dropped = heapq.heappop(self._kept)
            self._lowest_dropped = -negated
            self._chars_left += self._costs.pop(dropped)
            del self.by_problem[dropped]
