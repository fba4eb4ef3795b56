"""Engines run language models. Start with `protocols.py`, `base_sampler.py`, `base_evaluator.py` and `prompts.py`.

The engines are `transformers_engine.py`, `openai_engine.py`, `llama_engine.py`, `openvino_engine.py`, `vllm_engine.py`
and `scripted.py`. Their machinery is in `pytorch/`, `remote/`, `local/`, `llama_cpp/` and `openvino/`.
"""

from quorum.models.protocols import (
    Completion,
    Evaluator,
    FinishReason,
    LabelScorer,
    Request,
    Sampler,
    SamplingParams,
)

__all__ = ["Completion", "Evaluator", "FinishReason", "LabelScorer", "Request", "Sampler", "SamplingParams"]
