"""How often `make serve` is right, and how long it takes."""
