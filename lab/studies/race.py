"""What races save on samples of recent models, and whether live runs agree with their replay.

    python -m lab.studies.race savings    # a table of docs/results.md; a few minutes
    python -m lab.studies.race unseen     # needs modern/unseen/ in QUORUM_TEST_DATA
    python -m lab.studies.race live

`savings` runs the planner on each set. Adaptive-Consistency (arXiv:2305.11860) and the smaller vote get the tokens of
the planner's pick, by interpolation between their thresholds and sizes.

`unseen` does the same on sets that played no part in choosing any setting. They have answers and lengths, but no texts.

`live` lets the solver draw the same samples from a server that streams them at a set speed. Its times are only
right on a machine that is otherwise idle.
"""

import argparse
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

import numpy as np

from lab.studies.public_data import data_file
from lab.studies.recorded_server import RecordedServer
from quorum.answers import Grade, grade
from quorum.api.sample_data import grade_samples
from quorum.api.solving import Solver
from quorum.reranking.display.numbers import percent, points
from quorum.reranking.estimators.estimates import parameter_grid
from quorum.reranking.grading.excerpts import TRAINING_CHARS
from quorum.reranking.grading.grade import GradedProblem
from quorum.reranking.learned.cross_validation import cross_validate
from quorum.reranking.learned.reranker import Reranker
from quorum.reranking.learned.training import train
from quorum.reranking.planning.costs import count_tokens
from quorum.reranking.planning.picking import Goal, Picker
from quorum.reranking.planning.planner import STOP_RULES, make_plans
from quorum.reranking.planning.plans import Plan, full_vote
from quorum.reranking.stopping.replay import replay
from quorum.reranking.stopping.rules import RaceRule, parse_rule
from quorum.reranking.stopping.timeline import Games
from quorum.reranking.strategies import VOTE
from quorum.seeds import sample_seed
from quorum.solving.events import Solved
from quorum.types import Candidate, FloatArray, Problem

SETS = {
    "aime_hmmt_qwen3_1.7b_k128": "Qwen3-1.7B, AIME and HMMT",
    "aime_hmmt_qwen3_4b_k128": "Qwen3-4B, AIME and HMMT",
    "amc40_grok3mini_k32": "grok-3-mini, AMC",
    "amc_aime70_llama32_3b_rl_k50": "Llama 3B after RL, AMC and AIME",
    "amc_aime70_qwen25math_1p5b_k64_t06": "Qwen2.5-Math-1.5B, AMC and AIME",
    "dapo128_gptoss20b_k32": "gpt-oss-20b, DAPO-Math",
    "math100_llama31_8b_k32": "Llama-3.1-8B, MATH",
    "math100_r1_llama8b_k32_long": "R1-Distill-Llama-8B, MATH",
}
UNSEEN = (
    *("aime60_phi4_reasoning_k160", "answerbench317_gptoss20b_k100", "gpqa198_exaone_deep_32b_k80"),
    *("gpqa198_gptoss20b_k80", "gpqa198_metastone_32b_k80", "gpqa198_nemotron_nano_9b_k80"),
    *("gpqa198_phi4_reasoning_k160", "gpqa198_qwen3_30b_a3b_k80", "math500_gptoss20b_k80"),
    *("math500_nemotron_nano_9b_k80", "math500_phi4_reasoning_k80"),
)
MAX_SAMPLES = 64
THRESHOLDS = (0.7, 0.8, 0.9, 0.95, 0.98, 0.995)  # of Adaptive-Consistency
NUM_ORDERS = 12
RACE = "race:3:8"
LIVE_SETS = ("aime_hmmt_qwen3_4b_k128", "math100_r1_llama8b_k32_long")
LIVE_PROBLEMS, LIVE_SAMPLES = 12, 32
STAGGER_S = 4.0  # between the starts of two problems, so that they do not wait for the processor
SAMPLE_S, TICK_S = 6.0, 0.3  # for a sample of average length, and between its pieces


def read(name: str, *, page_bytes: int = 0) -> Sequence[GradedProblem]:
    path = data_file(f"modern/{name}.jsonl.gz")
    return grade_samples(path, excerpts=TRAINING_CHARS, page_bytes=page_bytes).graded.problems


