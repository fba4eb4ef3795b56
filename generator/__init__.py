"""The generator writes candidates. This folder samples from it and trains it.

Start with `sampling.py`, which writes sample rows for a set of problems, by one of the `methods/`. The trainers are
`ssft/train.py` (supervised solution fine-tuning) and `self_sampling/train.py`. ReST-EM repeats SSFT in rounds, so it is
in `quorum/pipelines/`.
"""
