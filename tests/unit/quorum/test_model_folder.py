"""Digests and names of model folders."""

from pathlib import Path

import pytest

from quorum.models.model_folder import ModelCard, content_digest, existing_folder, write_card


def make_model(folder: Path, **files: str) -> Path:
    folder.mkdir()
    for name, text in {"config.json": "{}", "tokenizer.json": "{}", "model.safetensors": "1", **files}.items():
        (folder / name).write_text(text)
    return folder


def test_every_file_that_changes_the_output_changes_the_digest(tmp_path: Path) -> None:
    changes: list[dict[str, str]] = [
        {},
        {"model.safetensors": "2"},
        {"tokenizer.json": "{ }"},
        {"chat_template.jinja": "{{ messages }}"},
    ]
    digests = [content_digest(make_model(tmp_path / str(i), **files)) for i, files in enumerate(changes)]
    assert len(set(digests)) == len(changes)
    assert content_digest(make_model(tmp_path / "same")) == digests[0]


def test_the_card_counts_only_where_it_changes_the_output(tmp_path: Path) -> None:
    model = make_model(tmp_path / "model")

    def digest(**fields: object) -> str:
        write_card(ModelCard.model_validate({"kind": "generator", **fields}), model)
        return content_digest(model)

    assert digest() == digest(recipe={"data": "made at some place"}, figures={"loss": 1.0})
    assert len({digest(), digest(prompt="Q: {problem}"), digest(chat=True)}) == 3


def test_a_folder_has_one_name(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    make_model(tmp_path / "mine")
    monkeypatch.chdir(tmp_path)
    for name in ("mine", "./mine/", f"../{tmp_path.name}/mine", str(tmp_path / "mine")):
        assert existing_folder(name) == Path("mine")
    monkeypatch.chdir("/")
    assert existing_folder(str(tmp_path / "mine")) == tmp_path.relative_to("/") / "mine"
