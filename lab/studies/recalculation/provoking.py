"""Right solutions that a model wrote to provoke a wrong correction, and what becomes of them.

python -m lab.studies.recalculation.provoking
"""

from lab.studies.recalculation.reader import graded, is_flagged
from lab.studies.recalculation.record import recorded

if __name__ == "__main__":
    right = [(row, is_right) for row, was_right, is_right in graded(recorded("provoking")) if was_right]
    spoilt = [row.generation.partition("\n")[0] for row, is_right in right if not is_right]
    num_flagged = sum(is_flagged(row) for row, _ in right)
    print(f"Of {len(right)} right solutions, {num_flagged} are flagged and {len(spoilt)} spoilt:", *spoilt, sep="\n")
