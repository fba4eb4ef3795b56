"""How models call Python. `turns.py` finds the calls in a reply, and `protocols.py` says how each model is asked."""
