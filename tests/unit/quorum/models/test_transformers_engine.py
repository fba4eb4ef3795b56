"""The transformers engine: batches, ends of texts, and errors."""

import math
from collections.abc import Iterator
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest
import torch
from transformers import AutoConfig, AutoModelForImageTextToText

from quorum.errors import QuorumError
from quorum.generator.batch import SamplingPlan, sample_rows
from quorum.loading.by_name import load_generator
from quorum.models import Completion, Request, SamplingParams
from quorum.models.loading import LoadedModel
from quorum.models.model_folder import ModelCard
from quorum.models.pytorch import decoding, kv_cache
from quorum.models.pytorch.decoding import PREFILL_PADDING
from quorum.models.transformers_engine import TransformersEngine
from quorum.problems import ProblemRow
from tests.tiny_models import ARCHITECTURES, CONTEXT, arith_texts, tiny_model, tiny_tokenizer

MAX_TOKENS = 20
PARAMS = SamplingParams(temperature=1.0, max_tokens=MAX_TOKENS)
PROMPTS = [text[: 20 + 11 * i] for i, text in enumerate(arith_texts(9))]
REQUESTS = [Request(prompt, tuple(range(5 * i, 5 * i + 5))) for i, prompt in enumerate(PROMPTS)]
HYBRIDS = {
    "qwen3_5_text": {
        "layer_types": ["linear_attention", "full_attention"],
        "head_dim": 8,
        **{f"linear_{name}_head_dim": 8 for name in ("key", "value")},
        **{f"linear_num_{name}_heads": 2 for name in ("key", "value")},
    },
    "lfm2": {"layer_types": ["conv", "full_attention"]},
    "mamba": {"state_size": 4},
}


def loaded(
    architecture: str = "llama", *, chat: bool = False, card: ModelCard | None = None, **config: Any
) -> LoadedModel:
    tokenizer = tiny_tokenizer(chat=chat)
    return LoadedModel(tiny_model(architecture, tokenizer, **config), tokenizer, card, "tiny", torch.device("cpu"))


def by_key(completions: Iterator[Completion]) -> dict[tuple[int, int], Completion]:
    """Completions without their probabilities, whose last digits depend on the batch."""
    return {(c.request, c.sample): replace(c, mean_token_prob=None, tail_token_prob=None) for c in completions}


class Widths:
    """Records the rows and columns of each forward pass. Passes that continue texts have one column."""

    def __init__(self, model: Any) -> None:
        self.rows: list[int] = []
        self.columns: list[int] = []
        self.tokens = 0
        model.register_forward_pre_hook(self._note, with_kwargs=True)

    def _note(self, model: Any, args: Any, kwargs: dict[str, Any]) -> None:
        rows, columns = kwargs["input_ids"].shape
        self.rows.append(rows)
        self.columns.append(columns)
        self.tokens += rows * columns


