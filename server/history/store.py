"""The history of solved questions, in SQLite or PostgreSQL."""

import asyncio
import json
import logging
import os
import re
import secrets
import sqlite3
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import sqlalchemy as sql
from sqlalchemy import URL, Connection, Engine, event
from sqlalchemy.dialects import postgresql, sqlite
from sqlalchemy.exc import ArgumentError, NoSuchModuleError, SQLAlchemyError

from quorum.errors import InputError, Unavailable
from quorum.installation import install_command
from quorum.server.doubts import doubts
from quorum.server.history.migrations import METADATA, migrate
from quorum.server.settings import HistorySettings

MAX_READS = 64  # that wait; further ones are refused
MAX_UNWRITTEN_BYTES = 128 * 2**20  # of solves that wait for a database that is down
UPKEEP_S = 1.0  # between two purges under load, and between two attempts to write
IDLE_PURGE_S = 600.0
READ_TIMEOUT_S = 5.0
TIMEOUT_S = 5  # for a connection, a lock and a statement

ID = re.compile(r"[A-Za-z0-9_-]{1,32}")
CURSOR = re.compile(r"^([0-9a-f]{1,14})\.([A-Za-z0-9_-]{1,32})$")
_DRIVERS = {"sqlite": "sqlite", "postgresql": "postgresql+psycopg", "postgres": "postgresql+psycopg"}
_UNSTORABLE = re.compile("[\0\ud800-\udfff]")
_LOG = logging.getLogger("quorum.history")


def now_us() -> int:
    """Microseconds since 1970, UTC."""
    return time.time_ns() // 1000


def new_id() -> str:
    """The ID of a solve, which is as hard to guess as an API key."""
    return secrets.token_urlsafe(16)


@dataclass(frozen=True, slots=True, kw_only=True)
class SolveRecord:
    """A question with its answer and all candidates.

    Attributes:
        owner: name of the API key that asked, "" without keys. Other keys do not see the solve.
        created_us: microseconds since 1970, UTC.
        settings: what determined the answer: n, strategy, k, temperature, seed and so on.
        result: the answer as JSON values, without its candidates.
        candidates: the samples as JSON values, with text, answer and score.
    """

    id: str = field(default_factory=new_id)
    owner: str = ""
    created_us: int = field(default_factory=now_us)
    question: str
    settings: Mapping[str, Any]
    result: Mapping[str, Any]
    candidates: Sequence[Mapping[str, Any]] = ()

    def as_dict(self) -> dict[str, Any]:
        """JSON values, without the owner."""
        return {
            "id": self.id,
            "created": self.created_us / 1e6,
            "question": self.question,
            "settings": self.settings,
            "result": self.result,
            "candidates": list(self.candidates),
        }


class PageCursor(NamedTuple):
    """The last solve of a page. The next page starts with the next older solve."""

    created_us: int
    id: str

    def __str__(self) -> str:
        return f"{self.created_us:x}.{self.id}"

    @classmethod
    def parse(cls, text: str) -> "PageCursor | None":
        """The cursor that `str` wrote; None for any other text."""
        found = CURSOR.fullmatch(text)
        return None if found is None else cls(int(found[1], 16), found[2])


