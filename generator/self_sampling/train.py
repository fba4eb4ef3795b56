"""Self-sampling, from the recipe to the finished model and its report.

Source: arXiv:2205.14318, ICLR 2023 version, Alg. 1 and 3.
"""

import itertools
import json
import math
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from torch import Tensor

from quorum.errors import InputError
from quorum.generator.self_sampling.buffers import OUTCOMES, Buffers, merge_files, owner
from quorum.generator.self_sampling.evaluation import PassRates, evaluate, evaluate_in_parts
from quorum.generator.self_sampling.exploring import Ids, SolutionTokenizer, explore, policy
from quorum.generator.self_sampling.losses import problem_losses
from quorum.generator.self_sampling.recipe import REFERENCES, SelfSamplingRecipe
from quorum.generator.self_sampling.report import DRAWING, write_report
from quorum.generator.self_sampling.solution import TrainingProblem, load_training_problems
from quorum.models.loading import load_tokenizer
from quorum.models.model_folder import ModelCard, read_card
from quorum.models.prompts import SolutionPrompt
from quorum.models.pytorch.token_trees import NO_MERGING, Cost, cost_of, partition
from quorum.models.transformers_engine import TransformersEngine
from quorum.problems import HeldOut, ProblemRow, read_problems
from quorum.runs.ranks import is_first
from quorum.samples import Row, write_rows
from quorum.samples.write import remove_folder
from quorum.training.engine import learning_rate
from quorum.training.examples import count_steps, mixture, steps_between
from quorum.training.logprobs import completion_logprobs, input_of
from quorum.training.merged_copy import merged_if_faster
from quorum.training.models import context_length, model_config, model_source
from quorum.training.passes import Units
from quorum.training.preflight import TRIAL_TOKENS, preflight
from quorum.training.problem_files import describe_columns, held_out_problems, ids_and_texts
from quorum.training.processes import Process
from quorum.training.run_folder import (
    RunFolder,
    TrainingLog,
    TrainingState,
    run_training,
    saved_steps,
    seed_step,
    step_folder,
)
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
from quorum.training.validation import keep_best, live_model

GROWN_BUFFER = 4  # solutions per problem; the paper ends with 3.4

Group = list[tuple[Ids, Ids]]
"""Prompt and completion of each solution of a problem."""


def train(recipe: SelfSamplingRecipe, folder: Path, *, overwrite: bool = False) -> Path:
    """Train a generator or resume its run, and return the model folder; see `run_training`."""
    model = run_training(recipe, folder, prepare=prepare, loop=_train, overwrite=overwrite)
    if is_first():
        _write_results(recipe, RunFolder(folder))
    return model


def job(recipe: SelfSamplingRecipe, folder: RunFolder, process: Process) -> TrainingJob:
    """Prepare the training for a dry run. Memory is counted for buffers that have grown."""
    run = prepare(recipe, folder, process)

    def problems(numbers: Sequence[int]) -> list[TrainingProblem]:
        return [run.problems[number] for number in numbers]

    return TrainingJob(
        session=run.session,
        steps=epoch_steps(run, 0),
        num_steps=count_steps(recipe.run, partial(epoch_steps, run)),
        units=lambda numbers: _units(*_parts(run, _groups(run, problems(numbers)))),
        take_step=lambda numbers: _take_step(run, problems(numbers) * GROWN_BUFFER, recipe.optimizer.lr),
    )


@dataclass(frozen=True)
class SelfSamplingRun:
    """Everything that the training loop needs.

    Attributes:
        problems: the problems of all processes.
        buffers: the buffers of this process's problems.
        prompt: the one that the model knows.
        cost: the cost of rows, which decides which solutions of a problem are merged.
        evaluation: held-out problems.
    """

    recipe: SelfSamplingRecipe
    session: Session
    problems: list[TrainingProblem]
    buffers: Buffers
    tokenizer: SolutionTokenizer
    prompt: SolutionPrompt
    cost: Cost
    evaluation: Sequence[ProblemRow]

    def is_own(self, problem: TrainingProblem) -> bool:
        return _is_own(problem, self.session.process)


