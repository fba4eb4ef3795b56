"""The names and headers of GGUF models. `tests/end_to_end/test_gguf_models.py` runs and downloads them."""

import pytest

from quorum.errors import InputError
from quorum.loading.by_name import engine_name, load_evaluator, model_digest, model_folder
from quorum.loading.generation import generation
from quorum.models.llama_cpp import hub
from quorum.models.llama_cpp.gguf_file import read_gguf
from quorum.models.llama_cpp.names import is_gguf, split_hub_name
from quorum.models.model_folder import existing_folder
from quorum.models.options import GeneratorOptions
from quorum.models.prompts import NEXT_PROBLEM
from tests.tiny_gguf import TEMPLATE, write_tiny_gguf


@pytest.fixture
def tiny(tmp_path):
    return write_tiny_gguf(tmp_path / "tiny-F32.gguf")


@pytest.mark.parametrize(
    ("name", "parts"),
    [
        ("unsloth/Qwen3-8B-GGUF:Q4_K_M", ("unsloth/Qwen3-8B-GGUF", "Q4_K_M")),
        ("hf.co/unsloth/Qwen3-8B-GGUF:UD-Q4_K_XL", ("unsloth/Qwen3-8B-GGUF", "UD-Q4_K_XL")),
        ("microsoft/phi-4-gguf", ("microsoft/phi-4-gguf", None)),
        ("owner/model:iq4_xs", ("owner/model", "iq4_xs")),
        ("owner/model:small.gguf", ("owner/model", "small.gguf")),
    ],
)
def test_names_on_the_hub(name, parts):
    assert split_hub_name(name) == parts


@pytest.mark.parametrize(
    "name",
    [
        "Qwen/Qwen3-8B",
        "owner/gguf-helper",
        "qwen3:8b",
        "owner/qwen3:8b-q4_K_M",
        "http://127.0.0.1:8080#model.gguf",
        "http://127.0.0.1:11434#hf.co/owner/model-GGUF:Q4_0",
        "vllm:owner/model-GGUF:Q4_0",
        "../model-GGUF:Q4_0",
        "a.gguf + b.gguf",
    ],
)
def test_names_that_only_look_alike(name):
    assert not is_gguf(name)


