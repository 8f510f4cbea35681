"""Schedules: jobs and events at times by the clock. docs/guides/schedules.md is the manual."""

from __future__ import annotations

import builtins
import threading
from collections.abc import Callable, Iterator
from datetime import datetime
from typing import TYPE_CHECKING, Any

from ._headrace import Consumer, Invalid, JobHandle, Node, NotFound
from ._schedule_info import ScheduleInfo, schedule_info
from ._schedule_spec import (
    Made,
    ScheduleOptions,
    Whens,
    handler_identity,
    schedule_fields,
    when_texts,
)
from ._types import Seconds

if TYPE_CHECKING:
    from typing_extensions import Unpack


class Schedule:
    """A schedule of the cluster, by its name. All but `name` raise NotFound if there is none."""

    def __init__(self, of: Schedules, name: str) -> None:
        self._of = of
        self._calls = of._calls
        self.name = name

    def __repr__(self) -> str:
        return f"<headrace.Schedule {self.name}>"

    def info(self, timeout: Seconds = 5.0) -> ScheduleInfo:
        """All of it, as it stands now."""
        return schedule_info(self._calls.show(self.name, timeout))

    @property
    def next(self) -> list[datetime]:
        """Its next twelve times, if there are so many, in its zone."""
        return self.info().next

    def suspend(self, timeout: Seconds = 30.0) -> ScheduleInfo:
        """What passes until resume() is never caught up."""
        return schedule_info(self._calls.suspend(self.name, timeout))

    def resume(self, timeout: Seconds = 30.0) -> ScheduleInfo:
        """Also one that was removed: it begins anew."""
        return schedule_info(self._calls.resume(self.name, timeout))

    def run(self, timeout: Seconds = 30.0) -> JobHandle | str:
        """Fires now, also while it is suspended. Returns its job, or the id of its event. If its
        overlap rule skips, that is the job that has not ended, and `existed` is true."""
        made: JobHandle | str = self._calls.run(self.name, timeout)
        return made

    def remove(self, timeout: Seconds = 30.0) -> None:
        """Jobs that it has made stay. Its name is free for another function of @node.schedule."""
        self._calls.remove(self.name, timeout)
        self._of._taken.discard(self.name)


class Schedules:
    """The schedules of the cluster, by name. Calls from any thread."""

    def __init__(self, calls: Any) -> None:
        self._calls = calls
        # Of @node.schedule. Neither refers to a function, which may well refer to the node.
        self._lock = threading.Lock()
        self._taken: set[str] = set()
        self._consumers: dict[str, Consumer] = {}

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
        """Makes it, or replaces the one of that name; Invalid changes nothing.

        when: cron ("0 3 * * *"; with a day of the month and one of the week it fires on either),
        "every 5m", "daily 03:00", "weekly mon 03:00", "at 2027-01-01 09:00", ..., in UTC unless
        there is `tz`; an aware datetime; a timedelta; or a list of these. job, event: one of the
        two, a topic or (topic, params); the options of jobs.add() and of a durable publish() stand
        beside those of the schedule.

        This program declares it: while no node runs that does, it is an orphan, unless `keep`. One
        that somebody else has removed stays so if it is declared the same: state "removed".
        """
        fields = schedule_fields(when, job, event, options)
        return schedule_info(self._calls.set(name, fields, timeout))

    def list(self, timeout: Seconds = 5.0) -> builtins.list[ScheduleInfo]:
        """All of them, by name."""
        return [schedule_info(row) for row in self._calls.list(timeout)]

    def prune(self, timeout: Seconds = 30.0) -> builtins.list[str]:
        """Ends those that earlier runs of this program have declared, and neither this one nor
        another that runs does. Returns their names."""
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
        parallel: int = 1,
        timeout: Seconds = 30.0,
        **options: object,
    ) -> None:
        if name is None:
            name = getattr(function, "__name__", "")
            if not name or not name.isidentifier():
                raise Invalid(f"{function!r} has no name for its schedule: give one with name=")
        topic = f"schedule.{name}"
        fields = schedule_fields(whens, (topic, params), None, options)
        fields["handler"] = handler_identity(function)
        # Before there is a consumer, which would begin with jobs that wait.
        self._calls.check(name, fields)
        with self._lock:
            if name in self._taken:
                raise Invalid(
                    f"a function of this node has the schedule {name!r} already: give another "
                    "with name=, or one function its times in a list"
                )
            self._taken.add(name)
        consumer = None
        try:
            consumer = node.consume(topic, function, parallel)
            self._calls.set(name, fields, timeout)
        except BaseException:
            self._taken.discard(name)
            if consumer is not None:
                consumer.stop()
            raise
        if before := self._consumers.get(name):
            before.stop()
        self._consumers[name] = consumer
