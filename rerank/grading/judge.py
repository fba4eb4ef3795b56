"""Ask a model whether answers that Quorum cannot compare equal the expected answer."""

import contextlib
import hashlib
import json
import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from quorum.answers import Grouping, as_asked, is_settled
from quorum.answers.comparing.asked import as_graded
from quorum.answers.comparing.copies import COPY
from quorum.answers.policy import Policy
from quorum.errors import InputError, QuorumError
from quorum.models import Request, Sampler, SamplingParams
from quorum.reranking.grading.collect import ProblemRows
from quorum.samples.fields.parse import shown

PROMPT = """\
Compare two answers to a math problem.

Problem: {problem}

Expected answer: {expected}

Answer to check: {answer}

Do both answers mean the same? Reply with one word: yes or no."""
_FIRST_WORD = re.compile(r"\W*(yes|no)\b", re.IGNORECASE)
_CONCLUDED = re.compile(r"(?:[\n:.{]|\b(?:is|so|thus|therefore|hence)\b)\W{0,9}(yes|no)\W*\Z", re.IGNORECASE)
_WORD = re.compile(r"\b(yes|no)\b", re.IGNORECASE)
_PER_CALL = 64  # questions; their replies are then saved


@dataclass(frozen=True, slots=True)
class JudgedPair:
    """Whether an answer to a problem equals the expected one."""

    problem: str
    expected: str
    answer: str

    @property
    def prompt(self) -> str:
        """The text that the judge replies to."""
        parts = re.split(r"\{(\w+)\}", PROMPT)
        return "".join(getattr(self, part) if i % 2 else part for i, part in enumerate(parts))


@dataclass(frozen=True, slots=True)
class JudgedAnswers:
    """What a judge decided.

    Attributes:
        judge: name of the model.
        num_samples: samples that it graded.
        num_accepted: those that it graded correct.
        num_answers: distinct answers among them.
        num_unclear: distinct answers on which its reply was neither yes nor no. They count as wrong.
    """

    judge: str
    num_samples: int
    num_accepted: int
    num_answers: int
    num_unclear: int


class Judge:
    """A model that compares answers, each pair once.

    Args:
        sampler: the model.
        cache: a JSON Lines file with its replies, which later runs reuse.
    """

    def __init__(self, sampler: Sampler, *, cache: Path) -> None:
        self._sampler = sampler
        self._cache = cache

    @property
    def name(self) -> str:
        return self._sampler.name

    def accepts(self, questions: Sequence[JudgedPair]) -> list[bool | None]:
        """Whether each answer equals the expected one; None if the model's reply is neither yes nor no.

        Raises:
            QuorumError: the model cannot be reached, or a reply failed.
            InputError: no reply is yes or no.
        """
        known = self._known()
        keys = [self._key(question) for question in questions]
        new = list({key: question for key, question in zip(keys, questions, strict=True) if key not in known}.items())
        replies: list[str] = []
        for start in range(0, len(new), _PER_CALL):
            batch = new[start : start + _PER_CALL]
            texts = self._ask([question for _, question in batch])
            replies += texts
            found = {key: verdict(text) for (key, _), text in zip(batch, texts, strict=True)}
            if any(answer is not None for answer in found.values()):
                self._save(found)
            known |= found
        if replies and all(verdict(reply) is None for reply in replies):
            raise InputError(
                f"the judge {self.name} replies neither yes nor no, but {shown(replies[0])}. Use a model that follows "
                "instructions."
            )
        return [known[key] for key in keys]

    def _ask(self, questions: Sequence[JudgedPair]) -> list[str]:
        requests = [Request(question.prompt, (0,)) for question in questions]
        replies = [""] * len(requests)
        for completion in self._sampler.sample(requests, SamplingParams(temperature=0.0)):
            if completion.finish_reason == "error":
                raise QuorumError(f"the judge {self.name} failed: {completion.error}")
            replies[completion.request] = completion.text
        return replies

    def _key(self, question: JudgedPair) -> str:
        return hashlib.sha256(json.dumps([self.name, question.prompt]).encode()).hexdigest()

    def _known(self) -> dict[str, bool | None]:
        return dict(_saved(self._cache)) if self._cache.is_file() else {}

    def _save(self, found: dict[str, bool | None]) -> None:
        # The line break comes first, so that a line that was cut off does not spoil the next one.
        lines = "".join("\n" + json.dumps({"question": key, "same": same}) for key, same in found.items())
        with contextlib.suppress(OSError):  # without a writable home folder, the next run asks again
            self._cache.parent.mkdir(parents=True, exist_ok=True)
            with self._cache.open("a", encoding="utf-8") as file:
                file.write(lines)


def judge_answers(
    problems: Sequence[ProblemRows], groupings: Sequence[Grouping], *, judge: Judge | None, policy: Policy
) -> tuple[list[dict[int, bool]], JudgedAnswers | None]:
    """Ask about every cluster whose comparison with the expected answer is not settled, once per cluster.

    Returns:
        For each problem, the verdict on these clusters; and a summary, None without a judge.
    """
    verdicts: list[dict[int, bool]] = [{} for _ in problems]
    if judge is None:
        return verdicts, None
    open_clusters = [
        (index, label, question)
        for index, (problem, grouping) in enumerate(zip(problems, groupings, strict=True))
        for label, question in _open_questions(problem, grouping, policy).items()
    ]
    replies = judge.accepts([question for _, _, question in open_clusters])
    num_samples = num_accepted = 0
    for (index, label, _), accepts in zip(open_clusters, replies, strict=True):
        verdicts[index][label] = accepts is True
        size = groupings[index].labels.count(label)
        num_samples += size
        num_accepted += size * (accepts is True)
    return verdicts, JudgedAnswers(judge.name, num_samples, num_accepted, len(replies), replies.count(None))


def _open_questions(problem: ProblemRows, grouping: Grouping, policy: Policy) -> dict[int, JudgedPair]:
    questions: dict[int, JudgedPair] = {}
    if problem.expected is None:
        return questions
    expected = as_asked(problem.expected, problem.text, expected=problem.expected)
    for answer, label in zip(problem.answers, grouping.labels, strict=True):
        if answer is None or label is None or label == grouping.correct or label in questions:
            continue
        asked = as_graded(answer, problem.text, problem.expected)
        if asked != COPY and not is_settled(candidate=asked, expected=expected, policy=policy):
            questions[label] = JudgedPair(problem.text, problem.expected, answer)
    return questions


def default_cache() -> Path:
    """The file that keeps the replies of judges."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "quorum" / "judge.jsonl"


def verdict(reply: str) -> bool | None:
    """Read a reply: the yes or no that it ends with, or else its first word, or the only one of the two in it."""
    first = _CONCLUDED.search(reply[-200:]) or _FIRST_WORD.match(reply)
    words = {first[1].lower()} if first else {word.lower() for word in _WORD.findall(reply)}
    return words == {"yes"} if len(words) == 1 else None


def _saved(path: Path) -> Iterator[tuple[str, bool | None]]:
    """The replies in a cache, without lines that were cut off when a run was killed."""
    for line in path.read_text(encoding="utf-8", errors="replace").splitlines():
        with contextlib.suppress(ValueError, KeyError, TypeError):
            record = json.loads(line)
            yield record["question"], record["same"]
