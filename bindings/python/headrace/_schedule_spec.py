"""The options of `Schedules.set()` and `Node.schedule()`, and their conversion."""

from __future__ import annotations

import inspect
import os
import sys
import zlib
from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime, timedelta, timezone
from typing import Any, TypedDict
from zoneinfo import ZoneInfo

from . import _headrace
from ._headrace import Invalid
from ._hints import unknown_keyword
from ._types import CatchUp, Overlap, Params, Seconds, _CommonJobOptions

_native: Any = _headrace

When = str | datetime | timedelta
"""A time or a rule for times, as described for `Schedules.set()`."""
Whens = When | Iterable[When]
"""All times of a schedule."""
Made = str | tuple[str, Params | None]
"""The job or event that a schedule creates: a topic, or `(topic, params)`."""


class _Timing(TypedDict, total=False):
    tz: str | ZoneInfo | timezone | None
    """An IANA time zone, or `"local"` for this machine's. UTC by default."""
    catch_up: CatchUp | None
    """Which missed times fire later: none, the last one (default), or all of the last 1,000."""
    overlap: Overlap | None
    """What to do if the previous job has not finished, `"skip"` by default."""
    jitter: Seconds | None
    """Delays each firing by up to this long."""
    first: datetime | None
    """The earliest time to fire, from which intervals are counted."""
    last: datetime | None
    """The latest time to fire."""
    suspended: bool | None
    """Suspends or resumes the schedule. By default, its state does not change."""
    failover: bool | None
    """Lets another node with a store fire while the home node is offline. `True` by default."""
    keep: bool | None
    """Keeps the schedule from becoming an orphan when this program no longer defines it."""


class _OfJob(_CommonJobOptions, total=False):
    expires: Seconds | None
    """A duration from the firing, after which no attempt starts."""
    deadline: Seconds | None
    """A duration from the firing, after which the job is stopped with all its parts."""
    payload: bytes | bytearray | memoryview | None


class _OfEvent(TypedDict, total=False):
    payload: bytes | bytearray | memoryview | None
    headers: dict[str, str] | None
    retain: bool | None
    require: int | None


class ScheduleOptions(_Timing, _OfJob, _OfEvent, total=False):
    """The keyword options of `Schedules.set()`, where `None` selects the default.

    The options that `JobOptions` also has apply to the job. `retain` and `require` apply to the
    event (see `Node.publish()`), and `payload` and `headers` apply to either.
    """


class HandlerOptions(_Timing, _OfJob, total=False):
    """The keyword options of `Node.schedule()`, which include those of a job's schedule.

    `payload` and the options that `JobOptions` also has apply to the job.
    """

    name: str | None
    """The schedule's name. By default, the function's name."""
    params: Params | None
    """The parameters of each job."""
    parallel: int
    """The most jobs that run at once, 1 by default."""
    timeout: Seconds
    """How long to wait for the schedule to be stored, 30 s by default."""


_JOB_KEYWORDS = frozenset(
    {"payload", *(name for name, option in _native._JOB_OPTIONS.items() if option["in_schedules"])}
)
_EVENT_KEYWORDS = _OfEvent.__optional_keys__
_ALL_KEYWORDS = _Timing.__optional_keys__ | _JOB_KEYWORDS | _EVENT_KEYWORDS