def test_a_file_counts_by_its_content_and_a_folder_never(tiny, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    tiny.rename("sha256-0a1b")
    (tmp_path / "notes").write_text("About GGUF")
    (tmp_path / "owner/model-GGUF").mkdir(parents=True)
    names = ["sha256-0a1b", "~/sha256-0a1b", "notes", "owner/model-GGUF"]
    assert [is_gguf(name) for name in names] == [True, True, False, False]


def test_the_header_gives_context_template_and_name(tiny):
    model = read_gguf(tiny)
    assert (model.context, model.chat_template, model.num_bytes) == (1024, TEMPLATE, tiny.stat().st_size)
    assert engine_name(str(tiny), "generator") == "tiny-F32"


@pytest.mark.parametrize(
    ("layers", "more", "num_bytes"),
    [
        (16, {"attention.head_count": 16}, 128 * 1024),  # OLMo 2 1B
        (36, {"attention.head_count": 16, "attention.head_count_kv": 4}, 72 * 1024),  # SmolLM3
        (3, {"attention.head_count": 16, "attention.head_count_kv": [0, 4, 0]}, 2 * 1024),  # two recurrent layers
        (8, {"attention.key_length": 96, "attention.value_length": 32, "full_attention_interval": 4}, 1024),
        (2, {"attention.sliding_window_pattern": [True, False], "attention.key_length_swa": 512}, 14 * 1024),
        (8, {"attention.head_count": 0}, 0),  # Mamba
    ],
)
def test_the_size_of_the_cache_follows_from_the_layers(layers, more, num_bytes, tmp_path):
    path = write_tiny_gguf(tmp_path / "a.gguf", sizes={"embedding_length": 2048, "block_count": layers, **more})
    assert read_gguf(path).cache.per_token == num_bytes


GEMMA_4 = {  # 26B
    "block_count": 30,
    "attention.head_count_kv": [8, 8, 8, 8, 8, 2],
    "attention.sliding_window_pattern": [True] * 5 + [False],
    "attention.sliding_window": 1024,
    **{f"attention.{part}_length": 512 for part in ("key", "value")},
    **{f"attention.{part}_length_swa": 256 for part in ("key", "value")},
}
QWEN_3_5 = {  # 27B
    "block_count": 64,
    "full_attention_interval": 4,
    "attention.head_count_kv": 4,
    **{f"attention.{part}_length": 256 for part in ("key", "value")},
    "ssm.conv_kernel": 4,
    "ssm.inner_size": 6144,
    "ssm.state_size": 128,
    "ssm.group_count": 16,
}
GPT_OSS = {"block_count": 24, "attention.head_count": 8, "embedding_length": 512, "attention.sliding_window": 128}


@pytest.mark.parametrize(
    ("architecture", "sizes", "gib"),
    [
        ("gemma4", GEMMA_4, 0.625 + 1.66),
        ("qwen35", QWEN_3_5, 2 + 1.17),
        ("gpt-oss", GPT_OSS, 0.75 + 0.035),
        ("phi3", GPT_OSS, 1.5),  # llama.cpp ignores the window that its files name
    ],
)
def test_windows_cap_the_cache_and_recurrent_states_add_to_it(architecture, sizes, gib, tmp_path):
    path = write_tiny_gguf(tmp_path / "a.gguf", architecture=architecture, sizes=sizes)
    assert read_gguf(path).cache.num_bytes(32_768) / 2**30 == pytest.approx(gib, abs=0.01)


def test_a_file_that_is_cut_off_anywhere_is_refused(tiny):
    whole = tiny.read_bytes()
    for length in [*range(4, 5000, 131), len(whole) - 1]:
        tiny.write_bytes(whole[:length])
        with pytest.raises(InputError, match=r"cut off.*Download the file again"):
            model_folder(str(tiny), "generator")


@pytest.mark.slow
def test_a_damaged_header_gives_no_other_error(tiny):
    whole, num_refused = tiny.read_bytes(), 0
    for place in range(4, 420):
        damaged = tiny.with_name(f"{place}.gguf")
        damaged.write_bytes(whole[:place] + b"\xff" + whole[place + 1 :])
        try:
            read_gguf(damaged)
        except InputError:
            num_refused += 1
    assert num_refused > 100


@pytest.mark.parametrize(
    ("content", "advice"),
    [
        (b"", "empty"),
        (b"version https://git-lfs.github.com/spec/v1\noid sha256:0a1b", "git lfs pull"),
        (b"<!doctype html>\n<html>", "/resolve/"),
        (b"PK\x03\x04", "no GGUF file"),
        (b"GGUF\x01\0\0\0", "version 1"),
    ],
)
def test_what_people_download_by_mistake(content, advice, tiny):
    tiny.write_bytes(content)
    with pytest.raises(InputError, match=advice):
        model_folder(str(tiny), "generator")


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"fields": {"general.type": "adapter"}}, "an adapter"),
        ({"architecture": "clip"}, "reads images"),
        ({"architecture": "bert", "sizes": {"attention.causal": False}}, "embeddings"),
        ({"architecture": "qwen3", "sizes": {"pooling_type": 3}}, "embeddings"),
    ],
)
def test_files_without_a_generator(options, reason, tmp_path):
    with pytest.raises(InputError, match=reason):
        read_gguf(write_tiny_gguf(tmp_path / "a.gguf", **options))


def test_any_part_stands_for_a_model_in_several_files(tmp_path):
    write_tiny_gguf(tmp_path / "big.gguf", tensors_per_part=4)
    parts = sorted(tmp_path.iterdir())
    model, digest = read_gguf(parts[1]), model_digest(str(parts[0]), "generator")
    assert (model.name, model.path, model.num_bytes) == ("big", parts[0], sum(part.stat().st_size for part in parts))
    parts[2].write_bytes(parts[2].read_bytes()[:-1] + b"\x01")
    assert model_digest(str(parts[0]), "generator") != digest
    parts[2].unlink()
    with pytest.raises(InputError, match=r"00003-of-00003.gguf: no such file. Put all parts"):
        read_gguf(parts[0])


def test_sampling_defaults_come_from_the_file(tiny, tmp_path):
    plain = generation(str(tiny), GeneratorOptions())
    assert (plain.params.temperature, plain.params.top_k, plain.params.stop_strings, plain.note) == (0.6, 128, (), None)
    recommended = {"general.sampling.temp": 0.7, "general.sampling.top_k": 20, "general.sampling.top_p": 0.8}
    name = str(write_tiny_gguf(tmp_path / "own.gguf", fields=recommended))
    own = generation(name, GeneratorOptions(top_p=0.9))
    assert (own.params.temperature, own.params.top_k, own.params.top_p) == (0.7, 20, 0.9)
    assert own.note == "Sampling with temperature 0.7, top_k 20, from the model's GGUF file."


