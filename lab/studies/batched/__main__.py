"""Print the tables from the records. They wait for all questions, so that nobody tunes on a part of them."""

from lab.studies.batched import paper, races
from lab.studies.batched.record import is_recorded, questions
from lab.studies.batched.records import recorded_models
from lab.studies.served.record import SETS, problems

models = generator, _ = recorded_models()
num_recorded = sum(is_recorded(row, generator) for row in questions())
if num_recorded < len(questions()):
    raise SystemExit(f"{num_recorded} of {len(questions())} questions are recorded; see the README.")

print(races.table(models))
for title, rows in {"all": questions(), **{title: problems(name) for name, title in SETS.items()}}.items():
    print(f"\nThe paper's strategies, {title}:\n", paper.table(rows, models), sep="\n")
