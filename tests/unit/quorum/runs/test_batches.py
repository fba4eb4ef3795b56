"""Making rows in batches: unavailable engines, batches that kill their workers, full disks."""

import errno
import os
import resource
import shutil
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path

import pytest

from quorum.errors import InputError, QuorumError, Unavailable
from quorum.runs.batches import Backend, chunk_of, chunk_size, here, make_rows
from quorum.runs.shards import Journal
from quorum.samples import Row
from tests.forks import python


def rows_of(numbers: Sequence[int]) -> list[Row]:
    return [Row(id=f"p{number}", sample=0) for number in numbers]


def make(
    output: Path,
    work: Callable[[Sequence[int]], list[Row]] = rows_of,
    *,
    setting: int = 1,
    overwrite: bool = False,
    backend: Backend = here,
    on_batch: Callable[[Sequence[Row]], None] | None = None,
) -> list[str]:
    """Make six rows in three batches; return their ids in the order in which they were made."""
    made: list[str] = []
    make_rows(
        output,
        range(6),
        work,
        keys=lambda number: [(f"p{number}", 0)],
        per_batch=2,
        settings={"setting": setting},
        on_row=lambda row: made.append(row.id),
        overwrite=overwrite,
        backend=backend,
        on_batch=on_batch,
        pauses_s=(0.0, 0.0),
    )
    return made


def ids(path: Path) -> list[str]:
    return [Row.model_validate_json(line).id for line in path.read_text().splitlines()]


def failing(*calls: int) -> Callable[[Sequence[int]], list[Row]]:
    """Work whose engine is unavailable in the calls with these numbers."""
    number = iter(range(99))

    def work(numbers: Sequence[int]) -> list[Row]:
        if next(number) in calls:
            raise Unavailable("no answer")
        return rows_of(numbers)

    return work


def test_retries_while_an_engine_is_unavailable(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    made = make(tmp_path / "rows.jsonl", failing(1, 2, 4))
    assert made == ids(tmp_path / "rows.jsonl") == [f"p{i}" for i in range(6)]
    assert capsys.readouterr().err.count("no answer. Finished work is kept; trying again in 0 s.") == 3


def test_gives_up_on_an_engine_and_resumes_in_the_next_run(tmp_path: Path) -> None:
    output = tmp_path / "rows.jsonl"
    with pytest.raises(Unavailable):
        make(output, failing(*range(1, 99)))
    assert not output.exists()
    asked: list[Sequence[int]] = []
    assert len(make(output, lambda numbers: asked.append(numbers) or rows_of(numbers))) == 6  # type: ignore[func-returns-value]
    assert [list(numbers) for numbers in asked] == [[2, 3], [4, 5]]


def test_fails_immediately_if_an_engine_never_answered(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(Unavailable):
        make(tmp_path / "rows.jsonl", failing(0))
    assert capsys.readouterr().err == ""


def test_retries_an_engine_that_answered_within_its_first_batch(tmp_path: Path) -> None:
    calls = iter(range(9))

    def work(numbers: Sequence[int]) -> list[Row]:
        if next(calls) == 0:
            error = Unavailable("restarting")
            error.has_answered = True
            raise error
        return rows_of(numbers)

    assert len(make(tmp_path / "rows.jsonl", work)) == 6


def test_a_batch_that_killed_its_workers_does_not_count_as_an_answer(tmp_path: Path) -> None:
    def backend[Item](work: Callable[[Item], None], items: Iterable[Item], /) -> Iterator[tuple[Item, bool]]:
        first, *_ = items
        yield first, False
        raise Unavailable("no answer")

    with pytest.raises(Unavailable):
        make(tmp_path / "rows.jsonl", backend=backend)


def killing[Item](work: Callable[[Item], None], items: Iterable[Item], /) -> Iterator[tuple[Item, bool]]:
    """A backend on which the second batch kills every worker."""
    for number, item in enumerate(items):
        if number != 1:
            work(item)
        yield item, number != 1


def test_a_batch_that_kills_its_workers_does_not_stop_the_others(tmp_path: Path) -> None:
    output = tmp_path / "rows.jsonl"
    with pytest.raises(QuorumError, match="1 batch killed the worker three times"):
        make(output, backend=killing)
    assert ids(output) == ["p0", "p1", "p4", "p5"]
    made: list[str] = []
    make(output, on_batch=lambda rows: made.extend(row.id for row in rows))
    assert made == ["p2", "p3"]
    assert ids(output) == [f"p{i}" for i in range(6)]
    assert not (tmp_path / "rows.jsonl.part").exists()


def test_an_incomplete_output_is_never_mistaken_for_a_complete_one(tmp_path: Path) -> None:
    """Even if the folder of shards is lost."""
    output = tmp_path / "rows.jsonl"
    make(output)
    with pytest.raises(QuorumError, match="1 batch killed the worker three times"):
        make(output, setting=2, overwrite=True, backend=killing)
    shutil.rmtree(tmp_path / "rows.jsonl.part")
    with pytest.raises(InputError, match="the file exists, but not its settings"):
        make(output)


def test_resumes_after_a_full_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    output, sync = tmp_path / "rows.jsonl", os.fsync
    with monkeypatch.context() as patch:
        shards: list[int] = []

        def full(handle: int) -> None:
            if shards and not os.path.isdir(handle):
                raise OSError(errno.ENOSPC, "No space left on device")
            sync(handle)

        patch.setattr(os, "fsync", full)
        with pytest.raises(OSError, match="No space left"):
            make(output, on_batch=lambda _: shards.append(1))
    assert [path.name for path in (tmp_path / "rows.jsonl.part").glob(".*.part")] == []
    assert len(make(output)) == 6
    assert ids(output) == [f"p{i}" for i in range(6)]


def test_a_journal_keeps_its_rows_if_the_disk_is_full(tmp_path: Path) -> None:
    journal, rows = Journal(tmp_path / "batch.journal"), rows_of(range(2))
    journal.add(rows[0])
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (100, hard))
    try:
        with pytest.raises(QuorumError, match=r"batch\.journal: cannot be written: File too large"):
            journal.add(rows[1].model_copy(update={"generation": "x" * 99}))
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))
    assert journal.path.stat().st_size == 100
    assert journal.rows() == rows[:1]
    journal.add(rows[1])
    assert journal.rows() == rows


