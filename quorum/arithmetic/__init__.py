"""Check the calculations in a solution with exact arithmetic. Start with `claims.py`.

Stored rerankers depend on the results of `calculations.py` and `equations.py`, so keep those results unchanged.
"""