class SolveHistory:
    """Stores solves without delaying any request.

    One thread uses the database, and writes all solves that wait in one transaction. If the database fails, they stay
    in memory, where `find` sees them, until it works again. Other reads then raise Unavailable.
    """

    def __init__(self, engine: Engine, settings: HistorySettings) -> None:
        self._engine = engine
        self._settings = settings
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="history")
        self._upkeep = threading.Thread(target=self._keep_up, name="history upkeep", daemon=True)
        self._closed = threading.Event()
        self._room = threading.BoundedSemaphore(MAX_READS)
        self._lock = threading.Lock()  # for the next two
        self._unwritten: dict[str, dict[str, Any]] = {}  # rows by their ID
        self._unwritten_bytes = 0
        self._is_failing = False
        self._purge_at = 0.0  # by `time.monotonic`

    @classmethod
    def open(cls, settings: HistorySettings) -> "SolveHistory":
        """Connect, create or update the tables, and delete solves that are too old. Blocks.

        Raises:
            InputError: the database cannot be used.
        """
        engine = connect(settings.url)
        history = cls(engine, settings)
        try:
            migrate(engine)
            history._purge()
            history._upkeep.start()
        except InputError:
            history.close()
            raise
        except SQLAlchemyError as error:
            history.close()
            reason = " ".join(str(getattr(error, "orig", None) or error).split())[:300]
            raise InputError(
                f"history: cannot use the database {engine.url.render_as_string()}: {reason}. Start it, correct "
                "`history.url`, or set `history.enabled` to false."
            ) from error
        return history

    def record(self, solve: SolveRecord) -> bool:
        """Queue a solve for writing. If its ID is stored already, that entry becomes the newest. Never blocks.

        Returns:
            Whether `find` will have it. False if the database has failed for so long that too many solves wait.
        """
        row = _as_row(solve)
        with self._lock:
            if solve.id in self._unwritten:
                return True
            if self._closed.is_set() or self._unwritten_bytes > MAX_UNWRITTEN_BYTES:
                _LOG.error("solve not stored")
                return False
            if not self._unwritten:
                self._thread.submit(self._try, self._write)
            self._unwritten[solve.id] = row
            self._unwritten_bytes += len(row["record"])
        return True

    async def find(self, solve_id: str, *, owner: str = "") -> SolveRecord | None:
        """One solve of an owner; None if there is none.

        Raises:
            Unavailable: the database failed or did not respond in time.
        """
        row = self._unwritten.get(solve_id)
        if row is not None and row["owner"] == owner:
            return _from_row(row)
        return await self._ask(lambda: find_solve(self._engine, solve_id, owner=owner))

    async def page(
        self, *, owner: str = "", limit: int = 20, before: PageCursor | None = None
    ) -> tuple[list[dict[str, Any]], PageCursor | None]:
        """A page of an owner's solves, newest first, and the cursor of the next page. Raises Unavailable."""

        def read() -> tuple[list[dict[str, Any]], PageCursor | None]:
            self._try(self._catch_up)
            return list_solves(self._engine, owner=owner, limit=limit, before=before)

        return await self._ask(read)

    async def delete(self, solve_id: str, *, owner: str = "") -> bool:
        """Delete one solve of an owner. Returns False if there is none. Raises Unavailable."""

        def delete() -> bool:
            self._write()
            return delete_solve(self._engine, solve_id, owner=owner)

        return await self._ask(delete)

    def close(self) -> None:
        """Write the solves that wait, and disconnect. Blocks."""
        with self._lock:
            self._closed.set()
        if self._upkeep.is_alive():
            self._upkeep.join()
        self._thread.shutdown(wait=True)
        if self._unwritten:
            self._try(self._write)
        if self._unwritten:
            _LOG.error("solves not stored", extra={"fields": {"num_solves": len(self._unwritten)}})
        self._engine.dispose()

    def _keep_up(self) -> None:
        while not self._closed.wait(UPKEEP_S):
            self._thread.submit(self._try, self._catch_up).result()

    def _try(self, work: Callable[[], None]) -> None:
        """Log the first of several failures in a row. The upkeep tries again."""
        try:
            work()
        except SQLAlchemyError as error:
            if not self._is_failing:
                _LOG.error("history write failed", extra={"fields": {"error": type(error).__name__}})
            self._is_failing = True
        else:
            self._is_failing = False

    def _catch_up(self) -> None:
        self._write()
        if time.monotonic() >= self._purge_at:
            self._purge()

    def _write(self) -> None:
        with self._lock:
            rows = list(self._unwritten.values())
        if not rows:
            return
        _insert(self._engine, rows)
        self._purge_at = 0.0
        with self._lock:
            for row in rows:
                del self._unwritten[row["id"]]
                self._unwritten_bytes -= len(row["record"])
            if self._unwritten and not self._closed.is_set():  # they have arrived meanwhile
                self._thread.submit(self._try, self._write)

    def _purge(self) -> None:
        """Walks through `max_solves` entries of an index, which is too slow to do for each solve."""
        settings = self._settings
        purge(self._engine, now_us=now_us(), max_age_days=settings.max_age_days, max_solves=settings.max_solves)
        self._purge_at = time.monotonic() + IDLE_PURGE_S

    async def _ask[T](self, work: Callable[[], T]) -> T:
        if self._closed.is_set() or not self._room.acquire(blocking=False):
            raise Unavailable("The history is busy.")
        future = self._thread.submit(work)
        future.add_done_callback(lambda _: self._room.release())
        try:
            return await asyncio.wait_for(asyncio.wrap_future(future), READ_TIMEOUT_S)
        except TimeoutError as error:
            raise Unavailable(f"The history did not respond within {READ_TIMEOUT_S:g} seconds.") from error
        except SQLAlchemyError as error:
            _LOG.error("history request failed", extra={"fields": {"error": type(error).__name__}})
            raise Unavailable("The history cannot be used right now.") from error