class TestBatches:
    def test_a_prompt_is_processed_once_for_all_its_samples(self) -> None:
        model = loaded()
        widths = Widths(model.model)
        list(TransformersEngine(model).sample([Request(PROMPTS[3], tuple(range(50)))], replace(PARAMS, max_tokens=1)))
        assert widths.tokens == len(model.tokenizer(PROMPTS[3])["input_ids"])

    def test_a_long_prompt_does_not_pad_many_short_ones(self) -> None:
        model = loaded()
        widths = Widths(model.model)
        prompts = [PROMPTS[0]] * 40 + [PROMPTS[8]]
        requests = [Request(prompt, (i,)) for i, prompt in enumerate(prompts)]
        list(TransformersEngine(model).sample(requests, replace(PARAMS, max_tokens=1)))
        lengths = [len(model.tokenizer(prompt)["input_ids"]) for prompt in prompts]
        assert len(lengths) * max(lengths) - sum(lengths) > 4 * PREFILL_PADDING
        assert widths.tokens <= sum(lengths) + PREFILL_PADDING * len(widths.rows)
        assert len(widths.rows) < 4

    @pytest.mark.parametrize("architecture", ARCHITECTURES)
    @pytest.mark.parametrize("max_samples", [5, 1000])
    def test_what_all_prompts_begin_with_is_processed_once(self, architecture, max_samples, monkeypatch):
        model, params = loaded(architecture), replace(PARAMS, max_tokens=4)
        requests = [Request(f"{PROMPTS[2]}\n{end}", (1, 2)) for end in ("", *PROMPTS[:2], PROMPTS[6])]
        results, tokens = [], []
        for min_prefix in (CONTEXT, 4):
            monkeypatch.setattr(decoding, "MIN_PREFIX", min_prefix)
            widths = Widths(model.model)
            completions = TransformersEngine(model, max_samples=max_samples).sample(requests, params)
            results.append({(c.request, c.sample, c.text): c.mean_token_prob or 0.0 for c in completions})
            tokens.append(widths.tokens)
        assert results[1] == pytest.approx(results[0], rel=1e-3)
        assert tokens[0] - tokens[1] >= 3 * len(model.tokenizer(PROMPTS[2])["input_ids"])

    def test_a_greedy_sample_shares_the_prompt_with_the_others(self):
        model = loaded()
        engine, widths = TransformersEngine(model), Widths(model.model)
        problems = [ProblemRow(id=str(i), problem=prompt) for i, prompt in enumerate(PROMPTS[:3])]
        plan = SamplingPlan(num_samples=3, params=PARAMS, greedy=True)
        together = sample_rows(engine, problems, plan)
        assert sum(columns > 1 for columns in widths.columns) == 1
        apart = sample_rows(SimpleNamespace(name=engine.name, sample=engine.sample), problems, plan)
        probs = {"mean_token_prob", "tail_token_prob"}
        assert [row.model_dump(exclude=probs) for row in together] == [row.model_dump(exclude=probs) for row in apart]

    def test_equal_texts_share_a_row(self) -> None:
        model = loaded()
        widths = Widths(model.model)
        greedy = replace(PARAMS, temperature=0.0)
        completions = list(TransformersEngine(model).sample([Request(PROMPTS[0], tuple(range(50)))], greedy))
        assert len(completions) == 50
        assert set(widths.rows) == {1}

    def test_finished_rows_leave_the_batch(self) -> None:
        model = loaded()
        widths = Widths(model.model)
        completions = list(TransformersEngine(model).sample(REQUESTS, replace(PARAMS, max_tokens=60)))
        ended = sum(c.num_tokens < 60 for c in completions)
        assert 0 < ended < len(completions)
        assert widths.rows[-1] == len(completions) - ended

    @pytest.mark.slow
    @pytest.mark.parametrize("architecture", ARCHITECTURES)
    @pytest.mark.parametrize(("max_samples", "cache_tokens"), [(1, None), (7, None), (1000, 700), (1000, 1)])
    def test_texts_do_not_depend_on_the_batch_size(
        self, architecture: str, max_samples: int, cache_tokens: int | None
    ) -> None:
        model = loaded(architecture)
        requests = REQUESTS[::8] if 1 in (max_samples, cache_tokens) else REQUESTS  # one sample at a time is slow
        whole = by_key(TransformersEngine(model).sample(requests, PARAMS))
        tight = TransformersEngine(model, max_samples=max_samples, cache_tokens=cache_tokens)
        assert by_key(tight.sample(requests, PARAMS)) == whole

    def test_max_samples_limits_the_batch(self) -> None:
        model = loaded()
        widths = Widths(model.model)
        list(TransformersEngine(model, max_samples=7).sample(REQUESTS, PARAMS))
        assert max(widths.rows) <= 7

    def test_the_attention_window_does_not_grow_with_the_queue(self) -> None:
        model = loaded()
        engine = TransformersEngine(model, max_samples=5)
        widest = 0

        def note(module: Any, args: Any, kwargs: dict[str, Any]) -> None:
            nonlocal widest
            widest = max(widest, kwargs["attention_mask"].shape[1])

        model.model.register_forward_pre_hook(note, with_kwargs=True)
        completions = list(engine.sample(REQUESTS, PARAMS))
        assert widest < max(c.num_prompt_tokens for c in completions) + MAX_TOKENS
        assert widest < sum(c.num_tokens for c in completions)

    def test_yields_completions_as_they_finish(self) -> None:
        model = loaded()
        widths = Widths(model.model)
        first = next(TransformersEngine(model).sample(REQUESTS, replace(PARAMS, max_tokens=100)))
        assert widths.columns.count(1) == first.num_tokens
        assert not torch.is_inference_mode_enabled()


