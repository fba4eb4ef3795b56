"""What Quorum tells users to do works: install commands, abbreviations, folders of runs and ports."""

import json
import sys

import pytest

from quorum import installation
from quorum.api.serving import _port
from quorum.cli import main
from quorum.commands import serve
from quorum.errors import InputError, explanation
from quorum.loading.by_name import model_folder
from quorum.models.model_folder import ModelCard, write_card
from quorum.server.settings import load_settings

GIT = {"url": "https://example.com/quorum.git", "vcs_info": {"vcs": "git", "commit_id": "abc"}}


@pytest.fixture
def installed(monkeypatch, tmp_path):
    """Sets how Quorum was installed, without any extra."""

    def install(origin, *, installer="pip", prefix="venv", marker="pyvenv.cfg"):
        files = {"direct_url.json": origin and json.dumps(origin), "INSTALLER": installer}
        (tmp_path / prefix).mkdir(parents=True)
        (tmp_path / prefix / marker).touch()
        monkeypatch.setattr(installation, "_metadata", files.get)
        monkeypatch.setattr(installation, "installed_version", lambda _: None)
        monkeypatch.setattr(sys, "prefix", str(tmp_path / prefix))
        monkeypatch.setattr(sys, "executable", "/env/bin/python")
        monkeypatch.setattr(sys, "argv", ["quorum", "serve"])
        return installation.install_command("serve")

    return install


@pytest.mark.parametrize(
    ("how", "command"),
    [
        ({}, "/env/bin/python -m pip install {}"),
        ({"installer": "uv"}, "uv pip install --python /env/bin/python {}"),
        ({"marker": "uv-receipt.toml"}, "uv tool install --force {}"),
        ({"marker": "pipx_metadata.json"}, "pipx install --force {}"),
        ({"prefix": "uv/archive-v0/x1"}, "uvx --from {} quorum serve"),
    ],
)
def test_the_install_command_uses_the_same_tool_and_source(installed, how, command):
    assert installed(GIT, **how) == command.format("'quorum-math[serve] @ git+https://example.com/quorum.git@abc'")


def test_an_editable_install_stays_editable(installed, tmp_path):
    command = installed({"url": tmp_path.as_uri(), "dir_info": {"editable": True}})
    assert command.endswith(f"pip install -e '{tmp_path}[serve]'")


@pytest.mark.parametrize("origin", [None, {"url": "file:///gone", "dir_info": {}}])
def test_an_unknown_source_is_never_looked_up_by_name(installed, origin):
    assert installed(origin).endswith("pip install '.[serve]' (in a clone of Quorum)")


def test_training_names_the_extra_that_has_everything():
    assert "[train]" in explanation(ModuleNotFoundError(name="torch"), needed_extra="train")
    assert "[api]" in explanation(ModuleNotFoundError(name="aiohttp"), needed_extra="train")


def served_settings(monkeypatch, *arguments):
    found = []
    monkeypatch.setattr(serve, "run", lambda args: found.append(load_settings(None, {}, serve._overrides(args))))
    main(["serve", *arguments])
    return found[0]


def test_serve_takes_the_options_of_solve(monkeypatch):
    settings = served_settings(monkeypatch, "--n", "13", "--temperature", "0.5", "--system", "a: b", "--no-chat")
    sampling = settings.sampling
    assert (settings.default_n, sampling.temperature, sampling.system, sampling.chat) == (13, 0.5, "a: b", False)


def test_serve_leaves_its_port_to_a_local_model_server():
    assert _port(load_settings(None, {}, ["generator=http://localhost:8000/v1"])) == 8001
    assert _port(load_settings(None, {}, ["generator=http://gpu-1:8000"])) == 8000
    with pytest.raises(InputError, match="Use --port 8001"):
        _port(load_settings(None, {}, ["generator=http://127.0.0.1:8000", "port=8000"]))


@pytest.mark.parametrize(("kind", "inside"), [("generator", "model"), ("generator",) * 2, ("evaluator",) * 2])
def test_the_folder_of_a_run_stands_for_its_model(kind, inside, tmp_path):
    (tmp_path / inside).mkdir()
    for name in ("config.json", "tokenizer.json", "model.safetensors"):
        (tmp_path / inside / name).write_text("{}")
    write_card(ModelCard(kind=kind), tmp_path / inside)
    assert model_folder(str(tmp_path), kind) == tmp_path / inside


def test_calibrating_a_reranker_names_the_command_that_does_it(tmp_path, capsys):
    (tmp_path / "r.json").write_text('{"kind": "reranker"}')
    assert main(["calibrate", "s.jsonl", "--evaluator", str(tmp_path / "r.json")]) == 2
    assert "quorum train reranker s.jsonl -o" in capsys.readouterr().err
