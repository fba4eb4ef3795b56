"""A saved model is the trained model, also in other programs."""

import json
from functools import partial

import pytest
import torch
from transformers import AutoConfig, AutoModelForCausalLM, AutoTokenizer, GenerationConfig

from quorum.errors import InputError, QuorumError
from quorum.training.export import check_export, probe_logprobs, save_model
from quorum.training.models import add_adapters
from quorum.training.settings import LoraSection
from tests.tiny_models import tiny_model, tiny_tokenizer


def test_an_adapter_on_a_tied_output_layer_is_refused():
    model = tiny_model("llama", tiny_tokenizer(), tie_word_embeddings=True)
    with pytest.raises(InputError, match="Remove lm_head"):
        add_adapters(model, LoraSection(target_modules=("q_proj", "lm_head")), seed=0)


@pytest.mark.parametrize("scaling", [None, {"rope_type": "linear", "factor": 2.0}])
def test_the_folder_has_the_end_token_and_the_names_of_transformers_4(scaling, tmp_path):
    tiny_tokenizer().save_pretrained(tmp_path / "base")
    tokenizer = AutoTokenizer.from_pretrained(tmp_path / "base")
    tokenizer.add_special_tokens({"additional_special_tokens": ["<|done|>", "<|other|>"]})
    model = tiny_model("llama", tokenizer, rope_parameters={"rope_theta": 1e6, **(scaling or {"rope_type": "default"})})
    tokenizer.eos_token = "<|done|>"
    save_model(model, model.state_dict(), tokenizer, tmp_path, dtype=torch.float32)

    assert tokenizer.eos_token_id in GenerationConfig.from_pretrained(tmp_path).eos_token_id
    assert AutoConfig.from_pretrained(tmp_path).rope_parameters == model.config.rope_parameters
    assert AutoTokenizer.from_pretrained(tmp_path).all_special_tokens == tokenizer.all_special_tokens
    config, tokens = (json.loads((tmp_path / name).read_text()) for name in ("config.json", "tokenizer_config.json"))
    assert (config["rope_theta"], config.get("rope_scaling")) == (1e6, scaling)
    assert (tokens["tokenizer_class"], tokens.get("extra_special_tokens")) == ("PreTrainedTokenizerFast", None)


@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16])
def test_a_folder_with_other_predictions_is_refused(dtype, tmp_path):
    tokenizer = tiny_tokenizer()
    model = tiny_model("llama", tokenizer).eval()
    check = partial(check_export, tmp_path, probe_logprobs(model, tokenizer), is_rounded=dtype == torch.bfloat16)
    save_model(model, model.to(dtype).state_dict(), tokenizer, tmp_path, dtype=dtype)
    check()
    model.model.norm.weight.data *= -30
    save_model(model, model.state_dict(), tokenizer, tmp_path, dtype=dtype)
    with pytest.raises(QuorumError, match="different predictions"):
        check()


@pytest.mark.parametrize(
    ("kind", "names"),
    [
        ("gemma3_text", {"rope_theta": 7e5, "rope_local_base_freq": 3e3}),
        ("gpt_neox", {"rotary_emb_base": 7e5, "rotary_pct": 0.5}),
        ("phi", {"rope_theta": 7e5, "partial_rotary_factor": 0.25}),
    ],
)
def test_other_rotary_settings_keep_the_names_of_transformers_4(kind, names, tmp_path):
    sizes = {"hidden_size": 32, "intermediate_size": 8, "num_hidden_layers": 6, "num_attention_heads": 4}
    model = AutoModelForCausalLM.from_config(AutoConfig.for_model(kind, vocab_size=64, **sizes, **names))
    save_model(model, model.state_dict(), tiny_tokenizer(), tmp_path, dtype=torch.float32)
    assert names.items() <= json.loads((tmp_path / "config.json").read_text()).items()
    assert AutoConfig.from_pretrained(tmp_path).rope_parameters == model.config.rope_parameters
