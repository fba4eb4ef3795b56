"""Make the rows of a large file in batches, and resume after a crash."""

import sys
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Protocol

from quorum.errors import InputError, QuorumError, Unavailable
from quorum.runs.shards import ShardedFile, Shards
from quorum.runs.threads import RequestThreads
from quorum.samples.rows import Row

Chunk = tuple[int, int]  # (number from 0, number of chunks)

PAUSES_S = (5.0, 15.0, 60.0, 120.0, 300.0)  # between attempts to reach an engine that has answered before
MOST_NAMED = 5
ITEMS_AT_A_TIME = 16


class Backend(Protocol):
    """Runs work on items, in this process or in others, in any order."""

    def __call__[Item](self, work: Callable[[Item], None], items: Iterable[Item], /) -> Iterator[tuple[Item, bool]]:
        """Yield each item when it is done, with False if it killed its worker three times.

        All backends except `here` pickle the work and the items.
        """
        ...


def here[Item](work: Callable[[Item], None], items: Iterable[Item]) -> Iterator[tuple[Item, bool]]:
    """The backend that works in this process, item by item."""
    for item in items:
        work(item)
        yield item, True


def in_threads[Item](work: Callable[[Item], None], items: Iterable[Item]) -> Iterator[tuple[Item, bool]]:
    """The backend for models on servers: works on several items at a time, so that a server is never idle.

    If a server becomes unavailable, no further item starts, and those under way end before the error is raised.
    """
    todo = list(items)
    errors: list[Unavailable] = []

    def attempt(item: Item) -> bool:
        if errors:
            return False
        try:
            work(item)
        except Unavailable as error:
            errors.append(error)
            return False
        return True

    for number, is_done in RequestThreads(ITEMS_AT_A_TIME).map(attempt, todo):
        if is_done:
            yield todo[number], True
    if errors:
        raise max(errors, key=lambda error: error.has_answered)


@dataclass(frozen=True, slots=True)
class RowBatch[Item]:
    """The unit of work: one worker handles it, and a crash loses at most this much, or nothing with a journal.

    Attributes:
        shard: name of its shard.
        num_rows: rows in the shard; None if that is only known afterwards.
        items: the input.
    """

    shard: str
    num_rows: int | None
    items: Sequence[Item]

    def accepts(self, rows: Sequence[Row]) -> bool:
        """Whether these rows can be the complete batch."""
        return len(rows) > 0 and self.num_rows in (None, len(rows))


def make_rows[Item](
    output: Path,
    items: Sequence[Item],
    make: Callable[..., Sequence[Row]],
    *,
    keeps_rows: bool = False,
    keys: Callable[[Item], Iterable[tuple[str, int]]],
    may_stop_early: bool = False,
    needs_retry: Callable[[Sequence[Row]], bool] | None = None,
    per_batch: int,
    settings: Mapping[str, Any],
    defaults: Mapping[str, Any] | None = None,
    on_row: Callable[[Row], None],
    overwrite: bool = False,
    backend: Backend = here,
    chunk: Chunk | None = None,
    on_resume: Callable[[int], None] | None = None,
    on_batch: Callable[[Sequence[Row]], None] | None = None,
    pauses_s: Sequence[float] = PAUSES_S,
) -> bool:
    """Make rows from items and write them to a file, in the order of the items.

    Finished batches are saved to disk. After a crash, calling this again resumes with the unfinished batches, and the
    file has the same bytes as without the crash, for any backend.

    Args:
        output: `.jsonl`, `.jsonl.gz` or `.parquet`.
        items: the input, such as problems.
        make: makes the rows of a batch of items. Must be picklable for backends other than `here`.
        keeps_rows: pass `make` a `Journal` as `journal`, to which it adds each row as soon as it is finished, and which
            has those of an interrupted run.
        keys: returns the keys of an item's rows.
        may_stop_early: whether an item may have fewer rows than `keys` returns.
        needs_retry: whether a failure has left gaps in the rows of a batch. They are written, but the file is not
            complete, and the next run makes the batch again, with its journal.
        per_batch: items per batch.
        settings: everything that affects the rows, as JSON values. Resuming with different settings is an error.
        defaults: see `ShardedFile`.
        on_row: called with every row of the file, including the rows of earlier runs.
        overwrite: start again instead of resuming.
        backend: where batches are processed.
        chunk: process only this part of the batches. The concatenated files of all chunks equal the file of a run
            without chunks.
        on_resume: called once with the number of rows already on disk, without those that `on_batch` gets later.
        on_batch: called with the rows of each finished batch.
        pauses_s: how long to wait before each new attempt when an engine that has answered before is unavailable.

    Returns:
        False if the file was already complete, and nothing was done.

    Raises:
        InputError: the file was made with other settings, or another process is writing it.
        QuorumError: some batches killed their workers. The file has all other rows, and the next run retries them.
    """
    if chunk is not None:
        settings = {**settings, "chunk": f"{chunk[0]} of {chunk[1]}"}
    with ShardedFile(output, settings, defaults=defaults, overwrite=overwrite) as file:
        if file.is_complete:
            return False
        batches = []
        for start in chunk_of(range(0, len(items), per_batch), chunk):
            batch_items = items[start : start + per_batch]
            batch_keys = [key for item in batch_items for key in keys(item)]
            num_rows = None if may_stop_early else len(batch_keys)
            batches.append(RowBatch(file.shards.name(batch_keys), num_rows, batch_items))

        missing = []
        num_resumed = 0
        for batch in batches:
            rows = file.shards.rows(batch.shard)
            if batch.accepts(rows) and not (needs_retry and needs_retry(rows)):
                num_resumed += len(rows)
                _call_each(on_row, rows)
            else:
                missing.append(batch)
                if keeps_rows and on_batch is None:
                    num_resumed += len(file.shards.journal(batch.shard).rows())
        if on_resume is not None:
            on_resume(num_resumed)

        failed: list[RowBatch[Item]] = []
        work, has_gaps = partial(_make_shard, file.shards, make, keeps_rows, needs_retry), False
        for batch, is_done in _with_retries(work, missing, backend, pauses_s, has_answered=num_resumed > 0):
            if not is_done:
                failed.append(batch)
                continue
            rows = _rows_of(batch, file.shards)
            has_gaps |= needs_retry is not None and needs_retry(rows)
            if on_batch is not None:
                on_batch(rows)
            _call_each(on_row, rows)

        if len(failed) < len(batches):
            file.finish_rows(
                [batch.shard for batch in batches if batch not in failed], is_whole=not (failed or has_gaps)
            )
        if failed:
            raise QuorumError(_describe_failed(failed))
    return True


