"""The problems of `--references`, and the rules that find the one which a prompt asks."""

import re
import sqlite3
import unicodedata
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice

from quorum.answers import cluster, has_choices, is_correct
from quorum.answers.extract import extract_answer
from quorum.errors import QuorumError
from quorum.types import Problem

BY_QUESTION, BY_ID = "by the question", "by id"
PREFIX = 3  # tokens by which questions are looked up inside a prompt
_TOKEN = re.compile(r"[A-Za-z]+|\d+(?:[.,]\d+)*|\S")
_OPERATORS = frozenset("+-*/^×÷")
_LAYOUT = re.compile(r"\\(?:left|right|displaystyle|text|mathrm|quad)(?![a-z])|\\[()\[\],;!]|\\[dt](?=frac)")
_PUNCTUATION = frozenset('$\\{}.,:;?"`~。、\uff0c\uff1f\uff1a')
_PLAIN_SIGNS = str.maketrans("\u2018\u2019\u201c\u201d\u2212\u2013\u2014", "''\"\"---", "\u00ad\u200b\ufeff")
_QUESTION_LABEL = re.compile(r"\W*(?:Q|Question|Problem)\W*:\W*", re.IGNORECASE)

Tokens = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Match:
    """What the references say about one problem.

    Attributes:
        answer, way: the expected answer, and BY_QUESTION or BY_ID; None if there is no match.
        question: as the references ask it, if the samples lack it or its choices.
        conflict: different answers that the references give to its question.
        other_question: what the references ask under its id, if that is something else.
    """

    answer: str | None = None
    way: str | None = None
    question: str = ""
    conflict: tuple[str, ...] = ()
    other_question: str = ""


class References:
    """Expected answers by question and by id. Spaces and line breaks in a question do not count.

    The problems are in a temporary SQLite file, so that a training set of any size takes little memory. Close it in
    the end.
    """

    def __init__(self, problems: Iterable[Problem]) -> None:
        self._db = sqlite3.connect("", check_same_thread=False)  # a pool may draw the rows in its own thread
        try:
            self._db.execute("CREATE TABLE problems (id, answer, question, whole, prefix, length)")
            self._db.executemany("INSERT INTO problems VALUES (?, ?, ?, ?, ?, ?)", _entries(problems))
            for name, columns in (("ids", "id"), ("questions", "whole"), ("prefixes", "prefix, length")):
                self._db.execute(f"CREATE INDEX {name} ON problems ({columns})")
        except BaseException as error:
            self.close()
            if isinstance(error, sqlite3.OperationalError):
                raise QuorumError(f"cannot index the references: {error}. Set TMPDIR to a folder with room.") from error
            raise

    def close(self) -> None:
        self._db.close()

    @property
    def has_questions(self) -> bool:
        return self._db.execute("SELECT 1 FROM problems WHERE whole IS NOT NULL").fetchone() is not None

    def conflicting_id(self) -> tuple[str, list[str]] | None:
        """An id that has different answers, with these."""
        repeated = self._db.execute("SELECT id FROM problems GROUP BY id HAVING COUNT(DISTINCT answer) > 1")
        for (problem_id,) in repeated:
            answers = self._answers("id", problem_id)
            if len(answers) > 1:
                return problem_id, answers
        return None

    def find(self, problem_id: str, prompt: str) -> Match:
        """Look a problem up by its question, and else by its id.

        Unrelated files share ids such as 0, 1, 2. So where both sides have a question, an id counts only if they agree.
        """
        prompt = _normalized(prompt)
        tokens = _tokens(prompt)
        answers = self._answers("whole", hash(tokens)) or self._inside(tokens, prompt)
        if len(answers) == 1:
            return Match(answers[0], BY_QUESTION)
        query = "SELECT question, answer FROM problems WHERE id = ? ORDER BY rowid"
        question, answer = self._db.execute(query, [_plain_id(problem_id)]).fetchone() or ("", None)
        if answer is not None and (not tokens or _adds_choices(_normalized(question), prompt)):
            return Match(answer, BY_ID, question)
        if answer is not None and (not question or _asks(prompt, _normalized(question), answer)):
            return Match(answer, BY_ID)
        return Match(conflict=tuple(answers), other_question=question)

    def _answers(self, column: str, value: str | int) -> list[str]:
        """The answers of the problems with a value in a column. Of equal ones, such as 7 and 7.0, the first."""
        rows = self._db.execute(f"SELECT answer FROM problems WHERE {column} = ? ORDER BY rowid", [value])
        answers = list(dict.fromkeys(answer for (answer,) in rows))
        if len(answers) < 2:
            return answers
        first: dict[int | None, str] = {}
        for label, answer in zip(cluster(answers), answers, strict=True):
            first.setdefault(label, answer)
        return list(first.values())

    def _inside(self, tokens: Tokens, prompt: str) -> list[str]:
        """The answers to the last question in a prompt, unless that is a worked example."""
        spans = [
            (start, start + length)
            for start in range(len(tokens))
            for length in self._lengths(tokens[start : start + PREFIX], len(tokens) - start)
        ]
        for start, end in sorted(spans, key=lambda span: (-span[1], span[0])):
            answers = self._answers("whole", hash(tokens[start:end]))
            if answers and _stands_alone(tokens, start, end):
                places = list(islice(_TOKEN.finditer(prompt), start, end))
                before, after = prompt[: places[0].start()], prompt[places[-1].end() :]
                return [] if _is_example(before, after, answers) else answers
        return []

    def _lengths(self, prefix: Tokens, longest: int) -> Iterator[int]:
        """The different lengths of the questions that start with some tokens."""
        query = "SELECT MIN(length) FROM problems WHERE prefix = ? AND length > ?"
        length = 0
        while True:
            (length,) = self._db.execute(query, [hash(prefix), length]).fetchone()
            if length is None or length > longest:
                return
            yield length


