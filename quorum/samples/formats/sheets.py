"""The table in a sheet of cells, as people and spreadsheets save it, and in an Excel workbook.

There may be titles above the column names, empty lines and rulers between the rows, units below the names and totals at
the end. Numbers may have decimal commas.

Spreadsheets run a cell that starts like a formula, and text such as `NA` reads as "no value". As in spreadsheets, an
apostrophe in front marks such text as text: `'=1+1` is the text `=1+1`. Numbers such as -5 need none, but some programs
write `'007` or `="007"` for a number that is text.
"""

import datetime
import io
import itertools
import json
import re
import warnings
import zipfile
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, BinaryIO

from pydantic_core import from_json

from quorum.errors import RowError
from quorum.samples.fields.columns import NAMES, column_named
from quorum.samples.fields.parse import shown

EMPTY = frozenset(("", "NA", "N/A", "n/a", "#N/A", "<NA>", "NaN", "nan", "NULL", "null", "None"))  # as in pandas
_JSON_LISTS = ('["', "[{")
_FORMULA = re.compile(r"[=+\-@\t\r＝＋－＠]")  # the wide ones count in East Asian versions of Excel
_QUOTED = re.compile(r'="([^"]*)"')
_DIGITS = re.compile(r"[+-]?\d[\d.,/]*%?")
_NUMBER = re.compile(r"[+-]\d[\d.,]*%?'?")  # '-5' in quotes is no marked text either


def cell_of(value: Any) -> str:
    """A value as text. Lists and objects become JSON."""
    if value is None:
        return ""
    if isinstance(value, str):
        return f"'{value}" if _needs_mark(value) else value
    return json.dumps(value, ensure_ascii=False)


def value_of_cell(cell: str) -> Any:
    """The value of a cell: None for an empty one, a list if it is one of texts or objects in JSON, or else the text."""
    if cell in EMPTY:
        return None
    if cell[0] not in "[='":
        return cell
    if cell.startswith(_JSON_LISTS):
        try:
            return from_json(cell)
        except ValueError:
            return cell
    if quoted := _QUOTED.fullmatch(cell):
        return quoted[1]
    return cell[1:] if cell[0] == "'" and _needs_mark(cell) else cell


def _needs_mark(text: str) -> bool:
    """Whether a text would be read as something else, or is marked text itself."""
    bare = text.lstrip("'")
    is_word = bare != "" and bare in EMPTY
    is_marked = text.startswith("'") and _DIGITS.fullmatch(bare) is not None
    return (
        is_word
        or is_marked
        or bare.startswith(_JSON_LISTS)
        or bool(_FORMULA.match(bare) and not _NUMBER.fullmatch(bare))
    )


Cells = list[Any]  # texts, or the values of a spreadsheet
Numbered = tuple[int, Cells]  # cells with their line

MAX_COLUMNS = 16_384  # as in Excel
MOST_ABOVE = 20  # rows above the column names
AHEAD_ROWS = 100  # read to find out how numbers are written
AHEAD_CHARACTERS = 8 << 20

