"""Check the calculations in a solution, and correct its slips. Start with `claims.py`.

A text becomes `tokens`, then `equations` between `expressions`, then `claims` made of `steps`. `other_meanings` and
`slips` say why a step is false. `recalculation.py` and `consequences.py` build on those. `notation.py` rewrites
the numbers of a question before a model reads it.
"""
