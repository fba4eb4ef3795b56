"""The machinery of models that run in this process. Start with `decoding.py` for sampling, `reader.py` for scoring."""