def _interval(span: timedelta) -> str:
    if span > timedelta(0):
        for unit, millis in ("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1000):
            count, rest = divmod(span, timedelta(milliseconds=millis))
            if not rest:
                return f"every {count}{unit}"
        return f"every {-(-span // timedelta(milliseconds=1))}ms"
    raise Invalid(f"when: give an interval of more than 0, not {span.total_seconds()} seconds")


def _when(one: object) -> str:
    if isinstance(one, str):
        return one
    if isinstance(one, timedelta):
        return _interval(one)
    if not isinstance(one, datetime):
        raise Invalid(
            'when: expected a string such as "0 3 * * *" or "every 5m", an aware datetime, '
            f"a timedelta, or a list of these, found {type(one).__name__}"
        )
    if one.utcoffset() is None:
        raise Invalid(
            "when: the datetime is naive; give it a time zone, for example tzinfo=timezone.utc, "
            'or write "at 2027-01-01 09:00" for a time in `tz`'
        )
    return "at " + one.astimezone(timezone.utc).isoformat().replace("+00:00", "Z")


def when_texts(when: object) -> list[str]:
    if isinstance(when, Iterable) and not isinstance(when, (str, bytes, Mapping)):
        return [_when(one) for one in when]
    return [_when(when)]


def _zone_name(tz: object) -> str:
    if isinstance(tz, str):
        return tz
    if isinstance(tz, ZoneInfo) and tz.key:
        return tz.key
    if tz == timezone.utc:
        return "UTC"
    raise Invalid(f'tz: expected a zone name such as "Europe/Berlin" or a ZoneInfo, found {tz!r}')


def handler_identity(function: Any) -> str:
    """Tells two functions of one name apart, also where their programs have the same path, as in
    two containers. It is the same in each process that runs the same code."""
    function = inspect.unwrap(function)
    named = function if hasattr(function, "__qualname__") else type(function)
    parts: list[object] = [getattr(named, "__module__", None), named.__qualname__]
    if code := getattr(function, "__code__", None):
        # The repr() of other constants has addresses, or an order that varies between processes.
        plain = [one for one in code.co_consts if isinstance(one, (str, bytes, int, float))]
        parts += [code.co_code, code.co_names, plain]
    return f"{zlib.crc32((ascii(parts) + launched_file(function)).encode()):08x}"


def program_names(function: Any) -> list[str]:
    """Returns the names that stay the same in other versions and at other paths of a program.

    These are the function's module, and the main script unless that is only a launcher.
    """
    names = getattr(inspect.unwrap(function), "__globals__", {})
    main = vars(sys.modules["__main__"]) if "__main__" in sys.modules else {}
    found = [_module_name(names) or _module_name(main)]
    file, script = names.get("__file__"), main.get("__file__")
    folder = os.path.join(os.path.dirname(os.path.abspath(script or "")), "")
    if file and script and os.path.abspath(file).startswith(folder):
        found.append(_module_name(main))
    return [name for name in dict.fromkeys(found) if name]


def _module_name(names: Mapping[str, Any]) -> str:
    """Gives a script the name under which it would be imported."""
    name: str = getattr(names.get("__spec__"), "name", "")
    return name or os.path.splitext(os.path.basename(names.get("__file__") or ""))[0]


def launched_file(function: Any) -> str:
    """Returns the function's file if a launcher has loaded that file, and otherwise "".

    A node knows the interpreter's own script, and an imported module is known by its name.
    """
    names = getattr(inspect.unwrap(function), "__globals__", {})
    if not (file := names.get("__file__")):
        return ""
    path, module = os.path.abspath(file), getattr(names.get("__spec__"), "name", "")
    is_imported = module and f"/{module.replace('.', '/')}" in path
    script = next((word for word in sys.orig_argv[1:] if not word.startswith("-")), "")
    return "" if is_imported or path == os.path.abspath(script) else ascii(path)


def schedule_fields(
    when: object, job: object, event: object, options: Mapping[str, object]
) -> dict[str, Any]:
    if (job is None) == (event is None):
        raise Invalid(
            "a schedule needs either job= or event=, but not both; pass a topic or (topic, params)"
        )
    kind, made = ("job", job) if event is None else ("event", event)
    own = _JOB_KEYWORDS if event is None else _EVENT_KEYWORDS
    if isinstance(made, str):
        made = made, None
    if not isinstance(made, (tuple, list)) or len(made) != 2:
        raise Invalid(f"{kind}: expected a topic or (topic, params), found {made!r}")
    fields: dict[str, Any] = {"when": when_texts(when)}
    rest: dict[str, object] = {}
    for name, value in options.items():
        if name not in _ALL_KEYWORDS:
            raise unknown_keyword("schedule", name, sorted(_ALL_KEYWORDS))
        if value is None:
            continue
        if name in _Timing.__optional_keys__:
            fields[name] = _zone_name(value) if name == "tz" else value
        elif name in own:
            # The fields may be read twice.
            rest[name] = list(value) if isinstance(value, Iterator) else value
        else:
            raise Invalid(
                f"{name}: this option does not apply to a schedule with {kind}=; remove it"
            )
    fields[kind] = (*made, rest.pop("payload", b""), rest)
    return fields
