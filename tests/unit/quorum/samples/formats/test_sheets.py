"""A table saved again as people, Windows and spreadsheets save it gives the same rows."""

import datetime
import io
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from quorum.errors import InputError, RowError
from quorum.samples import ReadOptions, read_rows
from quorum.samples.formats.records import MAX_ROW_BYTES

TABLE = """question,response,answer,score
How many coins?,"We add.
The answer is 584.75.",584.75,0.5
How many coins?,The answer is 5.,584.75,0.25
How many pens?,The answer is 8196.,8196,1
"""
HEADER, *LINES = TABLE.splitlines(keepends=True)
EUROPEAN = """question;response;answer;score
How many coins?;"We add.
The answer is 584.75.";584,75;0,5
How many coins?;The answer is 5.;584,75;0,25
How many pens?;The answer is 8196.;8.196;1
"""

VARIANTS = {
    "a separator for Excel": "sep=,\n" + TABLE,
    "another separator": "sep=;\n" + TABLE.replace(",", ";"),
    "decimal commas and thousands points": EUROPEAN,
    "decimal commas in quotes": TABLE.replace("584.75,0.", '"584,75","0,')
    .replace("25\n", '25"\n')
    .replace("5\n", '5"\n', 1),
    "a title above": "Coins, spring,,\n,,,\n" + TABLE,
    "comments above": "# Exported: 2024-02-01\n# Source: us\n" + TABLE,
    "groups above": "Input,,Values,\n" + TABLE,
    "units below the names": HEADER + ",,(coins),-\n" + "".join(LINES),
    "rulers and empty rows": HEADER + "   \n,,,\n" + "".join(LINES) + "-----\n,,,\n",
    "a total": TABLE + "Total,,9365.5,1.75\n,,,\n",
    "an average": TABLE + ",Mean:,,0.58\n",
    "a note below": TABLE + "\nExported by us,,,\n",
    "names on every page": HEADER + "".join(LINES[:3]) + HEADER + "".join(LINES[3:]),
    "units in the names": "Question,Response,Answer (coins),Score (0-1)\n" + "".join(LINES),
    "percentages": TABLE.replace("584.75,0.5", "584.75,50%").replace("0.25\n", "25%\n").replace("8196,1", "8196,100%"),
    "numbers as text": TABLE.replace(",584.75,", ",'584.75,").replace(",8196,", ',"=""8196""",'),
    "a fence": f"```csv\n{TABLE}```\n",
    "line ends of an old Mac": TABLE.replace("\n", "\r"),
    "spaces after commas": "question, response, answer, score\n" + "".join(LINES).replace(',"', ', "'),
    "an empty column at the end": HEADER[:-1] + ",\n" + "".join(LINES).replace("5\n", "5,\n").replace("1\n", "1,\n"),
}


def content(path: Path) -> list[tuple[object, ...]]:
    texts = ((row, " ".join(row.generation.split())) for row in read_rows([path]))
    return [(row.problem, row.sample, text, row.expected_answer, row.reward_model_score) for row, text in texts]


EXPECTED = [
    ("How many coins?", 0, "We add. The answer is 584.75.", "584.75", 0.5),
    ("How many coins?", 1, "The answer is 5.", "584.75", 0.25),
    ("How many pens?", 0, "The answer is 8196.", "8196", 1.0),
]


@pytest.mark.parametrize("name", VARIANTS)
def test_gives_the_same_rows(name: str, tmp_path: Path) -> None:
    path = tmp_path / "samples.csv"
    path.write_bytes(VARIANTS[name].encode())
    assert content(path) == EXPECTED


def test_reads_utf_16_as_excel_and_powershell_write_it(tmp_path: Path) -> None:
    (tmp_path / "samples.txt").write_bytes(TABLE.replace(",", "\t").encode("utf-16"))
    assert content(tmp_path / "samples.txt") == EXPECTED
    (tmp_path / "samples.jsonl").write_bytes('{"question": "é?", "response": "5", "gold": 5}\n'.encode("utf-16"))
    assert content(tmp_path / "samples.jsonl") == [("é?", 0, "5", "5", None)]


@pytest.mark.parametrize("name", ["question", "id"])
def test_accents_and_spaces_have_several_forms(name: str, tmp_path: Path) -> None:
    rows = "Zo\u00eb has 5,5,5\nZoe\u0308 has 5,6,5\nZo\u00eb has\u00a05,7,5\n"
    (tmp_path / "a.csv").write_text(f"{name},response,answer\n{rows}")
    assert len({row.id for row in read_rows([tmp_path])}) == 1


@pytest.mark.parametrize("around", ["```json\n{}\n```\n", "// exported\n# by us\n\n{}\n"])
def test_a_spread_array_between_notes(around: str, tmp_path: Path) -> None:
    data = '[\n {\n  "question": "How many?",\n  "response": "5",\n  "gold": 5\n }\n]'
    (tmp_path / "a.json").write_text(around.replace("{}", data))
    assert content(tmp_path / "a.json") == [("How many?", 0, "5", "5", None)]


