"""Ollama's own API.

Its OpenAI endpoints ignore `top_k`, `min_p` and `chat_template_kwargs`, put plain prompts into the chat template,
cannot set the length of the context, and silently drop the start of a text that is longer. Its own endpoints do none of
this. Requests must not alternate between the two, because Ollama loads the model again whenever `num_ctx` or `shift`
changes. Source: `server/routes.go`, `server/sched.go` and `openai/openai.go` of ollama/ollama.
"""
