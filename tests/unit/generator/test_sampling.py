"""Sampling into files with a scripted model: the rows, resuming after a crash, and errors."""

import gzip
import json
import os
import shutil
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, fields, replace
from pathlib import Path
from random import Random
from typing import Any

import pytest

from quorum.errors import InputError, QuorumError, Unavailable
from quorum.generator import sampling
from quorum.generator.batch import SamplingPlan, sample_rows
from quorum.generator.sampling import sample_file
from quorum.generator.tally import SampleTally
from quorum.models import Completion, Request, SamplingParams
from quorum.models.prompts import NEXT_PROBLEM, SolutionPrompt
from quorum.models.scripted import ScriptedEngine
from quorum.problems import ProblemRow
from quorum.reranking.grading.grade import grade_rows
from quorum.samples import Row, read_rows
from tests.forks import python

PARAMS = SamplingParams(temperature=0.6, top_p=0.95, max_tokens=64)
PLAN = SamplingPlan(num_samples=4, params=PARAMS, seed=7, problems_per_call=2)


def problem(number: int, **fields: Any) -> ProblemRow:
    fields = {"problem": f"What is {number}?", "expected_answer": str(number), **fields}
    return ProblemRow(id=f"p{number}", **fields)


PROBLEMS = [problem(i, template="t", solution="s") for i in range(5)]


@dataclass
class Seeded:
    """A sampler whose texts depend on prompt, seed and temperature. Returns requests in reverse order."""

    fails: float = 0.0
    calls: list[tuple[Sequence[Request], SamplingParams]] = field(default_factory=list)
    name: str = "seeded"

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        self.calls.append((requests, params))
        for i, request in reversed(list(enumerate(requests))):
            for j, seed in enumerate(request.seeds):
                random = Random(f"{request.prompt} {seed if params.temperature else 0}")
                if random.random() < self.fails:
                    yield Completion(i, j, "", 0, 9, "error", "time-out")
                else:
                    yield Completion(i, j, f"so\n#### {random.randrange(5)}", 3, 9, "stop")


class ShortContext(Seeded):
    """Fails for long prompts."""

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        self.fails = float(len(requests[0].prompt) > 90)
        return super().sample(requests, params)


def lines(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text().splitlines()]


@dataclass(frozen=True)
class Always:
    """Asks for two samples at a time until there is an answer 4."""

    def __call__(self, answers: Sequence[str | None]) -> int:
        return 0 if "4" in answers else 2


@dataclass(frozen=True)
class UntilAnswered:
    """Asks for two samples at a time until there is any answer."""

    def __call__(self, answers: Sequence[str | None]) -> int:
        return 0 if any(answers) else 2


class TestStopping:
    PLAN = replace(PLAN, num_samples=9, stop=Always(), greedy=True)

    def test_rows_equal_the_first_rows_without_a_rule(self) -> None:
        rows = sample_rows(Seeded(), PROBLEMS, self.PLAN)
        whole = sample_rows(Seeded(), PROBLEMS, replace(self.PLAN, stop=None))
        by_key = {row.key: json.loads(row.to_json()) for row in whole}
        assert all(
            {**by_key[row.key], "stop": str(Always()) + ", at most 9"} == json.loads(row.to_json()) for row in rows
        )
        stopped_early = 0
        for problem in PROBLEMS:
            drawn = [row for row in rows if row.id == problem.id]
            answers = [row.predicted_answer for row in drawn[:-1]]
            assert [row.sample for row in drawn] == [*range(len(answers)), 9]
            assert drawn[-1].model_dump()["temperature"] == 0.0
            assert len(answers) == 9 or ("4" in answers[-2:] and "4" not in answers[:-2])
            stopped_early += len(answers) < 9
        assert stopped_early

    def test_a_choice_and_its_value_are_the_same_answer(self) -> None:
        """As in the vote over the file."""
        asked: list[Sequence[str | None]] = []

        def stop(answers: Sequence[str | None]) -> int:
            asked.append(tuple(answers))
            return 1

        listed = problem(0, problem="Which? (A) 0 (B) 1 (C) 2 (D) 3 (E) 4", expected_answer="A")
        sample_rows(Seeded(), [listed], replace(PLAN, num_samples=5, stop=stop))
        assert {answer for answers in asked for answer in answers} <= set("ABCDE")

    def test_writes_a_complete_file(self, tmp_path: Path) -> None:
        output = tmp_path / "rows.jsonl"
        tally = sample_file(Seeded(), PROBLEMS, output, plan=self.PLAN)
        assert tally is not None
        assert (tally.problems, tally.rows) == (5, len(lines(output)))
        assert sample_file(Seeded(), PROBLEMS, output, plan=self.PLAN) is None
        with pytest.raises(InputError, match="stop"):
            sample_file(Seeded(), PROBLEMS, output, plan=replace(self.PLAN, stop=None))

    def test_a_rule_cannot_exceed_num_samples(self) -> None:
        plan = replace(PLAN, num_samples=3, stop=lambda answers: 100)
        rows = sample_rows(Seeded(), PROBLEMS, plan)
        assert len(rows) == 15


