"""The history on SQLite and on a real PostgreSQL: the same code, tables and answers."""

import asyncio
import os
import shutil
import stat
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import Engine, inspect, text

from quorum.errors import InputError, Unavailable
from quorum.server.history import store as stored
from quorum.server.history.migrations import METADATA, MIGRATIONS, migrate
from quorum.server.history.store import PageCursor, SolveHistory, SolveRecord, connect
from quorum.server.settings import HistorySettings
from tests import postgres_server
from tests.postgres_server import PostgresServer
from tests.processes import HANGS_S, wait_until

BINARIES = postgres_server.find_binaries()
HOSTILE = "NUL \0, half a pair \ud800, 日本 \U0001f9ee '; DROP TABLE solves; -- <b> %s :x \\u0000"


@pytest.fixture(scope="session")
def postgres() -> Iterator[PostgresServer]:
    if BINARIES is None:
        pytest.skip("no PostgreSQL")
    with postgres_server.running(BINARIES) as server:
        yield server


@pytest.fixture(scope="session")
def pooler(postgres: PostgresServer) -> Iterator[str]:
    if shutil.which("pgbouncer", path=f"{os.environ['PATH']}:/usr/sbin") is None:
        pytest.skip("no PgBouncer")
    with postgres_server.pooled(postgres) as url:
        yield url


@pytest.fixture(params=["sqlite", "postgresql", "pgbouncer"])
def url(request: pytest.FixtureRequest, tmp_path: Path) -> str:
    """An empty database."""
    if request.param == "sqlite":
        return f"sqlite:///{tmp_path / 'folder' / 'solves.sqlite'}"
    server: PostgresServer = request.getfixturevalue("postgres")
    found: str = request.getfixturevalue("pooler") if request.param == "pgbouncer" else server.url
    engine = connect(found)
    with engine.begin() as connection:
        for table in ("solves", "schema_version"):
            connection.execute(text(f"DROP TABLE IF EXISTS {table}"))
    engine.dispose()
    return found


@pytest.fixture
def engine(url: str) -> Iterator[Engine]:
    engine = connect(url)
    migrate(engine)
    yield engine
    engine.dispose()


def solve(question: str = "1 + 1?", answer: str | None = "2", **fields: Any) -> SolveRecord:
    result: dict[str, Any] = {
        "answer": answer,
        "strategy": "w.rr",
        "confidence": 0.5,
        "usage": {"num_samples": 8},
        "models": {"generator": "embedded", "evaluator": None},
        "clusters": [],
    }
    return SolveRecord(question=question, settings={"n": 8, "seed": None}, result=result, **fields)


def add_solve(engine: Engine, solve: SolveRecord) -> None:
    stored._insert(engine, [stored._as_row(solve)])


def questions(page: tuple[list[dict[str, Any]], PageCursor | None]) -> list[str]:
    return [solve["question"] for solve in page[0]]


def run(url: str, work: Callable[[SolveHistory], Any], **settings: Any) -> Any:
    history = SolveHistory.open(HistorySettings(url=url, **settings))
    try:
        return asyncio.run(work(history))
    finally:
        history.close()


# migrations


def test_migrations_create_the_tables_that_the_code_uses(engine: Engine) -> None:
    for table in METADATA.sorted_tables:
        columns = {column["name"]: column["nullable"] for column in inspect(engine).get_columns(table.name)}
        assert columns == {column.name: column.nullable for column in table.columns}


def test_applies_only_missing_migrations(url: str) -> None:
    engine = connect(url)
    assert migrate(engine) == 0
    add_solve(engine, solve("kept", id="a"))
    later = (*MIGRATIONS, ("ALTER TABLE solves ADD COLUMN note TEXT", "UPDATE solves SET note = 'old'"))
    assert migrate(engine, later) == len(MIGRATIONS)
    assert migrate(engine, later) == len(later)
    with engine.begin() as connection:
        assert connection.execute(text("SELECT question, note FROM solves")).all() == [("kept", "old")]
    engine.dispose()


def test_a_failed_migration_changes_nothing(url: str) -> None:
    engine = connect(url)
    broken = (*MIGRATIONS, ("ALTER TABLE solves ADD COLUMN note TEXT", "no statement"))
    with pytest.raises(Exception, match="no"):
        migrate(engine, broken)
    assert inspect(engine).get_table_names() == []
    assert migrate(engine) == 0
    engine.dispose()


