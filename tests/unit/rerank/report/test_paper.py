"""The figure, the curves and the table that reports and comparisons leave for a paper."""

import csv
import json
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

import quorum
from quorum.cli import main
from quorum.reranking.display import latex

pytestmark = pytest.mark.slow

SVG = "{http://www.w3.org/2000/svg}"
NAMES = [
    "org/Llama_3.1-8B & co, 100% #1",
    r"[x] ^~\input{/etc/hostname} $ }{ \\",
    "*<é|ñ> 通义 \u03b1 🙂",
    '=cmd|"x"\n\x01`!',
    "long-" * 60,
]


def samples(num_right: int, *, model: str | None = None, prefix: str = "p", n: int = 4) -> list[dict[str, Any]]:
    """Of 40 problems, the first `num_right` have only one wrong sample, and the others only one right sample."""
    return [
        {
            "id": f"{prefix}{i}",
            "sample": j,
            "problem": f"What is {i} plus 0?",
            "expected_answer": str(i),
            "predicted_answer": str(i if (i < num_right) != (j == 0) else i + 1),
            "reward_model_score": 0.1 + 0.2 * ((i + j) % 4),
            "model": model,
        }
        for i in range(40)
        for j in range(n)
    ]


def curves_in(folder: Path) -> list[dict[str, str]]:
    with (folder / "curves.csv").open(newline="") as file:
        return list(csv.DictReader(file))


def table_in(folder: Path) -> list[list[str]]:
    lines = (folder / "table.tex").read_text().splitlines()
    return [line.removesuffix(r" \\").split(" & ") for line in lines if line.endswith(r" \\")]


def texts_in(folder: Path) -> list[str | None]:
    return [text.text for text in ElementTree.parse(folder / "accuracy.svg").iter(f"{SVG}text")]


def test_the_files_have_the_numbers_of_the_report(tmp_path: Path) -> None:
    report = quorum.report(samples(30))
    report.save(tmp_path)
    written = [(row["name"], int(row["n"]), float(row["value"]), float(row["low"])) for row in curves_in(tmp_path)]
    assert written == [(m.name, m.n, m.value, m.low) for curve in report.curves for m in curve.points]
    rows = {name: cells for name, *cells in table_in(tmp_path)}
    assert list(rows)[1:] == re.findall(r"^\| (\S+@\d+) ", str(report), flags=re.MULTILINE)
    assert rows["Maj1@4"][:2] == ["75.0", "59.8--85.8"]


