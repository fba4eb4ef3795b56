"""Reranking: candidates in, answer out. It never runs a generator.

Start with `strategies.py`, which has the paper's six strategies. `candidates.py` clusters the samples of a problem, a
selector (`selector.py`) ranks the clusters, and `choose.py` joins the two. `batch/` does that for whole files, and
`report/` measures how accurate each strategy is.
"""
