"""Train `recipe.yaml` for each fold, and record its held-out logits at 4 bits. It needs the slot files of `read.py`.

    python -m lab.studies.own_mistakes.adapter -o runs/own-mistakes

The run resumes. If more solutions have been read since, it starts again.
"""

import argparse
import json
import multiprocessing
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from lab.studies.local_verifier.adapters import write_adapter
from lab.studies.own_mistakes.folds import ADAPTERS
from lab.studies.own_mistakes.questions import Question, Solution, solutions_of
from lab.studies.own_mistakes.read import cached_questions, slot_file
from lab.studies.own_mistakes.states import states_from
from lab.studies.served.model import restore
from lab.studies.served.records import Records
from quorum.config import load_recipe
from quorum.evaluator.recipe import EvaluatorRecipe
from quorum.evaluator.train import train
from quorum.models.llama_cpp.client import LlamaClient
from quorum.models.llama_cpp.server import LlamaServer
from quorum.models.llama_engine import CONTEXTS, prepare
from quorum.models.prompts import LABELS
from quorum.models.remote.event_loop import run

RECIPE = Path(__file__).with_name("recipe.yaml")


def trained_adapter(training: Sequence[Question], folder: Path, settings: Sequence[str] = ()) -> Path:
    """Run the recipe with these changes, and return the adapter as a GGUF file."""
    rows = (
        {"id": str(number), "problem": one.problem, "generation": one.text, "symbolic_correct": one.is_right}
        for number, question in enumerate(training)
        for one in question.solutions
    )
    folder.mkdir(parents=True, exist_ok=True)
    samples = folder / "samples.jsonl"
    samples.write_text("".join(json.dumps(row) + "\n" for row in rows))
    recipe = load_recipe(EvaluatorRecipe, RECIPE, [f"data.paths=[{json.dumps(str(samples))}]", *settings])
    with states_from(list(map(slot_file, solutions_of(training)))):
        return write_adapter(train(recipe, folder / "run"), folder / "adapter.gguf")


def logits(solutions: Sequence[Solution], *, model: Path, adapter: Path) -> Iterator[tuple[Solution, float]]:
    """An adapter's verdicts. The model reads only the verdict prompt."""
    server = LlamaServer(model, context=CONTEXTS[-1], adapters=[adapter])
    server.start()
    client = LlamaClient(server, adapter=0)
    for solution in solutions:
        message, reply = solution.chat
        run(restore(server, slot_file(solution), message, reply))
        ((logprobs, _),) = run(client.reply_logprobs(message, [reply], LABELS))
        assert logprobs is not None, "the model has read this solution before"
        yield solution, logprobs[0] - logprobs[1]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-o", "--output", type=Path, required=True, help="the folder of the training runs")
    output, mixed = parser.parse_args().output, cached_questions()
    num_solutions = len(solutions_of(mixed))
    for point in ADAPTERS:
        if any(one["num_solutions"] != num_solutions for one in Records(point.path).values()):
            point.path.unlink()
        records = Records(point.path)
        for fold, (training, held_out) in enumerate(point.splits(mixed)):
            missing = [solution for solution in solutions_of(held_out) if solution.key not in records]
            if not missing:
                continue
            # The trainer takes over half of the memory, which only the end of its process frees.
            with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as trainer:
                folder = output / f"{num_solutions}-solutions" / point.name / str(fold)
                adapter = trainer.submit(trained_adapter, training, folder).result()
            for solution, logit in logits(missing, model=prepare(), adapter=adapter):
                records.add(solution.key, logit=round(logit, 4), num_solutions=num_solutions)


if __name__ == "__main__":
    main()