def test_refuses_a_database_of_a_newer_version(url: str) -> None:
    engine = connect(url)
    migrate(engine, (*MIGRATIONS, ("CREATE INDEX more ON solves (answer)",)))
    engine.dispose()
    with pytest.raises(InputError, match="created by a newer version of Quorum"):
        SolveHistory.open(HistorySettings(url=url))


def test_servers_can_migrate_at_the_same_time(url: str) -> None:
    engines = [connect(url) for _ in range(4)]
    with ThreadPoolExecutor(4) as threads:
        versions = sorted(threads.map(migrate, engines))
    assert versions == [0, *[len(MIGRATIONS)] * 3]
    for engine in engines:
        engine.dispose()


# reading and writing


def test_reads_back_what_was_written(engine: Engine) -> None:
    written = solve(HOSTILE, HOSTILE, candidates=[{"sample": 0, "generation": HOSTILE, "score": None}])
    add_solve(engine, written)
    assert stored.find_solve(engine, written.id, owner="") == written
    (listed,), _ = stored.list_solves(engine, owner="", limit=5)
    shown = HOSTILE.replace("\0", "\ufffd").replace("\ud800", "\ufffd")
    assert listed == {
        "id": written.id, "created": written.created_us / 1e6, "question": shown, "answer": shown, "strategy": "w.rr",
        "confidence": 0.5, "num_samples": 8, "generator": "embedded", "doubts": [],
    }  # fmt: skip


@pytest.mark.parametrize("word", ["", "nothing", "\0", "\ud800", "' OR 1 = 1; --", "x" * 5_000])
def test_an_invalid_id_finds_nothing(engine: Engine, word: str) -> None:
    add_solve(engine, solve())
    assert stored.find_solve(engine, word, owner="") is None


def test_a_missing_answer_is_none(engine: Engine) -> None:
    add_solve(engine, solve(answer=None))
    (listed,), _ = stored.list_solves(engine, owner="", limit=5)
    assert listed["answer"] is None


def test_owners_see_only_their_own_solves(engine: Engine) -> None:
    for owner in ("ann", "bob"):
        add_solve(engine, solve(f"of {owner}", id=owner, owner=owner))
    assert questions(stored.list_solves(engine, owner="ann", limit=5)) == ["of ann"]
    assert stored.find_solve(engine, "bob", owner="ann") is None
    assert stored.find_solve(engine, "bob", owner="bob") is not None
    assert stored.list_solves(engine, owner="", limit=5) == ([], None)


def test_owners_delete_only_their_own_solves(engine: Engine) -> None:
    add_solve(engine, solve(id="a", owner="ann"))
    asked = [("a", "bob"), ("a", ""), ("\0", "ann"), ("a", "ann"), ("a", "ann")]
    assert [stored.delete_solve(engine, id, owner=owner) for id, owner in asked] == [False, False, False, True, False]


def test_pages_list_everything_once_during_writes(engine: Engine) -> None:
    """Ten solves, four of them of the same microsecond; a new one comes after each page."""
    times = [1, 2, 3, 3, 3, 3, 4, 5, 6, 7]
    for i, created_us in enumerate(times):
        add_solve(engine, solve(str(i), created_us=created_us))
    seen: list[dict[str, Any]] = []
    cursor: PageCursor | None = None
    for _ in range(10):
        page, cursor = stored.list_solves(engine, owner="", limit=3, before=cursor)
        seen += page
        add_solve(engine, solve("new"))
        if cursor is None:
            break
        cursor = PageCursor.parse(str(cursor))
    assert [round(1e6 * listed["created"]) for listed in seen] == times[::-1]
    assert {listed["question"] for listed in seen} == set(map(str, range(10)))


def test_the_last_page_has_no_cursor(engine: Engine) -> None:
    for i in range(3):
        add_solve(engine, solve(created_us=i))
    assert stored.list_solves(engine, owner="", limit=3)[1] is None
    assert stored.list_solves(engine, owner="", limit=2)[1] is not None


