"""Print the tables of the recipes for a CPU from their recorded samples.

python -m lab.studies.words
"""

from lab.studies.words import full, rest_em, self_sampling, sequential, tuning

if __name__ == "__main__":
    tables = (*full.TABLES, *tuning.TABLES, *sequential.TABLES, *rest_em.TABLES, *self_sampling.TABLES)
    print("\n\n".join("\n".join(table()) for table in tables))
