"""A scripted model on the loopback, for tests and examples that would otherwise need `local`."""

import contextlib
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from quorum.loading import by_name
from quorum.models.base_sampler import BaseSampler, SamplerWrapper
from tests.chat_server import ChatServer

QUESTION = "Tom has 3 boxes with 12 pens each. He gives away 5 pens. How many pens does Tom have now?"
RIGHT = "Tom has 3 * 12 = 36 pens. Then he has 36 - 5 = 31 pens.\n\\boxed{31}"
WRONG = "Tom has 3 + 12 = 15 pens. Then he has 15 - 5 = 10 pens.\n\\boxed{10}"


def reply(body: dict[str, Any]) -> dict[str, Any]:
    """Solves QUESTION whatever it is asked, wrongly for every fifth seed. As a judge, it tells the two apart."""
    asked = str(body.get("messages"))
    if "Verdict" in asked:
        return {"content": "Verdict: incorrect" if "3 + 12" in asked else "Verdict: correct"}
    return {"content": WRONG if body.get("seed", 1) % 5 == 0 else RIGHT}


@contextlib.contextmanager
def stand_in() -> Iterator[str]:
    """The URL of the model, for `--generator URL` and `--evaluator verdicts:URL`."""
    with ChatServer(reply).running() as server:
        yield server.url


def without_local(commands: str, url: str) -> str:
    """Shell commands that use the stand-in wherever they name `local`, or leave the generator to its default."""
    commands = re.sub(r"(quorum (?:solve|serve))(?!.*--generator)", r"\1 --generator local", commands)
    commands = commands.replace("--evaluator local", f"--evaluator verdicts:{url}")
    return commands.replace("--generator local", f"--generator {url}")


def replace_local(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Let this process load the stand-in where it would load `local`."""
    generator, evaluator = by_name.load_generator, by_name.load_evaluator

    def load_generator(name: str, **options: Any) -> Any:
        if name != "local":
            return generator(name, **options)
        return _Local(generator(url))

    def load_evaluator(name: str, **options: Any) -> Any:
        return evaluator(f"verdicts:{url}") if name == "local" else evaluator(name, **options)

    monkeypatch.setattr(by_name, "load_generator", load_generator)
    monkeypatch.setattr(by_name, "load_evaluator", load_evaluator)


@dataclass
class _Local(SamplerWrapper):
    inner: BaseSampler
    own_evaluator = "local"
