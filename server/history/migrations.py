"""Creates and updates the tables of the history.

Each step is a few statements that work in SQLite and PostgreSQL, so the history needs no migration tool. Alembic would
add a folder of templates and Python files that run from a configured path.
"""

from collections.abc import Sequence

import sqlalchemy as sql
from sqlalchemy import Connection, Engine, text

from quorum.errors import InputError

Step = tuple[str, ...]

MIGRATIONS: tuple[Step, ...] = (
    (
        "CREATE TABLE solves (id VARCHAR(32) NOT NULL PRIMARY KEY, owner VARCHAR(64) NOT NULL, "
        "created_us BIGINT NOT NULL, question TEXT NOT NULL, answer TEXT, "
        "strategy VARCHAR(32) NOT NULL, confidence DOUBLE PRECISION, "
        "num_samples INTEGER NOT NULL, record TEXT NOT NULL)",
        "CREATE INDEX solves_by_owner ON solves (owner, created_us, id)",
        "CREATE INDEX solves_by_age ON solves (created_us, id)",
    ),
    ("ALTER TABLE solves ADD COLUMN generator TEXT",),  # NULL in earlier rows, whose `record` has it
    ("ALTER TABLE solves ADD COLUMN doubts TEXT",),  # NULL in earlier rows, whose doubts are found when they are read
)

METADATA = sql.MetaData()  # of all tables
SCHEMA_VERSION = sql.Table("schema_version", METADATA, sql.Column("version", sql.Integer, primary_key=True))
_WAIT_S = 60  # for another server's migration
_LOCK = 7_236_835_001  # an arbitrary advisory lock that no other program should use


def migrate(engine: Engine, migrations: Sequence[Step] = MIGRATIONS) -> int:
    """Apply all missing steps in one transaction. Servers that start at the same time wait for each other.

    Returns:
        The previous version; 0 for an empty database.

    Raises:
        InputError: a newer version of Quorum created the database.
    """
    with engine.begin() as connection:
        if engine.dialect.name == "postgresql":
            connection.execute(text(f"SET LOCAL statement_timeout = '{_WAIT_S}s'"))
            connection.execute(text("SELECT pg_advisory_xact_lock(:lock)"), {"lock": _LOCK})
        version = _version(connection)
        if version > len(migrations):
            raise InputError(
                f"{engine.url.render_as_string()} was created by a newer version of Quorum (history version {version}; "
                f"this one supports {len(migrations)}). Upgrade Quorum or use another database."
            )
        for step in migrations[version:]:
            for statement in step:
                connection.execute(text(statement))
        connection.execute(sql.update(SCHEMA_VERSION).values(version=len(migrations)))
    return version


def _version(connection: Connection) -> int:
    if not sql.inspect(connection).has_table(SCHEMA_VERSION.name):
        SCHEMA_VERSION.create(connection)
        connection.execute(sql.insert(SCHEMA_VERSION).values(version=0))
    version: int = connection.execute(sql.select(SCHEMA_VERSION.c.version)).scalar_one()
    return version
