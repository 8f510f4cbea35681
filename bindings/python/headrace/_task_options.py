"""The keywords of `App.task()` and `Task.using()`."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Literal, TypedDict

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
    time limits, queue, priority and keys also apply to a job that is added by its topic.
    `key` and `unique` can be templates over the arguments, such as `"{order}"`.
    """

    name: str | None
    """The topic of the task's jobs. By default, the app's name, a dot and the function's name."""
    external: bool | None
    """Another program, such as a C++ worker, runs the task. No Python worker consumes its jobs."""
    expires: Seconds | None
    """A duration from enqueueing, after which no attempt starts."""
    deadline: Seconds | None
    """A duration from enqueueing, after which the job is stopped with all its parts."""
    level: Level
    """The durability level, `"disk"` by default."""
    retry_on: type[BaseException] | Iterable[type[BaseException]] | None
    """The exceptions that cause a retry, by default all. Any other one fails the job at once."""
    backoff: Seconds | None
    """The delay before the first retry, which then doubles. By default the queue's setting."""
    max_backoff: Seconds | None
    """The upper limit for doubling `backoff`. By default the queue's setting."""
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


class FailureHookOptions(TypedDict, total=False):
    """The keyword options of `App.on_failure()`. Each is like the one in `TaskOptions`."""

    name: str | None
    """The topic of the hook's jobs."""
    queue: str | None
    """The queue of the hook's jobs."""
    priority: int | None
    """The priority of the hook's jobs."""
    max_attempts: int | Literal["unlimited"] | None
    """The most attempts at one call of the hook."""
    time_limit: Seconds | None
    """The hard time limit of an attempt."""
    soft_time_limit: Seconds | None
    """The time after which an attempt is asked to stop."""
    retry_on: type[BaseException] | Iterable[type[BaseException]] | None
    """The exceptions that cause a retry."""
    backoff: Seconds | None
    """The delay before the first retry."""
    max_backoff: Seconds | None
    """The upper limit for doubling `backoff`."""


SCHEDULE_KEYWORDS = ("schedule", "tz", "catch_up", "overlap", "jitter", "failover")
BACKOFF_KEYWORDS = ("backoff", "max_backoff")
RETRY_KEYWORDS = ("retry_on", *BACKOFF_KEYWORDS)
TEMPLATE_KEYWORDS = ("key", "unique")
TASK_KEYWORDS = sorted(TaskOptions.__optional_keys__)
# These options make sense only for a single task.
_NO_DEFAULT = (
    "name",
    "schedule",
    "key",
    "unique",
    "unique_until",
    "unique_for",
    "unique_after",
    "external",
)
# The options that are invalid without another option.
_DEPENDENT_OPTIONS = {
    "unique": ("unique_until", "unique_for", "unique_after"),
    "unique_for": ("unique_after",),
}
USING_KEYWORDS = sorted([*_native._JOB_OPTIONS, "db", "now"])
# An owner node gives these options of a task to each job that does not set them.
DECLARED_OPTIONS = ("max_attempts", "time_limit", "soft_time_limit", "queue", "priority")
# The same holds for the keys, and a job that gets a key also gets that key's options.
KEY_OPTIONS = {"key": ("key_until",), "unique": _DEPENDENT_OPTIONS["unique"]}
_FROM_OWNER = (*DECLARED_OPTIONS, *KEY_OPTIONS)
FAILURE_HOOK_KEYWORDS = sorted(FailureHookOptions.__optional_keys__)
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


def check_external(options: Mapping[str, Any]) -> None:
    """Raises Invalid if an external task has an option that only its worker can apply."""
    if not isinstance(external := options.get("external"), bool | None):
        raise Invalid(f"external: expected True or False, found {external!r:.80}")
    for name in RETRY_KEYWORDS if external else ():
        if options.get(name) is not None:
            raise Invalid(
                f"{name}: the worker of an external task decides about its retries; remove the "
                "option, and set the backoff in the C++ TaskOptions or on the queue"
            )


