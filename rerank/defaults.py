"""The default parameters of strategies, for a command's help. Importing the strategies themselves is slow."""

DEFAULT_K = 8  # of one strategy
DEFAULT_TOP_N = 8
DEFAULT_KS = (DEFAULT_K,)  # of a report, where each more is one more test
DEFAULT_TOP_NS = (DEFAULT_TOP_N,)
PLANNED_KS = (3, 5, 8)  # that a plan considers
