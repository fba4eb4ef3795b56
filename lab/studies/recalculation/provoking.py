"""Right solutions that a model wrote to provoke a wrong correction, and what becomes of them.

python -m lab.studies.recalculation.provoking
"""

from lab.studies.recalculation.reader import graded, is_flagged
from lab.studies.recalculation.record import recorded


def show(name: str) -> None:
    right = [(row, is_right) for row, was_right, is_right in graded(recorded(name)) if was_right]
    spoilt = [row.generation.partition("\n")[0] for row, is_right in right if not is_right]
    num_flagged = sum(is_flagged(row) for row, _ in right)
    print(
        f"{name}: of {len(right)} right solutions, {num_flagged} are flagged and {len(spoilt)} spoilt:",
        *spoilt,
        sep="\n",
    )


if __name__ == "__main__":
    show("provoking")
    show("provoking-rules")
    show("provoking-held-out")
