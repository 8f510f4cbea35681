"""The keywords of `App.task()` and `Task.using()`."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING, Any

from . import _headrace
from ._headrace import Invalid
from ._types import CatchUp, Level, Overlap, Seconds, _CommonJobOptions

if TYPE_CHECKING:
    from datetime import timezone
    from zoneinfo import ZoneInfo

    from ._schedule_spec import Whens

_native: Any = _headrace


class TaskOptions(_CommonJobOptions, total=False):
    """The keyword options of `App.task()`, where `None` selects the default.

    The options that `JobOptions` also has apply to each job that the task enqueues. The attempts,
    the time limits, the queue and the priority also apply to a job that is added by its topic.
    """

    name: str | None
    """The topic of the task's jobs. By default, the app's name, a dot and the function's name."""
    expires: Seconds | None
    """A duration from enqueueing, after which no attempt starts."""
    level: Level
    """The durability level, `"disk"` by default."""
    schedule: Whens | None
    """When to run the task without arguments, in a form that `Schedules.set()` accepts."""
    tz: str | ZoneInfo | timezone | None
    """The time zone of `schedule`, UTC by default."""
    catch_up: CatchUp | None
    """Which missed times of `schedule` fire later: none, the last one (default), or all."""
    overlap: Overlap | None
    """What to do if the previous scheduled job has not finished, `"skip"` by default."""
    jitter: Seconds | None
    """Delays each scheduled job by up to this long."""
    failover: bool | None
    """Lets another node fire `schedule` while its home node is offline. `True` by default."""


SCHEDULE_KEYWORDS = ("schedule", "tz", "catch_up", "overlap", "jitter", "failover")
TASK_KEYWORDS = sorted(TaskOptions.__optional_keys__)
USING_KEYWORDS = sorted([*_native._JOB_OPTIONS, "db", "now"])
# An owner node gives these options of a task to each job that does not set them.
DECLARED_OPTIONS = ("max_attempts", "time_limit", "soft_time_limit", "queue", "priority")
_OWN_OPTIONS_TAG = "headrace.own-options"  # kOwnOptionsTag in core/queue/task_table.h


def check_keywords(function: str, given: Mapping[str, object], known: Collection[str]) -> None:
    """Raises a TypeError with a hint for the first keyword that is not in `known`."""
    for keyword in given:
        if keyword not in known:
            from ._hints import unknown_keyword  # noqa: PLC0415 - only needed for the error

            raise unknown_keyword(function, keyword, known)


def check_jitter(options: Mapping[str, Any]) -> None:
    """Raises Invalid at the task's definition, instead of later when a worker starts."""
    if options.get("jitter") is not None:
        _native._to_seconds(options["jitter"], "jitter")


def check_db_or_now(db: object, now: bool) -> None:
    if now and db is not None:
        raise Invalid(
            "db= enqueues when the transaction commits, and now=True enqueues at once; "
            "pass only one of them"
        )


def with_tag(options: Mapping[str, Any], tag: str) -> dict[str, Any]:
    tags = options.get("tags", ())
    return {**options, "tags": [*([tags] if isinstance(tags, str) else tags), tag]}


def options_to_send(declared: Mapping[str, Any], options: Mapping[str, Any]) -> Mapping[str, Any]:
    """Keeps the owner node from restoring a declared option that the caller has removed."""
    if any(name in declared and name not in options for name in DECLARED_OPTIONS):
        return with_tag(options, _OWN_OPTIONS_TAG)
    return options


def merge_job_options(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Returns `base` with the changes, of which `None` removes an option, or raises Invalid."""
    merged = {
        name: tuple(value) if isinstance(value, list | set | Iterator) else value
        for name, value in {**base, **changes}.items()
        if value is not None
    }
    _native._row_options(merged)
    return merged