class TestRows:
    def test_rows_are_in_order_and_record_their_provenance(self) -> None:
        rows = sample_rows(Seeded(), PROBLEMS, PLAN)
        assert [row.key for row in rows] == [(f"p{i}", j) for i in range(5) for j in range(4)]
        row = json.loads(rows[5].to_json())
        seed, generation = row.pop("seed"), row.pop("generation")
        assert isinstance(seed, int)
        assert row == {
            "id": "p1",
            "sample": 1,
            "problem": "What is 1?",
            "expected_answer": "1",
            "predicted_answer": generation[-1],
            "symbolic_correct": generation[-1] == "1",
            "num_generated_tokens": 3,
            "finish_reason": "stop",
            "model": "seeded",
            "temperature": 0.6,
            "prompt": PLAN.prompt.label(is_chat=False),
            "template": "t",
            "solution": "s",
        }

    def test_seeds_are_unique_and_independent_of_the_batch(self) -> None:
        by_one = [row for problem in PROBLEMS for row in sample_rows(Seeded(), [problem], PLAN)]
        assert by_one == sample_rows(Seeded(), PROBLEMS, PLAN)
        assert len({row.seed for row in by_one}) == 20
        other = sample_rows(Seeded(), PROBLEMS, replace(PLAN, seed=8))
        assert not {row.seed for row in by_one} & {row.seed for row in other}

    def test_engines_get_whole_batches(self, tmp_path: Path) -> None:
        engine = Seeded()
        sample_file(engine, PROBLEMS, tmp_path / "rows.jsonl", plan=PLAN)
        assert [len(requests) for requests, _ in engine.calls] == [2, 2, 1]
        assert all(params == PARAMS for _, params in engine.calls)

    def test_a_problem_without_an_expected_answer_is_not_graded(self) -> None:
        row, *_ = sample_rows(Seeded(), [ProblemRow(id="p", problem="Why?")], PLAN)
        assert (row.expected_answer, row.symbolic_correct) == (None, None)

    def test_failed_samples_become_rows_with_an_error(self) -> None:
        rows = sample_rows(Seeded(fails=0.5), PROBLEMS, PLAN)
        failed = [row for row in rows if row.finish_reason == "error"]
        assert 0 < len(failed) < len(rows) == 20
        assert {(row.generation, row.predicted_answer, row.symbolic_correct) for row in failed} == {("", None, False)}
        assert {(row.model_extra or {})["error"] for row in failed} == {"time-out"}

    @pytest.mark.parametrize(
        ("keep", "kept"),
        [(None, {"solution", "template", "mine"}), (("mine",), {"mine"}), ((), set()), (("seed", "nothing"), set())],
    )
    def test_copies_fields_of_the_problem(self, keep: tuple[str, ...] | None, kept: set[str]) -> None:
        """Except those whose names have another meaning in a sample row."""
        given = problem(1, solution="s", template="t", mine=[1], seed="theirs", model="theirs")
        row, *_ = sample_rows(Seeded(), [given], replace(PLAN, keep_fields=keep))
        assert set(row.model_extra or {}) == {*kept, "prompt"}
        assert (row.model, type(row.seed)) == ("seeded", int)

    def test_examples_come_first(self) -> None:
        engine = Seeded()
        sample_rows(engine, PROBLEMS[:1], replace(PLAN, prompt=SolutionPrompt(examples=(("1 + 1?", "#### 2"),))))
        ((request,), _) = engine.calls[0]
        assert request.prompt == "Problem: 1 + 1?\nSolution:\n#### 2\n\nProblem: What is 0?\nSolution:\n"