def savings_table() -> Iterator[str]:
    """Each cell has the change in accuracy in points, the share of the tokens, and the multiple of the wait."""
    columns = ("held out", "Adaptive-Consistency", "smaller vote", "`race`", "`race`, reranker", "`budget:0.05`")
    yield f"| samples | vote, % | pick | {' | '.join(columns)} |"
    yield "| --- | ---: | --- |" + " ---: |" * 6
    all_cells = []
    for name, title in SETS.items():
        problems = read(name)
        plans = _plans(problems, [*STOP_RULES, RACE])
        picker, vote, named = Picker(plans, Goal()), full_vote(plans), {plan.name: plan for plan in plans}
        n, pick, held_out = vote.n, picker.pick(), picker.held_out(seed=0)
        assert pick is not None
        assert held_out is not None
        votes = [_against(plan, vote) for plan in plans if (plan.strategy, plan.stop) == (VOTE, None)]
        adaptive, budget = _in_order(problems, vote)
        cells = [
            np.array([held_out.difference, held_out.price, held_out.wait]),
            _at_tokens(adaptive, held_out.price),
            _at_tokens(votes, held_out.price),
            _against(named[f"Maj1@{n} {RACE}"], vote),
            _against(named[f"Reranker@{n} {RACE}"], vote),
            budget,
        ]
        all_cells.append(cells)
        yield f"| {title}, {n} | {percent(vote.accuracy)} | {pick.name} | {' | '.join(map(_cell, cells))} |"
    yield f"| **mean** | | | {' | '.join(map(_cell, np.mean(all_cells, axis=0)))} |"


def unseen_table() -> Iterator[str]:
    """The planner's pick on held-out problems, and a vote with as many tokens; cells as in `savings_table`."""
    yield "| samples | held out | smaller vote |\n| --- | ---: | ---: |"
    all_cells = []
    for name in UNSEEN:
        plans = _plans(read(f"unseen/{name}"), STOP_RULES)
        held_out, vote = Picker(plans, Goal()).held_out(seed=0), full_vote(plans)
        assert held_out is not None
        votes = [_against(plan, vote) for plan in plans if (plan.strategy, plan.stop) == (VOTE, None)]
        all_cells.append(
            [np.array([held_out.difference, held_out.price, held_out.wait]), _at_tokens(votes, held_out.price)]
        )
        yield f"| {name} | {' | '.join(map(_cell, all_cells[-1]))} |"
    yield f"| **mean** | {' | '.join(map(_cell, np.mean(all_cells, axis=0)))} |"


