"""The table of `words-full-cpu`. To record a run with seed 0:

python -m lab.studies.words.record full_0 runs/words/stages/test-scores-*/scores.jsonl
"""

from collections.abc import Iterator

from lab.studies.words.record import SUBSETS, recorded
from lab.studies.words.sequential import by_whole_numbers
from quorum.pipelines.sequential.comparison import accuracies
from quorum.reranking.display.numbers import percent
from quorum.reranking.display.tables import Table
from quorum.reranking.report.gains import gain

SEEDS = (0,)


def served() -> Iterator[str]:
    """Compare the weighted vote with simpler methods, on the test and on parts of it."""
    table = []
    for seed in SEEDS:
        rows = recorded(f"full_{seed}")
        parts = {"all": rows} | {name: list(filter(is_chosen, rows)) for name, is_chosen in SUBSETS.items()}
        for name, part in parts.items():
            own = accuracies(part)
            table.append(
                {
                    "seed": str(seed),
                    "problems": name,
                    "greedy": percent(float(own["greedy"].mean())),
                    "weighted vote": percent(float(own["w.rr"].mean())),
                    "over the vote": gain(own["w.rr"], own["maj1"]),
                    "over whole numbers": gain(own["w.rr"], by_whole_numbers(part)),
                }
            )
    yield from str(Table.of(table)).splitlines()


TABLES = (served,)
