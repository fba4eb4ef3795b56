"""Turn the names of models into engines.

A name is `local`, a model folder, a model on the Hugging Face hub, `vllm:MODEL` with any `,option=value`
after it, or `URL#MODEL` for a server, with or without `openai:` before it. An evaluator can also be `verdicts:`,
`programs:` or `compare:` followed by any of these, `last:`, `min:`, `mean:` or `prod:` followed by a process reward
model, or the file of a reranker. A generator can also be a GGUF file, `OWNER/NAME-GGUF:QUANT` on the hub, or several
models joined by ` + `. Each function imports only what its kind of model needs, so a server is used without PyTorch.
"""

import difflib
import re
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any

from quorum.errors import InputError
from quorum.installation import REAL_MODEL_NOTE, local_model_command
from quorum.loading.local import LOCAL, is_local
from quorum.models.base_evaluator import BaseEvaluator
from quorum.models.base_sampler import BaseSampler
from quorum.models.llama_cpp.gguf_file import read_gguf
from quorum.models.llama_cpp.names import gguf_path, is_gguf
from quorum.models.mixed_sampler import MixedSampler
from quorum.models.model_folder import (
    MODEL_FILES,
    PROBE,
    Kind,
    ModelCard,
    check_hub_model,
    check_kind,
    content_digest,
    existing_folder,
    is_activated_lora,
    is_reranker_file,
    read_card,
)
from quorum.models.names import AND, ASKING, members, on_ollama, split_connections
from quorum.models.options import Precision
from quorum.models.remote.api_keys import recorded_name, split_key, without_secrets
from quorum.models.vllm_names import VLLM as VLLM
from quorum.models.vllm_names import split_vllm
from quorum.samples.rows import STEP_SCORES, StepScore

if TYPE_CHECKING:
    from quorum.models.openai_engine import OpenAIEngine

REMOTE = ("openai:", "http://", "https://")
LOCAL_PACKAGE = "xllamacpp"  # only the extra `local` has it
MAX_COPIED = 1_000_000_000  # parameters
_HOST_AND_PORT = re.compile(r"[\w.-]+:\d+(?=$|[/#,])")
_OLLAMA_NAME = re.compile(r"(?:[\w.-]+/)*[\w.-]+:[\w.-]+")  # such as qwen3:8b and qwen2.5:1.5b


def load_generator(
    name: str, *, device: str | None = None, precision: Precision | None = None, chat: bool | None = None
) -> BaseSampler:
    """Load a generator.

    Args:
        name: see the top of this file.
        device: a PyTorch device, such as cuda:1; None for a CUDA GPU, if any. Ignored by servers and vLLM.
        precision: of weights and computation; None for that of the saved weights, if the processor supports it.
        chat: whether prompts go through the chat template; None if there is one, or as the model's card says.

    Raises:
        InputError: there is no such model, it was trained as an evaluator, or it takes no `precision`.
    """
    check_option("--precision", precision, name)
    if len(names := members(name)) > 1:
        samplers = (
            load_generator(one, device=device, precision=precision_for(one, precision), chat=chat) for one in names
        )
        return MixedSampler(tuple(samplers), run_together=uses_http(name))
    if _is_served(name):
        return _remote(name, chat=chat)
    path = _path(name, "generator")
    if name.startswith(VLLM):
        from quorum.models.vllm_engine import VllmEngine

        return VllmEngine.from_pretrained(path, chat=chat, **split_vllm(name)[1])
    from quorum.models.loading import load_model
    from quorum.models.transformers_engine import TransformersEngine

    return TransformersEngine(load_model(path, device=device, dtype=precision or "auto", kind="generator"), chat=chat)


