"""Write canonical rows in the formats of other tools."""

import contextlib
import itertools
import json
import math
import random
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, BinaryIO, Literal

from quorum.answers import cluster
from quorum.errors import InputError
from quorum.samples.by_problem import by_problem
from quorum.samples.fields.parse import shown
from quorum.samples.formats.sources import STDIN
from quorum.samples.output import NAMES, write_records, write_rows
from quorum.samples.rows import Row
from quorum.samples.write import atomic_file
from quorum.seeds import sample_seed


@dataclass(frozen=True)
class Exporter:
    """One output format.

    Attributes:
        description: description for help and documentation.
        write: writes rows to a file or folder, or to standard output for None, and returns the number of records.
    """

    description: str
    write: Callable[[Iterable[Row], Path | None], int]


def write_seed_files(rows: Iterable[Row], folder: Path | None) -> int:
    """Write NeMo-Skills' `output-rs<sample>.jsonl`: one file per sample index, with the same problem on each line i.

    Rows may come problem by problem or sample by sample, as long as every sample lists the problems in the same order.
    Memory holds only the problem ids.

    Raises:
        InputError: a sample lacks a problem or has it in another position, or the folder has files of other samples,
            which would be read as part of this run.
    """
    if folder is None or folder == STDIN:
        raise InputError("this format writes one file per sample and needs a folder. Name one with -o.")
    order: list[str] = []
    num_lines: dict[int, int] = {}
    files: dict[int, BinaryIO] = {}
    with contextlib.ExitStack() as stack:
        for row in rows:
            line = num_lines.get(row.sample, 0)
            if line == len(order):
                order.append(row.id)
            if order[line] != row.id:
                raise InputError(
                    f"problem {line + 1} of sample {row.sample} must be {shown(order[line])}, as in the other samples; "
                    f"got {shown(row.id)}. Every problem needs the same samples, in the same order."
                )
            if row.sample not in files:
                files[row.sample] = stack.enter_context(atomic_file(folder / _seed_file(row.sample)))
            num_lines[row.sample] = line + 1
            files[row.sample].write(row.model_dump_json(exclude_unset=True, exclude={"sample"}).encode() + b"\n")
        for sample, line in num_lines.items():
            if line < len(order):
                raise InputError(
                    f"only {line} of {len(order)} problems have sample {sample}; {shown(order[line])} is the first "
                    "without it. Sample the missing ones, or export fewer samples."
                )
        if stale := {file.name for file in seed_files(folder)} - {_seed_file(s) for s in num_lines}:
            raise InputError(f"{folder}: the folder has seed files of another run ({min(stale)}). Use another folder.")
    return sum(num_lines.values())


def seed_files(folder: Path) -> list[Path]:
    """The seed files in a folder; empty if the folder does not exist."""
    return sorted(folder.glob("output-rs*.jsonl"))


def _seed_file(sample: int) -> str:
    return f"output-rs{sample}.jsonl"


def write_lists(rows: Iterable[Row], path: Path | None) -> int:
    """Write `{id, problem, expected_answer, samples: [{text, ...}]}` per problem."""
    return write_records((_as_list(samples) for samples in _by_sample(rows, path)), path)


def _by_sample(rows: Iterable[Row], output: Path | None) -> Iterator[list[Row]]:
    """The rows of each problem, sorted by sample."""
    return (sorted(found, key=lambda row: row.sample) for found in by_problem(rows, output=output))


_PROBLEM_FIELDS = {"id", "problem", "expected_answer"}


def _as_list(rows: list[Row]) -> dict[str, Any]:
    samples = []
    for row in rows:
        fields = row.model_dump(exclude_unset=True, exclude={*_PROBLEM_FIELDS, "sample", "generation"})
        samples.append({"text": row.generation, **fields})
    return {**rows[0].model_dump(exclude_unset=True, include=_PROBLEM_FIELDS), "samples": samples}


