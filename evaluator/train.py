"""Training an evaluator, from the recipe to the finished model."""

import itertools
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path

import numpy as np

from quorum.evaluator.activated.training import ActivatedTraining, training_tokens
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.evaluator.scoring import VerdictModel
from quorum.evaluator.training.added_layers import add_layers, freeze_below
from quorum.evaluator.training.data import EvaluatorData, load_training_data, summary
from quorum.evaluator.training.graded_samples import CandidateGroup
from quorum.evaluator.training.items import PAIRING_RULE
from quorum.evaluator.training.phases import Phase, Planner
from quorum.evaluator.verdict import VerdictTokens, audit_labels
from quorum.metrics import ProblemScores, auroc_of
from quorum.models.loading import load_tokenizer
from quorum.models.model_folder import ModelCard, read_card
from quorum.models.prompts import DEFAULT_VERDICT, PROGRAM_VERDICT
from quorum.models.pytorch.reader import Reader
from quorum.models.pytorch.token_trees import NO_MERGING
from quorum.samples import write_rows
from quorum.samples.fields.chat import bare_solution
from quorum.training.disk import size_text
from quorum.training.engine import learning_rate
from quorum.training.examples import steps_between
from quorum.training.models import model_source
from quorum.training.preflight import preflight
from quorum.training.problem_files import describe_columns
from quorum.training.processes import Process
from quorum.training.run_folder import RunFolder, TrainingLog, TrainingState, run_training, seed_step
from quorum.training.session import (
    Session,
    load_checkpoint,
    make_card,
    save_checkpoint,
    start_session,
    starting_model,
    write_model,
)
from quorum.training.steps import TrainingJob
from quorum.training.validation import keep_best, live_model

HELD_OUT = "held-out.jsonl"  # in the run's `evaluations`: validation samples with the scores of the finished model
NEAR_CHANCE = 0.55  # AUROC within problems
EARLIEST_CHECK, MAX_CHECKED = 20, 100  # steps before a check without a validation, and its problems
Scores = Sequence[Sequence[float | None]]  # of each candidate of each problem


def train(recipe: EvaluatorRecipe, folder: Path, *, overwrite: bool = False) -> Path:
    """Train an evaluator or resume its run, and return the model folder; see `run_training`."""
    return run_training(recipe, folder, prepare=_prepare, loop=_train, overwrite=overwrite)


def job(recipe: EvaluatorRecipe, folder: RunFolder, process: Process) -> TrainingJob:
    """Prepare the training for a dry run. The warm-up's steps are counted; its passes are no larger than the others."""
    run = _prepare(recipe, folder, process)
    return TrainingJob(
        session=run.session,
        steps=run.main.plan.epoch(0),
        num_steps=run.num_warmup_steps + run.main.num_steps,
        units=run.main.objective.units,
        take_step=partial(_take_step, run, run.main, 0, lr=recipe.optimizer.lr),
    )


@dataclass(frozen=True)
class EvaluatorRun:
    """Everything that the training loop needs."""

    recipe: EvaluatorRecipe
    session: Session
    verdict: VerdictTokens
    data: EvaluatorData
    planner: Planner
    warmup: Phase | None
    main: Phase

    @property
    def num_warmup_steps(self) -> int:
        return 0 if self.warmup is None else self.warmup.num_steps


def _prepare(recipe: EvaluatorRecipe, folder: RunFolder, process: Process) -> EvaluatorRun:
    assert recipe.model.from_ is not None
    tokenizer = load_tokenizer(model_source(recipe.model.from_))
    replies = training_tokens(recipe.model.from_, tokenizer) if recipe.activated_lora else None
    prompt = PROGRAM_VERDICT if recipe.program_results else DEFAULT_VERDICT
    verdict = replies or VerdictTokens(tokenizer, audit_labels(tokenizer, prompt), prompt)
    for path in recipe.solution_files:
        process.say(describe_columns(path, "solution"))
    data = load_training_data(recipe)
    base = starting_model(recipe, tokenizer, process)
    if recipe.added_layers and recipe.added_layers == _added_before(recipe.model.from_):
        freeze_below(base, recipe.added_layers)
    elif recipe.added_layers:
        labels, resumes = verdict.audit.first_tokens, folder.checkpoints.exists()
        add_layers(base, recipe.added_layers, labels=labels, seed=recipe.seed, resumes=resumes)
    session = start_session(recipe, folder, process, tokenizer=tokenizer, base=base)
    process.say(f"{session.num_parameters:,} parameters; scores {verdict.audit.to_json()['reads']}")
    process.say(summary(data.balance))
    activated = None if replies is None else ActivatedTraining(session, replies)
    planner = Planner(recipe, session, verdict, activated)
    main = planner.verdict(data.groups)
    warmup = None if recipe.warmup is None else planner.warmup(data.solutions)
    process.say("\n".join(phase.summary for phase in (warmup, main) if phase is not None))
    if activated is not None:
        held_out = (activated.trees(group.problem, _texts(group)) for group in data.validation.groups if group.is_mixed)
        num_tokens = sum(main.plan.lengths) + sum(len(tree) for trees in held_out for tree in trees)
        process.say(
            f"the keys and values in states/ take up to {size_text(activated.disk_bytes(num_tokens))} more disk"
        )
        session = replace(session, save_adapters=activated.save)
    return EvaluatorRun(recipe, session, verdict, data, planner, warmup, main)


