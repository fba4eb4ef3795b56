"""Models for testing the server that do what the question says.

A question may contain `batch 0.05` (seconds before a batch's first sample), `until /a/file` (which it waits for),
`sample 0.2` (seconds before each), `hostile`, `fail` and `die`. The evaluator only knows `fail`.
"""

import os
import re
import signal
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from quorum.errors import QuorumError
from quorum.evaluator.generative.reply_evaluator import LabelEvaluator
from quorum.models import Completion, Request, SamplingParams
from quorum.models.prompts import LABELS
from quorum.models.scripted import ScriptedEngine
from quorum.server.worker import Models

NOTICE = "Scripted models, for tests."


def says(prompt: str, seed: int) -> str:
    """5 in every third sample, 6 in the others, or hostile texts if the question says so."""
    if "hostile" in prompt:
        return HOSTILE[seed % len(HOSTILE)]
    return f"<b>so</b> it is\n#### {5 if seed % 3 == 0 else 6}"


def believes(prompt: str, label: str) -> float:
    """Scores 5 high; fails if the question says so."""
    if "fail" in prompt:
        raise QuorumError("the scripted evaluator fails, with a secret")
    return 0.99 if ("#### 5" in prompt) == (label == LABELS[0]) else 0.01


HOSTILE = (
    "\\boxed{" * 5000,
    "#### 10**10**10",
    "\x00\x1b[31m</script><script>alert(1)</script>\n#### 7",
    "\ud800 lone\n#### 8",
    "#### \\frac{" + "1}{" * 900,
)


class Slow(ScriptedEngine):
    """A scripted generator that is slow, fails or dies if a question in its batch says so.

    Like a real one, it stops when `check` says that nobody needs its samples any more.
    """

    check: Callable[[], None] = staticmethod(lambda: None)

    def stop_by(self, check: Callable[[], None]) -> None:
        self.check = check

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        text = " ".join(f"{request.prompt} {request.messages}" for request in requests)
        if "die" in text:
            os.kill(os.getpid(), signal.SIGKILL)
        if "fail" in text:
            raise QuorumError("the scripted generator fails, with a secret")
        self._wait(_seconds("batch", text))
        for path in re.findall(r"\buntil (\S+)", " ".join(request.prompt for request in requests)):
            while not Path(path).exists():
                self._wait(0.02)
        for completion in super().sample(requests, params):
            self._wait(_seconds("sample", text))
            yield completion

    def _wait(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            self.check()
            time.sleep(min(left, 0.05))


@dataclass(frozen=True)
class Scripted:
    """Loads the scripted models."""

    has_evaluator: bool = True

    def __call__(self) -> Models:
        generator = Slow(says, name="scripted generator")
        evaluator = LabelEvaluator(ScriptedEngine(says, probs=believes, name="scripted evaluator"))
        return Models(
            sampler=generator,
            evaluator=evaluator if self.has_evaluator else None,
            notices=(NOTICE,),
            before_sampling=generator.stop_by,
        )


def _seconds(word: str, text: str) -> float:
    return max((float(found) for found in re.findall(rf"\b{word} (\d+\.?\d*)", text)), default=0.0)
