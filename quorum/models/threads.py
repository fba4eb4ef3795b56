"""How many threads a model gets on the CPU."""

import time

import torch

SMALL = 50_000_000  # parameters; several threads make such a model at most slightly faster
ROWS, WIDTH = 8, 1536  # of a product as in decoding with a model of about a billion parameters
TRIAL_S = 0.06  # for each number of threads
VALID_S = 600.0  # how long a result counts; other programs start and end
LEAST_GAIN = 1.1  # more threads must be this much faster, because they take time from other programs

_latest: tuple[float, int] | None = None  # when the trial ended, and its result


def fastest_num_threads() -> int:
    """The number of threads with which large products are fastest at the moment, at most PyTorch's own number."""
    global _latest
    if _latest is None or time.monotonic() - _latest[0] > VALID_S:
        _latest = (time.monotonic(), _tried())
    return _latest[1]


def _tried() -> int:
    most = torch.get_num_threads()
    best, best_speed = 1, 0.0
    try:
        for number in sorted({1, *(most >> shift for shift in range(most.bit_length()))} - {0}):
            torch.set_num_threads(number)
            speed = _products_per_second()
            if speed > LEAST_GAIN * best_speed:
                best, best_speed = number, speed
    finally:
        torch.set_num_threads(most)
    return best


@torch.inference_mode()
def _products_per_second() -> float:
    weights, inputs = torch.ones(WIDTH, WIDTH), torch.ones(ROWS, WIDTH)
    torch.nn.functional.linear(inputs, weights)  # starts the threads
    start, number = time.perf_counter(), 0
    while time.perf_counter() - start < TRIAL_S:
        torch.nn.functional.linear(inputs, weights)
        number += 1
    return number / (time.perf_counter() - start)