@pytest.mark.slow
def test_pages_use_an_index(engine: Engine) -> None:
    """Neither a sort nor a scan of the table, however far back the page is."""
    for i in range(200):
        add_solve(engine, solve(created_us=i))
    statement = (
        "SELECT id FROM solves WHERE owner = '' AND (created_us, id) < (90, 'x') "
        "ORDER BY created_us DESC, id DESC LIMIT 3"
    )
    explain = "EXPLAIN QUERY PLAN " if engine.dialect.name == "sqlite" else "EXPLAIN "
    with engine.begin() as connection:
        if engine.dialect.name == "postgresql":  # for so few rows it would rather scan and sort
            connection.execute(text("SET LOCAL enable_seqscan = off"))
            connection.execute(text("SET LOCAL enable_bitmapscan = off"))
            connection.execute(text("SET LOCAL enable_sort = off"))
        plan = " ".join(str(tuple(row)) for row in connection.execute(text(explain + statement)))
    assert "solves_by_" in plan  # by owner, or by age where most of it is one owner's
    assert "sort" not in plan.lower()
    assert "b-tree" not in plan.lower()


@pytest.mark.parametrize(
    "word", ["", "1", "1.", ".a", "x.a", "1.a b", "1.a\n", "f" * 15 + ".a", "1.'; --", "1." + "a" * 33]
)
def test_invalid_cursors(word: str) -> None:
    assert PageCursor.parse(word) is None


# retention


def test_deletes_the_oldest_beyond_a_number(engine: Engine) -> None:
    for i in range(6):
        add_solve(engine, solve(str(i), created_us=i, owner=str(i % 2)))
    assert stored.purge(engine, now_us=10, max_age_days=None, max_solves=4) == 2
    assert stored.purge(engine, now_us=10, max_age_days=None, max_solves=4) == 0
    assert questions(stored.list_solves(engine, owner="0", limit=9)) == ["4", "2"]
    assert questions(stored.list_solves(engine, owner="1", limit=9)) == ["5", "3"]


def test_deletes_solves_beyond_an_age(engine: Engine) -> None:
    day_us = 24 * 3600 * 1_000_000
    for i in range(4):
        add_solve(engine, solve(str(i), created_us=i * day_us))
    assert stored.purge(engine, now_us=4 * day_us, max_age_days=2, max_solves=None) == 2
    assert questions(stored.list_solves(engine, owner="", limit=9)) == ["3", "2"]


def test_deletes_nothing_without_limits(engine: Engine) -> None:
    add_solve(engine, solve(created_us=0))
    assert stored.purge(engine, now_us=2**60, max_age_days=None, max_solves=None) == 0


# in the background


def test_a_recorded_solve_is_found_at_once(url: str) -> None:
    async def work(history: SolveHistory) -> None:
        for i in range(20):
            one = solve(str(i))
            assert history.record(one)
            found = await history.find(one.id)
            assert found is not None
            assert found.as_dict() == one.as_dict()
        assert questions(await history.page(limit=2)) == ["19", "18"]

    run(url, work)
    assert run(url, lambda history: history.page(limit=1))[0][0]["question"] == "19"


def test_limits_hold_after_each_write(url: str) -> None:
    async def work(history: SolveHistory) -> list[str]:
        for i in range(7):
            history.record(solve(str(i)))
        return questions(await history.page())

    assert run(url, work, max_solves=3) == ["6", "5", "4"]


def test_closing_writes_the_queue(url: str) -> None:
    history = SolveHistory.open(HistorySettings(url=url))
    for i in range(20):
        history.record(solve(str(i)))
    history.close()
    assert not history.record(solve("too late"))
    assert len(run(url, lambda history: history.page(limit=50))[0]) == 20


def test_a_burst_waits_for_a_locked_database_and_can_be_read_meanwhile(tmp_path: Path) -> None:
    url, burst = f"sqlite:///{tmp_path / 'solves.sqlite'}", [solve(str(i), candidates=[]) for i in range(500)]
    other = connect(url)

    async def work(history: SolveHistory) -> None:
        with other.begin():
            assert all(history.record(one) for one in burst)
            assert [await history.find(one.id) for one in burst] == burst

    run(url, work)
    assert len(stored.list_solves(other, owner="", limit=1000)[0]) == 500
    other.dispose()


