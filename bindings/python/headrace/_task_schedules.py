"""Keeps the cluster's schedules equal to those that an app's tasks declare.

A schedule is named after its task's topic, and its jobs have the tag `app:NAME`. The tag identifies
the app's schedules on any host and with any command line, which `Schedules.prune()` cannot do.
"""

from __future__ import annotations

import threading
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from . import _log
from ._headrace import Closed, Error, Invalid, Node, NotFound
from ._schedule_spec import schedule_fields, when_texts
from ._task_options import check_jitter

if TYPE_CHECKING:
    from ._app import App
    from ._task import Task

_CHECK_EVERY = 1.0
_READY_WITHIN = 30.0


def definition(task: Task[..., Any], timing: dict[str, Any]) -> dict[str, Any]:
    """Returns the keywords for `Schedules.set()`, or raises Invalid."""
    if "schedule" not in timing:
        raise Invalid(f"{', '.join(timing)}: the task {task.topic} has no schedule=; add one")
    if required := task._signature.required_names():
        raise Invalid(
            f"the task {task.topic} has a schedule, so it runs without arguments; give a default "
            f"to {', '.join(required)}"
        )
    check_jitter(timing)
    options = {**task.options, **timing}
    when = when_texts(options.pop("schedule"))
    options.pop("level", None)
    tags = options.get("tags", ())
    options["tags"] = [*([tags] if isinstance(tags, str) else tags), _tag(task.app)]
    schedule_fields(when, task.topic, None, options)
    return {"when": when, "job": task.topic, **options}


def declare(app: App, node: Node) -> None:
    node.wait_ready(_READY_WITHIN)
    for topic, keywords in app._schedules.items():
        try:
            info = node.schedules.set(topic, **keywords)
        except Invalid as error:
            raise Invalid(f"the schedule of the task {topic} is invalid: {error}") from None
        if info.state == "removed":  # The code has been rolled back to a version that has it.
            node.schedules[topic].resume()
    if _remove_outdated(app, node):
        name = "headrace-schedules"
        threading.Thread(target=_remove_later, args=(app, node), name=name, daemon=True).start()


def _tag(app: App) -> str:
    return f"app:{app.name}"


def _remove_outdated(app: App, node: Node) -> bool:
    """Returns whether outdated schedules remain, because running workers still define them."""
    remain = False
    for info in node.schedules.list():
        is_ours = info.job is not None and _tag(app) in info.job.get("tags", ())
        if not is_ours or info.name in app._schedules or info.state == "removed":
            continue
        # For some seconds after a start, the node still counts as the source of its old schedules.
        if not info.orphan and info.declarer.node != node.id:
            remain = True
            continue
        with suppress(NotFound):  # Another worker was faster.
            node.schedules[info.name].remove()
            _log.info(
                "task.schedule_removed",
                "removed the schedule %s, which the app %s no longer defines",
                info.name,
                app.name,
            )
    return remain


def _remove_later(app: App, node: Node) -> None:
    """Waits for the old workers of a rolling deploy to stop."""
    while True:
        time.sleep(_CHECK_EVERY)
        try:
            if not _remove_outdated(app, node):
                return
        except Closed:
            return
        except Error:  # The owner node is restarting.
            continue