class TestGreedy:
    PLAN = replace(PLAN, greedy=True)

    def test_is_the_last_sample_of_each_problem(self) -> None:
        rows = sample_rows(Seeded(), PROBLEMS, self.PLAN)
        assert [row.sample for row in rows] == [0, 1, 2, 3, 4] * 5
        assert {row.temperature for row in rows if row.sample == 4} == {0.0}
        assert {row.temperature for row in rows if row.sample < 4} == {0.6}

    def test_a_report_leaves_it_out_of_the_votes(self) -> None:
        rows = sample_rows(Seeded(), PROBLEMS, self.PLAN)
        graded = grade_rows(rows, workers=1)
        assert None not in graded.greedy
        assert {len(p.candidates) for p in graded.problems} == {4}


class TestFile:
    @pytest.mark.parametrize("name", ["rows.jsonl", "rows.jsonl.gz", "rows.parquet"])
    def test_output_is_readable_and_complete(self, name: str, tmp_path: Path) -> None:
        tally = sample_file(Seeded(fails=0.2), PROBLEMS, tmp_path / name, plan=PLAN)
        rows = list(read_rows([tmp_path / name]))
        assert [row.key for row in rows] == [(f"p{i}", j) for i in range(5) for j in range(4)]
        assert tally == SampleTally(
            problems=5,
            rows=20,
            failed=sum(row.finish_reason == "error" for row in rows),
            unanswered=sum(row.predicted_answer is None for row in rows),
            graded=20,
            correct=sum(row.symbolic_correct is True for row in rows),
        )
        assert {path.name for path in tmp_path.iterdir()} == {name, f"{name}.settings"}

    def test_a_complete_file_is_left_alone(self, tmp_path: Path) -> None:
        output, engine = tmp_path / "rows.jsonl", Seeded()
        sample_file(engine, PROBLEMS, output, plan=PLAN)
        before, num_calls = output.read_bytes(), len(engine.calls)
        assert sample_file(engine, PROBLEMS, output, plan=PLAN) is None
        assert (output.read_bytes(), len(engine.calls)) == (before, num_calls)

    def test_overwrite_samples_again(self, tmp_path: Path) -> None:
        output = tmp_path / "rows.jsonl"
        sample_file(Seeded(), PROBLEMS, output, plan=PLAN)
        sample_file(Seeded(), PROBLEMS, output, plan=replace(PLAN, num_samples=1), overwrite=True)
        assert [row["sample"] for row in lines(output)] == [0] * 5
        assert sample_file(Seeded(), PROBLEMS, output, plan=replace(PLAN, num_samples=1)) is None

    @pytest.mark.parametrize(
        ("change", "said"),
        [
            ({"plan": replace(PLAN, num_samples=5)}, "--n 4 (now 5)"),
            ({"plan": replace(PLAN, seed=8)}, "--seed 7 (now 8)"),
            ({"plan": replace(PLAN, params=replace(PARAMS, top_p=1.0))}, "--top-p 0.95 (now 1.0)"),
            ({"plan": replace(PLAN, greedy=True)}, "--greedy false (now true)"),
            ({"plan": replace(PLAN, keep_fields=())}, "--keep-fields default (now [])"),
            ({"plan": replace(PLAN, prompt=SolutionPrompt(system="a"))}, "--prompt, --system or --examples changed"),
            ({"problems": PROBLEMS[:4]}, "the problems changed"),
            ({"problems": [problem(9), *PROBLEMS[1:]]}, "the problems changed"),
            ({"sampler": Seeded(name="other")}, "--generator seeded (now other)"),
            ({"settings": {"weights": "b"}}, "the model's files changed"),
        ],
    )
    @pytest.mark.parametrize("complete", [True, False])
    def test_resuming_with_other_settings_fails(
        self, change: dict[str, Any], said: str, complete: bool, tmp_path: Path
    ) -> None:
        output = tmp_path / "rows.jsonl"
        call: dict[str, Any] = {"sampler": Seeded(), "problems": PROBLEMS, "plan": PLAN, "settings": {"weights": "a"}}
        if complete:
            sample_file(output=output, **call)
        else:
            with pytest.raises(Interrupted):
                sample_file(output=output, on_completion=interrupt_after(8), **call)
        with pytest.raises(InputError, match="the file was made with other settings") as error:
            sample_file(output=output, **{**call, **change})
        assert said in str(error.value)
        assert str(error.value).endswith("Use the old settings, another -o, or --overwrite to start again.")

    def test_several_problems_may_be_too_long(self, tmp_path: Path) -> None:
        long = [problem(number, problem=f"What is {number}?" * 9) for number in (7, 8)]
        tally = sample_file(ShortContext(), [*PROBLEMS[:2], *long], tmp_path / "rows.jsonl", plan=PLAN)
        assert tally is not None
        assert (tally.rows, tally.failed) == (16, 8)

    def test_a_file_without_settings_is_not_overwritten(self, tmp_path: Path) -> None:
        output = tmp_path / "rows.jsonl"
        output.write_text("mine\n")
        with pytest.raises(InputError, match="the file exists, but not its settings"):
            sample_file(Seeded(), PROBLEMS, output, plan=PLAN)
        assert output.read_text() == "mine\n"

    def test_the_old_file_stays_until_the_new_one_is_complete(self, tmp_path: Path) -> None:
        output = tmp_path / "rows.jsonl"
        sample_file(Seeded(), PROBLEMS, output, plan=PLAN)
        before = output.read_bytes()
        plan = replace(PLAN, seed=8)
        with pytest.raises(QuorumError, match=r"all 8 samples of a batch failed\. The first error: time-out"):
            sample_file(Seeded(fails=1.0), PROBLEMS, output, plan=plan, overwrite=True)
        assert output.read_bytes() == before
        assert sample_file(Seeded(), PROBLEMS, output, plan=PLAN) is None  # the failed run left nothing
        sample_file(Seeded(), PROBLEMS, output, plan=plan, overwrite=True)
        assert len(lines(output)) == 20
        assert output.read_bytes() != before

    @pytest.mark.parametrize(
        ("problems", "plan", "said"),
        [
            ([], PLAN, "there are no problems"),
            (PROBLEMS, replace(PLAN, num_samples=0), "must be at least 1"),
            (PROBLEMS, replace(PLAN, params=replace(PARAMS, temperature=0.0)), "all 4 samples are the same"),
        ],
    )
    def test_contradictory_plans_are_rejected(
        self, problems: list[ProblemRow], plan: SamplingPlan, said: str, tmp_path: Path
    ) -> None:
        with pytest.raises(InputError, match=said):
            sample_file(Seeded(), problems, tmp_path / "rows.jsonl", plan=plan)
        assert list(tmp_path.iterdir()) == []

    def test_copies_are_noticed(self, tmp_path: Path) -> None:
        """`transformers serve` samples greedily unless the model's files say otherwise."""
        greedy = ScriptedEngine(lambda prompt, seed: f"The answer is {len(prompt)}.")
        plan = replace(PLAN, num_samples=10)
        tally = sample_file(greedy, PROBLEMS, tmp_path / "copies.jsonl", plan=plan)
        assert tally is not None
        assert tally.are_copies
        tally = sample_file(Seeded(), PROBLEMS, tmp_path / "rows.jsonl", plan=plan)
        assert tally is not None
        assert not tally.are_copies

    def test_unknown_suffixes_are_rejected(self, tmp_path: Path) -> None:
        with pytest.raises(InputError, match=r"must end in \.jsonl"):
            sample_file(Seeded(), PROBLEMS, tmp_path / "rows.txt", plan=PLAN)

    @pytest.mark.parametrize(
        ("num_samples", "greedy", "expected"), [(64, False, 32), (16, False, 32), (4, False, 128), (3, True, 128)]
    )
    def test_batches_have_more_problems_if_each_has_few_samples(
        self, num_samples: int, greedy: bool, expected: int
    ) -> None:
        plan = SamplingPlan(num_samples=num_samples, params=PARAMS, greedy=greedy)
        assert plan.problems_per_batch == expected

    def test_a_single_failing_problem_does_not_stop_the_run(self, tmp_path: Path) -> None:
        """Its prompt may be too long, so it would fail again in the next run."""
        tally = sample_file(Seeded(fails=1.0), PROBLEMS[:1], tmp_path / "rows.jsonl", plan=PLAN)
        assert tally == SampleTally(problems=1, rows=4, failed=4, unanswered=4, graded=4)

    def test_a_problem_that_fails_alone_in_a_later_round_does_not_stop_the_run(self, tmp_path: Path) -> None:
        """The other problems are finished by then, so the whole round fails."""

        class TooLong(Seeded):
            def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
                for done in super().sample(requests, params):
                    is_long = "What is 1?" in requests[done.request].prompt
                    yield replace(done, text="", finish_reason="error", error="too long") if is_long else done

        plan = replace(PLAN, num_samples=8, stop=UntilAnswered(), problems_per_call=5)
        tally = sample_file(TooLong(), PROBLEMS, tmp_path / "rows.jsonl", plan=plan)
        assert tally is not None
        assert (tally.problems, tally.rows, tally.failed) == (5, 4 * 2 + 8, 8)

    def test_unavailable_errors_say_whether_the_engine_has_answered(self) -> None:
        class Leaving(Seeded):
            def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
                yield from list(super().sample(requests, params))[: len(self.calls) - 1]
                raise Unavailable("gone")

        sampler = Leaving()
        for has_answered in (False, True):
            with pytest.raises(Unavailable) as caught:
                sample_rows(sampler, PROBLEMS, PLAN)
            assert caught.value.has_answered is has_answered

    def test_missing_completions_are_an_error(self, tmp_path: Path) -> None:
        class Lossy(Seeded):
            def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
                yield from list(super().sample(requests, params))[1:]

        with pytest.raises(QuorumError, match="returned 7 of 8 completions"):
            sample_file(Lossy(), PROBLEMS, tmp_path / "rows.jsonl", plan=PLAN)


