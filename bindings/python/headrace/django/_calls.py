# mypy: disable-error-code="import-untyped"
"""Converts between a call of a Django task and the parameters and options of its job."""

from __future__ import annotations

import json
from bisect import bisect_right
from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any

from django.conf import settings
from django.utils import timezone

from .._headrace import Invalid, NotFound
from .._tasks.packing import is_packed, unpack
from .._times import parse_datetime
from .._values.metadata import in_order, with_order
from .._values.parameters import named_parameters, positional_names
from .._values.passing import PARTS
from ._framework import backends, base

# The lowest Django priority of each job priority from 1 to 9. The steps are finest around zero,
# where most programs have their priorities.
_PRIORITY_STEPS = (-49, -9, -1, 0, 1, 2, 10, 50, 100)


def job_options(task: Any) -> dict[str, Any]:
    """Returns the options that Django's attributes of a task call for."""
    options: dict[str, Any] = {}
    if task.priority != base.DEFAULT_TASK_PRIORITY:
        options["priority"] = bisect_right(_PRIORITY_STEPS, task.priority)
    if task.queue_name != base.DEFAULT_TASK_QUEUE_NAME:
        options["queue"] = task.queue_name
    if task.run_after is not None:
        options["not_before"] = _aware(task.run_after)
    return options


def job_params(result: Any) -> dict[str, Any]:
    """Returns the parameters from which `new_result()` restores the call."""
    task = result.task
    params = {
        "args": result.args,
        "kwargs": result.kwargs,
        "enqueued_at": _aware(result.enqueued_at).isoformat(),
        "using": {"priority": int(task.priority), "queue_name": task.queue_name},
    }
    if task.run_after is not None:
        params["using"]["run_after"] = _aware(task.run_after).isoformat()
    return with_order(json.loads(json.dumps(params, allow_nan=False)))  # The keys become strings.


def with_large_arguments(params: dict[str, Any], payload: Callable[[], bytes]) -> dict[str, Any]:
    """Adds the arguments that are in the job's payload, unless that is deleted or unreadable."""
    try:
        return unpack(params, payload()) if is_packed(params) else params
    except (Invalid, NotFound):
        return params


def new_result(task: Any, alias: str, id: str, params: Mapping[str, Any], added: datetime) -> Any:
    """Returns the TaskResult of a job that has not started. A scheduled job has no parameters."""
    params = in_order(params)
    using = dict(params.get("using", {}))
    if "run_after" in using:
        using["run_after"] = local(parse_datetime(using["run_after"]))
    if "enqueued_at" in params:
        added = parse_datetime(params["enqueued_at"])
    return base.TaskResult(
        task=_using(task, alias, using),
        id=id,
        status=base.TaskResultStatus.READY,
        enqueued_at=local(added),
        started_at=None,
        finished_at=None,
        last_attempted_at=None,
        args=params.get("args", []),
        kwargs=params.get("kwargs", {}),
        backend=alias,
        errors=[],
        worker_ids=[],
    )


def arguments_by_name(task: Any, params: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the arguments of a job. Those that `*args` takes are a list under the key "args"."""
    names = positional_names(named_parameters(task.func, skip=int(task.takes_context)))
    names = names[1:] if PARTS in params else names
    params = in_order(params)
    args, kwargs = params.get("args", []), params.get("kwargs", {})
    if not isinstance(args, list) or not isinstance(kwargs, dict):
        raise Invalid("the job does not have the parameters of a Django task")
    more = {"args": args[len(names) :]} if len(args) > len(names) else {}
    return {**more, **dict(zip(names, args, strict=False)), **kwargs}


def local(time: datetime | None) -> datetime | None:
    """Returns an aware time in the form that the setting USE_TZ calls for."""
    if time is None or settings.USE_TZ:
        return time
    return time.astimezone(timezone.get_default_timezone()).replace(tzinfo=None)


def _aware(time: datetime) -> datetime:
    return time if timezone.is_aware(time) else time.replace(tzinfo=timezone.get_default_timezone())


def _using(task: Any, alias: str, using: dict[str, Any]) -> Any:
    queues = backends[alias].queues
    # Django would refuse a queue that has been removed from the settings since the job was added.
    if queues and using.get("queue_name") not in queues:
        using.pop("queue_name", None)
    return task.using(backend=alias, **using)