def _is_own(problem: TrainingProblem, process: Process) -> bool:
    """Whether a process samples the problem and keeps its buffer."""
    return process.is_alone or owner(problem.id, process.num_ranks) == process.rank


def prepare(recipe: SelfSamplingRecipe, folder: RunFolder, process: Process) -> SelfSamplingRun:
    """Load the data and the model.

    Raises:
        InputError: the recipe's files, model or settings are invalid.
    """
    assert recipe.model.from_ is not None
    section = recipe.evaluation
    evaluation = () if section is None else held_out_problems(section.path, limit=section.limit)
    source = model_source(recipe.model.from_)
    hf_tokenizer = load_tokenizer(source)
    tokenizer = SolutionTokenizer(hf_tokenizer, max_tokens=context_length(model_config(recipe.model, hf_tokenizer)))
    held_out = [*map(HeldOut.read, recipe.disjoint_from), HeldOut.of("the evaluation", ids_and_texts(evaluation))]
    prompt = SolutionPrompt.from_card(read_card(Path(source)))
    process.say(describe_columns(recipe.data.path, "expected_answer", REFERENCES[recipe.solutions]))
    problems = load_training_problems(recipe, prompt, held_out=held_out)
    problems = [problem for problem in problems if tokenizer.pairs(problem, [problem.reference], [])]
    own = [problem for problem in problems if _is_own(problem, process)]
    if not own:
        raise InputError(
            f"{recipe.data.path}: {len(problems)} problems fit into the model's context, which is too few for "
            f"{process.num_ranks} processes. Use more problems or fewer processes."
        )
    buffers = Buffers(own, kind=recipe.solutions, with_partial=recipe.partial)
    if recipe.buffers is not None:
        process.say(f"{recipe.buffers}: starting with {buffers.add_file(recipe.buffers):,} more solutions")
    base = starting_model(recipe, hf_tokenizer, process)
    session = start_session(recipe, folder, process, tokenizer=hf_tokenizer, base=base)
    process.say(f"{len(problems):,} problems with a correct reference solution; {session.num_parameters:,} parameters")
    return SelfSamplingRun(recipe, session, problems, buffers, tokenizer, prompt, cost_of(base), evaluation)


def epoch_steps(run: SelfSamplingRun, epoch: int) -> list[list[int]]:
    """The steps of an epoch: all problems in random order. The last step may have fewer problems."""
    order = mixture([len(run.problems)], [1.0], seed=run.recipe.seed, epoch=epoch)
    per_step = run.recipe.batch.problems
    return [order[start : start + per_step] for start in range(0, len(order), per_step)]


def _train(run: SelfSamplingRun) -> None:
    """The training loop."""
    recipe, session, evaluation = run.recipe, run.session, run.recipe.evaluation
    epoch = partial(epoch_steps, run)
    num_steps = count_steps(recipe.run, epoch)
    state = load_checkpoint(session)
    if state.step:
        run.buffers.read(_buffer_files(session.folder, state.step))
    preflight(session, state, num_steps=num_steps, trial=partial(_try_evaluation_and_report, run))
    with TrainingLog(session.folder, session.process, first_step=state.step, num_steps=num_steps) as log:
        if state.awaits_validation:
            state = _evaluate(run, state, log)
        for step, numbers in steps_between(epoch, state.step, num_steps):
            seed_step(seed=recipe.seed, step=step, rank=session.process.rank)
            problems = [run.problems[number] for number in numbers]
            start = time.monotonic()
            if recipe.objective != "mle" and step >= recipe.sampling.first_step:
                with policy(session) as sampler:
                    own = [problem for problem in problems if run.is_own(problem)]
                    texts = explore(sampler, own, run.buffers, recipe, step=step)
                run.buffers.add(texts)
            sampled = time.monotonic()
            lr = learning_rate(recipe.optimizer, step, num_steps=num_steps)
            loss, norm, num_tokens = _take_step(run, problems, lr)
            state = state.after_step(loss=loss, num_tokens=num_tokens)
            rate = log.show(state.step, loss=loss, num_tokens=num_tokens)

            is_last = state.step == num_steps
            evaluates = evaluation is not None and (is_last or state.step % evaluation.every == 0)
            if is_last or state.step % recipe.run.log_every == 0:
                share = (sampled - start) / (time.monotonic() - start)
                values = {"loss": loss, "lr": lr, "gradient_norm": norm, "tokens_per_s": rate, "sampling_share": share}
                figures = _buffer_figures(run)
                log.write(state.step, values | figures)
                if state.step == recipe.run.log_every:
                    _warn_if_all_failed(figures, log)
            if is_last or evaluates or state.step % recipe.run.checkpoint_every == 0:
                state = save_checkpoint(session, state, validates=evaluates, save_more=partial(_write_buffers, run))
            if evaluates:
                state = _evaluate(run, state, log)
    write_model(session, state, _card(run, state))