LIMITED = """
import resource, sys
from pathlib import Path
from tests.unit.quorum.runs.test_batches import Row, make, rows_of
soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
resource.setrlimit(resource.RLIMIT_FSIZE, (100, hard))
import signal
signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
try:
    make(Path(sys.argv[1]), lambda numbers: [r.model_copy(update={"generation": "x" * 99}) for r in rows_of(numbers)])
finally:
    resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))  # the error is written to a file, too
"""


def test_a_failed_write_leaves_no_partial_shard(tmp_path: Path) -> None:
    """With a real error from the system in the middle of a file."""
    done = python(LIMITED, str(tmp_path / "rows.jsonl"))
    assert "File too large" in done.stderr
    assert list(tmp_path.iterdir()) == []


def test_a_run_that_was_killed_before_its_first_batch_does_not_block_other_settings(tmp_path: Path) -> None:
    part = tmp_path / "rows.jsonl.part"
    part.mkdir()
    (part / "manifest.json").write_text('{"setting": 1}')
    (part / ".x.jsonl.0.part").touch()
    assert len(make(tmp_path / "rows.jsonl", setting=2)) == 6
    assert not part.exists()


def test_an_output_may_be_a_link(tmp_path: Path) -> None:
    link = tmp_path / "link.jsonl"
    link.symlink_to(tmp_path / "disk" / "rows.jsonl")
    make(link)
    assert link.is_symlink()
    assert sorted(path.name for path in (tmp_path / "disk").iterdir()) == ["rows.jsonl", "rows.jsonl.settings"]


def test_a_file_system_without_locks_is_no_other_process(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def flock(file: object, operation: int) -> None:
        raise OSError(errno.ENOLCK, "No locks available")

    monkeypatch.setattr("fcntl.flock", flock)
    assert len(make(tmp_path / "rows.jsonl")) == 6


@pytest.mark.parametrize(("num_items", "num_chunks"), [(1, 1), (3, 2), (3, 3), (10, 4)])
def test_chunks_partition_the_items(num_items: int, num_chunks: int) -> None:
    chunks = [chunk_of(range(num_items), (i, num_chunks)) for i in range(num_chunks)]
    assert [i for chunk in chunks for i in chunk] == list(range(num_items))
    assert {len(chunk) - num_items // num_chunks for chunk in chunks} <= {0, 1}


@pytest.mark.parametrize("num_items", [1, 7, 8, 100])
def test_chunk_sizes_add_up(num_items: int) -> None:
    num_batches = -(-num_items // 4)
    sizes = [chunk_size(num_items, (i, num_batches), per_batch=4) for i in range(num_batches)]
    assert sum(sizes) == num_items == chunk_size(num_items, None, per_batch=4)
    assert max(sizes) <= 4
