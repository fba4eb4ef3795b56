"""Does the verifier of `make serve` get better if it learns from the generator's own mistakes?"""
