"""The tables of the README and of docs/results.md show what their studies print today."""

import json
import re
from functools import cache
from pathlib import Path

import pandas
import pytest

import quorum
from lab.benchmarks import bench_questions
from lab.studies import rerankers, verifiers
from lab.studies.batched import paper, races, weights
from lab.studies.batched import records as batched
from lab.studies.batched.record import questions
from lab.studies.local_verifier import shipped
from lab.studies.local_verifier.record import recorded_sets
from lab.studies.own_mistakes import curve
from lab.studies.own_mistakes import held_out as verifier_tests
from lab.studies.public_data.verified import PRM_FILE, VERDICTS_FILE
from lab.studies.recalculation import __main__ as recalculation
from lab.studies.recalculation import applied
from lab.studies.recalculation.problems import TEST_SETS
from lab.studies.results import PROBE, graded
from lab.studies.served import breakdown, development, held_out, model
from lab.studies.served.record import SETS, problems
from lab.studies.served.records import Records
from lab.studies.words.full import stages
from quorum.evaluator.local import OPENVINO_WEIGHTS
from quorum.reranking.display.numbers import percent
from tests.conditions import data_file, unpublished_file

pytestmark = pytest.mark.slow
ROOT = Path(__file__).parents[3]
README, RESULTS, RECALCULATION = "README.md", "docs/results.md", "lab/studies/recalculation/README.md"
SERVED, OWN_MISTAKES = "lab/studies/served/README.md", "lab/studies/own_mistakes/README.md"
BATCHED = "lab/studies/batched/README.md"


@pytest.fixture(autouse=True)
def no_model(monkeypatch):
    for module, name in ((model, "write"), (model, "verdict"), (batched, "OpenVinoEngine")):
        monkeypatch.setattr(module, name, lambda *_: pytest.fail("a record is missing: run the study, which adds it"))


def rows_of(markdown):
    """The rows of a table, without its head."""
    return [[cell.strip() for cell in line.strip("|").split("|")] for line in str(markdown).splitlines()[2:] if line]


def figures(table):
    """Each row without its first cell."""
    return [row[1:] for row in rows_of(table)]


def shown(page, heading, number=0):
    """The figures of a table under a heading."""
    text = (ROOT / page).read_text(encoding="utf-8").partition(f"# {heading}\n")[2]
    return figures(re.findall(r"(?:^\|.*\n)+", text, flags=re.MULTILINE)[number])


def cells(records, *columns):
    return [[record[column] for column in columns] for record in records]


@cache
def race_rows():
    return figures(races.table(batched.recorded_models()))


@cache
def paper_rows(name=None):
    """By strategy, for one test set or for all."""
    table = paper.table(problems(name) if name else questions(), batched.recorded_models())
    return {row[0]: row[1:] for row in rows_of(table)}


def share(cell):
    """Without its interval."""
    return f"{cell.split()[0]}%"


@cache
def training_rows():
    return rows_of("\n".join(stages()))


@cache
def verifier_rows():
    sets = {"judges": graded(data_file(VERDICTS_FILE), PROBE), "PRM": graded(data_file(PRM_FILE), PROBE)}
    return {row["choice"]: row for row in verifiers.strategies(sets)}


def test_the_papers_table():
    assert shown(RESULTS, "What do the paper's strategies gain?") == list(paper_rows().values())
    headline = [paper_rows()[name] for name in ("one sample", "Maj1", "RR.All", "Maj1.TopN", "W.RR")]
    assert shown(README, "What it gains") == [[share(row[0]), share(row[2])] for row in headline]
    for number, name in enumerate(SETS):
        assert shown(BATCHED, "The paper's strategies by set", number) == list(paper_rows(name).values())


def test_the_readme():
    served = [
        [paper_rows(name)["one sample"][0], paper_rows(name)["Maj1"][0], race[1]]
        for name, race in zip(SETS, race_rows(), strict=True)
    ]
    by_stage = {row[0]: row for row in training_rows()}
    seeds = [
        [by_stage[stage][column] for stage in ("sequence, one sample", "majority vote", "weighted vote")]
        for column in (1, 3)
    ]
    scored = [
        [verifier_rows()[choice][f"{name}, %"] for choice in ("one sample", "Maj1", "W.RR")]
        for name in ("judges", "PRM")
    ]
    expected = [*served[:2], min(seeds, key=lambda row: float(row[-1])), *scored]
    assert shown(README, "What it gains", 1) == [list(map(share, row)) for row in expected]
    untrained = by_stage["base model, greedy"][1]
    assert f"Untrained, its greedy answer gets {untrained}%" in (ROOT / README).read_text(encoding="utf-8")


def test_the_readmes_row_is_read_with_its_score():
    (row,) = re.findall(r"```json\n(.*)\n```", (ROOT / README).read_text(encoding="utf-8"))
    assert quorum.report([json.loads(row)]).has_scores


