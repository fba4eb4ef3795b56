"""A sequence without SSFT: every stage asks as the base model's samples are asked."""

from quorum.pipelines.model_stages import base_prompt, base_uses_chat
from quorum.pipelines.sections import SamplesSection
from quorum.pipelines.sequential.recipe import SequentialRecipe


def with_base_prompt(recipe: SequentialRecipe) -> SequentialRecipe:
    """Let the last training use the prompt and the chat template of the samples, unless the recipe says otherwise."""
    training, base = recipe.generator, recipe.generator.model.from_
    if recipe.has_ssft or base is None:
        return recipe
    chat = training.chat if "chat" in training.model_fields_set else base_uses_chat(base, recipe.samples)
    asked = base_prompt(base, recipe.samples)
    prompt = training.prompt or (asked.chat if chat else asked.text)
    return recipe.model_copy(update={"generator": training.model_copy(update={"chat": chat, "prompt": prompt})})


def prompted(recipe: SequentialRecipe, section: SamplesSection) -> SamplesSection:
    """Further samples of the first generator. If it is the base model, they get the prompt of `samples`."""
    return section if recipe.has_ssft else section.prompted_like(recipe.samples, examples=recipe.samples.examples)