class Interrupted(Exception):
    pass


def interrupt_after(number: int) -> Any:
    """A listener that stops the run at one completion."""
    count = iter(range(number))

    def listen(_: Completion) -> None:
        if next(count, None) is None:
            raise Interrupted

    return listen


@pytest.mark.parametrize("name", ["rows.jsonl", "rows.jsonl.gz"])
@pytest.mark.parametrize("at", [8, 11, 19])
def test_an_interrupted_run_resumes_with_the_same_bytes(at: int, name: str, tmp_path: Path) -> None:
    """Every finished sample is kept, also those of unfinished batches."""
    sample_file(Seeded(), PROBLEMS, tmp_path / "whole" / name, plan=PLAN)
    output = tmp_path / name
    with pytest.raises(Interrupted):
        sample_file(Seeded(), PROBLEMS, output, plan=PLAN, on_completion=interrupt_after(at))
    (tmp_path / f"{name}.part" / ".0.jsonl.x.part").write_text('{"id": "p')  # of a shard that was being written
    for journal in (tmp_path / f"{name}.part").glob("*.journal"):
        with journal.open("a") as file:
            file.write('{"id": "p')  # a row that was being written
    resumed: list[int] = []
    engine = Seeded()
    sample_file(engine, PROBLEMS, output, plan=PLAN, on_resume=resumed.append)
    assert resumed == [at + 1]
    assert sum(len(request.seeds) for requests, _ in engine.calls for request in requests) == 20 - (at + 1)
    assert output.read_bytes() == (tmp_path / "whole" / name).read_bytes()


