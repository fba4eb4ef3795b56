"""How solutions are printed."""

from dataclasses import replace

from quorum.reranking.clusters import Cluster
from quorum.solving.events import SampleDrawn, sample_line
from quorum.solving.result import SolvedProblem, Timings, Usage, solution_text
from quorum.types import Candidate


def cluster(answer: str, samples: dict[int, float | None]) -> Cluster:
    return Cluster(tuple(Candidate(i, answer, score, generation=f"so\n#### {answer}") for i, score in samples.items()))


LARGE, BEST = cluster("6", {0: 0.1, 1: None}), cluster("5", {2: 0.875})
SOLUTION = SolvedProblem(
    answer="5",
    solution="so\n#### 5",
    confidence=0.29,
    confidence_kind="score share",
    abstained=False,
    reason=None,
    degraded=False,
    notes=(),
    strategy="w.rr.majk",
    parameter=8,
    sample=2,
    clusters=(LARGE, BEST),
    candidates=(*LARGE.candidates, *BEST.candidates, Candidate(3, None)),
    num_failed=0,
    usage=Usage(num_samples=4, prompt_tokens=20, completion_tokens=1234, evaluator_tokens=567, reasoning_tokens=800),
    timings=Timings(generate_s=1.5, score_s=0.5, rerank_s=0.0),
    models={"generator": "g", "evaluator": "e"},
)


def test_a_solution() -> None:
    assert solution_text(SOLUTION) == (
        "  answer                        votes  score sum  best score\n"
        "  6                                 2       0.10       0.100\n"
        "  5                                 1       0.88       0.875 (chosen)\n"
        "  1 sample without an answer\n"
        "\n"
        "Answer: 5\n"
        "\n"
        "Solution (sample 2):\n"
        "    so\n"
        "    #### 5\n"
        "\n"
        "Chosen by w.rr.majk: largest summed score of the 8 largest clusters.\n"
        "The majority vote would have chosen 6.\n"
        "Confidence: 0.29 (score share, not a calibrated probability).\n"
        "\n"
        "4 samples, 1,234 tokens generated (800 of them reasoning), 567 tokens scored; 1.5 s sampling, 0.5 s scoring.\n"
        "Models: generator g, evaluator e."
    )


def test_a_withheld_answer() -> None:
    held = replace(SOLUTION, answer=None, solution=None, abstained=True, reason="too unsure")
    text = solution_text(held)
    assert "No answer: too unsure." in text
    assert "0.875 (withheld)" in text
    assert "so\n" not in text


def test_no_sample_has_an_answer() -> None:
    nothing = replace(
        SOLUTION,
        answer=None,
        solution=None,
        confidence=None,
        abstained=True,
        reason="no sample gives an answer",
        sample=None,
        clusters=(),
    )
    text = solution_text(nothing)
    assert text.startswith("No answer: no sample gives an answer.\n\n4 samples")
    assert "Confidence" not in text


def test_calibrated_confidence_and_notes() -> None:
    text = solution_text(replace(SOLUTION, confidence_kind="calibrated", notes=("Two failed.", "A demo.")))
    assert "Confidence: 0.29 (calibrated: the share of such answers that was correct on validation problems)." in text
    assert text.endswith("Note: Two failed.\n\nNote: A demo.")


def test_small_clusters_are_hidden_unless_chosen() -> None:
    many = [cluster(str(i), {10 + i: 0.5}) for i in range(11)]
    lines = solution_text(replace(SOLUTION, clusters=(*many, BEST))).splitlines()
    assert [line.split()[0] for line in lines[1:10]] == ["0", "1", "2", "3", "4", "5", "6", "7", "5"]
    assert lines[10] == "  3 other answers with 3 votes"


def test_control_characters_are_escaped() -> None:
    hostile = cluster("\x1b[2J\n7 \u202e" + "9" * 40, {0: 0.5})
    solution = replace(SOLUTION, answer="\x1b]0;x\x07", solution="a\r\x1b[1A", sample=0, clusters=(hostile,))
    text = solution_text(solution)
    assert not {"\x1b", "\r", "\x07"} & set(text)
    assert "\\u001b[2J 7" in text
    assert "999..." in text


def test_sample_lines() -> None:
    candidate = Candidate(7, "12", num_tokens=31)
    assert sample_line(SampleDrawn(candidate, "stop", None)) == f"  sample   7  {'12':<28}  31 tokens"
    assert sample_line(SampleDrawn(candidate, "length", None)).endswith("31 tokens, cut off")
    assert "no answer" in sample_line(SampleDrawn(replace(candidate, answer=None), "stop", None))
    assert sample_line(SampleDrawn(candidate, "error", "time-out")) == "  sample   7  failed: time-out"