def _entries(problems: Iterable[Problem]) -> Iterator[tuple[str | int | None, ...]]:
    """The rows of the table. Hashes have 64 bits, and are only compared within this process."""
    for problem in problems:
        if problem.expected_answer is None:
            continue
        question = problem.text.strip()
        tokens = _tokens(_normalized(question))
        keys = (hash(tokens), hash(tokens[:PREFIX])) if tokens else (None, None)
        yield _plain_id(problem.id), problem.expected_answer, question, *keys, len(tokens)


def _plain_id(problem_id: str) -> str:
    """pandas saves 3 as 3.0 if its column has an empty cell."""
    whole = problem_id.removesuffix(".0")
    return whole if whole.isdigit() else problem_id


def _normalized(text: str) -> str:
    """Undo what editors do to a text: accents as characters of their own, curly quotes, dashes, invisible marks."""
    return text if text.isascii() else unicodedata.normalize("NFC", text).translate(_PLAIN_SIGNS)


def _tokens(text: str) -> Tokens:
    return tuple(_TOKEN.findall(text))


def _stands_alone(tokens: Tokens, start: int, end: int) -> bool:
    """`2 + 3` is not the question of `2 + 3 + 4`."""
    edges = ((tokens[start], tokens[max(start - 1, 0) : start]), (tokens[end - 1], tokens[end : end + 1]))
    return not any(own[0].isdigit() and _OPERATORS.intersection(beside) for own, beside in edges)


def _is_example(before: str, after: str, answers: Sequence[str]) -> bool:
    """Whether the question between two texts is a worked example.

    It is if its label, such as `Q:`, starts a later line again, or if the prompt states its answer and goes on. An
    answer on the question's own line does not count, because instructions there show the form of an answer.
    """
    label = before.rpartition("\n")[2].strip()
    lines = after.splitlines()[1:]
    if _QUESTION_LABEL.fullmatch(label) and any(line.lstrip().startswith(label) for line in lines):
        return True
    stated = (extract_answer(line, last_number=False) for line in lines[:-1])
    return any(is_correct(found, problem="", expected=answer) for found in stated if found for answer in answers)


def _adds_choices(question: str, prompt: str) -> bool:
    return question.startswith(prompt.strip()) and has_choices(question) and not has_choices(prompt)


def _asks(prompt: str, question: str, answer: str) -> bool:
    """Whether a prompt asks a question: it has the same words, numbers and operators in the same order.

    Capitals, punctuation and the layout of formulas may differ, and either side may add instructions.
    """
    asked, known = _words(prompt), _words(question)
    if not asked or not known:
        return False
    if len(asked) < len(known):
        lost_numbers = {word for word in known if word[0].isdigit()} - set(asked)
        return not lost_numbers and _position(asked, known) is not None
    start = _position(known, asked)
    if start is None:
        return False
    before, after = _around(prompt, start, start + len(known))
    return not _is_example(before, after, [answer])


def _words(text: str) -> Tokens:
    return tuple(word for word, _, _ in _placed_words(text))


def _placed_words(text: str) -> Iterator[tuple[str, int, int]]:
    """The tokens that carry meaning, in one spelling, each with its start and end in the text."""
    plain = _LAYOUT.sub(lambda layout: " " * len(layout[0]), text)
    for token in _TOKEN.finditer(plain):
        if token[0] not in _PUNCTUATION:
            yield token[0].casefold(), token.start(), token.end()


def _position(part: Tokens, whole: Tokens) -> int | None:
    """Where some words last stand alone among others."""
    for start in reversed(range(len(whole) - len(part) + 1)):
        end = start + len(part)
        if whole[start] == part[0] and whole[start:end] == part and _stands_alone(whole, start, end):
            return start
    return None


def _around(text: str, start: int, end: int) -> tuple[str, str]:
    """The text before and after a range of its words."""
    words = list(islice(_placed_words(text), start, end))
    return text[: words[0][1]], text[words[-1][2] :]
