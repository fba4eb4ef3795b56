"""Turn the name of a model into a working generator or evaluator. Start with `by_name.py`."""