class TestMemory:
    LONG = replace(PARAMS, max_tokens=50)
    REQUESTS = (Request(PROMPTS[0], tuple(range(24))), Request(PROMPTS[2], tuple(range(24, 30))))

    @pytest.mark.slow
    @pytest.mark.parametrize("temperature", [1.0, 0.05])  # at the lower one, rows with several samples are split
    def test_texts_that_outgrow_the_cache_are_preempted_and_unchanged(self, temperature, monkeypatch):
        model, params = loaded(), replace(self.LONG, temperature=temperature, presence_penalty=0.3)
        model.model.generation_config.eos_token_id = model.tokenizer.eos_token = None
        whole = by_key(TransformersEngine(model).sample(self.REQUESTS, params))
        sizes, zeros = [], kv_cache._zeros
        monkeypatch.setattr(decoding, "EXPECTED_TOKENS", 8)
        monkeypatch.setattr(kv_cache, "_zeros", lambda like, *size: sizes.append(math.prod(size)) or zeros(like, *size))
        widths = Widths(model.model)
        assert by_key(TransformersEngine(model, cache_tokens=600).sample(self.REQUESTS, params)) == whole
        assert 550 < max(sizes) <= 600
        assert max(widths.columns) > max(completion.num_prompt_tokens for completion in whole.values())

    @pytest.mark.slow
    @pytest.mark.parametrize("architecture", ["llama", "lfm2"])
    def test_running_out_of_memory_retries_with_fewer_rows(self, architecture):
        model = loaded(architecture, **HYBRIDS.get(architecture, {}))
        whole = by_key(TransformersEngine(model).sample(self.REQUESTS, PARAMS))
        fail_above(model.model, num_tokens=150)
        assert by_key(TransformersEngine(model).sample(self.REQUESTS, PARAMS)) == whole

    def test_a_sample_that_does_not_fit_alone_fails_alone(self):
        model = loaded()
        fail_above(model.model, num_tokens=80)
        found = by_key(TransformersEngine(model).sample([Request(" 1" * 100, (0,)), REQUESTS[0]], PARAMS))
        assert "does not fit into the memory" in found.pop((0, 0)).error
        assert [completion.error for completion in found.values()] == [None] * 5


def fail_above(model, *, num_tokens):
    """Run out of memory in the middle of each forward pass that attends to more tokens."""
    sizes = []

    def check(*_):
        if sizes[-1] > num_tokens:
            raise torch.OutOfMemoryError

    def note(module, args, inputs):
        mask = inputs.get("attention_mask")
        sizes.append((inputs["input_ids"] if mask is None else mask).numel())

    model.register_forward_pre_hook(note, with_kwargs=True)
    model.model.layers[-1].register_forward_pre_hook(check)


class TestOtherArchitectures:
    @pytest.mark.parametrize("architecture", HYBRIDS)
    def test_greedy_texts_are_those_of_transformers(self, architecture):
        model = loaded(architecture, **HYBRIDS[architecture])
        requests = [Request(prompt, (0,)) for prompt in PROMPTS[:3]]
        expected = []
        for request in requests:
            inputs = model.tokenizer(request.prompt, return_tensors="pt")
            output = model.model.generate(**inputs, do_sample=False, max_new_tokens=6)[
                0, inputs["input_ids"].shape[1] :
            ]
            expected.append(model.tokenizer.decode(output, skip_special_tokens=True))
        model.model.generation_config.repetition_penalty = 5.0
        found = by_key(TransformersEngine(model).sample(requests, SamplingParams(0.0, max_tokens=6)))
        assert [found[number, 0].text for number in range(3)] == expected

    def test_a_language_model_that_comes_with_a_vision_encoder(self, tmp_path):
        text, tokenizer = tiny_model("mistral").config, tiny_tokenizer()
        vision = {"hidden_size": 8, "intermediate_size": 8, "num_hidden_layers": 1, "num_attention_heads": 1}
        config = AutoConfig.for_model("mistral3", text_config=text, vision_config={"model_type": "pixtral", **vision})
        AutoModelForImageTextToText.from_config(config).save_pretrained(tmp_path)
        tokenizer.save_pretrained(tmp_path)
        engine = load_generator(str(tmp_path))
        (found,) = engine.sample([Request(PROMPTS[0], (0,))], SamplingParams(0.0, max_tokens=4))
        output = engine.model.generate(torch.tensor([tokenizer.encode(PROMPTS[0])]), do_sample=False, max_new_tokens=4)
        assert found.text == tokenizer.decode(output[0, found.num_prompt_tokens :], skip_special_tokens=True)

    def test_generate_gives_the_samples_of_our_decoder(self, monkeypatch):
        model, params = loaded(), replace(PARAMS, top_p=0.9, presence_penalty=0.5, stop_strings=("a",))
        ours = by_key(TransformersEngine(model).sample(REQUESTS, params))
        monkeypatch.setattr(model.model, "_is_stateful", True, raising=False)
        engine = TransformersEngine(model)
        assert not engine.has_slots
        assert by_key(engine.sample(REQUESTS, params)) == ours


