"""Published outcome and process reward models. Start with `formats.py`, which says how each expects a solution.

`pytorch.py` runs them in this process, and `remote.py` asks a server.
"""
