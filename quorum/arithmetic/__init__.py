"""Check the calculations in a solution with exact arithmetic, and correct its slips. Start with `claims.py`.

A text becomes `tokens`, then `equations` between `expressions`, then `claims`. `recalculation.py` builds on those.
"""
