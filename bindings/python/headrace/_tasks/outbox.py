"""Jobs of tasks that commit with a database transaction, through the outbox table."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import datetime, timezone
from functools import partial
from typing import Any

from .._headrace import Error, Invalid, JobFailed, NotFound, Timeout, Unreachable, _to_seconds
from .._reports import WorkflowCounts
from .._sql import steps
from .._sql.connections import _is_async, run, run_async
from .._sql.fixed_times import with_fixed_times
from .._sql.row import Row, make_row
from .._sql.workflow_row import make_workflow_row
from .._task_info import TaskInfo
from .._types import Params, Seconds
from .._workflow_spec import WorkflowSpec
from .jobs import ClientSource, JobRef, StoredJob
from .routes import Call, Options, Route

RowState = tuple[str, str] | None
"""The state and the error of a job's row, or None if the table has no such row."""

_FIRST_PAUSE = 0.005
_LONGEST_PAUSE = 0.2
_LOOKUP_TIMEOUT = 5.0
_WARN_AFTER = 10.0
_RELAY_ADVICE = "commit the transaction, and run a relay such as `headrace worker --database URL`"


def check_db(db: object, is_async: bool, method: str) -> None:
    """Raises Invalid unless `db` suits a call of `method`, or of its async form."""
    if _is_async(db) and not is_async:
        raise Invalid(f"db: {type(db).__name__} is async; use `await a{method}()` with it")
    if is_async and not _is_async(db):
        raise Invalid(
            f"db: {type(db).__name__} is not async and would block the loop; call {method}() "
            "without the `a`, or pass an async session or connection"
        )


def job_row(topic: str, params: Params, options: Options) -> Row:
    return make_row("job", topic, params, options.get("payload", b""), {**options, "payload": None})


# A task's durations count from the enqueue, so its rows have times. A relay refuses the times of a
# job whose deadline precedes its start, although an add accepts the same job with a duration. Such
# a row keeps its durations.


def timed_job_row(topic: str, params: Params, options: Options, now: datetime) -> Row:
    row = job_row(topic, params, options)  # Some rules apply only to durations.
    if (fixed := with_fixed_times(options, now)) is not options:
        with suppress(Invalid):
            return job_row(topic, params, fixed)
    return row


def _timed_workflow_row(workflow: WorkflowSpec) -> Row:
    with suppress(Invalid):
        return make_workflow_row(workflow, datetime.now(timezone.utc))
    return make_workflow_row(workflow)


@contextmanager
def _explaining_missing(table: str) -> Iterator[None]:
    """Replaces the error about a missing outbox table with one that says how to create it.

    The error is recognized by its text, because each driver has its own exception class.
    """
    try:
        yield
    except Exception as error:
        words = str(error).partition("\n")[0]  # SQLAlchemy appends the statement and its values.
        if not words.endswith((f"no such table: {table}", f'relation "{table}" does not exist')):
            raise
        raise Invalid(
            f"db: the database has no outbox table {table}; create the table with "
            "headrace.outbox.create(db), or in Django with `manage.py migrate`"
        ) from error