def test_lines_differ_without_their_colours(tmp_path: Path) -> None:
    quorum.report(samples(30)).save(tmp_path)
    groups = ElementTree.parse(tmp_path / "accuracy.svg").findall(f"{SVG}g")
    lines = groups[: len(groups) // 2]  # the others are the legend's
    assert len(lines) >= 4
    assert len({line.get("stroke-dasharray") for line, _ in lines}) == len(lines)
    assert len({re.search(r"m[^M]*", markers.attrib["d"])[0] for _, markers in lines}) == len(lines)


def test_strategy_chooses_the_rows_and_their_order(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "samples.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in samples(30)))
    for _ in range(2):  # the second time, the folder of samples also holds the report
        assert (
            main(["report", str(tmp_path), "-o", str(tmp_path), "--strategy", "w.rr.majk", "majority", "--k", "2"]) == 0
        )
    printed = capsys.readouterr().out
    assert re.findall(r"^\| (\S+@\d+) ", printed, flags=re.MULTILINE) == ["W.RR.Maj2@4", "Maj1@4"] * 2
    assert "Reranker" not in printed
    assert [row[0] for row in table_in(tmp_path)] == ["Method", "W.RR.Maj2@4", "Maj1@4"]
    assert {row["name"] for row in curves_in(tmp_path)} == {"w.rr.majk", "maj1"}
    assert texts_in(tmp_path)[-2:] == ["W.RR.Maj2", "Majority vote (Maj1)"]


@pytest.mark.parametrize("strategy", ["first", "pass", "majk", "rr.all", "maj1.topn", "reranker.cv"])
def test_any_row_can_stand_alone(strategy: str, tmp_path: Path) -> None:
    report = quorum.report(samples(30), strategy=strategy)
    report.save(tmp_path / "report")
    quorum.compare(samples(30), samples(20), samples(10), strategy=strategy).save(tmp_path / "models")
    assert set(report.to_pandas()["name"]) == {strategy}
    assert {row["name"] for folder in tmp_path.iterdir() for row in curves_in(folder)} == {strategy}


@pytest.mark.parametrize(
    ("strategy", "message"),
    [("w.rr", "needs scores"), ("reranker", "use reranker.cv"), ("recalculated", "changes no"), ("maj", "mean maj")],
)
def test_a_row_that_cannot_be_measured_is_an_error(strategy: str, message: str) -> None:
    unscored = [row | {"reward_model_score": None} for row in samples(30)]
    with pytest.raises(quorum.InputError, match=message):
        quorum.report(unscored, strategy=["maj1", strategy])


def test_one_sample_gives_a_point(tmp_path: Path) -> None:
    quorum.report(samples(30, n=1)).save(tmp_path / "report")
    quorum.compare(samples(30, n=1), samples(20, n=1), samples(10, n=1)).save(tmp_path / "models")
    assert [row["value"] for row in curves_in(tmp_path / "models")] == ["0.25", "0.5", "0.75"]
    assert "Pass@n" in texts_in(tmp_path / "report")


def test_a_training_run_is_drawn_by_step(tmp_path: Path) -> None:
    quorum.report([row | {"training_step": step} for step in (0, 40) for row in samples(step)]).save(tmp_path)
    found = [(row["step"], row["value"]) for row in curves_in(tmp_path) if row["name"] == "Pass@1"]
    assert found == [("0.0", "0.25"), ("40.0", "0.75")]
    assert "training step" in texts_in(tmp_path)


@pytest.fixture(scope="module")
def odd_names(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("names")
    quorum.compare(*(samples(8 * i, model=name) for i, name in enumerate(NAMES))).save(folder)
    quorum.report([row for i, name in enumerate(NAMES) for row in samples(30, model=name)[i::5]]).save(folder / "one")
    return folder


def test_names_stay_text(odd_names: Path) -> None:
    assert NAMES[0] in texts_in(odd_names)
    assert {row["model"] for row in curves_in(odd_names)} == {*NAMES[:3], f"'{NAMES[3]}", NAMES[4]}
    assert [len(row) for row in table_in(odd_names)] == [6] * 6
    assert (odd_names / "table.tex").read_text().isascii()


@pytest.mark.skipif(shutil.which("pdflatex") is None, reason="needs LaTeX with booktabs")
def test_the_tables_compile_whatever_the_names(odd_names: Path) -> None:
    every_character = " ".join(latex.escaped(chr(code)) for code in (*range(0x500), *range(0x2000, 0x2200)))
    body = rf"\input{{table}} \input{{one/table}} {every_character}"
    source = rf"\documentclass{{article}}\usepackage{{booktabs}}\begin{{document}}{body}\end{{document}}"
    (odd_names / "paper.tex").write_text(source)
    command = ["pdflatex", "-interaction=nonstopmode", "-halt-on-error", "-draftmode", "paper.tex"]
    result = subprocess.run(command, cwd=odd_names, capture_output=True, text=True, timeout=120, check=False)
    assert result.returncode == 0, result.stdout


def test_a_table_that_the_user_edited_is_kept(tmp_path: Path) -> None:
    results = quorum.report(samples(30), strategy="maj1"), quorum.compare(samples(30), samples(20), strategy="maj1")
    for folder, result in zip((tmp_path / "report", tmp_path / "models"), results, strict=True):
        result.save(folder)
        result.save(folder)
        (folder / "table.tex").write_text("mine")
        with pytest.raises(quorum.InputError, match="has changed since"):
            result.save(folder)
        assert (folder / "table.tex").read_text() == "mine"
        result.save(folder, overwrite=True)
        assert (folder / "table.tex").read_text() != "mine"
