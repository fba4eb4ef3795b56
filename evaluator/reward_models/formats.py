"""How published reward models expect a solution, and how their authors combine the scores of steps.

A model's files say little of this, so it comes from the models' cards and their authors' code.
"""

import re
from dataclasses import dataclass
from pathlib import Path

from quorum.samples.rows import StepScore


@dataclass(frozen=True, slots=True)
class RewardFormat:
    """What a family of reward models was trained and measured with.

    Attributes:
        name: recorded with a calibration, which only holds for this format.
        system: the system message; None leaves it to the chat template.
        step_score: how the scores of the steps become one score.
    """

    name: str
    system: str | None = None
    step_score: StepScore = "last"

    def messages(self, problem: str, solution: str) -> list[dict[str, str]]:
        """The problem as the user's message, and the solution as the model's."""
        system = [] if self.system is None else [{"role": "system", "content": self.system}]
        return [*system, {"role": "user", "content": problem}, {"role": "assistant", "content": solution}]


_QWEN_SYSTEM = r"Please reason step by step, and put your final answer within \boxed{}."
_ACEMATH_SYSTEM = r"Please reason step by step, and check your final answer within \boxed{}."  # "check", as on its card

PLAIN = RewardFormat("plain")
QWEN_PRM = RewardFormat("qwen-prm", _QWEN_SYSTEM, "prod")  # arXiv:2501.07301
QWEN_RM = RewardFormat("qwen-rm", _QWEN_SYSTEM)  # the card of Qwen2.5-Math-RM-72B
ACEMATH = RewardFormat("acemath", _ACEMATH_SYSTEM)  # the card of AceMath-72B-RM
SKYWORK_PRM = RewardFormat("skywork-prm", step_score="mean")  # the card of Skywork-o1-Open-PRM
MATH_SHEPHERD = RewardFormat("math-shepherd", step_score="min")  # arXiv:2312.08935
RLHFLOW = RewardFormat("rlhflow", step_score="mean")  # RLHF-Reward-Modeling, math-rm/prm_evaluate.py
RLHFLOW_ORM = RewardFormat("rlhflow-orm")  # the same, math-rm/orm_evaluate.py: the whole solution is one step

_NAMES = {r"acemath[^/]*-rm": ACEMATH, r"qwen2(\.5)?-math-rm": QWEN_RM}


def format_by_name(name: str) -> RewardFormat:
    """The format of an outcome reward model that only its name, or the card in its folder, tells from others."""
    found = (one for pattern, one in _NAMES.items() if re.search(pattern, "/".join(Path(name).parts[-3:]), re.I))
    readme = Path(name, "README.md")
    is_acemath = readme.is_file() and _ACEMATH_SYSTEM.partition("\\")[0].encode() in readme.read_bytes()
    return next(found, ACEMATH if is_acemath else PLAIN)


def is_named_orm(name: str) -> bool:
    """Whether a model's name, or that of its folder in the hub's cache, calls it an outcome reward model."""
    path = Path(name)
    own = path.parent.parent.name if path.parent.name == "snapshots" else path.name
    return "orm" in re.split(r"[-_.]", own.lower())