def load_evaluator(
    name: str,
    *,
    device: str | None = None,
    precision: Precision | None = None,
    calibrated: bool = True,
    generator: BaseSampler | None = None,
) -> BaseEvaluator:
    """Load an evaluator.

    Args:
        name: see the top of this file.
        device: see `load_generator`.
        precision: of weights and computation; by default bf16 on a GPU, and fp32 on a CPU.
        calibrated: return calibrated probabilities if the model's card has a calibration.
        generator: the engine that samples the solutions. `local`, and a probe or adapters of the same model, share it.

    Raises:
        InputError: there is no such model, it was trained as a generator, or it takes no `precision`.
    """
    check_option("--precision", precision, name)
    if is_reranker(name):
        return _reranker(name)
    if asks_generator(name):
        return _asking(name, device=device, precision=precision, generator=generator)
    step_score, name = split_step_score(name)
    if name.startswith(REMOTE):
        return _served(name, step_score=step_score)
    if is_local(name):
        return _local(generator, calibrated=calibrated, step_score=step_score)
    path = _path(name, "evaluator")
    if (Path(path) / PROBE).is_file():
        from quorum.evaluator.probe.model import Probe

        return Probe.from_folder(
            Path(path), device=device, precision=precision, calibrated=calibrated, generator=generator
        )
    if is_activated_lora(Path(path)):
        from quorum.evaluator.activated.model import load_activated

        if step_score is not None:
            raise no_steps(step_score, name)
        if name.startswith(VLLM):
            raise InputError(f"Quorum does not run activated LoRA on vLLM. Remove `{VLLM}`.")
        return load_activated(
            Path(path), device=device, precision=precision, calibrated=calibrated, generator=generator
        )
    if not name.startswith(VLLM):
        return _loaded(path, device=device, precision=precision, calibrated=calibrated, step_score=step_score)
    if step_score is not None:
        raise no_steps(step_score, name)
    _check_writes(path)

    from quorum.evaluator.calibration import calibration_of
    from quorum.models.prompts import VerdictPrompt

    card = model_card(name, "evaluator")
    prompt = VerdictPrompt.from_card(card)
    calibration = calibration_of(card, name=path) if calibrated else None
    calibrate = calibration.scores if calibration else None
    if card is not None and card.score == "likelihood":
        raise InputError(f"vLLM cannot run {path}, which scores the likelihood of a whole text. Remove `{VLLM}`.")
    from quorum.evaluator.generative.reply_evaluator import LabelEvaluator
    from quorum.evaluator.on_vllm import OwnReplyEvaluator
    from quorum.evaluator.own_reply import untrained_reply
    from quorum.models.loading import load_tokenizer
    from quorum.models.vllm_engine import VllmEngine

    precise: dict[str, Any] = {"hf_overrides": {"head_dtype": "float32"}}  # scores from bf16 logits often tie
    engine = VllmEngine.from_pretrained(path, **precise | split_vllm(name)[1])
    if reply := untrained_reply(load_tokenizer(path), card):
        return OwnReplyEvaluator(engine, reply, calibrate=calibrate)
    return LabelEvaluator(engine, prompt=prompt, calibrate=calibrate)


def _local(generator: BaseSampler | None, *, calibrated: bool, step_score: StepScore | None) -> BaseEvaluator:
    _check_local_extra()
    from quorum.evaluator.local import DEFAULT_WEIGHTS, OPENVINO_WEIGHTS, RAW, LocalEvaluator
    from quorum.models.local_engine import local_engine, uses_openvino
    from quorum.models.managed_engine import ManagedEngine

    if step_score is not None:
        raise no_steps(step_score, LOCAL)
    samplers = generator.samplers if isinstance(generator, MixedSampler) else (generator,)
    shared = next((one for one in samplers if isinstance(one, ManagedEngine) and one.own_evaluator == LOCAL), None)
    engine = shared or local_engine()
    engine.keep_caches()
    weights = OPENVINO_WEIGHTS if uses_openvino() else DEFAULT_WEIGHTS
    return LocalEvaluator(
        engine,
        weights if calibrated else RAW,
        rereads_corrections=shared is not None,
        waits_for_samples=shared is not None and engine.scores_alone,
    )


def _reranker(path: str) -> BaseEvaluator:
    from quorum.reranking.learned.reranker import Reranker

    return Reranker.load(Path(path))


def _loaded(
    path: str, *, device: str | None, precision: Precision | None, calibrated: bool, step_score: StepScore | None
) -> BaseEvaluator:
    """The evaluator that runs a reward model or a language model in this process."""
    from quorum.evaluator.reward_models.heads import is_reward_model
    from quorum.evaluator.reward_models.pytorch import RewardModel
    from quorum.evaluator.scoring import Scorer
    from quorum.models.loading import evaluator_precision

    precision = precision or evaluator_precision(path, device)
    card = model_card(path, "evaluator") if calibrated else None
    as_calibrated: StepScore | None = "last" if card and card.calibration and card.reward_format is None else None
    kind = RewardModel if is_reward_model(path) else Scorer
    evaluator = kind.from_pretrained(
        path, device=device, precision=precision, calibrated=calibrated, step_score=step_score or as_calibrated
    )
    if step_score is not None:
        if not evaluator.scores_steps:
            raise no_steps(step_score, path)
        evaluator.name = f"{step_score}:{evaluator.name}"
    return evaluator