def test_a_run_interrupted_before_its_first_sample_leaves_nothing(tmp_path: Path) -> None:
    """So the next one may have other settings, such as the URL of a server that is there."""

    class Silent(Seeded):
        def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
            raise Interrupted

    output = tmp_path / "rows.jsonl"
    with pytest.raises(Interrupted):
        sample_file(Silent(), PROBLEMS, output, plan=PLAN)
    assert list(tmp_path.iterdir()) == []
    sample_file(Seeded(name="other"), PROBLEMS, output, plan=replace(PLAN, seed=8))
    assert len(lines(output)) == 20


def test_a_run_that_stops_early_resumes_with_the_same_bytes(tmp_path: Path) -> None:
    """Its rounds depend on the answers so far, so they are the same as without the interruption."""
    plan = replace(PLAN, num_samples=9, stop=Always(), greedy=True)
    sample_file(Seeded(), PROBLEMS, tmp_path / "whole" / "rows.jsonl", plan=plan)
    output = tmp_path / "rows.jsonl"
    for _ in range(3):
        with pytest.raises(Interrupted):
            sample_file(Seeded(), PROBLEMS, output, plan=plan, on_completion=interrupt_after(4))
    sample_file(Seeded(), PROBLEMS, output, plan=plan)
    assert output.read_bytes() == (tmp_path / "whole" / "rows.jsonl").read_bytes()