def test_training():
    assert shown(RESULTS, "Does training improve the generator?") == [row[1:] for row in training_rows()]


def test_the_local_verifier():
    data_file(VERDICTS_FILE)
    gains = [[shipped.shipped_gain(recorded_sets()[name])] for name in ("own-test", "gemini-test")]
    assert shown(RESULTS, "The verifier of `make serve`") == gains


def test_the_learning_curve():
    assert shown(OWN_MISTAKES, "The learning curve") == figures(curve.table())


def test_the_verifier_on_the_test_sets():
    rows = figures(verifier_tests.table())
    assert shown(OWN_MISTAKES, "The test sets") == rows
    untrained, trained = map(float, rows[-1][:2])
    assert f"only {trained:.0%} of the time**, against {untrained:.0%}" in (ROOT / RESULTS).read_text(encoding="utf-8")


def test_other_verifiers():
    rows = [
        verifier_rows()[name] for name in ("one sample", "Maj1", "RR.All", "W.RR", "Maj1.TopN", "any sample is right")
    ]
    assert shown(RESULTS, "What do other verifiers gain?") == cells(
        rows, "judges, %", "judges, gain", "PRM, %", "PRM, gain"
    )


def test_rerankers_of_weak_models():
    data_file("samples")
    rows = rows_of("\n".join(rerankers.gains_on(["qwen", "mistral", "gpt3"])))
    assert shown(RESULTS, "How much does a reranker gain?")[:3] == [row[2:4] for row in rows[:3]]


def test_make_serve():
    assert shown(RESULTS, "What does `make serve` gain?") == race_rows()
    assert shown(RESULTS, "On llama.cpp") == figures(held_out.table())
    assert shown(SERVED, "Where the time and the mistakes are") == figures(breakdown.table())
    assert shown(SERVED, "The development sets") == figures(development.table())


@pytest.mark.parametrize(("number", "name"), list(enumerate(["timings-vnni.jsonl", "timings.jsonl"])))
def test_the_real_timings(number, name):
    timings = bench_questions.table(Records(batched.DATA / name))
    assert shown(RESULTS, "How fast is the local model?", number) == figures(timings)


def test_the_weights_on_openvino_are_the_fitted_ones():
    assert weights.fitted(weights.both_engines()[1]) == OPENVINO_WEIGHTS


def test_recalculation():
    rows = [recalculation.measured(name, recalculation.complete_rows(name)) for name in TEST_SETS]
    gains = cells(rows, "one sample", "vote", "one recalculated", "recalculated vote", "over the vote")
    assert shown(RESULTS, "What does recalculation gain?") == gains
    alternatives = cells(rows, "verifier", "one with Python", "or its output")
    assert shown(RECALCULATION, "The samples of SmolLM3") == alternatives


def test_recalculation_in_finance_and_medicine():
    files = sorted(unpublished_file("applied").glob("*.jsonl.gz"))
    outcomes = {path.name.partition(".")[0]: list(applied.outcomes(path)) for path in files}
    rows = {name: applied.measured(name, found) for name, found in outcomes.items()}
    names = ("financereasoning_gpt4o", "financereasoning_claude35_sonnet", "medcalc_gpt35", "tatqa_gpt3")
    first = [rows.pop(name) for name in (*names, "scibench_atkins_chemmc_gpt4")]
    total = applied.measured("all", [outcome for found in outcomes.values() for outcome in found])
    assert shown(RESULTS, "Does it help in finance and medicine?") == cells([*first, total], "written", "gain")
    assert shown(RECALCULATION, "Finance, medicine and science", 1) == cells(rows.values(), "written", "gain")


def sums_asked_in(run):
    prompts = {prompt for path in run.rglob("*.parquet") for prompt in pandas.read_parquet(path)["prompt"]}
    sums = (re.search(r"What is (\d+)\+(\d+)\? Answer with just the number\.", prompt) for prompt in prompts)
    return "".join(json.dumps({"question": one[0], "answer": int(one[1]) + int(one[2])}) + "\n" for one in sums)


def test_training_runs(tmp_path):
    folder = unpublished_file("rollouts")
    (sums := tmp_path / "sums.jsonl").write_text(sums_asked_in(folder / "trl_addition"))
    references = {
        "verl_gsm8k": data_file("problems/gsm8k_test.jsonl"),
        "trl_addition": sums,
        "expert_iteration_math": None,
        "ppo_checkpoints_gsm8k": None,
    }

    def change(first, last):
        if percent(first) == percent(last):
            return f"{percent(first)}%, unchanged"
        return f"{percent(first)} to {percent(last)}%"

    rows = []
    for name, path in references.items():
        training = quorum.report(folder / name, references=path, workers=1).training
        first, *_, last = training.windows or training.steps
        accuracy = change(first.pass_at_1.value, last.pass_at_1.value)
        rows.append([str(last.num_problems), change(first.reward, last.reward), accuracy])
    assert shown(RESULTS, "Did a model get better at math, or only at the reward?") == rows