def _added_before(model: str) -> int:
    """The number of layers that an earlier run added to a model. They learn on, instead of getting more on top."""
    card = read_card(Path(model_source(model)))
    return 0 if card is None else int((card.recipe or {}).get("added_layers", 0))


def _train(run: EvaluatorRun) -> None:
    """The training loop."""
    recipe, session, validation = run.recipe, run.session, run.recipe.validation
    state = load_checkpoint(session)
    num_steps = run.num_warmup_steps + run.main.num_steps
    preflight(session, state, num_steps=num_steps, trial=partial(_try_validation, run))
    with TrainingLog(session.folder, session.process, first_step=state.step, num_steps=num_steps) as log:
        if state.awaits_validation:
            state = _validate(run, state, log)
        for phase, step, problems in _steps_from(run, state.step):
            if validation and validation.patience and state.num_worse >= validation.patience:
                log.say(f"stopping: no improvement in {state.num_worse} validations since step {state.best_step:,}")
                break
            lr = learning_rate(phase.optimizer, step, num_steps=phase.num_steps)
            loss, norm = _take_step(run, phase, state.step, problems, lr=lr)
            num_tokens = phase.num_tokens(problems)
            state = state.after_step(loss=loss, num_tokens=num_tokens)
            rate = log.show(state.step, loss=loss, num_tokens=num_tokens)

            is_last, is_main = step + 1 == phase.num_steps, phase is run.main
            validates = is_main and validation is not None and (is_last or _is_due(step + 1, validation.every))
            if is_last or state.step % recipe.run.log_every == 0:
                name = "loss" if is_main else "warmup_loss"
                log.write(state.step, {name: loss, "lr": lr, "gradient_norm": norm, "tokens_per_s": rate})
            if is_last or validates or state.step % recipe.run.checkpoint_every == 0:
                state = save_checkpoint(session, state, validates=validates)
            if validates:
                state = _validate(run, state, log)
            if is_main and step + 1 == _check_step(run):
                _warn_if_at_chance(run, state, log, is_validated=validates)
    write_model(session, state, _card(run, state))


def _is_due(step: int, every: int | None) -> bool:
    return every is not None and step % every == 0


def _steps_from(run: EvaluatorRun, first: int) -> Iterator[tuple[Phase, int, list[int]]]:
    """The steps that are left, each with its phase and its number in the phase."""
    for phase in (run.warmup, run.main):
        if phase is not None:
            for step, problems in steps_between(phase.plan.epoch, min(first, phase.num_steps), phase.num_steps):
                yield phase, step, problems
            first = max(0, first - phase.num_steps)


def _take_step(
    run: EvaluatorRun, phase: Phase, step: int, problems: Sequence[int], *, lr: float
) -> tuple[float, float]:
    """Update the weights once; return the loss and the gradient norm."""
    seed_step(seed=run.recipe.seed, step=step, rank=run.session.process.rank)
    return phase.take_step(problems, lr=lr)


def _validate(run: EvaluatorRun, state: TrainingState, log: TrainingLog) -> TrainingState:
    """Measure the AUROC within problems, and keep the weights if they are the best so far."""
    groups = [group for group in run.data.validation.groups if group.is_mixed]
    scores = run.session.process.map(partial(_scores, run), groups)
    within, overall = aurocs(problem_scores(groups, scores))
    log.write(state.step, {"validation_auroc_within": within, "validation_auroc": overall})
    if run.session.process.is_first and state.after_validation(within).best_step == state.step:
        _write_held_out(run, groups, scores)
    state = keep_best(run.session, state, within, card=partial(_card, run))
    log.say(
        f"step {state.step:,}: AUROC within problems {within:.3f}, best {state.best_accuracy:.3f}; over all samples "
        f"{overall:.3f}"
    )
    return state


