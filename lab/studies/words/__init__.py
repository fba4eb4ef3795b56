"""What the recipes for a CPU gain on the set `words`. Start with `__main__.py`."""