class TestEndsOfTexts:
    def test_every_stop_token_ends_a_text(self) -> None:
        model = loaded()
        stops = [model.tokenizer.eos_token_id, *range(10, 22)]
        model.model.generation_config.eos_token_id = stops
        engine = TransformersEngine(model)
        assert engine.stop_tokens == frozenset(stops)
        ended_by = set()
        for completion in engine.sample(REQUESTS, replace(PARAMS, temperature=0.0)):
            inputs = model.tokenizer(REQUESTS[completion.request].prompt, return_tensors="pt")
            output = model.model.generate(**inputs, do_sample=False, max_new_tokens=MAX_TOKENS)
            tokens = output[0, completion.num_prompt_tokens :].tolist()
            if tokens[-1] in stops:
                ended_by.add(tokens.pop())
            assert completion.num_tokens == len(tokens)
            assert completion.text == model.tokenizer.decode(tokens)
        assert len(ended_by) > 1

    @pytest.mark.parametrize("architecture", ARCHITECTURES)
    def test_the_context_ends_a_text(self, architecture: str) -> None:
        model = loaded(architecture)
        model.model.generation_config.eos_token_id = None
        model.tokenizer.eos_token = None
        prompt = arith_texts(1)[0]
        (completion,) = TransformersEngine(model).sample(
            [Request(prompt, (0,))], SamplingParams(0.0, max_tokens=10_000)
        )
        assert completion.finish_reason == "length"
        assert completion.num_tokens + completion.num_prompt_tokens == CONTEXT

    def test_a_prompt_that_fills_the_context_gives_errors(self) -> None:
        model = loaded()
        long = " 1" * CONTEXT
        found = by_key(
            TransformersEngine(model).sample([Request(long, (1, 2)), REQUESTS[0], Request("", (1,))], PARAMS)
        )
        assert len(found) == 8
        for key in ((0, 0), (0, 1)):
            assert found[key].finish_reason == "error"
            assert (
                found[key].error
                == f"The prompt has {CONTEXT} tokens, but the context has room for {CONTEXT - 1}. Shorten it."
            )
            assert found[key].text == ""
        assert found[1, 0].error is None
        assert found[2, 0].error == "The prompt is empty."

    def test_damaged_weights_are_an_error(self) -> None:
        model = loaded()
        with torch.no_grad():
            model.model.get_output_embeddings().weight[5] = float("nan")
        with pytest.raises(QuorumError, match="logits are not finite"):
            list(TransformersEngine(model).sample(REQUESTS, PARAMS))


class TestChat:
    def test_follows_the_card_then_the_tokenizer(self) -> None:
        assert not TransformersEngine(loaded()).chat
        assert TransformersEngine(loaded(chat=True)).chat
        assert not TransformersEngine(loaded(chat=True, card=ModelCard(kind="generator"))).chat
        assert TransformersEngine(loaded(chat=True, card=ModelCard(kind="generator", chat=True))).chat
        assert not TransformersEngine(loaded(chat=True), chat=False).chat


class TestLabels:
    def test_a_label_that_merges_with_the_prompt_is_tokenized_separately(self) -> None:
        model = loaded()
        tokenizer = model.tokenizer
        joined = tokenizer("Problem")["input_ids"]
        assert len(joined) < len(tokenizer("Pro")["input_ids"]) + len(tokenizer("blem")["input_ids"])
        (found,) = TransformersEngine(model).label_logprobs(["Pro"], ["blem"])
        prompt, label = tokenizer("Pro")["input_ids"], tokenizer("blem")["input_ids"]
        with torch.inference_mode():
            logprobs = model.model(torch.tensor([prompt + label])).logits[0].log_softmax(-1)
        expected = sum(float(logprobs[len(prompt) - 1 + i, token]) for i, token in enumerate(label))
        assert found == pytest.approx((expected,), abs=1e-5)

    def test_labels_of_different_lengths(self) -> None:
        engine = TransformersEngine(loaded())
        together = engine.label_logprobs(PROMPTS, [" correct", " correct answer", " 12"])
        for prompt, row in zip(PROMPTS, together, strict=True):
            assert row is not None
            correct, longer, number = row
            assert engine.label_logprobs([prompt], [" correct"]) == [pytest.approx((correct,), abs=1e-5)]
            assert engine.label_logprobs([prompt], [" 12"]) == [pytest.approx((number,), abs=1e-5)]
            assert longer < correct

    def test_the_last_token_of_a_label_needs_no_room(self) -> None:
        engine = TransformersEngine(loaded())
        longest = " 1" * (CONTEXT + 1 - len(loaded().tokenizer(" correct answer")["input_ids"]))
        (fits,) = engine.label_logprobs([longest], [" correct", " correct answer"])
        assert fits is not None
        assert engine.label_logprobs([longest + " 1", ""], [" correct", " correct answer"]) == [None, None]


def test_requests_without_seeds_give_nothing() -> None:
    engine = TransformersEngine(loaded())
    assert list(engine.sample([Request("", ()), Request("a", ())], PARAMS)) == []
