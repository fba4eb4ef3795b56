"""The checks behind a reranker's features. Start with `calculations.py`.

Stored rerankers depend on these results, mistakes included, so never change them. Other code uses `quorum.arithmetic`.
"""