EXPORTERS: dict[str, Exporter] = {
    "canonical": Exporter(f"Quorum's rows: {NAMES}", write_rows),
    "nemo-skills": Exporter("a folder of output-rs<sample>.jsonl", write_seed_files),
    "lists": Exporter("a line per problem with its samples in a list", write_lists),
}


Record = dict[str, Any]
Bounds = tuple[float, float]  # both count as inside
ANY: Bounds = (0, math.inf)
MAX_BARE = 80  # characters of a reply that may only state its answer
_PROMPT = re.compile(r"[\w.-]+-[0-9a-f]{8}")


@dataclass(frozen=True, slots=True, kw_only=True)
class TrainingOptions:
    """Which samples are used, and how their problem is asked.

    Attributes:
        per_problem: maximum number of records per problem; for `kto`, of correct and of incorrect ones.
        pick: incorrect samples to take first: those with the highest score, or without scores those with the most
            frequent answer ("hardest"), or any ("random").
        prefer: correct samples to take first: any, the shortest, or those with the highest score.
        length: of the samples that are used, in characters and with their reasoning.
        pass_rate: of the problems that are used: the share of all their samples that is correct.
        metadata: whether records also have the problem's id, its expected answer and the samples' scores.
        seed: of the random choices. Those of a problem depend only on the seed and its id.
        template: the user's message, with `{problem}` in place of the question, if `prompts` lacks the sample's.
        prompts: the message for each name in the `prompt` field of samples.
        render: makes the texts of prompt and reply from question, solution and reasoning, in a model's chat template.
            Without it, records hold messages.
        render_turn: the same for one turn of a sample that ran Python, from the messages before it and the tools.
        tools: those that such samples were offered.
    """

    per_problem: int = 4
    pick: Literal["hardest", "random"] = "hardest"
    prefer: Literal["random", "shortest", "best"] = "random"
    length: Bounds = ANY
    pass_rate: Bounds = ANY
    metadata: bool = False
    seed: int = 0
    template: str = "{problem}"
    prompts: Mapping[str, str] = field(default_factory=dict)
    render: Callable[[str, str, str | None], tuple[str, str]] | None = None
    render_turn: Callable[[list[Record], Record, list[Record] | None], tuple[str, str]] | None = None
    tools: list[Record] | None = None


@dataclass(frozen=True, slots=True)
class TrainingFormat:
    """The records of one trainer.

    Attributes:
        description: for help and documentation.
        records: the records for one problem, from its graded samples.
        missing: what the samples lack if there are no records at all.
    """

    description: str
    records: Callable[[Sequence[Row], TrainingOptions], Iterator[Record]]
    missing: str


def write_training_data(
    rows: Iterable[Row], path: Path | None, to: TrainingFormat, options: TrainingOptions
) -> tuple[int, int]:
    """Write training data as JSON Lines.

    Returns:
        The number of records, and of the problems that they come from.

    Raises:
        InputError: there is nothing to write, a problem has no text, or no sample has a score to prefer it by.
    """
    num_problems = 0

    def records() -> Iterator[Record]:
        nonlocal num_problems
        has_scores = False
        for samples in _by_sample(rows, path):
            has_scores = has_scores or any(_known_score(row) is not None for row in samples)
            found = list(to.records(samples, options)) if _is_within(_pass_rate(samples), options.pass_rate) else []
            num_problems += bool(found)
            yield from found
        # Raised here, so that the output does not appear.
        if num_problems == 0:
            limits = "" if options.length == options.pass_rate == ANY else " within --length and --pass-rate"
            raise InputError(f"there is nothing to export, because {to.missing}{limits}.")
        if options.prefer == "best" and not has_scores:
            raise InputError("--prefer best needs scores. Run `quorum score` first, or name their column with --score.")

    return write_records(records(), path), num_problems


def _pass_rate(rows: Sequence[Row]) -> float:
    """The share of correct samples. Failed requests say nothing about the problem."""
    grades = [row.symbolic_correct for row in rows if row.symbolic_correct is not None and row.finish_reason != "error"]
    return sum(grades) / len(grades) if grades else 0.0