def chunk_of[Item](items: Sequence[Item], chunk: Chunk | None) -> Sequence[Item]:
    """The items of one chunk; all items if `chunk` is None.

    Raises:
        InputError: there are more chunks than items.
    """
    if chunk is None:
        return items
    number, num_chunks = chunk
    if num_chunks > len(items):
        raise InputError(f"--num-chunks must be at most the number of batches ({len(items):,}); got {num_chunks:,}.")
    return items[number * len(items) // num_chunks : (number + 1) * len(items) // num_chunks]


def chunk_size(num_items: int, chunk: Chunk | None, *, per_batch: int) -> int:
    """The number of items in a chunk, which consists of whole batches."""
    return sum(min(per_batch, num_items - start) for start in chunk_of(range(0, num_items, per_batch), chunk))


def _with_retries[Item](
    work: Callable[[RowBatch[Item]], None],
    batches: Sequence[RowBatch[Item]],
    backend: Backend,
    pauses_s: Sequence[float],
    *,
    has_answered: bool,
) -> Iterator[tuple[RowBatch[Item], bool]]:
    """Run the backend, and run it again after a pause if the engine becomes unavailable."""
    missing = {batch.shard: batch for batch in batches}
    pauses = list(pauses_s)
    while missing:
        try:
            for batch, is_done in backend(work, list(missing.values())):
                del missing[batch.shard]
                if is_done:
                    has_answered, pauses = True, list(pauses_s)
                yield batch, is_done
        except Unavailable as error:
            has_answered |= error.has_answered
            if not has_answered or not pauses:
                raise
            pause_s = pauses.pop(0)
            problem = str(error).removesuffix(".")
            print(f"{problem}. Finished work is kept; trying again in {pause_s:g} s.", file=sys.stderr, flush=True)
            time.sleep(pause_s)


def _make_shard[Item](
    shards: Shards,
    make: Callable[..., Sequence[Row]],
    keeps_rows: bool,
    needs_retry: Callable[[Sequence[Row]], bool] | None,
    batch: RowBatch[Item],
) -> None:
    """Make the rows of a batch and write its shard."""
    journal = shards.journal(batch.shard)
    rows = make(batch.items, journal=journal) if keeps_rows else make(batch.items)
    shards.write(batch.shard, [row.to_json() for row in rows])
    if not (needs_retry and needs_retry(rows)):
        journal.remove()


def _rows_of[Item](batch: RowBatch[Item], shards: Shards) -> list[Row]:
    """The rows that a worker has just written."""
    rows = shards.rows(batch.shard)
    if not batch.accepts(rows):
        expected = "some" if batch.num_rows is None else f"{batch.num_rows:,}"
        raise QuorumError(
            f"{shards.folder / batch.shard}: the shard must have {expected} rows; got {len(rows):,}. If workers run on "
            "other machines, write the output to a file system that all of them share."
        )
    return rows


def _call_each(on_row: Callable[[Row], None], rows: Sequence[Row]) -> None:
    for row in rows:
        on_row(row)


def _describe_failed[Item](failed: Sequence[RowBatch[Item]]) -> str:
    """The message about batches that killed their workers, with the ids of their first and last items."""
    spans = "; ".join(_span(batch.items) for batch in failed[:MOST_NAMED])
    more = f"; and {len(failed) - MOST_NAMED:,} more" if len(failed) > MOST_NAMED else ""
    return (
        f"{len(failed):,} {'batch' if len(failed) == 1 else 'batches'} killed the worker three times, often because "
        f"memory ran out: {spans}{more}. The output has all other rows. To retry only these, run the same command "
        "again with fewer --workers or more memory."
    )


def _span(items: Sequence[object]) -> str:
    """The ids of the first and last item."""
    first, last = (str(getattr(item, "id", item)) for item in (items[0], items[-1]))
    return first if first == last else f"{first} to {last}"
