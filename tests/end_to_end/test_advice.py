"""Every command and option that a message or a report recommends runs, and keeps its promise."""

import json
import random
import re
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from quorum.cli import main
from tests.conditions import unpublished_file
from tests.result_files import PLAIN, flat, nested, save, text

pytestmark = pytest.mark.slow

GOLDEN = Path(__file__).parents[1] / "golden/formats"
REPORTED = ("reported/files", "reported/unknown-files", "reported/grades-and-files")
_COMMAND = re.compile(r"^ +(quorum .*)$|`(quorum [^`]* -[^`]*)`", re.MULTILINE)
_OPTION = r"--[a-z-]+(?: (?:'[^']*'|[^\s'`]*[=\d][^\s`]*?|sigmoid|min|maj1)(?=[.,;]?(?:\s|$)))?"
_ADDED = re.compile(rf"\b(?:[Aa]dd|[Tt]ry|[Ww]ith|[Uu]se|pass|this:|many:) (?:`(--[^`]+)`|({_OPTION}(?: {_OPTION})*))")
_PLACEHOLDER = re.compile(r"\b(?:NAME|FILE|COLUMN|MODEL|SAMPLES|PROBLEMS|OURS)\b")
_NEED_A_VALUE = ("--field", "--score", "--references", "--records", "--judge", "--generator", "--evaluator", "--config")


def advice_in(output: str, arguments: list[str]) -> Iterator[list[str]]:
    """The commands in some output, and the one that printed it with each set of options that it says to add."""
    for match in _COMMAND.finditer(output):
        if not _PLACEHOLDER.search(command := match[1] or match[2]):
            yield shlex.split(command)[1:]
    for match in _ADDED.finditer(output):
        options = shlex.split(match[1] or match[2])
        if options[-1] not in _NEED_A_VALUE and not _PLACEHOLDER.search(" ".join(options)):
            yield [*arguments, *options]


def run(arguments: list[str], capsys: pytest.CaptureFixture[str]) -> tuple[int, str]:
    code = main(arguments)
    return code, "\n".join(capsys.readouterr())


def follow(arguments: list[str], capsys: pytest.CaptureFixture[str]) -> list[list[str]]:
    """Run a command and all its advice, and return that. After a refusal, also follow the advice of the reports."""
    code, output = run(arguments, capsys)
    followed = []
    pending = [(advice, code != 0) for advice in advice_in(output, arguments)]
    while pending:
        advice, goes_on = pending.pop(0)
        if advice in followed or advice[0] == "serve":  # see test_served_plan.py
            continue
        followed.append(advice)
        code, output = run(advice, capsys)
        assert code == 0, f"quorum {shlex.join(advice)}\n{output}"
        if goes_on:
            pending += [(more, False) for more in advice_in(output, advice)]
    return followed


def rewarded() -> list[dict[str, Any]]:
    """Samples under unusual names whose vote is mostly wrong, with raw rewards that tell the right ones."""
    draw, rows = random.Random(0), []
    for number in range(60):
        gold = 1000 + 7 * number
        for is_right in draw.sample([True] * 2 + [False] * 3, 5):
            reward = draw.gauss(3 if is_right else -3, 1)
            row = {"q": f"What is 1000 plus 7 times {number}?", "work": text(str(gold if is_right else 5)), "key": gold}
            rows.append(row | {"reward": reward})
    return rows


def slips() -> list[dict[str, Any]]:
    """Samples under unusual names, most of which make one slip in a multiplication."""
    rows = []
    for a in range(120, 160):
        for product in (a * 37 + 10, a * 37 + 10, a * 37):
            work = f"There are {a} * 37 = {product} pens.\nThe answer is {product}."
            rows.append({"q": f"How many pens are in {a} boxes of 37 pens?", "work": work, "key": a * 37})
    return rows


def with_scores(question: str, gold: str, given: list[str]) -> dict[str, Any]:
    scores = [2.5 if answer == gold else -1.0 for answer in given]
    row = {"question": question, "gold": gold, "best_score": max(scores), "score_name": "logit"}
    return row | {"responses": list(map(text, given)), "all_scores": scores}