_NOISE = re.compile(r"[\s\-=_*~–—:]*|\s*```\s*\w*\s*")  # empty cells, rulers and the fences of Markdown
_UNIT = re.compile(r"[\s\-–]*|\s*[(\[][^()\[\]]*[)\]]\s*")
_SUMMARY = re.compile(
    r"\s*(?:grand |sub)?(?:totals?|averages?|avg\.?|mean|median|count|durchschnitt|moyenne|promedio|media"
    r"|среднее|平均|평균|sum|summe|gesamt|insgesamt|somme|totaal|totale|suma|soma|итого|всего|合計|总计|合计|합계)\s*:?\s*",
    re.IGNORECASE,
)
_MAX_NAME, _MIN_SPACES = 60, 8  # a longer text with more spaces is no name of a column
_MOST_BELOW = 10  # rows of totals and notes at the end
_FEWEST_COLUMNS = 3  # of a table whose row with a single cell may be a note
_TIMES = (datetime.date, datetime.time, datetime.timedelta)
_DATE = re.compile(
    r"\d\d?-(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)|(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug)-\d\d"
)
_ERRORS = ("#DIV/0!", "#NAME?", "#NUM!", "#REF!", "#VALUE!")
_ANSWERS_AND_SOLUTIONS = (*NAMES["expected_answer"], *NAMES["generation"])
_SCORES = (*NAMES["reward_model_score"], "temperature", "probability", "confidence", "reward")
_COMMA = re.compile(
    r"\s*-?(?:\d+,(?:\d{1,2}|\d{4,})|0,\d+|\d{1,3}(?:[.\s'’]\d{3})+,\d+)\s*"
)  # a decimal comma for sure
_POINT = re.compile(r"\s*-?(?:\d*\.(?:\d{1,2}|\d{4,})|0\.\d+|\d{1,3}(?:,\d{3})+\.\d+)\s*")
_WITH_COMMA = re.compile(r"\s*(-?(?:\d{1,3}(?:[.\s'’]\d{3})+|\d+))(?:,(\d+))?\s*")


def table_records(
    path: Path, rows: Iterator[Numbered], *, has_commas: bool = False
) -> Iterator[tuple[int, dict[str, Any] | RowError]]:
    """Yield (line, record or error) for each row below the column names. Empty cells are None.

    Args:
        rows: the sheet.
        has_commas: whether a number such as 12,5 has a decimal comma, as in files with semicolons. Otherwise only the
            numbers in a column of scores tell, since 12,5 may be two answers.
    """
    rows = ((line, cells) for line, cells in rows if not _is_noise(cells))
    ahead, rest = _read_ahead(rows)
    start = header_row([cells for _, cells in ahead[:MOST_ABOVE]])
    if start is None:
        next(rest, None)  # raises what ended the file early
        return
    line, header = ahead[start]
    if _width(header) > MAX_COLUMNS:
        raise RowError(path, line, f"the table has more than {MAX_COLUMNS:,} columns. Leave some out.")
    names = _names(header)
    if not num_known(header) and any(len(name) > _MAX_NAME and name.count(" ") > _MIN_SPACES for name in names):
        names, header = [f"column {_letters(number)}" for number in range(len(header))], []  # the table has no names
    del ahead[: start + bool(header)]
    if ahead and all(_UNIT.fullmatch(_text(cell)) for cell in ahead[0][1]):
        del ahead[0]
    is_european = _has_decimal_commas(names, [cells for _, cells in ahead], has_commas=has_commas)
    value = _european_value if is_european else _value
    checked = [i for i, name in enumerate(names) if column_named(_ANSWERS_AND_SOLUTIONS, [name]) is not None]
    below: list[Numbered] = []  # totals and notes, unless more rows follow
    for row in itertools.chain(ahead, rest):
        if row[1] == header:
            continue  # as on every printed page
        below.append(row)
        if not _is_summary(row[1]) or len(below) > _MOST_BELOW:
            for each in below:
                yield each[0], _record(path, each, names, checked, value)
            below.clear()


def header_row(rows: Sequence[Cells]) -> int | None:
    """The index of the row with the column names: the one with most known names, or else the first that is full."""
    known = [num_known(cells) for cells in rows]
    if max(known, default=0) > 1:
        return known.index(max(known))
    widths = [_width(cells) for cells in rows]
    usual = Counter(widths).most_common(1)[0][0] if rows else 0
    full = (i for i, cells in enumerate(rows) if widths[i] == usual and sum(map(_is_text, cells)) >= usual - 1)
    return next(full, 0 if rows else None)


def num_known(cells: Cells) -> int:
    """How many fields of a row the cells name."""
    texts = [cell for cell in cells if isinstance(cell, str)]
    return sum(column_named(names, texts) is not None for names in NAMES.values()) if texts else 0


