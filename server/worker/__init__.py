"""What runs in the worker process, where models never block the event loop.

Start with `main.py`. `process.py` is the server's side of that process.
"""

from quorum.server.worker.jobs import Event, Models

__all__ = ["Event", "Models"]
