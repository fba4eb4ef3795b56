"""What runs in the engine process, where models never block the event loop."""

from quorum.server.engine.jobs import Event, Models

__all__ = ["Event", "Models"]