# The columns are for manual SQL queries. `record` holds the whole solve as ASCII JSON, because PostgreSQL refuses NUL
# and lone surrogates in text, and generated text may contain both.
SOLVES = sql.Table(
    "solves",
    METADATA,
    sql.Column("id", sql.String(32), primary_key=True),
    sql.Column("owner", sql.String(64), nullable=False),
    sql.Column("created_us", sql.BigInteger, nullable=False),
    sql.Column("question", sql.Text, nullable=False),
    sql.Column("answer", sql.Text),
    sql.Column("strategy", sql.String(32), nullable=False),
    sql.Column("confidence", sql.Double),
    sql.Column("num_samples", sql.Integer, nullable=False),
    sql.Column("generator", sql.Text),
    sql.Column("doubts", sql.Text),  # a JSON list
    sql.Column("record", sql.Text, nullable=False),
)
_NEWEST_FIRST = SOLVES.c.created_us.desc(), SOLVES.c.id.desc()
_LISTED = ("id", "question", "answer", "strategy", "confidence", "num_samples", "generator")
_DAY_US = 86_400_000_000


def _as_row(solve: SolveRecord) -> dict[str, Any]:
    result = solve.result
    parts = {"question": solve.question, "settings": solve.settings, "result": result, "candidates": solve.candidates}
    return {
        "id": solve.id,
        "owner": solve.owner,
        "created_us": solve.created_us,
        "question": _storable(solve.question),
        "answer": None if result["answer"] is None else _storable(result["answer"]),
        "strategy": result["strategy"][:32],
        "confidence": result["confidence"],
        "num_samples": result["usage"]["num_samples"],
        "generator": _storable(result["models"]["generator"]),
        "doubts": json.dumps(result.get("doubts", [])),
        "record": json.dumps(parts),
    }


def _from_row(row: Mapping[str, Any]) -> SolveRecord:
    parts = json.loads(row["record"])
    if row["doubts"] is None:
        parts["result"]["doubts"] = _doubts_of(row)
    return SolveRecord(id=row["id"], owner=row["owner"], created_us=row["created_us"], **parts)


def _doubts_of(row: Mapping[str, Any]) -> list[str]:
    """Those that were stored, or else those of its record."""
    if row["doubts"] is not None:
        return list(json.loads(row["doubts"]))
    parts = json.loads(row["record"])
    try:
        return doubts(parts["result"], parts["question"])
    except KeyError:  # it was stored before results had all of today's fields
        return []


def _insert(engine: Engine, rows: Sequence[Mapping[str, Any]]) -> None:
    """Add rows. One whose ID is there already only gets the new time."""
    insert = sqlite.insert(SOLVES) if engine.dialect.name == "sqlite" else postgresql.insert(SOLVES)
    renewed = {"created_us": insert.excluded.created_us}
    with engine.begin() as connection:
        connection.execute(insert.on_conflict_do_update(index_elements=["id"], set_=renewed), rows)


def find_solve(engine: Engine, solve_id: str, *, owner: str) -> SolveRecord | None:
    """The solve with this ID; None if there is none or it belongs to another owner."""
    if ID.fullmatch(solve_id) is None:  # PostgreSQL raises an error for a NUL
        return None
    columns = SOLVES.c.id, SOLVES.c.owner, SOLVES.c.created_us, SOLVES.c.doubts, SOLVES.c.record
    with engine.begin() as connection:
        row = connection.execute(sql.select(*columns).where(SOLVES.c.id == solve_id, SOLVES.c.owner == owner)).first()
    return None if row is None else _from_row(row._asdict())


def list_solves(
    engine: Engine, *, owner: str, limit: int, before: PageCursor | None = None
) -> tuple[list[dict[str, Any]], PageCursor | None]:
    """A page of an owner's solves, newest first, and the cursor of the next page; None on the last page.

    Pages are found through the index, so page 100 is as fast as page 1. New solves do not shift the pages.
    """
    columns = (SOLVES.c[name] for name in ("created_us", "doubts", *_LISTED))
    record = sql.case((SOLVES.c.doubts.is_(None), SOLVES.c.record)).label("record")  # it may be large
    query = sql.select(*columns, record).where(SOLVES.c.owner == owner).order_by(*_NEWEST_FIRST).limit(limit + 1)
    if before is not None:
        query = query.where(_older_than(before))
    with engine.begin() as connection:
        rows = [row._asdict() for row in connection.execute(query)]
    page = rows[:limit]
    solves = [
        {"created": row["created_us"] / 1e6, **{name: row[name] for name in _LISTED}, "doubts": _doubts_of(row)}
        for row in page
    ]
    return solves, PageCursor(page[-1]["created_us"], page[-1]["id"]) if len(rows) > limit else None


def purge(engine: Engine, *, now_us: int, max_age_days: float | None, max_solves: int | None) -> int:
    """Delete solves that are too old, and all but the newest `max_solves` of all owners. Return the number deleted."""
    num_deleted = 0
    with engine.begin() as connection:
        if max_age_days is not None:
            oldest_us = now_us - int(max_age_days * _DAY_US)
            num_deleted += connection.execute(sql.delete(SOLVES).where(SOLVES.c.created_us < oldest_us)).rowcount
        if max_solves is not None:
            newest_first = sql.select(SOLVES.c.created_us, SOLVES.c.id).order_by(*_NEWEST_FIRST)
            last_kept = connection.execute(newest_first.offset(max_solves - 1).limit(1)).first()
            if last_kept is not None:
                num_deleted += connection.execute(sql.delete(SOLVES).where(_older_than(last_kept))).rowcount
    return num_deleted


