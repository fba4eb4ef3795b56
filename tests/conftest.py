"""Settings of all tests: none fails because a machine is slow or small, and CI skips none by accident."""

import os
from collections import Counter
from collections.abc import Iterator
from multiprocessing import forkserver
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

from quorum import terminal
from quorum.models import speed
from quorum.models.memory import GIB, available_bytes
from quorum.runs.pool import num_workers
from quorum.runs.ranks import PRELOAD
from tests.conditions import ACCEPTED_SKIPS, FOLDERS

WORKER_BYTES, MAX_WORKERS = 3 * GIB, 8
QUICK = "not slow"

for variable, folder in FOLDERS.items():
    if folder.is_dir():
        os.environ.setdefault(variable, str(folder))
os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # keeps Ray on the loopback address; read when it is imported
os.environ["RAY_USAGE_STATS_ENABLED"] = "0"

settings.register_profile(
    "seeded", derandomize=True, database=None, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.register_profile(
    "explore", settings.get_profile("seeded"), derandomize=False, max_examples=500, print_blob=True
)

terminal.SLOW_S = terminal.LINE_EVERY_S = 1e6  # before there are messages about progress
speed.ENOUGH_S = 1e6  # before a solution gets fewer samples


def pytest_configure(config):
    settings.load_profile(config.getoption("hypothesis_profile") or "seeded")


@pytest.fixture(scope="session", autouse=True)
def same_examples_in_every_process():
    """Hypothesis also draws literals from whatever modules are imported, which depends on the tests that ran before."""
    with pytest.MonkeyPatch.context() as patch:
        if settings().derandomize:
            patch.setattr(providers, "_get_local_constants", lambda: providers._local_constants)
        yield


@pytest.fixture(scope="session", autouse=True)
def without_the_local_model(tmp_path_factory):
    """A test that falls back to `local` fails at once, instead of loading or downloading gigabytes.

    Tests see the user's cache, but a file blocks the folder of its models. Those of `local` bring their own cache.
    """
    real, cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache"), tmp_path_factory.mktemp("cache")
    (cache / "quorum").mkdir()
    (cache / "quorum" / "models").touch()
    for path in (*real.glob("*"), *real.glob("quorum/*")):
        link = cache / path.relative_to(real)
        if not link.exists():
            link.symlink_to(path)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CACHE_HOME", str(cache))
        yield


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers():
    return max(1, min(num_workers(), available_bytes() // WORKER_BYTES, MAX_WORKERS))


def pytest_ignore_collect(collection_path, config):
    """Spare the quick tier the imports of files that have none of its tests."""
    if config.option.markexpr == QUICK and collection_path.match("test_*.py"):
        text = collection_path.read_text(encoding="utf-8")
        return collection_path.parent.name == "end_to_end" or "\npytestmark = pytest.mark.slow\n" in text or None
    return None


def pytest_itemcollected(item):
    if item.path.parent.name == "end_to_end":
        item.add_marker(pytest.mark.slow)


def pytest_terminal_summary(terminalreporter):
    """One line for each missing part, instead of one for each test."""
    reasons = Counter(report.longrepr[2].removeprefix("Skipped: ") for report in terminalreporter.getreports("skipped"))
    for reason, count in sorted(reasons.items()):
        if not reason.startswith("does not apply:"):
            terminalreporter.line(f"{count} skipped: {reason}")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    if report.skipped and "QUORUM_TEST" in str(report.longrepr) and not item.get_closest_marker("slow"):
        report.outcome, report.longrepr = "failed", "Mark this test slow: CI has its data only in the slow tier."
    return _failed_if_skipped(report)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report():
    return _failed_if_skipped((yield))


def _failed_if_skipped(report):
    is_skip = report.skipped and isinstance(report.longrepr, tuple)
    if is_skip and os.environ.get("CI") and not ACCEPTED_SKIPS.search(reason := report.longrepr[2]):
        report.outcome, report.longrepr = "failed", f"{reason}. CI accepts only the reasons in tests/conditions.py."
    return report


@pytest.fixture
def cpu_with_bf16(monkeypatch):
    """Without this, a training that asks for bf16 runs in fp32 on most processors."""
    monkeypatch.setattr("quorum.training.session.cpu_has_bf16", lambda: True)


@pytest.fixture(scope="module")
def private_ray(tmp_path_factory):
    """Ray, kept on this machine. Without a cluster's settings in the home folder, it asks which cloud it runs in."""
    ray, home = pytest.importorskip("ray"), tmp_path_factory.mktemp("home")
    (home / "ray_bootstrap_config.yaml").write_text("provider: {type: local}\n")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HOME", str(home))
        patch.setenv("RAY_ADDRESS", "local")  # not a cluster that happens to be running
        yield ray
        ray.shutdown()


@pytest.fixture(scope="module", autouse=True)
def fork_server_for_training() -> Iterator[None]:
    """Let go of a fork server that has not imported PyTorch, so that the next module starts a new one.

    A process has only one. Ranks that are forked from it would each import PyTorch, which is four times slower.
    """
    yield
    server = forkserver._forkserver
    if server._forkserver_pid is not None and server._preload_modules != list(PRELOAD):
        os.close(server._forkserver_alive_fd)
        server._forkserver_pid = server._forkserver_alive_fd = server._forkserver_address = None
