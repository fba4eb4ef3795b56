"""Names of models: what each means, and what is refused before anything is loaded."""

from pathlib import Path

import pytest

from quorum.errors import InputError, Unavailable
from quorum.loading import by_name as load
from quorum.loading.by_name import (
    check_option,
    load_evaluator,
    load_generator,
    model_card,
    model_digest,
    model_folder,
    notices,
    precision_of,
)
from quorum.models.model_folder import Kind, ModelCard, write_card


def make_folder(folder: Path, card: ModelCard | None = None, *, weights: bytes = b"weights") -> Path:
    """What has the names of a model's files; nothing here reads the weights."""
    folder.mkdir(parents=True)
    (folder / "config.json").write_text("{}")
    (folder / "tokenizer.json").write_text("{}")
    (folder / "model.safetensors").write_bytes(weights)
    if card is not None:
        write_card(card, folder)
    return folder


def test_a_folder(tmp_path: Path) -> None:
    folder = make_folder(tmp_path / "mine")
    assert model_folder(str(folder), "generator") == folder
    assert model_card(str(folder), "generator") is None


@pytest.mark.parametrize("name", ["gpt2", "Qwen/Qwen3-0.6B", "openai:http://127.0.0.1:8000/v1#qwen"])
def test_names_that_are_no_folder(name: str) -> None:
    assert model_folder(name, "generator") is None
    assert model_card(name, "evaluator") is None
    assert model_digest(name, "generator") is None


@pytest.mark.parametrize("name", ["./nothing", "/nowhere/to/be", "a/b/c", "nothing/"])
def test_does_not_search_the_hub_for_a_missing_folder(name: str) -> None:
    with pytest.raises(InputError, match="no such folder"):
        model_folder(name, "generator")


@pytest.mark.parametrize("name", ["127.0.0.1:8000", "localhost:8000/v1#qwen"])
def test_a_server_without_http_is_an_error(name: str) -> None:
    with pytest.raises(InputError, match=f"For a server, write http://{name}"):
        model_folder(name, "generator")


@pytest.mark.parametrize(("kind", "other"), [("generator", "evaluator"), ("evaluator", "generator")])
def test_refuses_a_generator_as_evaluator_and_the_other_way_round(kind: Kind, other: Kind, tmp_path: Path) -> None:
    folder = make_folder(tmp_path / "mine", ModelCard(kind=other))
    with pytest.raises(InputError, match=f"trained as the {other}, so it cannot be used as the {kind}"):
        model_folder(str(folder), kind)


def test_pickled_weights_are_refused(tmp_path: Path) -> None:
    folder = make_folder(tmp_path / "mine")
    (folder / "model.safetensors").rename(folder / "pytorch_model.bin")
    with pytest.raises(InputError, match=r"pytorch_model\.bin is a pickle"):
        load_generator(str(folder))


@pytest.mark.parametrize("name", ["embedded", "verdicts:embedded", "embedded + local"])
def test_the_removed_toy_models_name_their_successor(name: str) -> None:
    with pytest.raises(InputError, match=r"were removed\. Use --generator local"):
        model_folder(name, "generator")


def test_a_demonstration_model_says_what_it_can_do(tmp_path: Path) -> None:
    folder = make_folder(tmp_path / "mine", ModelCard(kind="generator", demonstration="For word problems only."))
    about, real = notices(str(folder), None)
    assert about == "For word problems only."
    assert "quorum solve --generator" in real
    assert notices("gpt2", None) == ()


@pytest.mark.parametrize("method", ["verdicts:", "compare:"])
def test_an_evaluator_can_ask_a_generator(method: str, tmp_path: Path) -> None:
    assert load_evaluator(f"{method}http://127.0.0.1:9#qwen").name == f"{method}qwen"
    assert load.engine_name(f"{method}http://127.0.0.1:9#qwen", "evaluator") == f"{method}qwen"
    folder = make_folder(tmp_path / "mine", ModelCard(kind="generator"))
    assert model_folder(f"{method}{folder}", "evaluator") == folder
    assert precision_of(f"{method}{folder}", None) is None
    assert load.uses_http(f"{method}http://127.0.0.1:9#qwen")
    with pytest.raises(InputError, match=f"{method} names no model. Write {method}MODEL"):
        load_evaluator(method)
    with pytest.raises(InputError, match="no such folder"):
        load_evaluator(f"{method}./nothing")


def test_suggests_local_for_a_typo_instead_of_searching_the_hub() -> None:
    with pytest.raises(InputError, match=r"no model 'locall'\. Did you mean local"):
        model_folder("locall", "generator")


def test_the_digest_is_of_the_content(tmp_path: Path) -> None:
    digests = [
        model_digest(str(make_folder(tmp_path / name, weights=weights)), "generator")
        for name, weights in (("a", b"1"), ("b", b"1"), ("c", b"2"))
    ]
    assert digests[0] == digests[1] != digests[2]
    (tmp_path / "a" / "scored.jsonl").write_text("written by the model\n")
    assert model_digest(str(tmp_path / "a"), "generator") == digests[0]


def test_only_an_evaluator_has_to_know_what_kind_of_model_a_server_has() -> None:
    name = "openai:http://127.0.0.1:9/v1#qwen"
    assert load_generator(name).name == "qwen"
    with pytest.raises(Unavailable, match="cannot connect to the server"):
        load_evaluator(name)


@pytest.mark.parametrize("name", ["openai:http://127.0.0.1:9/v1#qwen", "vllm:Qwen/Qwen3-0.6B"])
def test_refuses_device_and_precision_for_models_that_quorum_does_not_run(name: str) -> None:
    for precision in ("fp32", "bf16"):
        with pytest.raises(InputError, match=f"--precision {precision} has no effect on {name}"):
            load_evaluator(name, precision=precision)
    with pytest.raises(InputError, match=f"--device cpu has no effect on {name} and {name}"):
        check_option("--device", "cpu", name, name)
    check_option("--device", "cpu", name, "Qwen/Qwen3-0.6B")
    with pytest.raises(InputError, match="--device cuda has no effect on local"):
        check_option("--device", "cuda", "local")
    check_option("--device", None, name, None)
    assert precision_of(name, None) is None
    assert precision_of("Qwen/Qwen3-0.6B", None) == "fp32"


@pytest.mark.parametrize("name", ["openai:", "openai:127.0.0.1:8000", "openai:file:///etc/passwd#x"])
def test_refuses_a_remote_model_without_a_url(name: str) -> None:
    with pytest.raises(InputError, match="Write URL#MODEL"):
        load_generator(name)
