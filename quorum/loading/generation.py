"""A generator's prompt and sampling parameters, from the user's options and the model's own defaults."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from quorum.config import check_recipe
from quorum.errors import InputError
from quorum.loading.by_name import model_card, model_folder, uses_http
from quorum.loading.chat_templates import chat_template, warn_if_turns_never_end
from quorum.loading.local import LOCAL_SAMPLING, is_local
from quorum.models import Sampler, SamplingParams
from quorum.models.llama_cpp.names import is_gguf
from quorum.models.model_folder import ModelCard, check_hub_model
from quorum.models.names import members
from quorum.models.options import GeneratorOptions, PromptOptions
from quorum.models.prompts import NEXT_PROBLEM, SolutionPrompt
from quorum.models.vllm_names import split_vllm
from quorum.problems.templates import PROMPTS

DEFAULTS = {"temperature": 0.6, "top_p": 0.95}  # if neither the user nor the model sets them
DEFAULTS_FILE = "generation_config.json"
FROM_FILE = {"temperature": 1.0, "top_p": 1.0, "top_k": 0, "min_p": 0.0}  # for fields that the file leaves out


@dataclass(frozen=True, slots=True)
class Generation:
    """A generator's prompt and sampling parameters.

    Attributes:
        note: the values that come from the model's generation_config.json or GGUF file, as a sentence; None if none do.
    """

    params: SamplingParams
    prompt: SolutionPrompt
    note: str | None = None


def generator_options(fields: Mapping[str, Any]) -> GeneratorOptions:
    """The options among some fields. Raises InputError if a value is invalid."""
    given = {name: fields[name] for name in GeneratorOptions.model_fields if name in fields}
    return check_recipe(GeneratorOptions, given, "sampling")


def generation(model: str | Sampler, options: GeneratorOptions) -> Generation:
    """The prompt and the sampling parameters for a generator.

    Args:
        model: a name that `load_generator` accepts, or an engine, which is treated like a model without a card.
        options: the user's options.

    Raises:
        InputError: there is no such model or prompt.
    """
    name = model if isinstance(model, str) else None
    card = None if name is None else model_card(name, "generator")
    several = [] if name is None else members(name)
    prompt = solution_prompt_of(card, options) if len(several) < 2 else _shared_prompt(several, options)
    own = {} if name is None or card is not None or len(several) > 1 else _own_defaults(name)
    given = {
        field: value
        for field in ("temperature", "top_p", "top_k", "min_p", "presence_penalty", "max_tokens", "extra_body")
        if (value := getattr(options, field)) is not None
    }
    if is_local(name) or is_gguf(name):
        given = {field: value for field, value in LOCAL_SAMPLING.items() if not own.get(field)} | given
    used = {field: value for field, value in own.items() if field not in given and value != FROM_FILE[field]}
    explicit = tuple(field for field in ("top_k", "min_p", "presence_penalty") if field in given)
    params = SamplingParams(**{**DEFAULTS, **own, **given}, explicit=explicit)
    if name is not None:
        params = with_stop(params, name, prompt, options)
    note = ", ".join(f"{field} {value:g}" for field, value in used.items())
    source = "GGUF file" if is_gguf(name) else DEFAULTS_FILE
    return Generation(params, prompt, f"Sampling with {note}, from the model's {source}." if note else None)


def _shared_prompt(names: Sequence[str], options: PromptOptions) -> SolutionPrompt:
    """The prompt for several models.

    Raises:
        InputError: they were trained with different ones.
    """
    prompts = {solution_prompt_of(model_card(name, "generator"), options) for name in names}
    if len(prompts) > 1:
        raise InputError(
            f"{' and '.join(names)} were trained with different prompts. Name one with --prompt, or sample from each "
            "model into a file of its own; `quorum report` and `quorum rerank` let several files vote together."
        )
    return prompts.pop()


def with_stop(params: SamplingParams, name: str, prompt: SolutionPrompt, options: PromptOptions) -> SamplingParams:
    """Stop a model that continues plain text before it invents another problem."""
    for one in members(name) if options.chat is None and not uses_http(name) else ():
        if model_card(one, "generator") is None:
            warn_if_turns_never_end(one)
    is_base = prompt.text == PROMPTS["solution"] and _is_plain(name, options)
    return replace(params, stop_strings=(NEXT_PROBLEM,)) if is_base else params


def solution_prompt_of(card: ModelCard | None, options: PromptOptions) -> SolutionPrompt:
    """The user's prompt, or the one that the model was trained with, or the default."""
    name = options.prompt
    prompt = SolutionPrompt.from_card(card) if name is None else SolutionPrompt.from_name(name)
    if options.solutions == "programs" and card is None:
        prompt = prompt.for_programs()
    return replace(prompt, system=options.system, solutions=options.solutions or prompt.solutions)


def _own_defaults(name: str) -> dict[str, float]:
    """The sampling parameters in an in-process model's generation_config.json, or in a GGUF file; empty without any."""
    if is_gguf(name):
        from quorum.models.llama_cpp.hub import gguf_model

        return dict(gguf_model(name).sampling)
    if uses_http(name):
        return {}
    folder = model_folder(name, "generator")
    if folder is not None:
        path = folder / DEFAULTS_FILE
        found = json.loads(path.read_bytes()) if path.is_file() else {}
    else:
        from transformers import GenerationConfig

        name = split_vllm(name)[0]
        check_hub_model(name)
        try:
            found = GenerationConfig.from_pretrained(name).to_diff_dict()
        except OSError:  # the model has no such file
            found = {}
    if not found.get("do_sample") and found.get("temperature") is None:
        return {}
    return {field: neutral if found.get(field) is None else found[field] for field, neutral in FROM_FILE.items()}


def _is_plain(name: str, options: PromptOptions) -> bool:
    """Whether a model is known to read plain text. Of several models, whether any is."""
    if len(several := members(name)) > 1:
        return any(_is_plain(one, options) for one in several)
    if options.chat is not None or (uses_http(name) and not is_gguf(name)):
        return options.chat is False
    card = model_card(name, "generator")
    return not (chat_template(name) if card is None else card.chat)