def _take_step(run: SelfSamplingRun, problems: list[TrainingProblem], lr: float) -> tuple[float, float, int]:
    """Update the weights once; return the mean loss over problems, the gradient norm and the number of tokens."""
    session, objective = run.session, run.recipe.objective
    groups = _groups(run, problems)
    parts, cost = _parts(run, groups)

    def loss_of(chosen: list[int]) -> Tensor:
        logprobs_E = completion_logprobs(
            session.engine.model,
            session.output_layer,
            [parts[i] for i in chosen],
            cost=cost,
            device=session.process.device,
            dtype=session.dtype,
            width_multiple=session.width_multiple,
        )
        sizes = [len(parts[i]) for i in chosen]
        return problem_losses(logprobs_E, sizes, objective, beta=run.recipe.beta).sum() / len(problems)

    loss, norm = take_step(session, _units(parts, cost), loss_of, lr=lr)
    return loss, norm, sum(len(prompt) + len(completion) for group in groups for prompt, completion in group)


def _groups(run: SelfSamplingRun, problems: list[TrainingProblem]) -> list[Group]:
    """The solutions of a step's problems, collected from the processes that own them."""
    own = {problem.id: _group(run, problem) for problem in problems if run.is_own(problem)}
    groups = {name: group for part in run.session.process.gathered(own) for name, group in part.items()}
    return [groups[problem.id] for problem in problems]


def _group(run: SelfSamplingRun, problem: TrainingProblem) -> Group:
    """The solutions to learn for a problem, the reference first."""
    if run.recipe.objective == "mle":
        return run.tokenizer.pairs(problem, [problem.reference], [])
    buffer = run.buffers[problem.id]
    return run.tokenizer.pairs(problem, buffer.correct, buffer.partial)


def _parts(run: SelfSamplingRun, groups: list[Group]) -> tuple[list[Group], Cost]:
    """The solutions that must stay in one pass, and the cost by which they are merged into rows.

    All rows of a pass have the same kind of attention mask, so if one solution is too long to merge, none is merged.
    """
    longest = max(len(input_of(pair)) for group in groups for pair in group)
    cost = run.cost if longest <= run.cost.max_nodes else NO_MERGING
    if run.recipe.objective in ("mml", "beta-mml"):  # the others are sums over solutions
        return groups, cost
    return [[group[i] for i in members] for group in groups for members, _ in _rows(group, cost)], cost


def _units(parts: list[Group], cost: Cost) -> Units:
    return [[num_nodes for _, num_nodes in _rows(part, cost)] for part in parts]


def _rows(group: Group, cost: Cost) -> list[tuple[list[int], int]]:
    """The solutions in each row after merging their common beginnings, and the row's length."""
    return partition([input_of(pair) for pair in group], cost=cost)


