"""Schedules, which create jobs or durable events at set times."""

from __future__ import annotations

import builtins
import os
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import datetime
from itertools import pairwise
from types import CodeType
from typing import TYPE_CHECKING, Any

from . import _log, _redefinitions
from ._headrace import Consumer, Forbidden, Invalid, JobHandle, Node, NotFound, _to_seconds
from ._schedule_info import ScheduleInfo, schedule_info
from ._schedule_spec import (
    Made,
    ScheduleOptions,
    Whens,
    handler_identity,
    program_names,
    schedule_fields,
    when_texts,
)
from ._types import Seconds

if TYPE_CHECKING:
    from typing_extensions import Unpack


def _warn_of_long_window(info: ScheduleInfo) -> None:
    """All jobs of a schedule have the same `unique` key."""
    if info.job is None or not info.job.get("unique_for") or len(info.next) < 2:
        return
    window = _to_seconds(info.job["unique_for"], "unique_for")
    gap = min(later.timestamp() - one.timestamp() for one, later in pairwise(info.next))
    if window >= (gap := max(gap - info.jitter, 0)):
        _log.warning(
            "schedule.unique_for_too_long",
            "schedule %s skips each time at which an earlier job still holds the unique key, "
            "because unique_for is %g s and two firings can be %g s apart; shorten or remove "
            "unique_for",
            info.name,
            window,
            gap,
        )


class Schedule:
    """A schedule, available as `node.schedules[name]`.

    The methods and `next` raise `NotFound` if the schedule does not exist.
    """

    name: str
    """The schedule's name."""

    def __init__(self, of: Schedules, name: str) -> None:
        self._of = of
        self._calls = of._calls
        self.name = name

    def __repr__(self) -> str:
        return f"<headrace.Schedule {self.name}>"

    def info(self, timeout: Seconds = 5.0) -> ScheduleInfo:
        """Returns the schedule's definition and state."""
        return schedule_info(self._calls.show(self.name, timeout))

    @property
    def next(self) -> list[datetime]:
        """Up to twelve next times, in the schedule's time zone."""
        return self.info().next

    def suspend(self, timeout: Seconds = 30.0) -> ScheduleInfo:
        """Stops firing until `resume()`, without catching up afterwards."""
        return schedule_info(self._calls.suspend(self.name, timeout))

    def resume(self, timeout: Seconds = 30.0) -> ScheduleInfo:
        """Resumes a suspended schedule, or restores a removed one."""
        return schedule_info(self._calls.resume(self.name, timeout))

    def move(self, node: str, timeout: Seconds = 30.0) -> ScheduleInfo:
        """Makes the node or replica set with this name or ID the schedule's home node.

        Raises `Unreachable` if the present or the new home node is offline.
        """
        return schedule_info(self._calls.move(self.name, node, timeout))

    def run(self, timeout: Seconds = 30.0) -> JobHandle | str:
        """Fires now, even if suspended, and returns the job's handle or the event's ID.

        If the `overlap` rule skips the run, it returns the unfinished job, with `existed` set.
        """
        made: JobHandle | str = self._calls.run(self.name, timeout)
        return made

    def remove(self, timeout: Seconds = 30.0) -> None:
        """Removes the schedule and frees its name, but leaves the jobs that it created.

        Raises `InUse` if a running worker defines the schedule for a task. Use `suspend()` then.
        """
        self._calls.remove(self.name, timeout)
        self._of._taken.discard(self.name)