def test_merged_cells_are_named_as_the_cause(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_text("question,response,answer\nHow many?,5,5\n,6,5\n")
    with pytest.raises(RowError, match="merged with others, fill in each row"):
        list(read_rows([tmp_path]))


def test_commas_between_answers_are_no_decimal_commas(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_text('question,response,answer\nRoots?,"2,3","2,3"\n')
    (tmp_path / "b.csv").write_text("question;response;answer;score\nRoots?;2,3;2,3;0.5\n")
    assert [row.expected_answer for row in read_rows([tmp_path])] == ["2,3", "2,3"]


@pytest.mark.parametrize(
    ("row", "message"),
    [
        ("q,r,4-Mar,1", "`answer` is a date .* Format the column as text"),
        ("q,#NAME?,5,1", r"`response` is #NAME\?, the error of a formula"),
        (f'q,"{"r" * MAX_ROW_BYTES}', "longer than the limit of 16,777,216 bytes. Check whether a quote"),
        ("r," * 20_000, "the row has 20001 cells"),
    ],
    ids=["a date", "an error", "a long row", "a wide row"],
)
def test_rows_that_are_refused(row: str, message: str, tmp_path: Path) -> None:
    (tmp_path / "samples.csv").write_text(f"{HEADER}{row}\n")
    with pytest.raises(RowError, match=message):
        list(read_rows([tmp_path]))


def test_a_table_has_a_limit_of_columns(tmp_path: Path) -> None:
    (tmp_path / "samples.csv").write_text("question,response" + ",x" * 20_000 + "\nq,r\n")
    with pytest.raises(RowError, match="more than 16,384 columns"):
        list(read_rows([tmp_path]))


class TestExcel:
    """Workbooks."""

    @staticmethod
    def save(path: Path, *sheets: list[list[Any]]) -> Path:
        openpyxl = pytest.importorskip("openpyxl")
        workbook = openpyxl.Workbook()
        workbook.remove(workbook.active)
        for rows in sheets:
            sheet = workbook.create_sheet()
            for row in rows:
                sheet.append(row)
        workbook.save(path)
        return path

    ROWS: tuple[list[Any], ...] = (
        ["question", "response", "answer", "score"],
        ["How many coins?", "We add.\nThe answer is 584.75.", 584.75, 0.5],
        ["How many coins?", "The answer is 5.", 584.75, 0.25],
        ["How many pens?", "The answer is 8196.", 8196, 1],
    )

    @pytest.mark.parametrize(
        "change",
        [
            lambda rows: [rows],
            lambda rows: [[["Notes"], ["by us"]], rows, []],
            lambda rows: [[["Coins"], [], *rows, ["Total", None, 9365.5, 1.75]]],
            lambda rows: [[[None, *row] for row in rows]],
        ],
        ids=["plain", "other sheets", "title and total", "an empty column"],
    )
    def test_gives_the_same_rows(
        self, change: Callable[[list[list[Any]]], list[list[list[Any]]]], tmp_path: Path
    ) -> None:
        assert content(self.save(tmp_path / "samples.xlsx", *change(list(self.ROWS)))) == EXPECTED

    def test_reads_a_pipe(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        data = self.save(tmp_path / "samples.xlsx", list(self.ROWS)).read_bytes()
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BufferedReader(io.BytesIO(data))))
        assert content(Path("-")) == EXPECTED

    def test_fractions_that_became_dates_are_refused(self, tmp_path: Path) -> None:
        row = ["How many pies?", "The answer is 3/4.", datetime.datetime(2024, 3, 4), 1]
        with pytest.raises(RowError, match="which spreadsheets make of answers such as 3/4"):
            content(self.save(tmp_path / "samples.xlsx", [self.ROWS[0], row]))

    def test_two_tables_are_named(self, tmp_path: Path) -> None:
        path = self.save(tmp_path / "samples.xlsx", list(self.ROWS), [self.ROWS[0], ["1 + 1?", "It is 2.", "2", 1]])
        with pytest.raises(InputError, match=r"(?s)the file has 2 tables: Sheet, Sheet1\..*--records Sheet1"):
            content(path)
        assert [row.problem for row in read_rows([path], options=ReadOptions(records="Sheet1"))] == ["1 + 1?"]

    def test_a_bad_row_names_its_sheet(self, tmp_path: Path) -> None:
        row = ["How many pies?", "The answer is 3/4.", datetime.datetime(2024, 3, 4), 1]
        with pytest.raises(RowError, match=r'in sheet "Sheet1", .* save this sheet as CSV'):
            content(self.save(tmp_path / "samples.xlsx", list(self.ROWS), [self.ROWS[0], row]))


@pytest.mark.parametrize("encoding", ["utf-8", "cp1252", "utf-16"])
def test_the_first_accent_may_come_late(encoding: str, tmp_path: Path) -> None:
    lines = [f"How many pens has child {n}?,{'We add them up. ' * 200}It is 5.,5\n" for n in range(100)]
    last = "What do Zoé’s $3 × \\frac{1}{2}$ pens cost?"
    (tmp_path / "a.csv").write_bytes(f"question,response,answer\n{''.join(lines)}{last},5,5\n".encode(encoding))
    assert [row.problem for row in read_rows([tmp_path])][-1] == last
