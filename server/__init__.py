"""The HTTP server. Start with `app.py`, then `routes/solve.py`.

A request passes `middleware/`, reaches a route, and becomes a job for a process in `worker/`, where the models run.
"""
