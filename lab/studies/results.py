"""Compare ways to choose an answer on real solutions, and print the tables in lab/studies/README.md.

    python -m lab.studies.results

`quorum/demo/demo_samples.jsonl.gz` has solutions by Qwen2.5-Coder-0.5B-Instruct. The files in `lab/studies/data/`
are from `lab/studies/probe_study.py`, except for `humaneval.jsonl.gz` and `mbpp.jsonl.gz`, which have the test results
of its programs; `rest_em_round_2.jsonl.gz`, which has its answers after self-training on GSM8K; and `olmo.jsonl.gz`.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from quorum.api.sample_data import grade_samples
from quorum.demo import DEMO_SAMPLES
from quorum.reranking.display.names import stem, title
from quorum.reranking.estimators.estimates import Estimate, estimate
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.report.gains import accuracy, gain
from quorum.reranking.report.scores import score_quality

OWN = Path(str(DEMO_SAMPLES))
STUDY = Path(__file__).parent / "data"
PROBE = "reward_model_score"
OWN_SCORES = {
    PROBE: "probe",
    "mean_token_prob": "mean token probability",
    "tail_token_prob": "token probability in the last quarter",
}
STUDY_SCORES = {
    "probe_50": "probe, learned from 50 problems",
    "probe_100": "from 100 problems",
    "probe_200": "from 200 problems",
    "probe_400": "from 400 problems",
    PROBE: "from nine tenths of all",
    "model_accuracy": "accuracy of the solution's model on other problems",
}
ADDED_LAYERS = {"warmed_up": "two added layers, with the warm-up", "not_warmed_up": "the same without"}
GENERATORS = {
    "mistral": "Mistral 7B",
    "llama": "LLaMA 7B and 13B",
    "qwen": "Qwen2.5-Coder-0.5B",
}


def own_samples() -> Iterator[str]:
    """Every strategy with every score."""
    yield "| choice | score | accuracy, % (95% interval) | difference from Maj1 |"
    yield "| --- | --- | --- | --- |"
    for field, score in OWN_SCORES.items():
        found = estimates(graded(OWN, field))
        names = ["w.rr", "maj1.topn", "rr.all"]
        for name in ["mean", "maj1", *names, "pass"] if field == PROBE else names:
            one = found[name]
            gained = gain(one.values, found["maj1"].values) if name in names else ""
            used = score if name in names else ""
            yield f"| {title(one.name, one.n, one.k)} | {used} | {accuracy(one.values)} | {gained} |"


def probes() -> Iterator[str]:
    """What a probe learns from more problems, compared with scores that verify nothing."""
    yield "| score | AUROC within problems | W.RR | RR.All |"
    yield "| --- | --- | --- | --- |"
    for field, score in STUDY_SCORES.items():
        problems = graded(STUDY / "mistral.jsonl.gz", field)
        yield f"| {score} | {quality_and_gains(problems)} |"
    rejecting = [
        replace(problem, candidates=tuple(replace(c, score=float(is_whole(c.answer))) for c in problem.candidates))
        for problem in problems
    ]
    yield f"| 1 if the answer is a whole number, else 0 | {quality_and_gains(rejecting)} |"


def trained() -> Iterator[str]:
    """Trained evaluators and the probe on the same problems."""
    evaluated = graded(STUDY / "evaluator.jsonl.gz", PROBE)
    probed = same_problems(graded(STUDY / "mistral.jsonl.gz", PROBE), evaluated)
    yield "| evaluator | AUROC within problems | W.RR | RR.All | AUROC among whole answers |"
    yield "| --- | --- | --- | --- | --- |"
    layers = {name: all_scored(graded(STUDY / f"{file}.jsonl.gz", PROBE)) for file, name in ADDED_LAYERS.items()}
    for name, problems in (*layers.items(), ("all weights, no warm-up", evaluated), ("probe", probed)):
        whole = score_quality([with_whole_answers(problem) for problem in problems])
        assert whole is not None
        yield f"| {name} | {quality_and_gains(problems)} | {whole.auroc_within:.2f} |"


def all_scored(problems: Sequence[GradedProblem]) -> list[GradedProblem]:
    """Give equal scores where all solutions are right or all wrong. No score matters there, so none was computed."""
    return [
        problem
        if len(set(problem.is_right)) > 1
        else replace(problem, candidates=tuple(replace(c, score=0.5) for c in problem.candidates))
        for problem in problems
    ]


def is_whole(answer: str | None) -> bool:
    """Whether an answer is a whole number, as nearly all correct ones are in GSM8K."""
    return re.fullmatch(r"-?[\d,]+(\.0*)?", answer or "") is not None


def is_count(answer: str | None) -> bool:
    """Whether an answer is a whole number and not negative."""
    return is_whole(answer and answer.lstrip("$")) and "-" not in str(answer)


def with_whole_answers(problem: GradedProblem) -> GradedProblem:
    """A problem without the solutions whose answers are fractions, which are easy to reject."""
    return problem.with_only([place for place, c in enumerate(problem.candidates) if is_whole(c.answer)])


def transfer() -> Iterator[str]:
    """What a probe learns from another generator's solutions: the gain of W.RR."""
    yield f"| solutions by | {' | '.join(f'probe learned from {name}' for name in GENERATORS.values())} |"
    yield f"| --- |{' --- |' * len(GENERATORS)}"
    for scored, name in GENERATORS.items():
        fields = [PROBE if learned == scored else f"probe_of_{learned}" for learned in GENERATORS]
        found = [estimates(graded(STUDY / f"{scored}.jsonl.gz", field)) for field in fields]
        gains = " | ".join(gain(each["w.rr"].values, each["maj1"].values) for each in found)
        yield f"| {name} | {gains} |"


