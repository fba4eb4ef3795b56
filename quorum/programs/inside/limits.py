"""Limits on a process in the sandbox. It can lower them, but not raise them."""

import resource
import sys

FILE_BYTES = 16 << 20
MEMORY_BYTES = 2 << 30  # address space of one interpreter


def limit_process(*, cpu_s: int, memory_bytes: int) -> None:
    """Limit processor time, memory, files and threads of this process."""
    limits = {
        resource.RLIMIT_CPU: cpu_s,
        resource.RLIMIT_AS: memory_bytes,
        resource.RLIMIT_FSIZE: FILE_BYTES,
        resource.RLIMIT_NOFILE: 64,
        resource.RLIMIT_NPROC: 64,  # threads, since new processes are refused; the kernel does not apply it to root
        resource.RLIMIT_CORE: 0,
    }
    for kind, limit in limits.items():
        hard = resource.getrlimit(kind)[1]
        limit = limit if hard == resource.RLIM_INFINITY else min(limit, hard)  # a `ulimit` may be lower
        resource.setrlimit(kind, (limit, limit))
    sys.set_int_max_str_digits(0)  # results may be long integers