def _served(name: str, *, step_score: StepScore | None) -> BaseEvaluator:
    """The evaluator behind a server: a reward model, or a language model that Quorum asks for a verdict."""
    from quorum.evaluator.generative.reply_evaluator import UNTRAINED, LabelEvaluator
    from quorum.evaluator.reward_models.remote import find_reward_server

    urls, model, api_key = _place(name)
    evaluator = find_reward_server(
        urls, model, step_score=step_score, api_key=api_key, num_connections=split_connections(name)[1]
    )
    if evaluator is not None:
        evaluator.name = evaluator.name if step_score is None else f"{step_score}:{evaluator.name}"
        return evaluator
    if step_score is not None:
        raise no_steps(step_score, name)
    engine = _remote(name)
    return LabelEvaluator(engine, note=UNTRAINED.format(engine.name))


def _check_writes(path: str) -> None:
    """Refuse a reward model that vLLM is to run in this process."""
    from quorum.evaluator.reward_models.heads import is_reward_model

    if is_reward_model(path):
        raise InputError(
            f"{VLLM}{path}: vLLM runs reward models as a server. Start `vllm serve {path}`, and name it URL#MODEL."
        )


def _asking(
    name: str, *, device: str | None, precision: Precision | None, generator: BaseSampler | None
) -> BaseEvaluator:
    """The evaluator that asks a generator, which is loaded unless it is the one that samples the solutions."""
    from quorum.evaluator.generative.methods import METHODS

    model = asked_model(name)
    if generator is None or uses_http(model) or engine_name(model, "generator") != generator.name:
        generator = load_generator(model, device=device, precision=precision)
    return next(make(generator) for start, make in METHODS.items() if name.startswith(start))


def split_step_score(name: str) -> tuple[StepScore | None, str]:
    """`("min", MODEL)` for `min:MODEL`; (None, name) for other names."""
    found = next((score for score in STEP_SCORES if name.startswith(f"{score}:")), None)
    return found, name if found is None else name.removeprefix(f"{found}:")


def no_steps(step_score: str, name: str) -> InputError:
    """The error for a model that gives no scores of steps."""
    return InputError(f"{step_score}:{name}: the model scores whole solutions, not steps. Leave out `{step_score}:`.")


def is_reranker(name: str | None) -> bool:
    """Whether a name stands for the file of a reranker from `quorum train reranker`."""
    return name is not None and is_reranker_file(Path(name))


def is_model(name: str) -> bool:
    """Whether a name stands for a language model, unlike a reranker."""
    return not is_reranker(name)


def asks_generator(name: str) -> bool:
    """Whether an evaluator asks a generator: `verdicts:MODEL` and the like."""
    return name.startswith(ASKING)


def asked_model(name: str) -> str:
    """MODEL of `verdicts:MODEL`, `compare:MODEL` and `min:MODEL`; other names as they are.

    Raises:
        InputError: there is no MODEL.
    """
    method, _, model = name.partition(":")
    if not asks_generator(name):
        return split_step_score(name)[1]
    if not model:
        raise InputError(
            f"{name} names no model. Write {name}MODEL, with a folder, a hub name or URL#MODEL of a server."
        )
    if asks_generator(model):
        raise InputError(f"{name}: write {method}: or {model.partition(':')[0]}:, not both.")
    return model


def uses_http(name: str) -> bool:
    """Whether a model runs on a server. `local` and GGUF files start their own."""
    return all(map(_is_served, members(asked_model(name))))


def _is_served(name: str) -> bool:
    return name.startswith(REMOTE) or is_local(name) or is_gguf(name)


def download(name: str) -> None:
    """Download `local` or the GGUF files in a name, and check that they can run here. Loads none of them."""
    for one in members(asked_model(name)):
        if is_local(one) or is_gguf(one):
            _check_local_extra()
        if is_local(one):
            from quorum.models.local_engine import prepare_local

            prepare_local()
        elif is_gguf(one):
            from quorum.models.llama_engine import prepare

            prepare(one)