def _plans(problems: Sequence[GradedProblem], stops: Sequence[str]) -> list[Plan]:
    n = min(MAX_SAMPLES, *(len(problem.candidates) for problem in problems))
    sizes = sorted({*parameter_grid(n), n // 2, n // 4})
    return make_plans(problems, sizes=sizes, stops=stops, reranker=cross_validate(problems, sizes=[n]))


def _against(plan: Plan, vote: Plan) -> FloatArray:
    return np.array([plan.accuracy - vote.accuracy, plan.effort / vote.effort, plan.wait])


def _in_order(problems: Sequence[GradedProblem], vote: Plan) -> tuple[list[FloatArray], FloatArray]:
    """Adaptive-Consistency at each threshold, which draws one sample at a time, and `budget:0.05` in its slots."""
    counts, found = count_tokens(problems), []
    assert counts.lengths is not None
    games = Games(problems, counts.lengths, budget=vote.n, num_orders=NUM_ORDERS, seed=0)
    rules = [parse_rule(text) for text in (*(f"beta:{c}" for c in THRESHOLDS), "budget:0.05")]
    for one in replay(problems, rules, budget=vote.n, num_orders=NUM_ORDERS):
        slots = one.rule.num_slots(strategy=VOTE, budget=vote.n, scored=False)
        spent = games.in_order(one.used.ravel(), slots)
        tokens, wait = counts.total(spent.tokens, spent.started) / vote.effort, spent.wait.mean() / games.vote_waits[-1]
        found.append(np.array([(one.correct - one.full_correct).mean(), tokens, wait]))
    return found[:-1], found[-1]


def _at_tokens(cells: Sequence[FloatArray], share: float) -> FloatArray:
    columns = np.array(cells).T
    return np.array([np.interp(share, columns[1], column) for column in columns])


def _cell(cell: FloatArray) -> str:
    return f"{points(cell[0])}, {cell[1]:.0%}, {cell[2]:.1f}x"


def live_table() -> Iterator[str]:
    """Live runs as multiples of their replay."""
    yield "| samples | rule | tokens that the server generated | tokens in `usage` | time | same outcome |"
    yield "| --- | --- | ---: | ---: | ---: | ---: |"
    for name in LIVE_SETS:
        problems = read(name, page_bytes=2**28)
        for stop, reranker in ((RACE, None), (RACE, train(problems[LIVE_PROBLEMS:])), ("budget:0.05", None)):
            *ratios, same = live_run(problems[:LIVE_PROBLEMS], stop, reranker)
            rule = f"`{stop}`{' with a reranker' * (reranker is not None)}"
            yield f"| {SETS[name]} | {rule} | {' | '.join(f'{ratio:.2f}' for ratio in ratios)} | {same:.0%} |"


def live_run(problems: Sequence[GradedProblem], stop: str, reranker: Reranker | None) -> list[float]:
    """Generated tokens, reported tokens and time, divided by the replay's; and how often both are right or wrong."""
    lengths = [own.round().clip(min=1) for own in count_tokens(problems).lengths or ()]
    games = Games(problems, lengths, budget=LIVE_SAMPLES, num_orders=1, seed=0)
    drawn = {
        sample_seed(0, problem.problem.id, sample): (problem.candidates[i], int(own[i]))
        for problem, own, positions_N in zip(problems, lengths, games.positions_QN, strict=True)
        for sample, i in enumerate(positions_N)
    }
    recordings = {seed: (_text(*found), found[1]) for seed, found in drawn.items()}
    cut_off = {seed for seed, (candidate, _) in drawn.items() if candidate.is_cut_off}
    rule = parse_rule(stop)
    if isinstance(rule, RaceRule):
        scores = None
        if reranker is not None:
            scores = [np.array(reranker.score_candidates(p.problem.text, p.candidates), dtype=float) for p in problems]
        right_P1, spent = games.race(rule.lead, rule.slots, scores)
    else:
        (found,) = replay(problems, [rule], budget=LIVE_SAMPLES, num_orders=1)
        slots = rule.num_slots(strategy=VOTE, budget=LIVE_SAMPLES, scored=False)
        right_P1, spent = found.correct, games.in_order(found.used.ravel(), slots)
    speed = float(np.concatenate(lengths).mean()) / SAMPLE_S
    with RecordedServer(lambda _, seed: recordings.get(seed, ("1", 1)), speed, TICK_S, cut_off).running() as server:
        solver = Solver(server.url, reranker or "none", n=LIVE_SAMPLES, stop=stop, max_tokens=10**6)
        solver.solve("Load the client.")

        def solve(problem: GradedProblem) -> tuple[int, float, bool]:
            time.sleep(STAGGER_S * problems.index(problem))
            start_s = time.monotonic()
            *_, last = solver.events(Problem(problem.problem.id, problem.problem.text or problem.problem.id))
            assert isinstance(last, Solved)
            found = last.solution
            is_right = grade(candidate=found.answer, expected=problem.problem.expected_answer or "") is Grade.EQUAL
            return found.usage.completion_tokens, time.monotonic() - start_s, is_right

        with ThreadPoolExecutor(len(problems)) as threads:
            tokens_P, seconds_P, is_right_P = np.array(list(threads.map(solve, problems))).T
    tokens = spent.tokens.sum()
    same = 1 - np.abs(is_right_P - right_P1[:, 0]).mean()
    return [server.num_tokens / tokens, tokens_P.sum() / tokens, seconds_P.sum() * speed / spent.wait.sum(), same]


def _text(candidate: Candidate, num_tokens: int) -> str:
    """The recorded solution; where there is none, a word for each token and the recorded answer."""
    return candidate.generation or "so " * num_tokens + (f"\\boxed{{{candidate.answer}}}" if candidate.answer else "")


if __name__ == "__main__":
    tables = {"savings": savings_table, "unseen": unseen_table, "live": live_table}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table", nargs="?", choices=tables, default="savings")
    for line in tables[parser.parse_args().table]():
        print(line, flush=True)
