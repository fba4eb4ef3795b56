"""Activated LoRA (arXiv:2504.12397): adapters that act only on the verdict prompt, after the unchanged generator.

Start with `../own_reply.py`, which has that prompt.
"""
