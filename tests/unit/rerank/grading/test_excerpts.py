"""What is kept of long solutions: for a reranker, and for a page."""

import random

from quorum.reranking.grading.excerpts import END, MIN_PROBLEMS, Excerpts, excerpt_of
from quorum.reranking.grading.kept_texts import KeptTexts

THOUGHTS = "Wait, let me think about 12 + 3 = 15 again.\n" * 5000


def test_a_short_solution_is_read_whole_and_a_long_one_at_its_end() -> None:
    assert excerpt_of("3 * 4 = 12").text == "3 * 4 = 12"
    found = excerpt_of(THOUGHTS + "3 * 4 = 14")
    assert found.text.startswith("Wait, let")
    assert found.text.endswith("3 * 4 = 14")
    assert len(found.text) <= END
    assert found.num_chars == len(THOUGHTS) + 10


def test_reasoning_counts_the_same_in_a_field_of_its_own() -> None:
    apart, inline = excerpt_of("It is 5.", THOUGHTS.strip()), excerpt_of(THOUGHTS + "It is 5.")
    assert (apart.text, apart.num_hesitations) == (inline.text, inline.num_hesitations)
    assert apart.num_hesitations > 50
    assert abs(apart.num_chars - inline.num_chars) <= 1


def test_the_kept_problems_are_whole_and_do_not_depend_on_the_order_of_rows() -> None:
    keys, kept = [(f"p{i}", sample) for i in range(400) for sample in range(3)], []
    for seed in range(3):
        random.Random(seed).shuffle(keys)
        excerpts = Excerpts(150 * 3 * 200)
        for key in keys:
            excerpts.add(*key, "x" * 100, "")
        kept.append({name: sorted(found) for name, found in excerpts.by_problem.items()})
    assert kept[0] == kept[1] == kept[2]
    assert list(kept[0].values()) == [[0, 1, 2]] * 150
    tight = Excerpts(1)
    for key in keys:
        tight.add(*key, "x", "")
    assert len(tight.by_problem) == MIN_PROBLEMS


def test_a_page_keeps_the_beginning_and_end_of_every_solution() -> None:
    texts = {("p", i): f"Start {i}.\n{THOUGHTS[: 900 * i]}\nEnd {i}." for i in range(100)}
    found = []
    for keys in (list(texts), list(texts)[::-1]):
        kept = KeptTexts(200_000)
        for key in keys:
            kept.add(key, texts[key])
        found.append(dict(kept.take()))
    assert found[0] == found[1]
    assert found[0]["p", 1] == texts["p", 1]
    for (_, i), text in found[0].items():
        assert text.startswith(f"Start {i}.")
        assert text.endswith(f"End {i}.")
    assert len(found[0]) == 100
    assert 120_000 < sum(map(len, found[0].values())) < 205_000
    head, note, tail = found[0]["p", 99].split("\n\n", 2)
    assert note == f"[... {len(texts['p', 99]) - len(head) - len(tail):,} characters left out ...]"