def test_solves_are_written_once_the_database_works_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stored, "UPKEEP_S", 0.01)
    monkeypatch.setattr(stored, "MAX_UNWRITTEN_BYTES", 10_000)
    url = f"sqlite:///{tmp_path / 'solves.sqlite'}"
    other, kept = connect(url), solve("x" * 10_000, candidates=[])

    async def work(history: SolveHistory) -> None:
        with other.begin() as connection:
            connection.execute(text("ALTER TABLE solves RENAME TO away"))
        assert [history.record(kept), history.record(solve("one too many"))] == [True, False]
        with pytest.raises(Unavailable):
            await history.page()
        with other.begin() as connection:
            connection.execute(text("ALTER TABLE away RENAME TO solves"))
        wait_until(lambda: stored.find_solve(other, kept.id, owner="") == kept)

    run(url, work)
    other.dispose()


def test_a_solve_that_is_recorded_again_is_stored_once(url: str) -> None:
    async def work(history: SolveHistory) -> list[str]:
        for _ in range(2):
            assert history.record(solve(id="a"))
            assert history.record(solve(id="a"))
            listed = questions(await history.page())
        return listed

    assert run(url, work) == ["1 + 1?"]


def test_a_slow_database_does_not_block_the_event_loop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    limit = "quorum.server.history.store.READ_TIMEOUT_S"

    async def work(history: SolveHistory) -> None:
        other = connect(f"sqlite:///{tmp_path / 'solves.sqlite'}")
        held = other.connect()
        held.begin()
        history.record(solve())
        monkeypatch.setattr(limit, HANGS_S)
        read = asyncio.ensure_future(history.page())
        for _ in range(3):
            await asyncio.sleep(0.005)
        assert not read.done()
        monkeypatch.setattr(limit, 0.1)
        with pytest.raises(Unavailable, match="within"):
            await history.page()
        held.close()
        other.dispose()
        await asyncio.gather(read, return_exceptions=True)

    run(f"sqlite:///{tmp_path / 'solves.sqlite'}", work)


@pytest.mark.slow
def test_recovers_after_the_database_restarts(postgres: PostgresServer) -> None:
    async def work(history: SolveHistory) -> None:
        history.record(solve("before"))
        await history.page()
        postgres.stop()
        try:
            assert history.record(solve("meanwhile"))
            with pytest.raises(Unavailable):
                await history.page()
        finally:
            postgres.start()
        history.record(solve("after"))
        assert questions(await history.page(limit=3)) == ["after", "meanwhile", "before"]

    run(postgres.url, work)


# connecting


def test_the_sqlite_file_is_private(tmp_path: Path) -> None:
    path = tmp_path / "new" / "solves.sqlite"
    engine = connect(f"sqlite:///{path}")
    with engine.begin() as connection:
        assert connection.execute(text("PRAGMA journal_mode")).scalar_one() == "wal"
    engine.dispose()
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert stat.S_IMODE(path.parent.stat().st_mode) == 0o700


@pytest.mark.parametrize(
    "url",
    [
        "",
        "nothing",
        "sqlite://",
        "sqlite:///:memory:",
        "mysql://root:hush@host/db",
        "http://host/",
        "sqlite:////proc/no/file",
    ],
)
def test_invalid_urls(url: str) -> None:
    with pytest.raises(InputError, match=r"history\.url") as raised:
        connect(url)
    assert "hush" not in str(raised.value)


def test_errors_hide_the_password() -> None:
    with pytest.raises(InputError, match=r"database postgresql\+psycopg://ann:\*\*\*@127.0.0.1:1/x") as raised:
        SolveHistory.open(HistorySettings(url="postgresql://ann:hush@127.0.0.1:1/x"))
    assert "hush" not in str(raised.value)


def test_refuses_a_file_that_is_no_database(tmp_path: Path) -> None:
    path = tmp_path / "notes.txt"
    path.write_text("not a database, but long enough to look at " * 40)
    with pytest.raises(InputError, match="not a database"):
        SolveHistory.open(HistorySettings(url=f"sqlite:///{path}"))
    assert path.read_text().startswith("not a database")


def test_the_default_file_is_in_the_users_state_folder(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", "/somewhere")
    assert HistorySettings().url == "sqlite:////somewhere/quorum/solves.sqlite"
    monkeypatch.delenv("XDG_STATE_HOME")
    monkeypatch.setitem(os.environ, "HOME", "/home/ann")
    assert HistorySettings().url == "sqlite:////home/ann/.local/state/quorum/solves.sqlite"
