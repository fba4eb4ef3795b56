"""Print the learning curve, and the AUROC on the test sets, from the records."""

from lab.studies.own_mistakes import curve, held_out
from lab.studies.own_mistakes.questions import questions, questions_with, solutions_of
from lab.studies.own_mistakes.read import VERDICTS
from lab.studies.served.records import Records

verdicts = Records(VERDICTS)
read = questions_with(lambda solution: solution.key in verdicts)
print(
    f"{len(solutions_of(read)):,} of {len(solutions_of(questions())):,} solutions are read, of {len(read)} questions."
)
print(f"\n{curve.table()}\n")
print("The test sets:", held_out.table() or "Not all questions are recorded; see ../served/README.md.", sep="\n\n")