def delete_solve(engine: Engine, solve_id: str, *, owner: str) -> bool:
    """Returns False if there is no solve with this ID, or it belongs to another owner."""
    if ID.fullmatch(solve_id) is None:
        return False
    with engine.begin() as connection:
        deleted = connection.execute(sql.delete(SOLVES).where(SOLVES.c.id == solve_id, SOLVES.c.owner == owner))
    if deleted.rowcount and engine.dialect.name == "sqlite":  # its write-ahead log still has the text
        with closing(engine.raw_connection()) as without_transaction:
            without_transaction.cursor().execute("PRAGMA wal_checkpoint(TRUNCATE)")
    return deleted.rowcount > 0


def _older_than(solve: Sequence[Any]) -> sql.ColumnElement[bool]:
    """Compare creation time and ID, as the index does."""
    return sql.tuple_(SOLVES.c.created_us, SOLVES.c.id) < tuple(solve)


def _storable(text: str) -> str:
    """Replace the characters that databases refuse: NUL and lone surrogates."""
    return _UNSTORABLE.sub("\ufffd", text)


def connect(url: str) -> Engine:
    """An engine for `sqlite:///FILE` or `postgresql://...`. It connects when first used.

    Raises:
        InputError: the URL is invalid, the driver is missing, or the file cannot be created.
    """
    parsed = _parse(url)
    try:
        return _sqlite(parsed) if parsed.drivername == "sqlite" else _postgresql(parsed)
    except (ImportError, NoSuchModuleError) as error:
        raise InputError(
            f"the driver for {parsed.render_as_string()} is not installed. Run: {install_command('postgres')}"
        ) from error


def _parse(url: str) -> URL:
    try:
        parsed = sql.make_url(url)
    except (ArgumentError, ValueError) as error:
        raise InputError("`history.url` is not a database URL. Use for example sqlite:///FILE.") from error
    driver = _DRIVERS.get(parsed.get_backend_name())
    if driver is None or (driver == "sqlite" and parsed.database in (None, "", ":memory:")):
        raise InputError(
            f"`history.url` does not support {parsed.render_as_string()}. Use sqlite:///FILE or "
            "postgresql://USER:PASSWORD@HOST/DATABASE."
        )
    return parsed.set(drivername=driver)


def _postgresql(url: URL) -> Engine:
    # PgBouncer takes no startup options, and may give each transaction another connection, without its statements.
    options = {"connect_timeout": TIMEOUT_S, "prepare_threshold": None}
    engine = sql.create_engine(url, connect_args=options, pool_pre_ping=True, pool_size=1, max_overflow=0)
    event.listen(engine, "begin", _limit_time)
    return engine


def _limit_time(connection: Connection) -> None:
    connection.exec_driver_sql(f"SET LOCAL statement_timeout = '{TIMEOUT_S}s'")


def _sqlite(url: URL) -> Engine:
    _private_file(Path(str(url.database)))
    engine = sql.create_engine(url, connect_args={"timeout": TIMEOUT_S, "check_same_thread": False})
    event.listen(engine, "connect", _prepare)
    event.listen(engine, "begin", _begin)
    return engine


def _private_file(path: Path) -> None:
    """Create the file, and its folder if missing, readable only by their owner, because questions may be private."""
    try:
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        os.close(os.open(path, os.O_CREAT | os.O_RDWR, 0o600))
    except OSError as error:
        raise InputError(f"cannot open the history file {path}: {error.strerror}. Change `history.url`.") from error


def _prepare(connection: sqlite3.Connection, _: Any) -> None:
    connection.isolation_level = None  # otherwise the driver begins transactions itself, but not for CREATE TABLE
    _write_ahead(connection)
    connection.execute("PRAGMA synchronous = NORMAL")
    connection.execute("PRAGMA secure_delete = ON")  # overwrites deleted text


def _write_ahead(connection: sqlite3.Connection) -> None:
    """Turn on write-ahead logging. If another server is doing the same, SQLite reports a lock without waiting."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            connection.execute("PRAGMA journal_mode = WAL")
            return
        except sqlite3.OperationalError as error:
            if "locked" not in str(error) or time.monotonic() > deadline:
                raise
            time.sleep(0.01)


def _begin(connection: Connection) -> None:
    """Take the write lock at once. A transaction that takes it later fails if another one is writing."""
    connection.exec_driver_sql("BEGIN IMMEDIATE")
