"""The expected accuracy of each strategy at every number of samples, with intervals and paired tests.

Start with `estimates.py`. `exact.py` has the formulas.
"""
