"""Copy what `make serve` drew for one test question into the file that `quorum demo` replays.

python -m lab.studies.demo_replay > quorum/demo/replay.json
"""

import json

from lab.studies.served.held_out import samples_as_typed
from lab.studies.served.record import problems, recorded_models

QUESTION = "everyday-24"  # its samples are wrong as written, and agree once they are recalculated
NUM_SAMPLES = 2  # the race ends there


def main() -> None:
    row = next(row for row in problems("everyday") if row.id == QUESTION)
    drawn = samples_as_typed(row, recorded_models()[0])[:NUM_SAMPLES]
    samples = [{"text": sample["text"], "num_tokens": sample["num_tokens"]} for sample in drawn]
    fields = {"model": "SmolLM3-3B", "problem": row.problem, "expected_answer": row.expected_answer, "samples": samples}
    print(json.dumps(fields, indent=1))


if __name__ == "__main__":
    main()
