"""Print what `make serve` gains. Only a verdict that is not recorded yet needs the model."""

from lab.studies.served import development

print(development.table())
