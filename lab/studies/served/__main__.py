"""Print what `make serve` gains. Only a sample or a verdict that is not recorded yet needs the model."""

from lab.studies.served import development, held_out

print("The development sets:", development.table(), sep="\n\n", end="\n\n")
print("The test sets:", held_out.table() or "Not all questions are recorded; see the README.", sep="\n\n")
