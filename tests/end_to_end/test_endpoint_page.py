"""The commands for a cheaper endpoint in docs/planning.md, with a model that is a server of recorded samples."""

import json
import re
import shlex
import sys
from pathlib import Path
from random import Random
from urllib.request import Request, urlopen

import yaml

from lab.studies.recorded_server import RecordedServer
from quorum.cli import main
from tests.chat_server import started

PAGE = Path(__file__).parents[2] / "docs" / "planning.md"
URL = "http://127.0.0.1:8001/v1"


def recording(message, seed):
    """A model that is right on 4 in 5 samples, and writes more when it is wrong."""
    numbers, chance = [int(number) for number in re.findall(r"\d+", message)[:2]] or [1, 1], Random(seed)
    is_right = chance.random() < 0.8
    num_tokens = chance.randint(100, 600) * (1 if is_right else 2)
    answer = numbers[0] * numbers[-1] + (0 if is_right else chance.randint(1, 5))
    return "so " * (num_tokens // 20) + f"\\boxed{{{answer}}}", num_tokens


def post(url, body):
    request = Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"})
    with urlopen(request) as reply:
        return json.load(reply)


def test_three_commands_give_an_endpoint_that_saves_tokens(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    problems = ({"problem": f"What is {i} times 7?", "expected_answer": str(7 * i)} for i in range(2, 27))
    Path("problems.jsonl").write_text("\n".join(map(json.dumps, problems)))
    lines = "".join(re.findall(r"```sh\n(.*?)```", PAGE.read_text(), re.DOTALL)).splitlines()
    with RecordedServer(recording, speed=10**6).running() as model:
        sample, plan, serve, solve = (shlex.split(line.replace(URL, model.url))[1:] for line in lines)
        assert main([*sample, "--temperature", "0.9"]) == main(plan) == 0
        assert "Cheapest plan close to the full vote" in capsys.readouterr().out
        assert json.loads(Path("plan/plan.json").read_text())["held_out"]["price"] < 1 / 3
        settings = yaml.safe_load(Path("plan/serve.yaml").read_text())
        assert (settings["generator"], settings["sampling"]["temperature"]) == (model.url, 0.9)

        model.speed = 4000
        assert main([*solve, "--json"]) == 0
        solved = json.loads(capsys.readouterr().out)
        assert (solved["answer"], solved["stopped"]) == ("391", "settled")

        with started(sys.executable, "-m", "quorum", *serve, "--port", "0") as url:
            raced = post(f"{url}/solve", {"question": "What is 12 times 12?"})
            whole = post(f"{url}/solve", {"question": "What is 12 times 12?", "stop": "none"})
            chat = post(
                f"{url}/v1/chat/completions",
                {"model": "quorum", "messages": [{"role": "user", "content": "What is 9 times 9?"}], "seed": 0},
            )
    assert (raced["answer"], raced["stopped"], whole["answer"]) == ("144", "settled", "144")
    assert raced["usage"]["num_samples"] < whole["usage"]["num_samples"] == settings["default_n"]
    assert "81" in chat["choices"][0]["message"]["content"]
