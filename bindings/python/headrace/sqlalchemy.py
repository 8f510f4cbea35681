"""The outbox tables for SQLAlchemy's metadata, so that Alembic does not propose to drop them.

    from headrace.sqlalchemy import outbox_tables

    outbox_tables(Base.metadata, "postgresql")

See docs/guides/database-outbox.md.
"""

from __future__ import annotations

from typing import Any

import sqlalchemy as sa
from sqlalchemy.dialects.postgresql.base import ischema_names

from . import outbox
from ._sql.connections import OUTBOX_MARK

__all__ = ["Xid8", "outbox_tables"]


class Xid8(sa.types.UserDefinedType[str]):
    """PostgreSQL's type `xid8`, which SQLAlchemy lacks."""

    cache_ok = True

    def get_col_spec(self, **_: Any) -> str:
        return "xid8"


# Otherwise SQLAlchemy warns each time that Alembic reads the table.
ischema_names.setdefault("xid8", Xid8)


def outbox_tables(
    metadata: sa.MetaData, dialect: str, *, table: str = outbox.TABLE
) -> tuple[sa.Table, sa.Table, sa.Table]:
    """Adds the tables of `outbox.create()` to `metadata`, for `"sqlite"` or `"postgresql"`.

    Returns the outbox table, the table of the relay's lease and the table of `first_time()`.
    """
    outbox.schema(dialect, table=table)  # Checks both arguments.
    is_sqlite = outbox._native._is_sqlite(dialect)
    schema, _, name = table.rpartition(".")
    # The outbox names no schema unless `table` does, whatever the default of the metadata is.
    place: dict[str, Any] = {"schema": schema or sa.schema.BLANK_SCHEMA}
    big = sa.Integer if is_sqlite else sa.BigInteger
    time = sa.Text() if is_sqlite else sa.DateTime(timezone=True)
    now = sa.text("(strftime('%Y-%m-%d %H:%M:%f', 'now'))" if is_sqlite else "now()")

    def column(name: str, type: Any = sa.Text, default: Any = None) -> sa.Column[Any]:
        return sa.Column(name, type, nullable=False, server_default=default)

    first: list[Any]
    if is_sqlite:
        first = [
            sa.Column("seq", sa.Integer, primary_key=True, nullable=True),
            column("state", default="PENDING"),
            column("id", default=sa.text("(lower(hex(randomblob(16))))")),
        ]
    else:
        first = [
            sa.Column("seq", sa.BigInteger, sa.Identity(always=True), nullable=False),
            column("xid", Xid8, sa.text("pg_current_xact_id()")),
            column("state", sa.Text(collation="C"), "PENDING"),
            column(
                "id", default=sa.text("replace((gen_random_uuid())::text, '-'::text, ''::text)")
            ),
        ]
    order = (sa.UniqueConstraint if is_sqlite else sa.PrimaryKeyConstraint)("state", "seq")
    rows = sa.Table(
        name,
        metadata,
        *first,
        column("kind", default="event"),
        column("topic"),
        sa.Column("params", sa.Text),
        sa.Column("options", sa.Text),
        sa.Column("payload", sa.LargeBinary),
        column("created", time, now),
        sa.Column("marked", time),
        sa.Column("error", sa.Text),
        order,
        info={OUTBOX_MARK: True},
        sqlite_autoincrement=is_sqlite,
        **place,
    )
    order.name = None  # The naming convention of the metadata has not named the real constraint.
    lease = sa.Table(
        f"{name}_lease",
        metadata,
        sa.Column("one", sa.Integer, primary_key=True, autoincrement=False, nullable=is_sqlite),
        column("holder"),
        column("beat", big),
        column("millis", big),
        **place,
    )
    processed = sa.Table(
        f"{name}_processed",
        metadata,
        column("id"),
        column("consumer", default=sa.text("''") if is_sqlite else ""),
        column("at", time, now),
        sa.PrimaryKeyConstraint("id", "consumer"),
        sqlite_with_rowid=False,
        **place,
    )
    return rows, lease, processed
