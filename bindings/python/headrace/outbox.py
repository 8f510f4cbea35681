"""A transactional outbox: events and jobs that commit with your SQLite or PostgreSQL data.

You write rows in your own transaction, and a `Relay` moves the committed rows to a node:

    outbox.create(db)
    with db:
        db.execute("INSERT INTO orders VALUES (17)")
        outbox.publish(db, "order.paid", {"order": 17})

    relay = node.relay("sqlite:orders.db")

`connection` is a connection of sqlite3, psycopg, psycopg2 or Django, or SQLAlchemy's `Session` or
`Connection`. The async functions take SQLAlchemy's `AsyncSession` or `AsyncConnection`, or an async
connection of psycopg, asyncpg or aiosqlite. No function here commits. See
docs/guides/database-outbox.md.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Literal

from . import _headrace
from ._headrace import Error, Invalid, JobInfo, Node, NotFound
from ._relay import TABLE, Relay
from ._sql import steps
from ._sql.connections import run, run_async
from ._sql.row import Row, make_row
from ._sql.workflow_row import make_workflow_row
from ._types import JobOptions, JobState, Level, Params, Payload, Seconds
from ._workflow_spec import WorkflowSpec

if TYPE_CHECKING:
    from typing_extensions import Unpack

__all__ = [
    "TABLE",
    "JobStatus",
    "Relay",
    "aadd",
    "aadd_workflow",
    "acreate",
    "add",
    "add_workflow",
    "afirst_time",
    "alookup",
    "apublish",
    "apurge",
    "create",
    "first_time",
    "lookup",
    "publish",
    "purge",
    "schema",
]

_KEEP_IDS = 60 * 86_400
_native: Any = _headrace


@dataclass(frozen=True)
class JobStatus:
    """The status of a job, as `lookup()` found it."""

    id: str
    state: Literal["PENDING", "DEAD", "DUPLICATE"] | JobState
    """The job's state, or the row's: `"PENDING"`, `"DEAD"` (cannot be relayed) or `"DUPLICATE"`."""
    error: str | None = None
    """The reason that the row is `DEAD`, or the job's last error."""
    duplicate_of: str | None = None
    """The ID of the job that held the `unique` key."""
    job: JobInfo | None = None
    """The job, or the job that held the `unique` key, while its owner node retains it."""


def schema(dialect: str, *, table: str = TABLE, notify: bool = False) -> list[str]:
    """Returns the SQL statements that create the tables, for `"sqlite"` or `"postgresql"`."""
    return list(_native._schema(_native._is_sqlite(dialect), table, notify))


def create(connection: Any, *, table: str = TABLE, notify: bool = False) -> None:
    """Creates the tables, unless they exist.

    `notify` adds PostgreSQL's `NOTIFY` trigger. It lowers the latency, but it makes commits wait
    for each other and forbids `PREPARE TRANSACTION`.
    """
    run(connection, partial(steps.create, table, notify))


def publish(
    connection: Any,
    topic: str,
    params: Params | None = None,
    payload: Payload = b"",
    *,
    headers: dict[str, str] | None = None,
    retain: bool = False,
    require: int | None = None,
    id: str | None = None,
    table: str = TABLE,
    level: Level = "disk",
    durable: bool = True,
    local: bool = False,
) -> str:
    """Publishes a durable event if the connection's transaction commits, and returns its ID.

    The options are those of `Node.publish()`, but the event must be durable and cannot be `local`.
    If no durable registration matches, the relay's node keeps the event, unless `require` is given.
    """
    row = _event(topic, params, payload, headers, retain, require, id, level, durable, local)
    return run(connection, partial(steps.insert, table, row))


def add(
    connection: Any,
    topic: str,
    params: Params | None = None,
    payload: Payload = b"",
    *,
    table: str = TABLE,
    **options: Unpack[JobOptions],
) -> str:
    """Adds a job if the connection's transaction commits, and returns its ID.

    The options are `JobOptions`, except `level="memory"`. Durations count from when the row is
    relayed.
    """
    row = make_row("job", topic, params, payload, options)
    return run(connection, partial(steps.insert, table, row))


def add_workflow(connection: Any, workflow: WorkflowSpec, *, table: str = TABLE) -> str:
    """Adds a workflow if the connection's transaction commits, and returns the ID of its root.

    The whole workflow is one row.
    """
    return run(connection, partial(steps.insert, table, make_workflow_row(workflow)))


