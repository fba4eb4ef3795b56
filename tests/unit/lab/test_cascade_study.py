"""The study of the cascade, by its recorded samples."""

from lab.studies.cascade import record, served
from lab.studies.cascade.problems import DATA
from lab.studies.cascade.replay import tables
from lab.studies.cascade.served import comparison, program_line
from quorum.problems import ProblemRow


def programs(*texts):
    measures = {"finish_reason": "stop", "num_tokens": 10, "mean_token_prob": 0.9}
    return {"programs": [{"text": text, **measures} for text in texts]}


def test_the_cascade_pays_for_words_only_where_programs_do_not_decide():
    rows = [ProblemRow(id=name, problem="Add 2, 3", expected_answer="5") for name in ("right", "wrong", "unsure")]
    right, wrong = "answer = 2 + 3", "answer = 2 * 3"
    words = {row.id: {"answer": "5", "samples": [{"num_tokens": 100}] * 2} for row in rows}
    written = {
        "right": programs(right, right, wrong, wrong),
        "wrong": programs(wrong, wrong, right, right),
        "unsure": programs(right, wrong, right, wrong),
    }
    alone, cascade = comparison(rows, words, written)
    assert (alone["right, %"], alone["time"]) == ("100.0", "1.72")
    assert (cascade["right, %"], cascade["programs decide"], cascade["of them wrongly"]) == ("66.7", "2", "1")
    assert cascade["gain"].startswith("-33.3")
    assert cascade["time"] == "0.76"  # three readings of 1, three pairs of programs of 17.2, and one of words of 172


def test_a_program_that_replaces_a_broken_one_does_not_count_as_a_single_program():
    rows = [ProblemRow(id="one", problem="Add 2, 3", expected_answer="5")]
    written = {"one": programs("answer = 2 + 3", "answer =", "answer = 3 + 2")}
    line = program_line(rows, {"one": {"answer": "6"}}, written)
    assert (line["one program is right"], line["words wrong where programs decide"]) == ("50%", "1 of 1")


def test_a_set_that_is_still_being_recorded_is_left_out(tmp_path, monkeypatch):
    (tmp_path / "prompt").mkdir()
    for name, num_lines in (("everyday-validation", None), ("gsm8k-validation", 3)):
        lines = (DATA / "prompt" / f"{name}.jsonl").read_bytes().splitlines(keepends=True)
        (tmp_path / "prompt" / f"{name}.jsonl").write_bytes(b"".join(lines[:num_lines]))
    monkeypatch.setattr(record, "DATA", tmp_path)
    assert all("everyday" in table and "gsm8k" not in table for table in map(str, tables()))
    assert served.tables() == []


def test_the_study_shows_the_recorded_figures():
    page = (DATA.parent / "README.md").read_text(encoding="utf-8")
    assert [table for table in map(str, (*tables(), *served.tables())) if table not in page] == []