class Schedules:
    """The schedules of the cluster, available as `node.schedules`.

    `schedules[name]` returns a `Schedule`. `in` and iteration work on the names. See
    docs/guides/schedules.md.
    """

    def __init__(self, calls: Any) -> None:
        self._calls = calls
        # Of @node.schedule. Neither refers to a function, which may well refer to the node.
        self._lock = threading.Lock()
        self._taken: set[str] = set()
        self._consumers: dict[str, Consumer] = {}
        self._definitions: dict[str, CodeType | None] = {}

    def set(
        self,
        name: str,
        when: Whens,
        *,
        job: Made | None = None,
        event: Made | None = None,
        timeout: Seconds = 30.0,
        **options: Unpack[ScheduleOptions],
    ) -> ScheduleInfo:
        """Creates a schedule, or replaces the one with this name.

        Pass either `job` or `event`. See `ScheduleOptions` for the options. If someone else has
        removed the schedule, setting it unchanged leaves it in the state `"removed"`. Raises
        `InUse` if another program's schedule has the name, and `Invalid` if all times have passed.

        Args:
            when: A cron expression (`"0 3 * * *"`), a phrase (`"every 5m"`, `"daily 03:00"`,
                `"at 2027-01-01 09:00"`), an aware `datetime`, a `timedelta`, or a list of these.
                Times are in UTC unless you pass `tz`.
            job: The job to add, as a topic or `(topic, params)`.
            event: The durable event to publish, as a topic or `(topic, params)`.
        """
        return self._set(name, schedule_fields(when, job, event, options), timeout)

    def _set(self, name: str, fields: dict[str, Any], timeout: Seconds = 30.0) -> ScheduleInfo:
        info = schedule_info(self._calls.set(name, fields, timeout))
        _warn_of_long_window(info)
        return info

    def list(self, timeout: Seconds = 5.0) -> builtins.list[ScheduleInfo]:
        """Returns all schedules, sorted by name."""
        return [schedule_info(row) for row in self._calls.list(timeout)]

    def prune(self, timeout: Seconds = 30.0) -> builtins.list[str]:
        """Removes this program's orphaned schedules and returns their names.

        These are the schedules that an earlier run defined and no running program defines. Call it
        after you have set all schedules.
        """
        return list(self._calls.prune(timeout))

    def __getitem__(self, name: str) -> Schedule:
        if not isinstance(name, str):
            raise Invalid(f"name: expected str, found {type(name).__name__}")
        return Schedule(self, name)

    def __iter__(self) -> Iterator[str]:
        return iter([row["name"] for row in self._calls.list(5.0)])

    def __contains__(self, name: object) -> bool:
        try:
            return isinstance(name, str) and self[name].info().state != "removed"
        except (NotFound, Invalid):
            return False

    def _decorator(self, node: Node, when: Whens, options: dict[str, Any]) -> Callable[[Any], Any]:
        whens = when_texts(when)  # now, for who has left the brackets out

        def decorate(function: Any) -> Any:
            self._attach(node, function, whens, **options)
            return function

        return decorate

    def _attach(
        self,
        node: Node,
        function: Any,
        whens: builtins.list[str],
        /,
        *,
        name: str | None = None,
        params: object = None,
        parallel: int | None = None,
        timeout: Seconds = 30.0,
        **options: object,
    ) -> None:
        if name is None:
            name = getattr(function, "__name__", "")
            if not name or not name.isidentifier():
                raise Invalid(f"cannot name the schedule after {function!r}; pass name=")
        topic = f"schedule.{name}"
        fields = schedule_fields(whens, (topic, params), None, options)
        fields["handler"] = handler_identity(function)
        fields["program"] = program_names(function)
        self._calls.check(name, fields)
        code = _redefinitions.definition(function)
        with self._lock:
            if name in self._taken and not _redefinitions.redefines(code, self._definitions[name]):
                raise Invalid(
                    f"the schedule {name!r} already belongs to a function of this node; pass a "
                    "different name=, or pass a list of times to run one function at several times"
                )
            self._taken.add(name)
            self._definitions[name] = code
        slots = 1 if parallel is None else parallel
        try:
            # The real consumer comes last, because it would begin with another program's jobs. So
            # a consumer of an unused topic checks the function before the schedule is stored.
            with suppress(Forbidden):
                node.consume(f"schedule.{os.urandom(8).hex()}", function, slots).stop()
            self._set(name, fields, timeout)
            consumer = node.consume(topic, function, slots)
        except BaseException:
            self._taken.discard(name)
            raise
        if before := self._consumers.get(name):
            before.stop()
        self._consumers[name] = consumer
        if parallel is None and options.get("overlap") == "allow":
            _log.warning(
                "schedule.overlap_needs_parallel",
                'schedule %s has overlap="allow", but this node runs one of its jobs at a time; '
                "pass parallel= with the number of runs that may overlap here",
                name,
            )