def first_time(connection: Any, id: str, consumer: str = "", *, table: str = TABLE) -> bool:
    """Records an event or job ID, and returns `False` if `consumer` has recorded it before.

    To make a handler idempotent, call this in the same transaction as the handler's own changes. It
    raises `Invalid` in autocommit mode if no transaction is open.
    """
    return run(connection, partial(steps.first_time, table, id, consumer))


def purge(connection: Any, older_than: Seconds = _KEEP_IDS, *, table: str = TABLE) -> int:
    """Deletes old IDs that `first_time()` recorded, and returns their number.

    `older_than` is 60 days by default.
    """
    return run(connection, partial(steps.purge, table, older_than))


def lookup(
    connection: Any, node: Node, id: str, *, table: str = TABLE, timeout: Seconds = 5.0
) -> JobStatus:
    """Returns the status of a job from `add()`, whether or not its row has been relayed.

    Raises `NotFound` if neither the table nor an owner node has the job.
    """
    return _status(node, id, run(connection, partial(steps.find_job, table, id)), timeout)


async def acreate(connection: Any, *, table: str = TABLE, notify: bool = False) -> None:
    """The async form of `create()`."""
    await run_async(connection, partial(steps.create, table, notify))


async def apublish(
    connection: Any,
    topic: str,
    params: Params | None = None,
    payload: Payload = b"",
    *,
    headers: dict[str, str] | None = None,
    retain: bool = False,
    require: int | None = None,
    id: str | None = None,
    table: str = TABLE,
    level: Level = "disk",
    durable: bool = True,
    local: bool = False,
) -> str:
    """The async form of `publish()`."""
    row = _event(topic, params, payload, headers, retain, require, id, level, durable, local)
    return await run_async(connection, partial(steps.insert, table, row))


async def aadd(
    connection: Any,
    topic: str,
    params: Params | None = None,
    payload: Payload = b"",
    *,
    table: str = TABLE,
    **options: Unpack[JobOptions],
) -> str:
    """The async form of `add()`."""
    row = make_row("job", topic, params, payload, options)
    return await run_async(connection, partial(steps.insert, table, row))


async def aadd_workflow(connection: Any, workflow: WorkflowSpec, *, table: str = TABLE) -> str:
    """The async form of `add_workflow()`."""
    return await run_async(connection, partial(steps.insert, table, make_workflow_row(workflow)))


async def afirst_time(connection: Any, id: str, consumer: str = "", *, table: str = TABLE) -> bool:
    """The async form of `first_time()`."""
    return await run_async(connection, partial(steps.first_time, table, id, consumer))


async def apurge(connection: Any, older_than: Seconds = _KEEP_IDS, *, table: str = TABLE) -> int:
    """The async form of `purge()`."""
    return await run_async(connection, partial(steps.purge, table, older_than))


async def alookup(
    connection: Any, node: Node, id: str, *, table: str = TABLE, timeout: Seconds = 5.0
) -> JobStatus:
    """The async form of `lookup()`."""
    import asyncio  # noqa: PLC0415 - it would double the time that this module takes to import

    row = await run_async(connection, partial(steps.find_job, table, id))
    return await asyncio.to_thread(_status, node, id, row, timeout)


def _event(
    topic: str,
    params: Params | None,
    payload: Payload,
    headers: dict[str, str] | None,
    retain: bool,
    require: int | None,
    id: str | None,
    level: Level,
    durable: bool,
    local: bool,
) -> Row:
    if not durable:
        raise Invalid("durable: an outbox holds durable events only. Use node.publish()")
    if local:
        raise Invalid("local: an outbox event cannot be local, because any node may relay its row")
    options = {"headers": headers, "retain": bool(retain) or None, "require": require}
    return make_row("event", topic, params, payload, {**options, "id": id, "level": level})


def _status(node: Node, id: str, row: tuple[Any, str] | None, timeout: Seconds) -> JobStatus:
    id = steps.plain_id(id)
    state, error = row or (None, "")
    if state is None:
        return _status_of(node.jobs.get(id, timeout))
    if state == "PENDING":
        return JobStatus(id, state)
    if state == "DUPLICATE":
        with suppress(NotFound):
            return JobStatus(id, state, duplicate_of=error, job=node.jobs.get(error, timeout))
        return JobStatus(id, state, duplicate_of=error)
    if not steps.says_id_is_taken(error, id):
        with suppress(Error):  # the job may have been added again
            return _status_of(node.jobs.get(id, timeout))
    return JobStatus(id, state, error)


def _status_of(job: JobInfo) -> JobStatus:
    return JobStatus(job.id, job.state, job.error, job=job)