INVENTED = {  # the rows, and an argument that some advice must have
    "slips": (slips(), "--recalculate"),
    "scores beside the best one": (nested(with_scores), "all_scores"),
    "few samples": (
        flat(lambda q, gold, a: {"q": q, "work": text(a), "key": gold})[3:],
        "--min-samples",
    ),
    "lenient grades beside inferred columns": (
        [
            row | {"x": row["hit"] or number in (1, 2, 3)}
            for number, row in enumerate(
                flat(lambda q, gold, a: {"q": q, "work": text(a), "key": gold, "hit": a == gold})
            )
        ],
        "symbolic_correct=x",
    ),
}


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("source", ["golden", *REPORTED, *INVENTED])
def test_all_advice_runs(source: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    if source in INVENTED:
        paths = [save(tmp_path, INVENTED[source][0])]
    elif source == "golden":
        paths = [path for path in sorted(GOLDEN.iterdir()) if path.is_dir()]
    else:
        paths = [path for path in sorted(unpublished_file(source).iterdir()) if path.suffix not in (".md", ".txt")]
    followed = [advice for path in paths for advice in follow(["report", str(path), "--workers", "1"], capsys)]
    assert followed
    if source in INVENTED:
        assert any(INVENTED[source][1] in advice for advice in followed)


def trained(steps: tuple[int, ...]) -> list[dict[str, Any]]:
    return [row | {"step": step} for step in steps for row in PLAIN]


def write_files(folder: Path) -> None:
    tables = {
        "plain.jsonl": PLAIN,
        "fewer.jsonl": PLAIN[8:],
        "unnamed.jsonl": flat(lambda q, gold, a: {"q": q, "work": text(a), "key": gold}),
        "raw.jsonl": [row | {"score": number % 7 - 2.5} for number, row in enumerate(PLAIN)],
        "scores.jsonl": [row | {"my_score": number / 10} for number, row in enumerate(PLAIN)],
        "unlabelled.jsonl": [*PLAIN, {"question": "What is 1 plus 1?", "response": text("2")}],
        "steps.jsonl": trained((10, 20)),
        "run/step_10.jsonl": PLAIN,
        "run/step_20.jsonl": PLAIN,
    }
    (folder / "run").mkdir()
    for name, rows in tables.items():
        (folder / name).write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    (folder / "broken.jsonl").write_text((folder / "plain.jsonl").read_text() + "{oops\n")


ADVISED = {  # a command, and an argument that some of its advice must have
    "report run": "step=none",
    "rerank run": "step=20",
    "rerank steps.jsonl": "step=none",
    "rerank unnamed.jsonl": "generation=work",
    "rerank raw.jsonl": "sigmoid",
    "rerank scores.jsonl": "my_score",
    "rerank broken.jsonl": "--skip-bad-rows",
    "rerank plain.jsonl --strategy weighted": "maj1",
    "grade unnamed.jsonl": "generation=work",
    "grade raw.jsonl": "sigmoid",
    "grade broken.jsonl": "--skip-bad-rows",
    "plan run": "step=20",
    "plan unnamed.jsonl": "generation=work",
    "plan unlabelled.jsonl": "--skip-unlabelled",
    "compare plain.jsonl fewer.jsonl": "--intersection",
    "compare unnamed.jsonl unnamed.jsonl": "generation=work",
    "compare unnamed.jsonl plain.jsonl": "generation=work",
    "compare plain.jsonl raw.jsonl": "raw-report",
    "compare run steps.jsonl": "step=20",
    "compare run plain.jsonl": "run-report",
}


@pytest.mark.parametrize("command", ADVISED)
def test_the_advice_of_each_command_runs(command: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write_files(tmp_path)
    followed = follow([*command.split(), "--workers", "1"], capsys)
    assert any(ADVISED[command] in advice for advice in followed), followed
    for report in tmp_path.glob("*-report"):
        assert main(["compare", str(report), "plain.jsonl", "--workers", "1"]) == 0


@pytest.mark.parametrize("name", ["expert_iteration_math", "ppo_checkpoints_gsm8k", "trl_addition", "verl_gsm8k"])
@pytest.mark.parametrize("command", ["report", "rerank"])
def test_the_advice_on_training_runs_runs(command: str, name: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert follow([command, str(shortened_run(unpublished_file(f"rollouts/{name}"))), "--workers", "1"], capsys)


def shortened_run(run: Path) -> Path:
    """A copy of a run's folder with fewer lines and fewer of TRL's tables, for speed."""
    for path in run.rglob("*.*"):
        copy = path.relative_to(run.parent)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if path.suffix == ".jsonl":
            lines = path.read_bytes().splitlines(keepends=True)
            copy.write_bytes(b"".join(lines[:16] + lines[16:][-1:]))  # the last one may be a summary
        elif path.is_file() and (path.suffix != ".parquet" or path.stem.endswith("0")):
            shutil.copyfile(path, copy)
    return Path(run.name)


def test_the_recommended_reranker_gains_what_was_promised(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = str(shutil.move(save(tmp_path, rewarded()), tmp_path / "my run.json"))
    reading = [f"--field={pair}" for pair in ("problem=q", "generation=work", "expected_answer=key")]
    reading += ["--score", "reward", "--score-transform", "sigmoid", "--workers", "1"]
    _, output = run(["report", path, *reading], capsys)
    (training,) = (advice for advice in advice_in(output, []) if advice[:2] == ["train", "reranker"])
    assert main(training) == 0
    assert main(["rerank", path, *reading, "--evaluator", "reranker.json", "-o", "answers.jsonl"]) == 0
    answers = [json.loads(line) for line in Path("answers.jsonl").read_text().splitlines()]
    assert sum(row["correct"] for row in answers) >= 55  # the vote gets none
