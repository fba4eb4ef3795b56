"""Reranking bucket by bucket gives the same bytes as reranking in memory, also after a crash and with workers."""

import contextlib
import json
import os
import random
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from quorum.errors import InputError
from quorum.reranking.batch.files import RerankOptions, RerankSummary, rerank_file, select_answers
from quorum.runs.batches import Backend, here
from quorum.runs.pool import Pool
from quorum.samples import ReadCounts, ReadOptions, buckets
from quorum.samples.buckets import Placed, num_buckets, read_first
from quorum.samples.by_problem import first_problems
from quorum.samples.read import distinct_rows, placed_rows
from quorum.samples.rows import Row

VOTE = RerankOptions()
NUM_PROBLEMS = 60
OPTIONS = ReadOptions()


@pytest.fixture(autouse=True)
def small_buckets(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(buckets, "BUCKET_BYTES", 2000)


def write(path: Path, *, greedy: Callable[[int], bool] = lambda _: False, **fields: Any) -> Path:
    """Write shuffled samples of many problems, some with a greedy sample, which is always wrong."""
    rows = []
    for i in range(NUM_PROBLEMS):
        for j in range(5):
            is_greedy = greedy(i) and j == 4
            text = f"The answer is {i if j % 2 and not is_greedy else j}."
            row = {"id": f"p{i}", "sample": j, "expected_answer": str(i), "generation": text, "temperature": 0.5}
            rows.append({**row, "temperature": 0.0 if is_greedy else 0.5, **fields})
    random.Random(0).shuffle(rows)
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return path


def in_memory(path: Path, how: RerankOptions = VOTE, options: ReadOptions = OPTIONS) -> bytes:
    placed = placed_rows([path], options=options, counts=ReadCounts())
    _, lines = select_answers(distinct_rows(placed, options=options, counts=ReadCounts()), how, workers=1)
    return "".join(line + "\n" for line in lines).encode()


def in_buckets(
    path: Path,
    output: Path,
    how: RerankOptions = VOTE,
    *,
    backend: Backend = here,
    options: ReadOptions = OPTIONS,
    most_rows: int | None = None,
) -> RerankSummary:
    """Rerank; `most_rows` makes reading more rows an error."""
    counts = ReadCounts()

    def rows() -> Iterator[Placed]:
        for number, placed in enumerate(placed_rows([path], options=options, counts=counts)):
            assert most_rows is None or number < most_rows
            yield placed

    return rerank_file(
        rows(),
        output,
        how,
        sources=[path],
        read_options=options,
        counts=counts,
        settings={"files": str(path)},
        backend=contextlib.nullcontext(backend),
    )


@pytest.mark.parametrize("scored", [False, True])
def test_buckets_change_nothing(scored: bool, tmp_path: Path) -> None:
    fields: dict[str, Any] = {"reward_model_score": 0.5} if scored else {}
    path = write(tmp_path / "rows.jsonl", **fields)
    how = RerankOptions(strategy="w.rr.majk", k=2) if scored else VOTE
    facts = in_buckets(path, tmp_path / "out.jsonl", how)
    assert num_buckets([path]) > 10
    assert (facts.counts.num_rows, facts.num_problems) == (5 * NUM_PROBLEMS, NUM_PROBLEMS)
    assert (tmp_path / "out.jsonl").read_bytes() == in_memory(path, how)
    assert {file.name for file in tmp_path.iterdir()} == {"rows.jsonl", "out.jsonl"}


def test_keeps_the_order_of_problems_from_one_line(tmp_path: Path) -> None:
    """A log file may be a single record."""
    rows = [
        Row(id=f"p{number}", sample=0, expected_answer="1", generation="The answer is 1." + " " * 50)
        for number in range(NUM_PROBLEMS)
    ]
    path = write(tmp_path / "rows.jsonl")
    rerank_file(
        ((row, (path, 1)) for row in rows),
        tmp_path / "out.jsonl",
        VOTE,
        sources=[path],
        read_options=OPTIONS,
        counts=ReadCounts(),
        settings={},
        backend=contextlib.nullcontext(here),
    )
    found = [json.loads(line)["id"] for line in (tmp_path / "out.jsonl").read_text().splitlines()]
    assert found == [row.id for row in rows]


@pytest.mark.slow
def test_workers_change_nothing(tmp_path: Path) -> None:
    path = write(tmp_path / "rows.jsonl")
    with Pool(2) as pool:
        in_buckets(path, tmp_path / "out.jsonl", backend=pool.each)
    assert (tmp_path / "out.jsonl").read_bytes() == in_memory(path)


@pytest.mark.parametrize("greedy", [lambda _: True, lambda i: i != 7], ids=["all", "all but one"])
def test_greedy_samples_vote_if_one_problem_has_none(greedy: Callable[[int], bool], tmp_path: Path) -> None:
    """Also in the buckets where every problem has one."""
    path = write(tmp_path / "rows.jsonl", greedy=greedy)
    in_buckets(path, tmp_path / "out.jsonl")
    assert (tmp_path / "out.jsonl").read_bytes() == in_memory(path)
    line = json.loads((tmp_path / "out.jsonl").read_text().splitlines()[0])
    assert line["num_samples"] == (4 if greedy(7) else 5)


class Interrupted(Exception):
    pass


def interrupted[Item](work: Callable[[Item], None], items: Iterable[Item], /) -> Iterator[tuple[Item, bool]]:
    for number, item in enumerate(items):
        if number == 4:
            raise Interrupted
        work(item)
        yield item, True


def test_an_interrupted_run_resumes_and_writes_the_same_bytes(tmp_path: Path) -> None:
    path, output = write(tmp_path / "rows.jsonl"), tmp_path / "out.jsonl"
    with pytest.raises(Interrupted):
        in_buckets(path, output, backend=interrupted)
    assert not output.exists()
    with pytest.raises(InputError, match=r"--strategy default \(now first\)"):
        in_buckets(path, output, RerankOptions(strategy="first"))
    done: list[object] = []

    def counting[Item](work: Callable[[Item], None], items: Iterable[Item], /) -> Iterator[tuple[Item, bool]]:
        for item in items:
            done.append(item)
            work(item)
            yield item, True

    in_buckets(path, output, backend=counting, most_rows=20)  # does not read all rows again
    assert len(done) == num_buckets([path]) - 4
    assert output.read_bytes() == in_memory(path)


def test_an_unfinished_run_of_an_older_version_resumes(tmp_path: Path) -> None:
    """It recorded the majority vote, its default, and fewer settings. A missing one means its default."""
    path, output = write(tmp_path / "rows.jsonl"), tmp_path / "out.jsonl"
    with pytest.raises(Interrupted):
        in_buckets(path, output, backend=interrupted)
    manifest = tmp_path / "out.jsonl.part" / "manifest.json"
    manifest.write_text(json.dumps({"files": str(path), "strategy": "maj1"}))
    with pytest.raises(InputError, match=r"--top-n 8 \(now 3\)"):
        in_buckets(path, output, RerankOptions(top_n=3))
    in_buckets(path, output, RerankOptions())
    assert output.read_bytes() == in_memory(path)


def test_a_run_of_a_version_without_tolerances_resumes(tmp_path: Path) -> None:
    path, output = write(tmp_path / "rows.jsonl"), tmp_path / "out.jsonl"
    with pytest.raises(Interrupted):
        in_buckets(path, output, backend=interrupted)
    assert "tolerance" not in json.loads((tmp_path / "out.jsonl.part" / "manifest.json").read_text())["policy"]
    in_buckets(path, output)
    assert output.read_bytes() == in_memory(path)


def test_buckets_are_on_disk_before_the_record_is_written(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced, sync, replace = set[int](), os.fsync, os.replace
    checked: list[Path] = []

    def noted(handle: int) -> None:
        synced.add(os.fstat(handle).st_ino)
        sync(handle)

    def check(source: Path, target: Path) -> None:
        if target.name == "spread.json":
            checked.extend(target.parent.glob("bucket-*"))
            assert {path.stat().st_ino for path in checked} <= synced
        replace(source, target)

    monkeypatch.setattr(os, "fsync", noted)
    monkeypatch.setattr(os, "replace", check)
    path = write(tmp_path / "rows.jsonl")
    in_buckets(path, tmp_path / "out.jsonl")
    assert len(checked) == num_buckets([path])


@pytest.mark.parametrize("damage", ["shorter", "lost", "record"])
def test_writes_damaged_buckets_again(damage: str, tmp_path: Path) -> None:
    path, output = write(tmp_path / "rows.jsonl"), tmp_path / "out.jsonl"
    with pytest.raises(Interrupted):
        in_buckets(path, output, backend=interrupted)
    bucket = tmp_path / "out.jsonl.part" / "bucket-007"
    if damage == "shorter":
        bucket.write_bytes(b"")
    elif damage == "lost":
        bucket.unlink()
    else:
        (bucket.parent / "spread.json").write_text('{"files": [], "num_buckets": 12}')
    in_buckets(path, output)
    assert output.read_bytes() == in_memory(path)


def test_counts_equal_those_of_a_run_in_memory(tmp_path: Path) -> None:
    """Also when an interrupted run did the reading."""
    path, options = write(tmp_path / "rows.jsonl", stop="lossless"), ReadOptions(skip_bad_rows=True)
    lines = path.read_text().splitlines(keepends=True)
    contradicting = [line.replace("answer is", "answer was") for line in lines[:8]]
    path.write_text("".join([*lines, lines[0], "{}\n", '{"id": "blank", "sample": 0}\n', *contradicting]))
    expected = ReadCounts()
    list(distinct_rows(placed_rows([path], options=options, counts=expected), options=options, counts=expected))
    assert (expected.num_stopped, expected.num_blank, expected.num_duplicates, expected.num_bad_rows) == (300, 1, 1, 9)
    facts = in_buckets(path, tmp_path / "out.jsonl", options=options)
    with pytest.raises(Interrupted):
        in_buckets(path, tmp_path / "cut.jsonl", options=options, backend=interrupted)
    resumed = in_buckets(path, tmp_path / "cut.jsonl", options=options)
    for counts in (facts.counts, resumed.counts):
        assert counts.messages[0] == expected.messages[0]
        assert replace(counts, messages=[]) == replace(expected, messages=[])


def test_drops_duplicates_and_names_contradicting_rows(tmp_path: Path) -> None:
    path = write(tmp_path / "rows.jsonl")
    lines = path.read_text().splitlines(keepends=True)
    path.write_text("".join([*lines, lines[0]]))
    facts = in_buckets(path, tmp_path / "out.jsonl")
    assert facts.counts.num_duplicates == 1
    path.write_text("".join([*lines, lines[0].replace("answer is", "answer was")]))
    with pytest.raises(InputError, match=rf"rows\.jsonl:{len(lines) + 1}: .*differs from the one at .*rows\.jsonl:1\."):
        in_buckets(path, tmp_path / "out.jsonl")


def test_a_strategy_without_scores_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InputError, match=r"needs scores .* but no sample with an answer has one"):
        in_buckets(write(tmp_path / "rows.jsonl"), tmp_path / "out.jsonl", RerankOptions(strategy="w.rr"))


def test_first_problems_and_first_rows(tmp_path: Path) -> None:
    path = write(tmp_path / "rows.jsonl")
    placed = placed_rows([path], options=OPTIONS, counts=ReadCounts())
    first, is_all = read_first(placed)
    assert not is_all
    rows = [row for row, _ in first_problems([*first, *placed], 3, problem_id=lambda placed: placed[0].id)]
    assert len(rows) == 15
    assert read_first(iter(first[:2])) == (first[:2], True)


@pytest.mark.parametrize("value", ["x" * 300, ["x" * 100] * 3, {"x" * 100: {"x" * 100: [0.5] * 20}}])
def test_first_rows_count_the_size_of_all_fields(value: object) -> None:
    """Each row counts 200 bytes and about 300 for this field, so four rows fill a bucket of 2000 bytes."""
    rows = [Row.model_validate({"id": f"p{i}", "sample": 0, "steps": value}) for i in range(9)]
    first, is_all = read_first((row, (Path("rows.jsonl"), i)) for i, row in enumerate(rows))
    assert (len(first), is_all) == (4, False)


def test_problems_that_repeat_under_other_ids_get_an_answer_for_each(tmp_path: Path) -> None:
    rows = [
        {"id": f"p{i}", "sample": 0, "problem": f"What is {i % 3}?", "generation": f"The answer is {i}."}
        for i in range(NUM_PROBLEMS)
    ]
    path, output = tmp_path / "rows.jsonl", tmp_path / "answers.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    in_buckets(path, output)
    assert output.read_bytes() == in_memory(path)
    assert [json.loads(line)["answer"] for line in output.read_bytes().splitlines()] == list(
        map(str, range(NUM_PROBLEMS))
    )
