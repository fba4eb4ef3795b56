"""Print the tables of the recipes for a CPU from their recorded test samples.

python -m lab.studies.words
"""

from lab.studies.words import rest_em, self_sampling, sequential

if __name__ == "__main__":
    print("\n\n".join("\n".join(table()) for table in (*sequential.TABLES, *rest_em.TABLES, *self_sampling.TABLES)))
