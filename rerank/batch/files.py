"""Rerank any number of rows: for each problem, the answer that a strategy selects."""

import contextlib
import itertools
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from quorum.errors import QuorumError
from quorum.models.model_folder import content_digest
from quorum.reranking.batch.paid_calls import PaidCalls
from quorum.reranking.batch.rows import (
    RerankOptions,
    RerankSummary,
    check_outcome,
    select_answers,
    total,
    validate_options,
)
from quorum.runs.batches import Backend
from quorum.runs.outputs import SETTINGS
from quorum.runs.resuming import json_hash, locked, read_record, write_record
from quorum.runs.shards import MANIFEST, ShardedFile, Shards
from quorum.samples import ReadCounts, ReadOptions
from quorum.samples.buckets import Buckets, Placed, merged, read_bucket, read_first, spread_rows
from quorum.samples.output import write_table
from quorum.samples.read import distinct_rows
from quorum.samples.write import UNFINISHED, atomic_file
from quorum.terminal import say

MODEL_BUCKETS = 128  # at least, if a model scores the rows, so that an interruption loses little


def rerank_file(
    rows: Iterator[Placed],
    output: Path,
    options: RerankOptions,
    *,
    sources: Sequence[Path],
    read_options: ReadOptions,
    counts: ReadCounts,
    settings: Mapping[str, Any],
    backend: contextlib.AbstractContextManager[Backend],
    workers: int | None = None,
    overwrite: bool = False,
) -> RerankSummary:
    """Write the selected answer to each problem as a line of JSON.

    Memory use does not grow with the number of rows. After a crash, calling it again resumes with the missing buckets
    and writes the same bytes. It also retries the problems on which the evaluator failed.

    Args:
        rows: each with its file and line.
        output: its name decides the format; see `quorum.samples.output`.
        options: how to choose.
        sources: the files that the rows come from.
        read_options: what to do with bad rows.
        counts: updated by `rows`.
        settings: everything that affects `rows`. A run with other settings cannot be resumed.
        backend: where buckets are processed; only entered if the rows do not fit into memory.
        workers: number of processes if the rows fit into memory; None for one per core.
        overwrite: start again instead of resuming.

    Raises:
        InputError: see `grade_rows` and `check_outcome`.
        QuorumError: a bucket killed its workers.
    """
    first, is_all = read_first(rows)
    options = validate_options(options, (row for row, _ in first))
    if not is_all or options.evaluator is not None:  # a model takes long even for few rows
        options = options if overwrite else _resumed(options, output)
        all_settings = {**settings, **_as_settings(options)}
        all_settings["reranker"] = None if options.reranker is None else options.reranker.as_record()
        defaults = {**_as_settings(RerankOptions()), "options": asdict(ReadOptions())}
        if not overwrite and (finished := _finished(output, all_settings)) is not None:
            say(f"{output}: already complete. Use --overwrite to ask the evaluator again.")
            return finished
        with (
            backend as run,
            ShardedFile(output, all_settings, defaults=defaults, overwrite=overwrite, keeps_settings=False) as file,
        ):
            placed = itertools.chain(first, rows)
            fewest = 1 if options.evaluator is None else MODEL_BUCKETS
            folder = file.shards.folder
            buckets = spread_rows(placed, sources, folder, options=read_options, counts=counts, fewest=fewest)
            first.clear()
            summary = _rerank_buckets(file, output, buckets, options, read_options, run)
        if summary.num_scored and not summary.num_unscored and options.evaluator is not None:
            record = {"run": _run_hash(output, all_settings), "summary": asdict(summary)}
            write_record(output.with_name(output.name + SETTINGS), record)
        return summary
    folder = Path(f"{output.resolve()}{UNFINISHED}")  # of a run with a model, which may still be going on
    with locked(folder, output=output) if folder.is_dir() else contextlib.nullcontext(), atomic_file(output) as lines:
        distinct = distinct_rows(first, options=read_options, counts=counts)
        summary, selected = select_answers(distinct, options, workers=workers)
        check_outcome(options, summary)
        write_table(selected, lines, name=output)
    return replace(summary, counts=counts)


def _as_settings(options: RerankOptions) -> dict[str, Any]:
    """Runs of versions without a tolerance must keep their settings, or their calls would be paid again."""
    settings = asdict(replace(options, evaluator=None, calibrations=None))
    if options.policy.tolerance is None:
        del settings["policy"]["tolerance"]
    return settings


def _finished(output: Path, settings: Mapping[str, Any]) -> RerankSummary | None:
    """The summary of the run with a model that has written this very output, if it had the same settings."""
    record = read_record(output.with_name(output.name + SETTINGS)) if output.is_file() else None
    if record is None or record.get("run") != _run_hash(output, settings) or record["summary"].get("num_unscored"):
        return None
    return _summary(record["summary"])


def _run_hash(output: Path, settings: Mapping[str, Any]) -> str:
    """Version 0.4 had no `recalculate`, and its finished runs must keep their hash."""
    kept = {name: value for name, value in settings.items() if name != "recalculate" or value}
    return json_hash([kept, content_digest(output)])


def _summary(fields: Mapping[str, Any]) -> RerankSummary:
    return RerankSummary(**{**fields, "counts": ReadCounts(**fields["counts"])})


