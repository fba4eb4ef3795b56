"""How often the grader agrees with the verdicts that others published with their solutions. See README.md."""
