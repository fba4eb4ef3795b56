"""The processes that Quorum starts: what they import, deaths while they start, and signals to all of them."""

import contextlib
import os
import re
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx2 as httpx
import psutil
import pytest

from quorum.programs import execute_many, pool
from quorum.runs.pool import Pool
from quorum.runs.supervisor import StartFailed
from tests.processes import HANGS_S, wait_until, wait_until_ended
from tests.streaming_server import StreamingServer

LIBRARIES = ("random", "json", "socket", "threading", "pickle", "numpy", "aiohttp", "multiprocessing")


@contextlib.contextmanager
def serve(folder: Path, *arguments: str, **environment: str):
    command = [sys.executable, "-m", "quorum", "serve", "--port", "0", "--set", "history.enabled=false"]
    with subprocess.Popen(
        [*command, *(arguments or ("--generator", "none"))],
        cwd=folder, env=os.environ | environment, stderr=subprocess.PIPE, text=True, start_new_session=True,
    ) as server:  # fmt: skip
        try:
            yield server
        finally:
            server.kill()


def with_libraries(folder: Path) -> Path:
    for name in LIBRARIES:
        (folder / f"{name}.py").write_text(f"open({str(folder / 'ran')!r}, 'w')\nraise SystemExit(1)")
    return folder


def dying(folder: Path, process: str, *, times: int) -> str:
    """A PYTHONPATH with which processes that have this word in their command are killed as they start."""
    (deaths := folder / "deaths").mkdir()
    (folder / "sitecustomize.py").write_text(
        f"import os, sys\nif {process!r} in str(sys.orig_argv) and len(os.listdir({str(deaths)!r})) < {times}:\n"
        f"    open(f'{deaths}/{{os.getpid()}}', 'w')\n    os.kill(os.getpid(), 9)\n"
    )
    return str(folder)


def test_the_server_runs_no_file_of_the_current_folder(tmp_path):
    with serve(with_libraries(tmp_path)) as server:
        assert "ready\n" in server.stderr
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize("preload", [None, ["numpy"]])
def test_pools_run_no_file_of_the_current_folder(tmp_path, preload):
    program = (
        "from quorum.programs import execute_many\nfrom quorum.runs.pool import Pool\n"
        f"with Pool(2, preload={preload}) as pool:\n"
        "    print(*pool.map(abs, [-1]), execute_many(['answer = 2'])[0].answer)"
    )
    command = [sys.executable, "-c", f"import sys\ndel sys.path[0]\n{program}"]  # as the installed command
    done = subprocess.run(command, cwd=with_libraries(tmp_path), capture_output=True, text=True, timeout=HANGS_S)
    assert (done.stdout, (tmp_path / "ran").exists()) == ("1 2\n", False)


def test_the_server_replaces_a_fork_server_that_dies_as_it_starts(tmp_path):
    with serve(tmp_path, PYTHONPATH=dying(tmp_path, "forkserver", times=1)) as server:
        assert any("failed to start" in line for line in server.stderr)
        assert "ready\n" in server.stderr


def test_the_server_stops_if_that_keeps_happening(tmp_path):
    with serve(tmp_path, PYTHONPATH=dying(tmp_path, "forkserver", times=99)) as server:
        _, log = server.communicate(timeout=HANGS_S)
    assert (server.returncode, "failed to start 3 times" in log.splitlines()[-1]) == (1, True)


def absolute_values():
    with Pool(2) as workers:
        return list(workers.map(abs, [-7]))


def answers():
    pool.close()
    return [execution.answer for execution in execute_many(["answer = 7"])]


@pytest.mark.parametrize(("work", "process"), [(absolute_values, "spawn_main"), (answers, "programs.worker")])
@pytest.mark.parametrize("times", [2, 99])
def test_pools_notice_deaths_during_the_start(tmp_path, monkeypatch, work, process, times):
    monkeypatch.setenv("PYTHONPATH", dying(tmp_path, process, times=times))
    if times == 2:
        assert work() == [7]
        return
    with pytest.raises(StartFailed, match=r"failed to start 3 times\. The last time, it was killed by signal 9"):
        work()


@pytest.mark.parametrize("to_each", [False, True], ids=["group", "each process"])
def test_sigterm_to_all_processes_lets_requests_finish(tmp_path, to_each):
    with StreamingServer().running() as model, serve(tmp_path, "--generator", model.url) as server:
        url = re.findall(r"http://\S+", server.stderr.readline())[0]
        assert "ready\n" in server.stderr
        children = [child.pid for child in psutil.Process(server.pid).children(recursive=True)]
        with ThreadPoolExecutor(1) as thread:
            body = {"question": "answer=5 tokens=20 rate=10", "n": 2}
            asked = thread.submit(httpx.post, f"{url}/v1/solve", json=body, timeout=HANGS_S)
            wait_until(lambda: model.num_open == 2)
            for pid in [server.pid, *children] if to_each else [-server.pid]:
                os.kill(pid, signal.SIGTERM)
            solved = asked.result().json()
        assert (solved["answer"], solved["degraded"], server.wait(HANGS_S)) == ("5", False, 0)
    for pid in children:
        wait_until_ended(pid)