class OutboxRoute(Route):
    """Writes jobs to the outbox table, without connecting to a node."""

    def __init__(self, source: ClientSource, table: str, db: object) -> None:
        self._source = source
        self._table = table
        self._db = db

    def add(self, topic: str, params: Params, options: Options) -> JobRef:
        return self.add_many(topic, [(params, options)])[0]

    async def aadd(self, topic: str, params: Params, options: Options) -> JobRef:
        return (await self.aadd_many(topic, [(params, options)]))[0]

    def add_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        check_db(self._db, False, "enqueue")
        inserts = self._inserts(topic, calls)
        with _explaining_missing(self._table):
            ids = [run(self._db, insert) for insert in inserts]
        return [OutboxJob(self._source, self._table, id, self._db) for id in ids]

    async def aadd_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        check_db(self._db, True, "enqueue")
        inserts = self._inserts(topic, calls)
        with _explaining_missing(self._table):
            ids = [await run_async(self._db, insert) for insert in inserts]
        return [OutboxJob(self._source, self._table, id, self._db) for id in ids]

    def add_workflow(self, workflow: WorkflowSpec) -> JobRef:
        check_db(self._db, False, "enqueue")
        with _explaining_missing(self._table):
            id = run(self._db, partial(steps.insert, self._table, _timed_workflow_row(workflow)))
        return OutboxJob(self._source, self._table, id, self._db)

    async def aadd_workflow(self, workflow: WorkflowSpec) -> JobRef:
        check_db(self._db, True, "enqueue")
        insert = partial(steps.insert, self._table, _timed_workflow_row(workflow))
        with _explaining_missing(self._table):
            id = await run_async(self._db, insert)
        return OutboxJob(self._source, self._table, id, self._db)

    def _inserts(self, topic: str, calls: list[Call]) -> list[Any]:
        """Checks all rows before the first one is written."""
        now = datetime.now(timezone.utc)
        rows = [timed_job_row(topic, params, options, now) for params, options in calls]
        return [partial(steps.insert, self._table, row) for row in rows]


class OutboxJob:
    """A job that is in the outbox table, or that a relay has moved to a node."""

    existed = False

    def __init__(self, source: ClientSource, table: str, id: str, db: object) -> None:
        self.id = id
        self._stored_id = id  # It differs once the row is known to be a duplicate.
        self._source = source
        self._db = db
        self._find_row = partial(steps.find_job, table, id)

    def info(self, timeout: Seconds) -> TaskInfo:
        check_db(self._db, False, "info")
        return self._info(run(self._db, self._find_row), timeout)

    async def ainfo(self, timeout: Seconds) -> TaskInfo:
        from ..aio._calls import blocking  # noqa: PLC0415 - asyncio is slow to import

        check_db(self._db, True, "info")
        row = await run_async(self._db, self._find_row)
        return await blocking(self._info, row, timeout)

    def result(self, timeout: Seconds | None) -> Any:
        wait = _Arrival(self.id, timeout)
        while (id := self._arrived(self._row(wait.is_late))) is None:
            time.sleep(wait.next_pause())
        return StoredJob(self._source, id).result(wait.left())

    async def aresult(self, timeout: Seconds | None) -> Any:
        import asyncio  # noqa: PLC0415 - slow to import

        from ..aio._calls import blocking  # noqa: PLC0415

        wait = _Arrival(self.id, timeout)
        while (id := await blocking(self._arrived, await self._arow(wait.is_late))) is None:
            await asyncio.sleep(wait.next_pause())
        return await StoredJob(self._source, id).aresult(wait.left())

    def locate(self, is_late: bool) -> StoredJob | None:
        id = self._known_to_have_arrived(self._row(is_late))
        return None if id is None else StoredJob(self._source, id).locate(is_late)

    async def alocate(self, is_late: bool) -> StoredJob | None:
        from ..aio._calls import blocking  # noqa: PLC0415 - asyncio is slow to import

        id = await blocking(self._known_to_have_arrived, await self._arow(is_late))
        return None if id is None else await StoredJob(self._source, id).alocate(is_late)

    def stop(self, timeout: Seconds, kill_after: Seconds | None) -> bool:
        return StoredJob(self._source, self._stored_id).stop(timeout, kill_after)

    def change(self, timeout: Seconds, priority: int | None, run_now: bool) -> bool:
        return StoredJob(self._source, self._stored_id).change(timeout, priority, run_now)

    def retry(self, timeout: Seconds) -> JobRef:
        return StoredJob(self._source, self._stored_id).retry(timeout)

    def latest(self, timeout: Seconds) -> JobRef:
        return StoredJob(self._source, self._stored_id).latest(timeout)

    def workflow_counts(self, timeout: Seconds) -> WorkflowCounts:
        return StoredJob(self._source, self._stored_id).workflow_counts(timeout)

    # A wait reads the table only to notice that the job will never arrive. The wait therefore
    # continues if the connection has been closed, or if only one of the two is async.

    def _row(self, is_late: bool) -> RowState:
        if is_late:
            with suppress(Exception):
                return run(self._db, self._find_row)
        return "PENDING", ""

    async def _arow(self, is_late: bool) -> RowState:
        if is_late:
            with suppress(Exception):
                return await run_async(self._db, self._find_row)
        return "PENDING", ""

    def _known_to_have_arrived(self, row: RowState) -> str | None:
        with suppress(Timeout, Unreachable):
            return self._arrived(row)
        return None

    def _arrived(self, row: RowState) -> str | None:
        """Returns the ID of the stored job, or None if the job may still arrive."""
        if row is not None and row[0] == "PENDING":
            # The transaction's snapshot may still show a row that has been relayed.
            with suppress(NotFound, Unreachable):
                return self._check_stored(self.id)
            return None
        if row is None or row[0] != "DEAD":
            self._stored_id = row[1] if row is not None and row[0] == "DUPLICATE" else self.id
            return self._check_stored(self._stored_id)
        info = self._info(row, _LOOKUP_TIMEOUT)
        if info.state == "DEAD":
            failure = JobFailed(f"job {self.id} cannot be relayed from the outbox: {info.error}")
            failure.id = self.id
            raise failure
        return info.id

    def _check_stored(self, id: str) -> str:
        """Returns `id` or raises NotFound, without reading the job's result."""
        self._source.client.jobs._unchecked_handle(id)._check_stored(_LOOKUP_TIMEOUT)
        return id

    def _info(self, row: RowState, timeout: Seconds) -> TaskInfo:
        state, error = row or (None, "")
        if state == "PENDING":
            return TaskInfo(self.id, "PENDING", why=f"it is in the outbox table; {_RELAY_ADVICE}")
        if state == "DEAD":
            if not steps.says_id_is_taken(error, self.id):
                with suppress(Error):  # The job may have been added again.
                    return StoredJob(self._source, self.id).info(timeout)
            return TaskInfo(self.id, "DEAD", error=error)
        # The error of a duplicate is the ID of the job that held the `unique` key.
        self._stored_id = error if state == "DUPLICATE" else self.id
        return StoredJob(self._source, self._stored_id).info(timeout)