def _check_local_extra() -> None:
    """Name the whole extra. An import would first miss the HTTP client, and name only that."""
    if find_spec(LOCAL_PACKAGE) is None:
        raise ModuleNotFoundError(f"No module named {LOCAL_PACKAGE!r}", name=LOCAL_PACKAGE)


def has_local() -> bool:
    """Whether `local` is installed and downloaded."""
    if find_spec(LOCAL_PACKAGE) is None:
        return False
    from quorum.models.local_engine import is_downloaded

    return is_downloaded()


def check_option(option: str, value: str | None, *names: str | None) -> None:
    """Check that an option for models in PyTorch, if given, affects one of the named models.

    Servers and vLLM choose device and precision themselves.

    Raises:
        InputError: it affects none of them.
    """
    models = [name for name in names if name is not None]
    if value is not None and not any(map(_runs_here, models)):
        raise InputError(f"{option} {value} has no effect on {' and '.join(map(recorded_name, models))}. Remove it.")


def precision_for(name: str, precision: Precision | None) -> Precision | None:
    """The precision if the model takes one, else None. For an option that applies to several models."""
    return precision if _runs_here(name) else None


def precision_of(name: str, asked: Precision | None, *, device: str | None = None) -> Precision | None:
    """The precision that an evaluator computes in; None if its weights, a server or vLLM choose it."""
    if asked is not None or not _runs_here(name) or asks_generator(name):
        return asked
    from quorum.models.loading import evaluator_precision

    return evaluator_precision(_language_model(name), device)


def scoring_precision(name: str, asked: Precision | None, *, device: str | None, output: Path) -> Precision | None:
    """Like `precision_of`, but a file that was begun in another default precision is finished in it."""
    precision = precision_of(name, asked, device=device)
    if asked is not None or precision in (None, "fp32"):
        return precision
    from quorum.runs.shards import recorded_settings

    begun: Precision | None = recorded_settings(output).get("precision")
    return begun if begun in ("fp32", "bf16") else precision


def fits_twice(name: str) -> bool:
    """Whether an evaluator is so small that a second copy of it, in fp32, can be loaded for a comparison."""
    from quorum.models.loading import num_parameters

    return num_parameters(_language_model(name)) <= MAX_COPIED


def _language_model(evaluator: str) -> str:
    """The evaluator's own folder or name on the hub, or that of the model under its probe or adapters."""
    card = model_card(evaluator, "evaluator")
    return (card and card.probed_model) or _path(asked_model(evaluator), "evaluator")


def _runs_here(name: str) -> bool:
    return is_model(name) and any(not (_is_served(one) or one.startswith(VLLM)) for one in members(asked_model(name)))


def notices(generator: str, evaluator: str | None, *, command: str = "solve") -> tuple[str, ...]:
    """What users should know about demonstration models, with the command that uses a real one instead."""
    cards = [model_card(generator, "generator"), model_card(evaluator, "evaluator") if evaluator else None]
    found = tuple(dict.fromkeys(card.demonstration for card in cards if card and card.demonstration))
    example = ["What is 17 times 23?"] if command == "solve" else []
    return (*found, REAL_MODEL_NOTE + local_model_command(command, *example)) if found else ()


def evaluator_notes(evaluator: BaseEvaluator) -> tuple[str, ...]:
    """What users should know about an evaluator's scores, such as that they are no probabilities."""
    return (evaluator.note,) if evaluator.note else ()


def model_card(name: str, kind: Kind) -> ModelCard | None:
    """The card of a model folder, if it has one."""
    folder = model_folder(name, kind)
    return None if folder is None else read_card(folder)


def model_folder(name: str, kind: Kind) -> Path | None:
    """The folder of a model; None for a server and for a model on the hub (NAME or OWNER/NAME).

    Raises:
        InputError: the folder holds no model, or one that was trained as something else.
    """
    if is_reranker(name):
        if kind == "generator":
            raise InputError(f"{name} is a reranker, which writes no solutions. Name it with --evaluator.")
        return None
    if asks_generator(name):
        kind = "generator"
    name = asked_model(name)
    if len(names := members(name)) > 1:
        for one in names:
            model_folder(one, kind)  # raises the error
        return None
    if is_gguf(name):
        _check_gguf(name, kind)
    if _is_served(name):
        return None
    if name.startswith("claims:") and not Path(name).exists():
        raise InputError("`claims:` was removed. Write `verdicts:` instead, which checks whole solutions.")
    if name == "embedded" and not Path(name).exists():
        raise InputError(f"the embedded toy models were removed. Use --{kind} {LOCAL}, a small open model.")
    folder = existing_folder(split_vllm(name)[0], kind)
    if folder is not None:
        check_kind(folder, kind)
    elif difflib.get_close_matches(name, [LOCAL], cutoff=0.8):
        raise InputError(f"there is no model {name!r}. Did you mean {LOCAL}?")
    elif _HOST_AND_PORT.match(name):
        raise InputError(f"there is no model {name!r}. For a server, write http://{name}")
    elif _OLLAMA_NAME.fullmatch(name) and not name.startswith(VLLM):
        option = f"--{kind} {on_ollama(name)}"
        raise InputError(f"{name!r} looks like a model of Ollama. Run `ollama pull {name}`, and use {option}")
    return folder