def _resumed(options: RerankOptions, output: Path) -> RerankOptions:
    """The options, with the strategy of an unfinished run from before rerankers, when the vote was the default."""
    record = read_record(output.with_name(output.name + UNFINISHED) / MANIFEST)
    if record is None or "reranker" in record or options.strategy is not None:
        return options
    return replace(options, strategy=record.get("strategy"))


@dataclass(frozen=True, slots=True)
class BucketTask:
    """A bucket to rerank.

    Attributes:
        path: the bucket.
        shard: name of the output shard.
        greedy_votes: treat greedy samples like all others.
    """

    path: Path
    shard: str
    greedy_votes: bool = False


@dataclass(frozen=True, slots=True)
class RerankBucket:
    """Reranks a bucket and writes a shard.

    Its first line is a summary. Each of the others has the number of a problem's first row, and the selected answer.
    """

    shards: Shards
    sources: tuple[Path, ...]
    options: RerankOptions
    read_options: ReadOptions

    def __call__(self, task: BucketTask) -> None:
        counts, numbers = ReadCounts(), dict[str, int]()
        placed = _noting_numbers(read_bucket(task.path, self.sources), numbers)
        rows = distinct_rows(placed, options=self.read_options, counts=counts)
        if task.greedy_votes:
            rows = (row.model_copy(update={"temperature": None}) for row in rows)
        summary, lines = RerankSummary(), list[str]()
        if task.path.stat().st_size:
            paid = None if self.options.evaluator is None else PaidCalls(self.shards.journal(task.path.name).path)
            summary, lines = select_answers(rows, self.options, workers=1, paid=paid)
        selected = [f"{number} {line}" for number, line in zip(numbers.values(), lines, strict=True)]
        self.shards.write(task.shard, [json.dumps(asdict(replace(summary, counts=counts))), *selected])

    def read_summary(self, name: str) -> RerankSummary | None:
        """The first line of a shard; None if the shard is missing or was written by an earlier version."""
        try:
            with (self.shards.folder / name).open("rb") as shard:
                fields = json.loads(shard.readline())
            fields["caveats"]  # missing in an earlier version's
            return _summary(fields)
        except FileNotFoundError, ValueError, KeyError, TypeError:
            return None


def _rerank_buckets(
    file: ShardedFile,
    output: Path,
    buckets: Buckets,
    options: RerankOptions,
    read_options: ReadOptions,
    backend: Backend,
) -> RerankSummary:
    work, paths = RerankBucket(file.shards, buckets.sources, options, read_options), buckets.paths
    tasks = [BucketTask(path, file.shards.name([i, len(paths)])) for i, path in enumerate(paths)]
    for shard in file.shards.folder.glob("*.jsonl"):
        if (earlier := work.read_summary(shard.name)) is not None and earlier.num_unscored:
            shard.unlink()  # its journal stays
    summaries = _run(work, tasks, backend)
    if sum(s.num_greedy for s in summaries) < sum(s.num_problems for s in summaries):
        # Some problems have no greedy sample, so greedy samples vote, even in buckets where every problem has one.
        tasks = [
            BucketTask(task.path, file.shards.name([i, len(paths), "greedy"]), greedy_votes=True)
            if 0 < summary.num_problems == summary.num_greedy
            else task
            for i, (task, summary) in enumerate(zip(tasks, summaries, strict=True))
        ]
        summaries = _run(work, tasks, backend)
    counts = ReadCounts()
    for part in (buckets.counts, *(summary.counts for summary in summaries)):
        counts.add(part)
    summary = total(summaries, counts)
    check_outcome(options, summary)
    shards = [file.shards.folder / task.shard for task in tasks]
    file.finish(lambda table: write_table(_merged(shards), table, name=output), is_whole=not summary.num_unscored)
    return summary


def _run(work: RerankBucket, tasks: Sequence[BucketTask], backend: Backend) -> list[RerankSummary]:
    """Rerank the buckets that have no shard yet, and return the summary of each."""
    missing = [task for task in tasks if work.read_summary(task.shard) is None]
    killers = [task.path.name for task, is_done in backend(work, missing) if not is_done]
    if killers:
        raise QuorumError(
            f"{work.shards.folder}: {', '.join(killers)} killed the worker three times, often for lack of memory. The "
            "other buckets are kept. Run the same command again with fewer --workers or more memory."
        )
    summaries = [summary for task in tasks if (summary := work.read_summary(task.shard)) is not None]
    if len(summaries) < len(tasks):
        raise QuorumError(
            f"{work.shards.folder}: some buckets have no output. If workers run on other machines, choose an output "
            "that all of them can see."
        )
    return summaries


def _noting_numbers(rows: Iterable[tuple[int, Placed]], numbers: dict[str, int]) -> Iterator[Placed]:
    """Pass the rows on, and note the number of each problem's first row."""
    for number, (row, place) in rows:
        numbers.setdefault(row.id, number)
        yield row, place


def _merged(shards: Sequence[Path]) -> Iterator[str]:
    """The selections of all shards in the order of the input; only one line of each is in memory."""
    with contextlib.ExitStack() as stack:
        opened = [stack.enter_context(shard.open("rb")) for shard in shards]
        for shard in opened:
            shard.readline()  # the summary
        yield from (line.decode().rstrip("\n") for line in merged(opened))