class _Arrival:
    """Tracks the pauses and the timeout while a caller polls for a job that a relay must move."""

    def __init__(self, id: str, timeout: Seconds | None) -> None:
        self._id = id
        self._timeout = None if timeout is None else _to_seconds(timeout, "timeout")
        self._began = time.monotonic()
        self._pause = _FIRST_PAUSE
        self._has_warned = False

    @property
    def is_late(self) -> bool:
        """Whether the job has taken longer than a running relay usually needs."""
        return self._pause >= _LONGEST_PAUSE

    def left(self) -> float | None:
        if self._timeout is None:
            return None
        return max(0.0, self._began + self._timeout - time.monotonic())

    def next_pause(self) -> float:
        left = self.left()
        if left == 0:
            raise Timeout(
                f"job {self._id} has not reached a node within {self._timeout:g} s; {_RELAY_ADVICE}"
            )
        if not self._has_warned and time.monotonic() - self._began >= _WARN_AFTER:
            from .. import _log  # noqa: PLC0415 - logging is slow to import

            self._has_warned = True
            _log.warning(
                "task.not_relayed",
                "job %s has not reached a node within %g s; %s",
                self._id,
                _WARN_AFTER,
                _RELAY_ADVICE,
            )
        pause, self._pause = self._pause, min(2 * self._pause, _LONGEST_PAUSE)
        return pause if left is None else min(pause, left)