def _evaluate(run: SelfSamplingRun, state: TrainingState, log: TrainingLog) -> TrainingState:
    """Measure pass@k, with some problems in each process, and keep the weights if they are the best so far."""
    session, section = run.session, run.recipe.evaluation
    assert section is not None
    name = step_folder(session.folder.exports, state.step).name
    parts = step_folder(session.folder.checkpoints, state.step) / "evaluation"

    def results(own: Sequence[ProblemRow]) -> list[Any]:
        with live_model(session, card=_card(run, state)) as loaded, merged_if_faster(session):
            engine = TransformersEngine(loaded)
            measure = partial(
                evaluate, engine, section=section, prompt=run.prompt, kind=run.recipe.solutions, name=name
            )
            return evaluate_in_parts(measure, own, folder=parts)

    best, correct, unique, samples = map(list, zip(*session.process.map(results, run.evaluation), strict=True))
    rates = PassRates(section.num_samples, best, correct, unique)
    figures = rates.means()
    accuracy = figures["validation_accuracy"]
    if section.best_k is not None:
        accuracy = math.fsum(rates.pass_at(section.best_k)) / len(run.evaluation)
    if session.process.is_first:
        rows = (Row.model_validate_json(line) for lines in samples for line in lines)
        write_rows(rows, session.folder.evaluations / f"{name}.jsonl.gz")
    log.write(state.step, figures)
    log.say(f"step {state.step:,}: " + ", ".join(f"{name} {value:.1%}" for name, value in figures.items()))
    state = keep_best(session, state, accuracy, card=partial(_card, run))
    if session.process.is_first:
        remove_folder(parts)
    return state


def _try_evaluation_and_report(run: SelfSamplingRun) -> None:
    """Evaluate on one problem, and write a report on the buffers of this process to a temporary folder."""
    figures = {"step": 0, **_buffer_figures(run)}
    if (section := run.recipe.evaluation) is not None:
        short = section.model_copy(update={"num_samples": 2, "max_tokens": TRIAL_TOKENS})
        with live_model(run.session, card=_card(run, TrainingState())) as loaded:
            engine, kind = TransformersEngine(loaded), run.recipe.solutions
            figures |= evaluate(engine, run.evaluation[:1], short, run.prompt, kind=kind, name="trial")[0].means()
    with tempfile.TemporaryDirectory() as name:
        folder = RunFolder(Path(name))
        folder.metrics.write_text(json.dumps(figures) + "\n")
        run.buffers.write(folder.buffers)
        write_report(folder.metrics, folder.buffers, folder.report, recipe=run.recipe)


def _buffer_figures(run: SelfSamplingRun) -> dict[str, float]:
    """Solutions per problem, and the number of samples with each outcome so far, over all processes."""
    total, num_problems = run.session.process.total, len(run.problems)
    figures = {
        "correct_per_problem": total(run.buffers.num_correct) / num_problems,
        "partial_per_problem": total(run.buffers.num_partial) / num_problems,
    }
    return figures | {f"samples/{name}": total(count) for name, count in run.buffers.outcomes.items()}


def _warn_if_all_failed(figures: dict[str, float], log: TrainingLog) -> None:
    num_samples = sum(figures[f"samples/{name}"] for name in OUTCOMES)
    if num_samples and figures["samples/failed"] == num_samples:
        log.say(
            f"warning: all {num_samples:,.0f} samples so far failed. The model must already write such solutions: "
            "train it on some first, or increase sampling.first_step or sampling.max_tokens."
        )


def _buffer_files(folder: RunFolder, step: int) -> list[Path]:
    """The buffers of all processes in a checkpoint."""
    return sorted(step_folder(folder.checkpoints, step).glob("*-buffers.jsonl"))


def _write_buffers(run: SelfSamplingRun, folder: Path) -> None:
    run.buffers.write(folder / f"{run.session.process.rank:05d}-buffers.jsonl")


def _write_results(recipe: SelfSamplingRecipe, folder: RunFolder) -> None:
    """Write the buffers of all processes to one file, and the report. If this fails, the next call does it again."""
    steps = saved_steps(folder.checkpoints)
    if steps and not (folder.report / DRAWING).exists():
        order = [row.id for row in itertools.islice(read_problems([recipe.data.path]), recipe.data.limit)]
        merge_files(_buffer_files(folder, steps[-1]), folder.buffers, order=order)
        write_report(folder.metrics, folder.buffers, folder.report, recipe=recipe)


def _card(run: SelfSamplingRun, state: TrainingState) -> ModelCard:
    figures = {"num_problems": len(run.problems), "validation_accuracy": state.best_accuracy}
    examples = run.prompt.examples or None
    solutions = "programs" if run.recipe.solutions == "programs" else None
    return make_card(
        run.recipe,
        state,
        kind="generator",
        prompt=run.prompt.text,
        examples=examples,
        solutions=solutions,
        figures=figures,
    )