def _check_step(run: EvaluatorRun) -> int:
    """When to check that the evaluator learns: after a third of its steps, or at an earlier second validation."""
    step, validation = max(run.main.num_steps // 3, EARLIEST_CHECK), run.recipe.validation
    return min(step, 2 * validation.every) if validation and validation.every else step


def _warn_if_at_chance(run: EvaluatorRun, state: TrainingState, log: TrainingLog, *, is_validated: bool) -> None:
    """Between validations this measures the AUROC itself, which chooses no checkpoint."""
    groups = [group for group in run.data.validation.groups if group.is_mixed][:MAX_CHECKED]
    best = state.best_accuracy or 0.0
    if groups and best < NEAR_CHANCE and not is_validated:
        within, _ = aurocs(problem_scores(groups, run.session.process.map(partial(_scores, run), groups)))
        best = max(best, within)
    if groups and best < NEAR_CHANCE:
        log.say(
            f"warning: after {state.step:,} steps, the validation AUROC is at best {best:.2f}, and 0.5 is chance. If "
            "it stays there, try another optimizer.lr, loss.listwise with data.max_candidates, or more problems."
        )


def _try_validation(run: EvaluatorRun) -> None:
    if groups := [group for group in run.data.validation.groups if group.is_mixed][:1]:
        aurocs(problem_scores(groups, run.session.process.map(partial(_scores, run), groups)))


def _scores(run: EvaluatorRun, groups: Sequence[CandidateGroup]) -> Scores:
    session = run.session
    with live_model(session) as loaded:
        if (activated := run.planner.activated) is not None:
            return [activated.scores(g.problem, _texts(g), max_tokens=run.planner.max_tokens) for g in groups]
        cost = NO_MERGING if session.is_sharded else None
        reader = Reader(
            loaded.model, cost=cost, max_tokens=run.planner.max_tokens, tokens_per_batch=session.micro_tokens
        )
        model = VerdictModel(reader, loaded.tokenizer, audit=run.verdict.audit, prompt=run.verdict.prompt)
        return [model.scores(group.problem, _texts(group)) for group in groups]


def _texts(group: CandidateGroup) -> list[str]:
    return [bare_solution(candidate.text) for candidate in group.candidates]


def _write_held_out(run: EvaluatorRun, groups: Sequence[CandidateGroup], scores: Scores) -> None:
    by_text = {
        (group.id, candidate.text): score
        for group, own in zip(groups, scores, strict=True)
        for candidate, score in zip(group.candidates, own, strict=True)
    }
    numbers = defaultdict[str, Iterator[int]](itertools.count)  # several runs may number their samples alike
    rows = (
        row.model_copy(update={"sample": next(numbers[row.id]), "reward_model_score": by_text[row.id, row.generation]})
        for row in run.data.validation.rows
    )
    run.session.folder.evaluations.mkdir(exist_ok=True)
    write_rows(rows, run.session.folder.evaluations / HELD_OUT)


def problem_scores(groups: Sequence[CandidateGroup], scores: Scores) -> ProblemScores:
    """Scores and grades of each problem's candidates, each as often as it was sampled, without too long ones."""
    problems = []
    for group, own in zip(groups, scores, strict=True):
        scored = [(s, c) for s, c in zip(own, group.candidates, strict=True) if s is not None for _ in range(c.count)]
        grades = np.array([candidate.is_correct for _, candidate in scored], dtype=np.bool_)
        problems.append((np.array([score for score, _ in scored], dtype=np.float64), grades))
    return problems


def aurocs(problems: ProblemScores) -> tuple[float, float]:
    """The mean AUROC within problems, and the AUROC over all samples; 0.5 where it is undefined."""
    within = [auroc for scores, correct in problems if (auroc := auroc_of(scores, correct)) is not None]
    overall = auroc_of(np.concatenate([s for s, _ in problems]), np.concatenate([c for _, c in problems]))
    return (float(np.mean(within)) if within else 0.5), (0.5 if overall is None else overall)


def _card(run: EvaluatorRun, state: TrainingState) -> ModelCard:
    loss, activated = run.recipe.loss, run.planner.activated
    verdict = {"prompt": run.verdict.prompt.template, "label_audit": run.verdict.audit.to_json()}
    return make_card(
        run.recipe,
        state,
        kind="evaluator",
        **(verdict if activated is None else {"probed_model": activated.model}),
        figures={
            "balance": asdict(run.data.balance),
            **run.main.figures,
            **({} if run.warmup is None else run.warmup.figures),
            "pairing_rule": PAIRING_RULE if loss.margin or loss.sequence_contrastive else None,
            "num_held_out": len(run.data.validation.groups) or None,
            "validation_auroc_within": state.best_accuracy,
        },
    )
