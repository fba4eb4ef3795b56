"""Settings from a file, from the environment and from options."""

from pathlib import Path

import pytest

from quorum.errors import InputError
from quorum.server.settings import load_settings

DIGEST = "0" * 64


def test_options_override_the_environment_and_the_file(tmp_path: Path) -> None:
    path = tmp_path / "serve.yaml"
    path.write_text("port: 1\nmax_active: 2\nhistory:\n  enabled: false\n  max_solves: 5\n")
    environment = {"QUORUM_SERVE_MAX_ACTIVE": "3", "QUORUM_SERVE_HISTORY__MAX_SOLVES": "6", "OTHER": "x"}
    settings = load_settings(path, environment, ["port=4"])
    assert (settings.port, settings.max_active) == (4, 3)
    assert (settings.history.enabled, settings.history.max_solves) == (False, 6)


def test_keys_in_the_environment() -> None:
    text = f"[{{name: ann, sha256: '{DIGEST}', concurrent: 2}}]"
    settings = load_settings(None, {"QUORUM_SERVE_KEYS": text, "QUORUM_SERVE_HOST": "0.0.0.0"})
    assert [(key.name, key.concurrent) for key in settings.keys] == [("ann", 2)]


@pytest.mark.parametrize(
    ("overrides", "message"),
    [
        (["prot=1"], "id you mean port"),
        (["port=70000"], "port"),
        (["host=0.0.0.0"], "other machines can reach 0.0.0.0"),
        (["keys=[{name: ann, sha256: s3cret}]"], "keys.0.sha256"),
        ([f"keys=[{{name: ann, sha256: '{DIGEST}'}}, {{name: ann, sha256: '{DIGEST}'}}]"], "the same name"),
        (["history.max_solves=0"], "history.max_solves"),
        (["timeout_s=.nan"], "timeout_s"),
        (["sampling.temperature=0"], "Set default_n to 1"),
        (["port=1", "port.y=1"], "port"),
    ],
)
def test_invalid_settings(overrides: list[str], message: str) -> None:
    with pytest.raises(InputError, match=message):
        load_settings(None, {}, overrides)


def test_invalid_files(tmp_path: Path) -> None:
    path = tmp_path / "serve.yaml"
    with pytest.raises(InputError, match=r"serve\.yaml"):
        load_settings(path, {})
    path.write_text("- 1\n")
    with pytest.raises(InputError, match=r"serve\.yaml"):
        load_settings(path, {})
    path.write_text("{")
    with pytest.raises(InputError, match=r"serve\.yaml"):
        load_settings(path, {})
    path.write_text("")
    assert load_settings(path, {}).port == 8000


def test_open_to_all_needs_no_keys() -> None:
    assert load_settings(None, {}, ["host=0.0.0.0", "open_to_all=true"]).open_to_all


@pytest.mark.parametrize(
    ("heading", "overrides", "stop"),
    [
        ("# The plan W.RR@8, from `quorum plan`. Use it with --config in `quorum serve`.", [], "none"),
        (
            "# The plan W.RR@8, from `quorum plan`. Use it with --config in `quorum serve`.",
            ["default_stop=race"],
            "race:3:8",
        ),
        ("# The plan for our team's server", [], None),
    ],
)
def test_a_stored_plan_without_a_stopping_rule_draws_all_samples(tmp_path, heading, overrides, stop):
    (path := tmp_path / "serve.yaml").write_text(f"{heading}\ndefault_n: 8\ndefault_strategy: w.rr\n")
    assert load_settings(path, {}, overrides).default_stop == stop


def test_a_stored_plan_that_calls_its_reranker_best_of_n(tmp_path: Path) -> None:
    path = tmp_path / "serve.yaml"
    path.write_text("# The plan A, from `quorum plan`\nevaluator: reranker.json\ndefault_strategy: rr.all\n")
    assert load_settings(path, {}).default_strategy == "reranker"
    assert load_settings(path, {}, ["default_strategy=rr.all"]).default_strategy == "rr.all"
