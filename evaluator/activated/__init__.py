"""Activated LoRA (arXiv:2504.12397): adapters that act only on the verdict prompt, after the unchanged generator.

Start with `prompt.py`.
"""
