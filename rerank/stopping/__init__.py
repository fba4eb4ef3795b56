"""When to stop sampling, and which samples to score."""

from quorum.reranking.stopping.rules import GUARANTEED, LIVE_RULES, StopRule, VoteStop, Watch, parse_rule

__all__ = ["GUARANTEED", "LIVE_RULES", "StopRule", "VoteStop", "Watch", "parse_rule"]
