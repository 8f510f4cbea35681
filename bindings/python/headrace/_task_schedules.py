"""Keeps the cluster's schedules equal to those that an app's tasks declare.

A schedule is named after its task's topic, and its jobs have the tag `app:NAME`. The tag identifies
the app's schedules on any host and with any command line, which `Schedules.prune()` cannot do.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from . import _log
from ._headrace import Full, Invalid, Node, NotFound
from ._schedule_spec import schedule_fields, when_texts
from ._task_options import check_jitter, with_tag
from ._task_records import keep_checking, setting_name

if TYPE_CHECKING:
    from ._app import App
    from ._task import Task

_CHECK_EVERY = 1.0
_READY_WITHIN = 30.0
# The prefix of the settings which say that a worker, and not a person, has removed a schedule.
_OUTDATED = "$outdated."


def definition(task: Task[..., Any], timing: dict[str, Any]) -> dict[str, Any]:
    """Returns the fields of the schedule, or raises Invalid."""
    if "schedule" not in timing:
        raise Invalid(f"{', '.join(timing)}: the task {task.topic} has no schedule=; add one")
    if required := task._signature.required_names():
        raise Invalid(
            f"the task {task.topic} has a schedule, so it runs without arguments; give a default "
            f"to {', '.join(required)}"
        )
    check_jitter(timing)
    options = with_tag({**task.options, **timing}, _tag(task.app))
    when = when_texts(options.pop("schedule"))
    options.pop("level", None)
    # Nodes warn if two functions claim one schedule. A change of the code is not another function.
    handler = f"{task.function.__module__}.{getattr(task.function, '__qualname__', '')}"
    return schedule_fields(when, task.topic, None, options) | {"handler": handler}


def declare(app: App, node: Node) -> None:
    node.wait_ready(_READY_WITHIN)
    for topic in app._schedules:
        _define(app, node, topic)

    def check(is_start: bool = False) -> bool:
        _restore(app, node)
        return _remove_outdated(app, node, is_start)

    check(is_start=True)
    # A worker with other code may start and stop at any time.
    keep_checking("headrace-schedules", check, _CHECK_EVERY)


def _define(app: App, node: Node, topic: str) -> None:
    try:
        info = node.schedules._set(topic, app._schedules[topic])
    except Invalid as error:
        raise Invalid(f"the schedule of the task {topic} is invalid: {error}") from None
    if info.state == "removed":  # The code has been rolled back to a version that has it.
        node.schedules[topic].resume()


def _tag(app: App) -> str:
    return f"app:{app.name}"


def _remove_outdated(app: App, node: Node, is_start: bool) -> bool:
    """Returns whether outdated schedules remain, because running workers still define them."""
    remain = False
    for info in node.schedules.list():
        is_ours = info.job is not None and _tag(app) in info.job.get("tags", ())
        if not is_ours or info.name in app._schedules or info.state == "removed":
            continue
        if info.declarer.kind == "person":
            continue
        # For some seconds after a start, the node still counts as the source of its old schedules.
        if not info.orphan and not (is_start and info.declarer.node == node.id):
            remain = True
            continue
        with suppress(NotFound):  # Another worker was faster.
            _remove(app, node, info.name)
    return remain


def _remove(app: App, node: Node, name: str) -> None:
    node.schedules[name].remove()
    _log.info(
        "task.schedule_removed",
        "removed the schedule %s, which the app %s no longer defines",
        name,
        app.name,
    )
    with suppress(Full):
        node.settings[setting_name(_OUTDATED, name)] = True


def _restore(app: App, node: Node) -> None:
    """Resumes the schedules that a worker with other code removed while this node was cut off."""
    marks = dict(node.settings.items(_OUTDATED, _READY_WITHIN)) if app._schedules else {}
    for topic in app._schedules:
        if (mark := setting_name(_OUTDATED, topic)) not in marks:
            continue
        if topic not in node.schedules:
            _define(app, node, topic)
        with suppress(NotFound):  # Another worker was faster.
            node.settings.remove(mark)
