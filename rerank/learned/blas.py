"""Limit the threads of NumPy's linear algebra."""

from collections.abc import Iterator
from contextlib import contextmanager

from threadpoolctl import threadpool_limits


@contextmanager
def one_blas_thread() -> Iterator[None]:
    """Our matrices are too small to share, and threads that wait for work keep their cores busy."""
    with threadpool_limits(1, user_api="blas"):
        yield
