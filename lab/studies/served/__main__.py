"""Print what `make serve` gains. Only a sample or a verdict that is not recorded yet needs the model."""

from lab.studies.served import breakdown, development, held_out

INCOMPLETE = "Not all questions are recorded; see the README."

print("The test sets:", held_out.table() or INCOMPLETE, sep="\n\n", end="\n\n")
print("Their time and mistakes:", breakdown.table() or INCOMPLETE, sep="\n\n", end="\n\n")
print("The development sets:", development.table(), sep="\n\n")
