"""Supervised solution fine-tuning, from the recipe to the finished model."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from torch import Tensor
from transformers import PreTrainedTokenizerBase

from quorum.generator.batch import SamplingPlan
from quorum.generator.ssft.data import SsftData, load_data, tokenizer_texts
from quorum.generator.ssft.recipe import SsftRecipe, ValidationSection
from quorum.generator.ssft.rows import describe_source, learned_solutions, trained_prompt
from quorum.generator.validation import pass_rate
from quorum.models import SamplingParams
from quorum.models.loading import load_tokenizer
from quorum.models.model_folder import ModelCard
from quorum.models.prompts import DEFAULT_VERDICT, SolutionPrompt
from quorum.problems import HeldOut, ProblemRow, read_examples
from quorum.samples.write import atomic_folder
from quorum.training.engine import learning_rate
from quorum.training.examples import StepPlan, TokenBatch, collate, collate_packed, count_steps, steps_between
from quorum.training.logprobs import check_packing, completion_loss
from quorum.training.models import context_length, model_config, model_source, train_bpe
from quorum.training.passes import Units
from quorum.training.preflight import TRIAL_TOKENS, preflight
from quorum.training.problem_files import held_out_problems, ids_and_texts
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
from quorum.training.steps import TrainingJob, take_step
from quorum.training.validation import keep_best


def train(recipe: SsftRecipe, folder: Path, *, overwrite: bool = False) -> Path:
    """Train a generator or resume its run, and return the model folder; see `run_training`."""
    return run_training(recipe, folder, prepare=_prepare, loop=_train, overwrite=overwrite)


def job(recipe: SsftRecipe, folder: RunFolder, process: Process) -> TrainingJob:
    """Prepare the training for a dry run."""
    run = _prepare(recipe, folder, process)
    return TrainingJob(
        session=run.session,
        steps=run.plan.epoch(0),
        num_steps=count_steps(recipe.run, run.plan.epoch),
        units=partial(_units, run),
        take_step=lambda rows: _take_step(run, 0, rows, recipe.optimizer.lr),
    )


@dataclass(frozen=True)
class SsftRun:
    """Everything that the training loop needs."""

    recipe: SsftRecipe
    session: Session
    data: SsftData
    plan: StepPlan
    prompt: SolutionPrompt
    validation: Sequence[ProblemRow]


def _prepare(recipe: SsftRecipe, folder: RunFolder, process: Process) -> SsftRun:
    section = recipe.validation
    validation = () if section is None else held_out_problems(section.path, limit=section.limit)
    tokenizer = _load_tokenizer(recipe, folder, process)
    context = context_length(model_config(recipe.model, tokenizer))
    held_out = [*map(HeldOut.read, recipe.disjoint_from), HeldOut.of("validation", ids_and_texts(validation))]
    for source in recipe.data:
        process.say(describe_source(source))
    solutions = learned_solutions(recipe)
    examples = read_examples(recipe.examples, held_out=held_out, solutions=solutions)
    prompt = replace(recipe.solution_prompt, examples=examples, solutions=solutions)
    data = load_data(recipe, tokenizer, context=context, held_out=held_out, prompt=prompt, process=process)
    base = starting_model(recipe, tokenizer, process)
    session = start_session(recipe, folder, process, tokenizer=tokenizer, base=base)
    process.say(
        f"{len(data.examples):,} examples, {len(data.examples.flat):,} tokens; {session.num_parameters:,} parameters"
    )
    if data.too_long:
        process.say(f"left out {len(data.too_long):,} rows longer than the context, the first at {data.too_long[0]}")
    if recipe.batch.packing:
        check_packing(base, data.examples)
    weights = [source.weight for source in recipe.data]
    plan = StepPlan(data.examples.lengths, data.sizes, weights, recipe.batch.tokens, recipe.seed)
    return SsftRun(recipe, session, data, plan, prompt, validation)


def _train(run: SsftRun) -> None:
    """The training loop."""
    recipe, session, plan, validation = run.recipe, run.session, run.plan, run.recipe.validation
    num_steps = count_steps(recipe.run, plan.epoch)
    state = load_checkpoint(session)
    preflight(session, state, num_steps=num_steps, trial=partial(_try_validation, run))
    with TrainingLog(session.folder, session.process, first_step=state.step, num_steps=num_steps) as log:
        if state.awaits_validation:
            state = _validate(run, state, log)
        for step, rows in steps_between(plan.epoch, state.step, num_steps):
            if validation and validation.patience and state.num_worse >= validation.patience:
                log.say(f"stopping: no improvement in {state.num_worse} validations since step {state.best_step:,}")
                break
            lr = learning_rate(recipe.optimizer, step, num_steps=num_steps)
            loss, norm = _take_step(run, step, rows, lr)
            num_tokens = sum(plan.lengths[row] for row in rows)
            state = state.after_step(loss=loss, num_tokens=num_tokens)
            rate = log.show(state.step, loss=loss, num_tokens=num_tokens)

            is_last = state.step == num_steps
            validates = validation is not None and (is_last or state.step % validation.every == 0)
            if is_last or state.step % recipe.run.log_every == 0:
                log.write(state.step, {"loss": loss, "lr": lr, "gradient_norm": norm, "tokens_per_s": rate})
            if is_last or validates or state.step % recipe.run.checkpoint_every == 0:
                state = save_checkpoint(session, state, validates=validates)
            if validates:
                state = _validate(run, state, log)
    write_model(session, state, _card(run, state))


def _take_step(run: SsftRun, step: int, rows: Sequence[int], lr: float) -> tuple[float, float]:
    """Update the weights once; return the mean loss over completion tokens, and the gradient norm."""
    session, examples = run.session, run.data.examples
    seed_step(seed=run.recipe.seed, step=step, rank=session.process.rank)
    num_targets = examples.num_targets(rows)

    def loss_of(chosen: list[int]) -> Tensor:
        batch = _collate(run, [rows[i] for i in chosen]).to(session.process.device)
        return completion_loss(session.engine.model, session.output_layer, batch, num_targets=num_targets)

    return take_step(session, _units(run, rows), loss_of, lr=lr)


def _units(run: SsftRun, rows: Sequence[int]) -> Units:
    return [[run.plan.lengths[row]] for row in rows]


def _collate(run: SsftRun, rows: Sequence[int]) -> TokenBatch:
    """Flash attention keeps packed texts apart for free. Other kernels compute whole rows, so those stay short."""
    examples, multiple = run.data.examples, run.session.width_multiple
    if not run.recipe.batch.packing:
        return collate(examples, rows, width_multiple=multiple)
    has_flash = (run.recipe.model.attention or "").startswith("flash") and not run.session.process.is_dry
    width = (sum if has_flash else max)([examples.length(row) for row in rows])
    return collate_packed(examples, rows, width=width, width_multiple=multiple)


def _validate(run: SsftRun, state: TrainingState, log: TrainingLog) -> TrainingState:
    """Measure the greedy Pass@1 or the Pass@N, and keep the weights if they are the best so far."""
    assert run.recipe.validation is not None
    accuracy = _accuracy(run, _card(run, state), run.validation, run.recipe.validation)
    log.write(state.step, {"validation_accuracy": accuracy})
    state = keep_best(run.session, state, accuracy, card=partial(_card, run))
    log.say(f"step {state.step:,}: validation accuracy {accuracy:.1%}, best {state.best_accuracy:.1%}")
    return state


def _try_validation(run: SsftRun) -> None:
    if (section := run.recipe.validation) is not None:
        short = section.model_copy(update={"max_tokens": TRIAL_TOKENS})
        _accuracy(run, _card(run, TrainingState()), run.validation[:1], short)


def _accuracy(run: SsftRun, card: ModelCard, problems: Sequence[ProblemRow], section: ValidationSection) -> float:
    params = SamplingParams(section.temperature if section.num_samples > 1 else 0.0, max_tokens=section.max_tokens)
    plan = SamplingPlan(num_samples=section.num_samples, params=params, prompt=SolutionPrompt.from_card(card))
    return pass_rate(run.session, card, problems, plan)


def _card(run: SsftRun, state: TrainingState) -> ModelCard:
    is_evaluator = run.recipe.is_likelihood_evaluator
    return make_card(
        run.recipe,
        state,
        kind="evaluator" if is_evaluator else "generator",
        score="likelihood" if is_evaluator else None,
        chat=run.recipe.chat,
        prompt=DEFAULT_VERDICT.template if is_evaluator else trained_prompt(run.recipe),
        examples=run.prompt.examples or None,
        solutions=run.prompt.solutions,
        figures={
            "num_examples": len(run.data.examples),
            "num_too_long": len(run.data.too_long),
            "validation_accuracy": state.best_accuracy,
        },
    )


def _load_tokenizer(recipe: SsftRecipe, folder: RunFolder, process: Process) -> PreTrainedTokenizerBase:
    """The model's own tokenizer, the one named in the recipe, or a new one, which is trained once and kept."""
    section = recipe.tokenizer
    if section is None:
        return load_tokenizer(model_source(recipe.model.from_ or ""))
    if section.from_ is not None:
        return load_tokenizer(section.from_)
    if process.is_first and not folder.tokenizer.exists():
        assert section.vocab_size is not None
        trained = train_bpe(tokenizer_texts(recipe), section.vocab_size)
        with atomic_folder(folder.tokenizer) as part:
            trained.save_pretrained(part)
    process.wait_for_all()
    return load_tokenizer(str(folder.tokenizer))