def _read_ahead(rows: Iterator[Numbered]) -> tuple[list[Numbered], Iterator[Numbered]]:
    """The first rows, and an iterator of the others, which raises what ended the file early."""
    ahead: list[Numbered] = []
    num_characters = 0
    try:
        for line, cells in rows:
            ahead.append((line, cells))
            num_characters += sum(len(cell) for cell in cells if isinstance(cell, str))
            if len(ahead) == AHEAD_ROWS or num_characters > AHEAD_CHARACTERS:
                break
    except RowError as error:
        return ahead, _raising(error)
    return ahead, rows


def _raising(error: RowError) -> Iterator[Numbered]:
    raise error
    yield  # makes this an iterator


def _names(cells: Cells) -> list[str]:
    """The column names, without empty ones at the end. A repeated one gets a number, as in pandas."""
    names, seen = list[str](), Counter[str]()
    for name in map(_text, cells[: _width(cells)]):
        names.append(f"{name}.{seen[name]}" if name and seen[name] else name)
        seen[name] += 1
    return names


def _letters(number: int) -> str:
    """The name of a column in a spreadsheet: A to Z, then AA."""
    return (_letters(number // 26 - 1) if number >= 26 else "") + chr(ord("A") + number % 26)


def _record(
    path: Path, row: Numbered, names: list[str], checked: list[int], value: Callable[[Any], Any]
) -> dict[str, Any] | RowError:
    """The values of a row by their names. Spreadsheets may have spoilt the cells at the `checked` places."""
    line, cells = row
    if len(cells) < len(names) or (len(cells) > len(names) and _width(cells) > len(names)):
        problem = f"the row has {len(cells)} cells, but the header has {len(names)}. Put texts with commas in"
        return RowError(path, line, f'{problem} quotes ("...").')
    for place in checked:
        if fault := _fault(names[place], cells[place]):
            return RowError(path, line, f"{fault} Format the column as text, and enter the value again.")
    return dict(zip(names, map(value, cells), strict=False))


def _fault(name: str, cell: Any) -> str | None:
    """What a spreadsheet made of an answer or a solution that it took for a date or a formula."""
    is_date = isinstance(cell, _TIMES) or (isinstance(cell, str) and _DATE.fullmatch(cell))
    if is_date and column_named(NAMES["expected_answer"], [name]) is not None:
        return f"`{name}` is a date ({cell}), which spreadsheets make of answers such as 3/4."
    if cell in _ERRORS:
        return f"`{name}` is {cell}, the error of a formula."
    return None


def _value(cell: Any) -> Any:
    if isinstance(cell, str):
        return value_of_cell(cell)
    return str(cell) if isinstance(cell, _TIMES) else cell


def _european_value(cell: Any) -> Any:
    number = _WITH_COMMA.fullmatch(cell) if isinstance(cell, str) else None
    if number is None:
        return _value(cell)
    whole, decimals = re.sub(r"[.\s'’]", "", number[1]), number[2]
    return f"{whole}.{decimals}" if decimals else whole


def _has_decimal_commas(names: list[str], rows: Sequence[Cells], *, has_commas: bool) -> bool:
    """Whether numbers have decimal commas. Points then separate thousands."""
    scores = {i for i, name in enumerate(names) if column_named(_SCORES, [name]) is not None}
    texts = [(i in scores, cell) for cells in rows for i, cell in enumerate(cells) if isinstance(cell, str)]
    commas = [is_score for is_score, text in texts if _COMMA.fullmatch(text)]
    points = [is_score for is_score, text in texts if _POINT.fullmatch(text)]
    if any(commas) or any(points):
        return not any(points)
    return has_commas and bool(commas) and not points


def _is_noise(cells: Cells) -> bool:
    return all(cell is None or (isinstance(cell, str) and _NOISE.fullmatch(cell)) for cell in cells)


def _is_summary(cells: Cells) -> bool:
    """Whether a row may be below the table: a total or average, which has empty cells, or a note in a single cell."""
    filled = [cell for cell in cells if (cell.strip() if isinstance(cell, str) else cell is not None)]
    if not filled or len(filled) == len(cells) or not isinstance(filled[0], str):
        return False
    is_note = len(filled) == 1 and len(cells) >= _FEWEST_COLUMNS
    return is_note or _SUMMARY.fullmatch(filled[0]) is not None


def _width(cells: Cells) -> int:
    """The number of cells, without empty ones at the end."""
    return next((i for i in range(len(cells), 0, -1) if _text(cells[i - 1])), 0)


def _is_text(cell: Any) -> bool:
    return isinstance(cell, str) and bool(cell.strip())


def _text(cell: Any) -> str:
    return "" if cell is None else str(cell).strip()


ARCHIVE = b"PK\x03\x04"  # starts a ZIP archive, which a workbook is
MAX_BYTES = 256 << 20  # of a workbook, unpacked
_READ_ROWS = 256


def read_workbook(path: Path, stream: BinaryIO) -> Iterator[tuple[int, Any]]:
    """Yield (row number, record or error) for each row of the only table, or else one object with all tables.

    Raises:
        RowError: the file is no workbook or too large, or one of several tables has a bad row.
    """
    file = stream if stream.seekable() else io.BytesIO(stream.read(MAX_BYTES + 1))
    try:
        with zipfile.ZipFile(file) as archive:
            names = archive.namelist()
            num_bytes = sum(entry.file_size for entry in archive.infolist())
    except zipfile.BadZipFile as error:
        raise RowError(path, 1, f"the file is cut off or damaged ({error}). Copy it again.") from error
    if "xl/workbook.xml" not in names:
        fix = "Save the sheet as CSV." if "content.xml" in names else "Unpack it, and name the files in it."
        raise RowError(path, 1, f"the file is an archive, but no Excel workbook. {fix}")
    if num_bytes > MAX_BYTES:
        raise RowError(path, 1, f"the workbook is longer than {MAX_BYTES:,} bytes, unpacked. Save the sheet as CSV.")
    file.seek(0)
    yield from _records(path, file)


def _records(path: Path, file: BinaryIO) -> Iterator[tuple[int, Any]]:
    """The records of the sheets that name known columns, or else of the first with any rows."""
    from openpyxl import load_workbook

    with warnings.catch_warnings(action="ignore"):  # about features that do not matter here, such as colours
        workbook = load_workbook(file, read_only=True, data_only=True)
    try:
        found = {sheet.title: list(itertools.islice(_rows(sheet), MOST_ABOVE)) for sheet in workbook.worksheets}
        found = {title: rows for title, rows in found.items() if rows}
        known = [title for title, rows in found.items() if _has_names(rows)]
        tables = {
            title: table_records(path, _padded(_rows(workbook[title]), max(len(cells) for _, cells in found[title])))
            for title in known or list(found)[:1]
        }
        if len(tables) > 1:
            yield 1, {title: [_checked(record, title) for _, record in records] for title, records in tables.items()}
        else:
            yield from itertools.chain.from_iterable(tables.values())
    finally:
        workbook.close()


def _padded(rows: Iterator[Numbered], width: int) -> Iterator[Numbered]:
    return ((number, cells + [None] * (width - len(cells))) for number, cells in rows)


def _checked(record: dict[str, Any] | RowError, sheet: str) -> dict[str, Any]:
    if isinstance(record, RowError):
        fix = "To skip the row instead, save this sheet as CSV."
        raise RowError(record.path, record.line, f"in sheet {shown(sheet)}, {record.problem} {fix}")
    return record


def _has_names(rows: list[Numbered]) -> bool:
    cells = [cells for _, cells in rows]
    start = header_row(cells)
    return start is not None and num_known(cells[start]) > 1


def _rows(sheet: Any) -> Iterator[Numbered]:
    sheet.reset_dimensions()  # which some programs write wrongly
    rows = enumerate(sheet.iter_rows(values_only=True), 1)
    while True:
        with warnings.catch_warnings(action="ignore"):
            part = list(itertools.islice(rows, _READ_ROWS))
        if not part:
            return
        yield from ((number, list(cells)) for number, cells in part if any(cell is not None for cell in cells))