def exception_classes(retry_on: Any) -> tuple[type[BaseException], ...]:
    """Returns the classes of the option `retry_on`, or raises Invalid."""
    is_collection = isinstance(retry_on, Iterable) and not isinstance(retry_on, str)
    classes = tuple(retry_on) if is_collection else (retry_on,)
    for each in classes:
        if not (isinstance(each, type) and issubclass(each, BaseException)):
            raise Invalid(f"retry_on: expected a class of exceptions, found {each!r:.80}")
    return classes


def backoff_options(options: Mapping[str, Any]) -> dict[str, float]:
    """Returns the options of the backoff in seconds, or raises Invalid."""
    given = (name for name in BACKOFF_KEYWORDS if options.get(name) is not None)
    seconds = {name: _native._to_seconds(options[name], name) for name in given}
    if "max_backoff" in seconds and seconds["max_backoff"] < seconds.get("backoff", 0):
        from ._log import warn_caller  # noqa: PLC0415 - logging is slow to import

        warn_caller(
            f"max_backoff={options['max_backoff']!r} limits only the doubling, so each retry waits "
            f"for backoff={options['backoff']!r}; lower backoff, or raise max_backoff"
        )
    return seconds


def only_job_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Leaves out the options that belong to the task, and that no single job has."""
    others = (*SCHEDULE_KEYWORDS, *RETRY_KEYWORDS, "external")
    return {name: value for name, value in options.items() if name not in others}


def checked_task_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns options other than `name` in a form that can be reused, or raises Invalid."""
    check_jitter(options)
    backoff_options(options)
    checked = {**options, **merge_job_options({}, only_job_options(options))}
    if options.get("retry_on") is not None:
        checked["retry_on"] = exception_classes(options["retry_on"])
    return checked


def checked_defaults(defaults: object, what: str) -> dict[str, Any]:
    """Returns the default options of tasks. `what` names them in errors."""
    if not isinstance(defaults, Mapping):
        raise Invalid(f"{what}: expected a dict of task options, found {type(defaults).__name__}")
    known = [name for name in TASK_KEYWORDS if name not in _NO_DEFAULT]
    for name in defaults:
        if name in _NO_DEFAULT:
            raise Invalid(f"{what}: {name} cannot have a default; set it for each task")
        if name not in known:
            from ._hints import hint  # noqa: PLC0415 - only needed for the error

            raise Invalid(f"{what}: tasks have no option {name!r}; {hint(str(name), known)}")
    return checked_task_options(defaults)


def with_defaults(defaults: Mapping[str, Any], options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a task's options, where `None` removes a default."""
    if options.get("schedule") is None:
        defaults = {name: one for name, one in defaults.items() if name not in SCHEDULE_KEYWORDS}
    return {name: value for name, value in {**defaults, **options}.items() if value is not None}


def checked_queues(queues: object, what: str) -> dict[str, dict[str, Any]]:
    """Returns the options of queues in their stored form. `what` names them in errors."""
    if not isinstance(queues, Mapping) or not all(isinstance(x, Mapping) for x in queues.values()):
        raise Invalid(f'{what}: expected options by queue, as in {{"mail": {{"rate": "10/s"}}}}')
    return {name: _native._check_queue(name, dict(options)) for name, options in queues.items()}


def may_have_templates(options: Mapping[str, Any]) -> bool:
    return any("{" in str(options.get(name)) for name in TEMPLATE_KEYWORDS)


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
    if any(name in declared and name not in options for name in _FROM_OWNER):
        return with_tag(options, _OWN_OPTIONS_TAG)
    return options


def with_changes(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Overrides options. A change to `None` also drops the options of `base` that depend on it."""
    for option, dependents in _DEPENDENT_OPTIONS.items():
        if option in changes and changes[option] is None:
            base = {name: value for name, value in base.items() if name not in dependents}
    return {**base, **changes}


def merge_job_options(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Returns `base` with the changes, of which `None` removes an option, or raises Invalid."""
    merged = {
        name: tuple(value) if isinstance(value, list | set | Iterator) else value
        for name, value in with_changes(base, changes).items()
        if value is not None
    }
    checked = _native._row_options(merged)
    if "headers" in merged:  # A copy, because the caller may reuse its dict.
        merged["headers"] = checked.get("headers", {})
    return merged