def test_a_model_without_a_template_is_a_base_model(tmp_path):
    name = str(write_tiny_gguf(tmp_path / "base.gguf", template=None))
    assert generation(name, GeneratorOptions()).params.stop_strings == (NEXT_PROBLEM,)


def test_other_uses_of_a_file_name_what_works(tiny):
    with pytest.raises(InputError, match=f"--evaluator verdicts:{tiny}"):
        load_evaluator(str(tiny))
    with pytest.raises(InputError, match="only writes solutions"):
        existing_folder(str(tiny))
    with pytest.raises(InputError, match=f"--generator {tiny}"):
        model_folder(str(tiny.parent), "generator")
    with pytest.raises(InputError, match="no such file"):
        model_folder("models/missing.gguf", "generator")


@pytest.mark.parametrize(
    ("name", "host", "fix"),
    [
        ("qwen3:8b", "", "--generator http://127.0.0.1:11434#qwen3:8b"),
        ("qwen2.5:1.5b", "0.0.0.0", "--generator http://127.0.0.1:11434#qwen2.5:1.5b"),
        ("owner/model:latest", ":11500", "--generator http://127.0.0.1:11500#owner/model:latest"),
        ("gpt-oss:20b", "https://llm.example.com/", "--generator https://llm.example.com#gpt-oss:20b"),
        ("localhost:8000", "", "write http://localhost:8000"),
        ("127.0.0.1:11434#qwen3:8b", "", "write http://127.0.0.1:11434#qwen3:8b"),
    ],
)
def test_a_name_of_ollama_gets_the_option_that_works(name, host, fix, monkeypatch):
    monkeypatch.setenv("OLLAMA_HOST", host)
    with pytest.raises(InputError) as raised:
        model_folder(name, "generator")
    assert str(raised.value).endswith(fix)


FILES = [
    *("Qwen3-8B-Q4_K_M.gguf", "Qwen3-8B-Q4_K.gguf", "Qwen3-8B-IQ4_XS.gguf", "Qwen3-8B-UD-Q4_K_XL.gguf"),
    *("Qwen3-8B-BF16-00002-of-00002.gguf", "Qwen3-8B-BF16-00001-of-00002.gguf", "qwen3-8b.q8_0.gguf"),
    *("mmproj-Qwen3-8B-Q8_0.gguf", "mmproj-F16.gguf", "base-Q2_K.gguf", "chat_Q2_K.gguf"),
]


@pytest.mark.parametrize(
    ("quant", "number"), [("q4_k_m", 0), ("Q4_K", 1), ("Q4_K_XL", 3), ("BF16", 5), ("Q8_0", 6), ("base-Q2_K.gguf", 9)]
)
def test_a_quantization_finds_its_file(quant, number):
    assert hub._chosen("o/n", FILES, quant) == FILES[number]


DRAFTS = ["eagle3-m-Q8_0.gguf", "dflash-m-BF16.gguf", "dspark-m-Q4_K_M.gguf", "m-mtp-Q8_0.gguf", "imatrix.gguf"]


@pytest.mark.parametrize(
    ("models", "chosen"),
    [
        (["m-MXFP4.gguf"], "m-MXFP4.gguf"),
        (["m-BF16.gguf", "m-Q8_0.gguf"], "m-Q8_0.gguf"),
        (["m-Q8_0.gguf", "m-MTP-Q4_K_M.gguf"], "m-MTP-Q4_K_M.gguf"),
        (["Eagle-7B-Q8_0.gguf"], "Eagle-7B-Q8_0.gguf"),
    ],
)
def test_a_bare_name_gets_a_model_and_never_a_draft_head(models, chosen):
    names = DRAFTS + models
    assert hub._chosen("o/n", names, hub._preferred(names)) == chosen


def test_only_its_own_name_selects_a_file_that_looks_like_a_helper():
    names = [*DRAFTS, "m-MXFP4.gguf", "m-IQ3_M-imatrix.gguf"]
    assert hub._chosen("o/n", names, names[-1]) == names[-1]
    with pytest.raises(InputError, match=r"Available: MXFP4$"):
        hub._chosen("o/n", names, "Q8_0")


@pytest.mark.parametrize(
    ("quant", "message"),
    [("F16", "Did you mean BF16"), ("Q4_XS", "Did you mean IQ4_XS"), ("Q2_K", "several.*Write o/n:base-Q2_K.gguf")],
)
def test_no_other_file_takes_its_place(quant, message):
    with pytest.raises(InputError, match=message):
        hub._chosen("o/n", FILES, quant)
