"""Old names."""

from quorum.reranking.report.caveats import caveats as caveats
from quorum.reranking.report.difficulty import BUCKETS as BUCKETS
from quorum.reranking.report.difficulty import DifficultyBucket as DifficultyBucket
from quorum.reranking.report.difficulty import bucket_of as bucket_of
from quorum.reranking.report.difficulty import correct_share as correct_share
from quorum.reranking.report.difficulty import difficulty as difficulty
from quorum.reranking.report.difficulty import rescue_ratio as rescue_ratio
from quorum.reranking.report.models import ModelAccuracy as ModelAccuracy
from quorum.reranking.report.models import auroc_of_models as auroc_of_models
from quorum.reranking.report.models import model_accuracies as model_accuracies
from quorum.reranking.report.risk import RiskCurve as RiskCurve
from quorum.reranking.report.risk import risk_coverage as risk_coverage
from quorum.reranking.report.risk import risk_curves as risk_curves
from quorum.reranking.report.scores import pooled_candidates as pooled_candidates
from quorum.reranking.report.scores import rescored as rescored
from quorum.reranking.report.scores import score_quality as score_quality
from quorum.reranking.report.scores import scored_candidates as scored_candidates