def test_samples_that_failed_get_another_chance(tmp_path: Path) -> None:
    output = tmp_path / "rows.jsonl"
    with pytest.raises(Interrupted):
        sample_file(Seeded(fails=0.5), PROBLEMS, output, plan=PLAN, on_completion=interrupt_after(7))
    tally = sample_file(Seeded(), PROBLEMS, output, plan=PLAN)
    assert tally is not None
    assert (tally.rows, tally.failed) == (20, 0)


def test_a_run_that_began_without_the_stop_before_the_next_problem_goes_on_without_it(tmp_path: Path) -> None:
    output, stopping = tmp_path / "rows.jsonl", replace(PLAN, params=replace(PARAMS, stop_strings=(NEXT_PROBLEM,)))
    with pytest.raises(Interrupted):
        sample_file(Seeded(), PROBLEMS, output, plan=PLAN, on_completion=interrupt_after(7))
    for overwrite, stop_strings in ((False, ()), (True, (NEXT_PROBLEM,))):
        engine = Seeded()
        sample_file(engine, PROBLEMS, output, plan=stopping, overwrite=overwrite)
        assert {params.stop_strings for _, params in engine.calls} == {stop_strings}
        assert len(lines(output)) == 20


def test_a_run_of_an_older_version_resumes(tmp_path: Path) -> None:
    """It has recorded fewer settings. A missing one means its default."""
    output = tmp_path / "rows.jsonl"
    with pytest.raises(Interrupted):
        sample_file(Seeded(), PROBLEMS, output, plan=PLAN, settings={"later": None}, on_completion=interrupt_after(8))
    resumed: list[int] = []
    newer = {"newest": [], "count": 0}
    sample_file(Seeded(), PROBLEMS, output, plan=PLAN, settings=newer, on_resume=resumed.append)
    assert resumed == [9]
    with pytest.raises(InputError, match=r"newest \[\] \(now 1\)"):
        sample_file(Seeded(), PROBLEMS, output, plan=PLAN, settings={"newest": 1})