def _check_gguf(name: str, kind: Kind) -> None:
    if kind == "evaluator":
        raise InputError(
            f"{name}: a GGUF model gives no scores. Let it write its verdicts, with --evaluator verdicts:{name}, or "
            f"use --evaluator {LOCAL}."
        )
    if (path := gguf_path(name)) is not None:
        read_gguf(path)


def model_digest(name: str, kind: Kind) -> str | None:
    """SHA-256 of the files of a model, whatever else its folder holds; None for a server or a model on the hub."""
    if is_reranker(name):
        return content_digest(Path(name))
    if len(names := members(name)) > 1:
        return AND.join(str(model_digest(one, kind)) for one in names)
    folder = model_folder(name, kind)
    if (path := gguf_path(asked_model(name))) is not None:
        return ",".join(map(content_digest, read_gguf(path).parts))
    return None if folder is None else content_digest(folder, patterns=MODEL_FILES)


def engine_name(name: str, kind: Kind) -> str:
    """The `name` of the engine that a model gets, without loading the model."""
    if is_reranker(name):
        return _reranker(name).name
    if asks_generator(name):
        return f"{name.partition(':')[0]}:{engine_name(asked_model(name), 'generator')}"
    step_score, name = split_step_score(name)
    if step_score is not None:
        return f"{step_score}:{engine_name(name, kind)}"
    if len(names := members(name)) > 1:
        return AND.join(engine_name(one, kind) for one in names)
    if is_gguf(name):
        from quorum.models.llama_cpp.hub import gguf_model

        _check_gguf(name, kind)
        return gguf_model(name).name
    if _is_served(name):
        return (load_evaluator(name) if kind == "evaluator" else _remote(name)).name
    path = _path(name, kind)
    if name.startswith(VLLM) or model_folder(name, kind) is not None:
        return path
    from transformers import AutoConfig

    check_hub_model(path)
    revision = getattr(AutoConfig.from_pretrained(path, trust_remote_code=False), "_commit_hash", None)
    return f"{path}@{revision[:12]}" if revision else path


def _path(name: str, kind: Kind) -> str:
    """The folder or hub name that a library loads the model from."""
    return str(model_folder(name, kind) or split_vllm(name)[0])


def _remote(name: str, *, chat: bool | None = None) -> "OpenAIEngine":
    """The engine for `URL#MODEL`, or for several servers of one model, `URL,URL#MODEL`, or for `local` or GGUF."""
    if is_local(name) or is_gguf(name):
        _check_local_extra()
    if is_local(name):
        from quorum.models.local_engine import local_engine

        return local_engine(chat=chat)
    if is_gguf(name):
        from quorum.models.llama_engine import LlamaEngine

        return LlamaEngine(name, chat=chat)
    from quorum.models.openai_engine import OpenAIEngine

    urls, model, api_key = _place(name)
    return OpenAIEngine(urls, model, api_key=api_key, chat=chat, concurrency=split_connections(name)[1])


def _place(name: str) -> tuple[list[str], str | None, str | None]:
    """The URLs, the model and the API key of `URL,URL#MODEL#key=VARIABLE`; None for what the name leaves out."""
    name, api_key = split_key(name)
    place, _, model = name.removeprefix(REMOTE[0]).partition("#")
    urls = place.split(",")
    if not all(url.startswith(("http://", "https://")) for url in urls):
        raise InputError(
            f"{without_secrets(name)!r} has no URL. Write URL#MODEL, such as http://127.0.0.1:8000/v1#qwen."
        )
    return urls, model or None, api_key
