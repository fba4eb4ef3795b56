"""What a new user does in the first hour: a spreadsheet of problems, a small real model, the report, the server.

Needs QUORUM_TEST_MODELS, a folder that holds `smollm2-135m`.
"""

import csv
import json
import os
import re
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import openpyxl
import pytest

import quorum
from tests import forks
from tests.processes import wait_until

MODEL = Path(os.environ.get("QUORUM_TEST_MODELS", "nowhere")) / "smollm2-135m"
PROBLEMS = [
    ("What is 2 + 2?", 4),
    ("What is 7 - 3?", 4),
    ("What is 3 times 3?", 9),
    ("Anna has 3 apples and buys 2 more. How many apples does she have?", 5),
    ("What is half of 10?", 5),
    ("What is 5 + 5?", 10),
    ("How many legs do 2 dogs have?", 8),
    ("What is 10 / 2?", 5),
    ("What is 6 + 1?", 7),
    ("A pen costs $2. What do 4 pens cost?", 8),
]

pytestmark = pytest.mark.skipif(not MODEL.is_dir(), reason="QUORUM_TEST_MODELS names no folder with smollm2-135m")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("first hour")


def run(folder: Path, *arguments: str) -> "subprocess.CompletedProcess[str]":
    """A command as a user types it, in the user's own folder."""
    done = forks.quorum(*arguments, cwd=folder)
    assert "Traceback" not in done.stderr
    assert "Warning" not in done.stderr
    return done


@pytest.fixture(scope="module")
def sampled(folder: Path) -> subprocess.CompletedProcess[str]:
    """Samples of a real model, for the problems in a spreadsheet."""
    book = openpyxl.Workbook()
    sheet = book.active
    for row in [("Question", "Answer"), *PROBLEMS]:
        sheet.append(row)
    book.save(folder / "my problems.xlsx")
    settings = ("--n", "2", "--max-tokens", "30", "-o", "samples.jsonl")
    return run(folder, "sample", "my problems.xlsx", "--generator", str(MODEL), *settings)


def test_samples_the_problems_of_a_spreadsheet(folder: Path, sampled: subprocess.CompletedProcess[str]) -> None:
    assert sampled.returncode == 0, sampled.stderr
    rows = [json.loads(line) for line in (folder / "samples.jsonl").read_text().splitlines()]
    assert [(row["problem"], row["expected_answer"]) for row in rows[::2]] == [(q, str(a)) for q, a in PROBLEMS]
    assert len(rows) == 20
    assert all(row["generation"].strip() for row in rows)
    assert len({row["generation"] for row in rows}) > 10


def test_reports_and_reranks_them(folder: Path, sampled: subprocess.CompletedProcess[str]) -> None:
    report = run(folder, "report", "samples.jsonl", "-o", "report")
    assert report.returncode == 0, report.stderr
    assert (folder / "report" / "report.html").stat().st_size > 10_000

    answers = run(folder, "rerank", "samples.jsonl", "-o", "answers.csv")
    assert answers.returncode == 0, answers.stderr
    with (folder / "answers.csv").open(newline="") as file:
        chosen = list(csv.DictReader(file))
    assert len(chosen) == len(PROBLEMS)
    graded = [bool(quorum.grade(row["answer"], expected=str(PROBLEMS[i][1]))) for i, row in enumerate(chosen)]
    assert f"{sum(graded)} of 10 answers correct" in answers.stderr


@pytest.fixture(scope="module")
def server(folder: Path) -> Iterator[str]:
    """`quorum serve` with the real model and its own number of samples."""
    command = [sys.executable, "-m", "quorum", "serve", "--generator", str(MODEL), "--set", "port=0"]
    environment = {**os.environ, "HOME": str(folder)}  # where the history is
    log = folder / "server.log"
    with log.open("w") as file:
        process = subprocess.Popen(command, cwd=folder, env=environment, stderr=file)
    address = re.compile(r"http://127\.0\.0\.1:\d+")
    try:
        wait_until(lambda: address.search(log.read_text()))
        yield address.findall(log.read_text())[0]
    finally:
        process.terminate()
        process.wait()


def is_ready(server: str) -> bool:
    try:
        with urllib.request.urlopen(f"{server}/readyz", timeout=60):
            return True
    except urllib.error.HTTPError as error:
        error.close()
        return False


def test_the_server_answers_within_its_limits(server: str) -> None:
    wait_until(lambda: is_ready(server))
    body = json.dumps({"question": "What is 5 + 5?", "max_tokens": 20}).encode()
    request = urllib.request.Request(f"{server}/solve", body, {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=600) as reply:
        answer: dict[str, Any] = json.load(reply)
    assert answer["usage"]["num_samples"] >= 1