def _is_within(value: float, bounds: Bounds) -> bool:
    return bounds[0] <= value <= bounds[1]


def _metadata(options: TrainingOptions, **samples: Row) -> Record:
    """What a record tells about its problem, and the score of each sample under the name that it is given here."""
    if not options.metadata:
        return {}
    first = next(iter(samples.values()))
    scores = {name: _known_score(row) for name, row in samples.items()}
    return {"id": first.id, "expected_answer": first.expected_answer, **scores}


def _preferences(rows: Sequence[Row], options: TrainingOptions) -> Iterator[Record]:
    chosen = itertools.cycle(_correct(rows, options))
    for good, bad in zip(chosen, _incorrect(rows, options)[: options.per_problem], strict=False):
        question = _question(rows, good, options)
        (prompt, better), (_, worse) = (_exchange(question, row, options) for row in (good, bad))
        metadata = _metadata(options, score_chosen=good, score_rejected=bad)
        yield {"prompt": prompt, "chosen": better, "rejected": worse, **metadata}


def _sft(rows: Sequence[Row], options: TrainingOptions) -> Iterator[Record]:
    for row in _correct(rows, options)[: options.per_problem]:
        question, turns = _question(rows, row, options), turns_of(row)
        metadata = _metadata(options, score=row)
        if not turns:
            prompt, completion = _exchange(question, row, options)
            yield {"prompt": prompt, "completion": completion, **metadata}
        # One record per turn, so that outputs stand only in prompts, and no trainer teaches the model to invent them.
        for place in (place for place, turn in enumerate(turns) if turn["role"] == "assistant"):
            before = [{"role": "user", "content": question}, *turns[:place]]
            yield _turn_record(before, turns[place], turns, options) | metadata


def _turn_record(before: list[Record], turn: Record, turns: Sequence[Record], options: TrainingOptions) -> Record:
    tools = options.tools if _calls_tools(turns) else None
    if options.render_turn is not None:
        return dict(zip(("prompt", "completion"), options.render_turn(before, turn, tools), strict=True))
    return {"prompt": before, "completion": [turn], **({"tools": tools} if tools else {})}


def _calls_tools(turns: Sequence[Record]) -> bool:
    return any("tool_calls" in turn or "<tool_call>" in turn["content"] for turn in turns)


def turns_of(sample: Row) -> list[Record]:
    """The messages of a sample that ran Python, as chat templates take them; empty for other samples."""
    turns = (sample.model_extra or {}).get("turns")
    with contextlib.suppress(ValueError, LookupError, TypeError, AttributeError):  # another tool's field of this name
        return [_for_templates(turn) for turn in (json.loads(turns) if isinstance(turns, str) else turns or ())]
    return []


def _for_templates(turn: Record) -> Record:
    """Reasoning moves into the text, and the arguments of calls become objects."""
    reasoning = next(filter(None, map(turn.get, ("reasoning_content", "reasoning", "thinking"))), None)
    message = {"role": turn["role"], "content": _thought(reasoning) + (turn["content"] or "")}
    functions = [call["function"] for call in turn.get("tool_calls") or ()]
    calls = [{"type": "function", "function": {**f, "arguments": json.loads(f["arguments"])}} for f in functions]
    return {**message, "tool_calls": calls} if calls else message


def _thought(reasoning: str | None) -> str:
    return f"<think>\n{reasoning}\n</think>\n\n" if reasoning else ""


def _kto(rows: Sequence[Row], options: TrainingOptions) -> Iterator[Record]:
    for label, found in ((True, _correct(rows, options)), (False, _incorrect(rows, options))):
        for row in found[: options.per_problem]:
            prompt, completion = _exchange(_question(rows, row, options), row, options)
            yield {"prompt": prompt, "completion": completion, "label": label, **_metadata(options, score=row)}