def quality_and_gains(problems: Sequence[GradedProblem]) -> str:
    """The AUROC within problems, and the differences of W.RR and RR.All from Maj1."""
    found, quality = estimates(problems), score_quality(problems)
    assert quality is not None
    low, high = quality.intervals["auroc_within"]
    gains = [gain(found[name].values, found["maj1"].values) for name in ("w.rr", "rr.all")]
    return " | ".join([f"{quality.auroc_within:.2f} ({low:.2f} to {high:.2f})", *gains])


def programs() -> Iterator[str]:
    """Choosing among programs. Those that return the same vote together."""
    yield "| choice | score | HumanEval, % (95% interval) | MBPP, % (95% interval) |"
    yield "| --- | --- | --- | --- |"
    score = "mean_token_prob"
    found = [estimates(graded(STUDY / f"{name}.jsonl.gz", score)) for name in ("humaneval", "mbpp")]
    for name in ("mean", "maj1", "pass"):
        one = found[0][name]
        yield f"| {title(one.name, one.n, one.k)} |  | {' | '.join(accuracy(each[name].values) for each in found)} |"
    gains = " | ".join(gain(each["maj1"].values, each["mean"].values) for each in found)
    yield f"| Maj1 minus Pass@1 |  | {gains} |"
    for name in ("w.rr", "rr.all"):
        gains = " | ".join(gain(each[name].values, each["maj1"].values) for each in found)
        yield f"| {stem(name, None)} minus Maj1 | {OWN_SCORES[score]} | {gains} |"


def rest_em() -> Iterator[str]:
    """The small model on GSM8K, before and after it learned from its own correct solutions to other problems."""
    after = graded(STUDY / "rest_em_round_2.jsonl.gz", PROBE)
    before = same_problems(graded(OWN, PROBE), after)
    before_P, after_P = (estimates(problems)["mean"].values for problems in (before, after))
    yield f"Two rounds of ReST-EM on GSM8K gain {gain(after_P, before_P)} points over {accuracy(before_P)}%."


def same_problems(problems: Sequence[GradedProblem], others: Sequence[GradedProblem]) -> Sequence[GradedProblem]:
    """Those of the problems that the others are about, in the same order."""
    by_id = {each.problem.id: each for each in problems}
    return [by_id[other.problem.id] for other in others]


def graded(path: Path, field: str) -> Sequence[GradedProblem]:
    return grade_samples(path, score=None if field == PROBE else field).graded.problems


def estimates(problems: Sequence[GradedProblem]) -> dict[str, Estimate]:
    """The accuracy of each strategy with all samples, and of a single sample under "mean"."""
    num_samples = min(len(problem.candidates) for problem in problems)
    found = estimate(problems, sample_sizes=[1, num_samples])
    return {"mean" if e.name == "pass" and e.n == 1 else e.name: e for e in found if e.n > 1 or e.name == "pass"}


TABLES = (own_samples, probes, transfer, trained, programs, rest_em)

if __name__ == "__main__":
    print("\n\n".join("\n".join(table()) for table in TABLES))
