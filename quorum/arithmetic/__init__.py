"""Check the calculations in a solution with exact arithmetic. Start with `claims.py`.

Stored rerankers have weights for what `calculations.py` and `equations.py` find, so those two must not find otherwise.
"""