@pytest.mark.parametrize("name", [field.name for field in fields(SamplingParams)])
def test_a_sampling_option_that_an_older_version_did_not_have_has_its_default(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    plan, settings = replace(PLAN, params=SamplingParams()), sampling._settings

    def older(*args: Any) -> dict[str, Any]:
        return {key: value for key, value in settings(*args).items() if key != name}

    monkeypatch.setattr(sampling, "_settings", older)
    with pytest.raises(Interrupted):
        sample_file(Seeded(), PROBLEMS, tmp_path / "rows.jsonl", plan=plan, on_completion=interrupt_after(8))
    monkeypatch.undo()
    resumed: list[int] = []
    sample_file(Seeded(), PROBLEMS, tmp_path / "rows.jsonl", plan=plan, on_resume=resumed.append)
    assert resumed == [9]


@pytest.mark.parametrize("kept", [0, 1, -1])
def test_a_truncated_shard_is_made_again(kept: int, tmp_path: Path) -> None:
    """Quorum never writes one, but copying the folder may."""
    sample_file(Seeded(), PROBLEMS, tmp_path / "whole" / "rows.jsonl", plan=PLAN)
    with pytest.raises(Interrupted):
        sample_file(Seeded(), PROBLEMS, tmp_path / "rows.jsonl", plan=PLAN, on_completion=interrupt_after(16))
    shard, _ = (tmp_path / "rows.jsonl.part").glob("*.jsonl")
    lines = shard.read_bytes().splitlines(keepends=True)
    shard.write_bytes(b"".join(lines[:-1]) + lines[-1][:kept])
    resumed: list[int] = []
    sample_file(Seeded(), PROBLEMS, tmp_path / "rows.jsonl", plan=PLAN, on_resume=resumed.append)
    assert resumed == [8 + 1]
    assert (tmp_path / "rows.jsonl").read_bytes() == (tmp_path / "whole" / "rows.jsonl").read_bytes()


@pytest.mark.parametrize("call", ["rename", "rmtree"])
def test_killed_while_cleaning_up(call: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """After the output got its name, and before the shards were deleted."""
    output = tmp_path / "rows.jsonl"
    sample_file(Seeded(), PROBLEMS, tmp_path / "whole" / "rows.jsonl", plan=PLAN)
    with monkeypatch.context() as patch:
        interrupted = interrupt_after(1 if call == "rmtree" else 0)  # the first one only clears what was left before
        patch.setattr(*((os, call) if call == "rename" else (shutil, call)), lambda *_, **__: interrupted(None))
        with pytest.raises(Interrupted):
            sample_file(Seeded(), PROBLEMS, output, plan=PLAN)
    engine = Seeded()
    sample_file(engine, PROBLEMS, output, plan=PLAN)
    assert (engine.calls, output.read_bytes()) == ([], (tmp_path / "whole" / "rows.jsonl").read_bytes())
    assert {path.name for path in tmp_path.iterdir()} == {"whole", "rows.jsonl", "rows.jsonl.settings"}


@pytest.mark.parametrize("left", [[], [".lock"], [".lock", "0123.jsonl"]])
def test_killed_right_after_starting_again_keeps_the_old_output(left: list[str], tmp_path: Path) -> None:
    """The folder has no manifest yet."""
    output, other = tmp_path / "rows.jsonl", replace(PLAN, seed=8)
    sample_file(Seeded(), PROBLEMS, output, plan=PLAN)
    before = output.read_bytes()
    (tmp_path / "rows.jsonl.part").mkdir()
    for name in left:
        (tmp_path / "rows.jsonl.part" / name).touch()
    with pytest.raises(InputError, match=r"made with other settings: --seed 7 \(now 8\)"):
        sample_file(Seeded(), PROBLEMS, output, plan=other)
    assert output.read_bytes() == before
    assert sample_file(Seeded(), PROBLEMS, output, plan=PLAN) is None
    assert {path.name for path in tmp_path.iterdir()} == {"rows.jsonl", "rows.jsonl.settings"}
    (tmp_path / "rows.jsonl.part").mkdir()
    assert sample_file(Seeded(), PROBLEMS, output, plan=other, overwrite=True) is not None
    assert output.read_bytes() != before


ENDING = """
import os, sys
from pathlib import Path
from tests.unit.generator.test_sampling import PLAN, PROBLEMS, Seeded, sample_file
output, replace = Path(sys.argv[1]), os.replace
os.replace = lambda source, target: os._exit(9) if target == output else replace(source, target)
sample_file(Seeded(), PROBLEMS, output, plan=PLAN)
"""


@pytest.mark.slow
@pytest.mark.parametrize("name", ["rows.jsonl", "rows.jsonl.gz", "rows.parquet"])
def test_killed_before_the_output_gets_its_name(name: str, tmp_path: Path) -> None:
    output = tmp_path / name
    for _ in range(2):  # the second run removes what the first one left
        assert python(ENDING, str(output)).returncode == 9
        assert [path.name for path in tmp_path.iterdir()] == [f"{name}.part"]
        assert len(list((tmp_path / f"{name}.part").glob(".*.part"))) == 1
    sample_file(Seeded(), PROBLEMS, output, plan=PLAN)
    assert {path.name for path in tmp_path.iterdir()} == {name, f"{name}.settings"}


def test_concatenated_chunks_equal_the_whole_file(tmp_path: Path) -> None:
    sample_file(Seeded(), PROBLEMS, tmp_path / "rows.jsonl", plan=PLAN)
    for i in range(2):  # of three batches
        sample_file(Seeded(), PROBLEMS, tmp_path / f"{i}.jsonl", plan=PLAN, chunk=(i, 2))
    parts = [(tmp_path / f"{i}.jsonl").read_bytes() for i in range(2)]
    assert b"".join(parts) == (tmp_path / "rows.jsonl").read_bytes()
    with pytest.raises(InputError, match=r"--chunk-id 1 of 2 \(now 0 of 3\)"):
        sample_file(Seeded(), PROBLEMS, tmp_path / "1.jsonl", plan=PLAN, chunk=(0, 3))
    with pytest.raises(InputError, match=r"at most the number of batches \(3\); got 4"):
        sample_file(Seeded(), PROBLEMS, tmp_path / "3.jsonl", plan=PLAN, chunk=(3, 4))


KILLED = """
import os, signal, sys
from pathlib import Path
from tests.unit.generator.test_sampling import PLAN, PROBLEMS, Seeded, sample_file

count = 0
def kill(_):
    global count
    count += 1
    if count == 6:
        os.kill(os.getpid(), signal.SIGKILL)

sample_file(Seeded(), PROBLEMS, Path(sys.argv[1]), plan=PLAN, on_completion=kill)
"""


@pytest.mark.slow
@pytest.mark.parametrize("name", ["rows.jsonl", "rows.jsonl.gz"])
def test_killed_again_and_again(name: str, tmp_path: Path) -> None:
    """With kill -9 at every sixth sample, each run keeps the samples of earlier runs."""
    sample_file(Seeded(), PROBLEMS, tmp_path / "whole" / name, plan=PLAN)
    output = tmp_path / name
    assert [python(KILLED, str(output)).returncode for _ in range(4)] == [-9, -9, -9, 0]
    assert output.read_bytes() == (tmp_path / "whole" / name).read_bytes()


def test_two_runs_cannot_write_the_same_file(tmp_path: Path) -> None:
    output = tmp_path / "rows.jsonl"

    def start_another(_: Completion) -> None:
        sample_file(Seeded(), PROBLEMS, output, plan=PLAN)

    with pytest.raises(InputError, match="another process is writing this file"):
        sample_file(Seeded(), PROBLEMS, output, plan=PLAN, on_completion=start_another)


def test_gzip_output_is_reproducible(tmp_path: Path) -> None:
    for name in ("a.jsonl.gz", "b.jsonl.gz"):
        sample_file(Seeded(), PROBLEMS, tmp_path / name, plan=PLAN)
    assert (tmp_path / "a.jsonl.gz").read_bytes() == (tmp_path / "b.jsonl.gz").read_bytes()
    first = gzip.decompress((tmp_path / "a.jsonl.gz").read_bytes()).splitlines()[0]
    assert Row.model_validate_json(first).key == ("p0", 0)


def test_code_gets_no_answer_until_its_tests_have_run() -> None:
    code = ProblemRow(id="c", problem="def f(x):", tests="assert f(1) == 1", entry_point="f", starter="def f(x):")
    engine = Seeded()
    (row,) = sample_rows(engine, [code], replace(PLAN, num_samples=1))
    assert not row.is_extracted
    assert row.symbolic_correct is None
    assert row.model_extra is not None
    assert (row.model_extra["language"], "tests" in row.model_extra) == ("python", False)
    assert "Markdown code block" in engine.calls[0][0][0].messages[-1][1]
    with pytest.raises(InputError, match="--stop needs answers"):
        sample_file(engine, [code], Path("unused.jsonl"), plan=replace(PLAN, stop=Always()))