def _correct(rows: Sequence[Row], options: TrainingOptions) -> list[Row]:
    """The complete correct solutions with different texts, the preferred ones first."""
    found = (row for row in rows if row.symbolic_correct is True and row.finish_reason != "length")
    ordered = _shuffled(found, options)
    if options.prefer == "shortest":
        ordered.sort(key=lambda row: (_is_bare(row), _length(row)))
    elif options.prefer == "best":
        ordered.sort(key=_score, reverse=True)
    distinct: dict[tuple[str | None, str], Row] = {}
    for row in ordered:
        distinct.setdefault((reasoning_of(row), row.generation), row)
    return list(distinct.values())


def _length(row: Row) -> int:
    return len(reasoning_of(row) or "") + len(row.generation)


def _is_bare(row: Row) -> bool:
    """Whether a reply only states its answer. It is the shortest of all, and teaches a model to guess."""
    numbers = set(re.findall(r"\d+", row.generation)) - set(re.findall(r"\d+", row.predicted_answer or ""))
    return _length(row) <= MAX_BARE and not numbers


def _incorrect(rows: Sequence[Row], options: TrainingOptions) -> list[Row]:
    """An incorrect solution for each wrong answer, and one without an answer."""
    found = _shuffled((row for row in rows if row.symbolic_correct is False), options)
    answers: dict[int | None, list[Row]] = {}
    for row, label in zip(found, cluster([row.predicted_answer for row in found]), strict=True):
        answers.setdefault(label, []).append(row)
    if options.pick == "random":
        return [samples[0] for samples in answers.values()]
    hardest = [(max(samples, key=_score), len(samples)) for samples in answers.values()]
    hardest.sort(key=lambda item: (_score(item[0]), item[0].predicted_answer is not None, item[1]), reverse=True)
    return [row for row, _ in hardest]


def _shuffled(rows: Iterable[Row], options: TrainingOptions) -> list[Row]:
    """The rows that have a solution of an allowed length, in random order."""
    found = [row for row in rows if row.generation.strip() and row.finish_reason != "error"]
    found = [row for row in found if _is_within(_length(row), options.length)]
    if found:
        random.Random(sample_seed(options.seed, found[0].id, 0)).shuffle(found)
    return found


def _score(row: Row) -> float:
    score = _known_score(row)
    return -1.0 if score is None else score


def _known_score(row: Row) -> float | None:
    return None if row.has_nan_score else row.reward_model_score


def _question(rows: Sequence[Row], sample: Row, options: TrainingOptions) -> str:
    """The user's message that a sample answered."""
    text = next((row.problem for row in rows if row.problem), None)
    if text is None:
        raise InputError(f"problem {shown(rows[0].id)} has no text. Add `problem` to its rows.")
    template = options.prompts.get(prompt_of(sample) or "", options.template)
    return template.replace("{problem}", text)


def prompt_of(sample: Row) -> str | None:
    """The name and hash of the prompt that a sample was drawn with, as `quorum sample` writes them."""
    prompt = (sample.model_extra or {}).get("prompt")
    return prompt if isinstance(prompt, str) and _PROMPT.fullmatch(prompt) else None


def reasoning_of(sample: Row) -> str | None:
    """What the model thought before it wrote the solution."""
    reasoning = (sample.model_extra or {}).get("reasoning")
    return reasoning if isinstance(reasoning, str) and reasoning else None


def _exchange(question: str, row: Row, options: TrainingOptions) -> tuple[object, object]:
    """The prompt and the reply. In messages, reasoning comes first, in the tags that most reasoning models write."""
    reasoning = reasoning_of(row)
    if options.render is not None:
        return options.render(question, row.generation, reasoning)
    reply = turns_of(row) or [{"role": "assistant", "content": _thought(reasoning) + row.generation}]
    return [{"role": "user", "content": question}], reply


TRAINING_FORMATS = {
    "preferences": TrainingFormat(
        "{prompt, chosen, rejected} for DPOTrainer",
        _preferences,
        "no problem has both a correct and an incorrect sample",
    ),
    "sft": TrainingFormat("{prompt, completion} of correct samples for SFTTrainer", _sft, "no sample is correct"),
    "kto": TrainingFormat("{prompt, completion, label} for KTOTrainer", _kto, "no sample has a solution"),
}
