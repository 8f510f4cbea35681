"""Keeps the cluster's schedules equal to those that an app's tasks declare.

A schedule is named after its task's topic, and its jobs have the tag `app:NAME`. The tag identifies
the app's schedules on any host and with any command line, which `Schedules.prune()` cannot do.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from .. import _log
from .._headrace import Error, Forbidden, InUse, Invalid, Node, NotFound
from .._schedule_spec import launched_file, schedule_fields, when_texts
from .._task_options import check_jitter, with_tag
from .._values import Signature
from .records import READY_WITHIN, keep_checking, setting_name

if TYPE_CHECKING:
    from .templates import Templates

Definitions = Mapping[str, dict[str, Any]]
"""The fields of an app's schedules, by the topics of their tasks."""

_CHECK_EVERY = 1.0
# The prefix of the settings which say that a worker, and not a person, has removed a schedule.
_OUTDATED = "$outdated."


def definition(
    app_name: str,
    topic: str,
    signature: Signature,
    options: Mapping[str, Any],
    templates: Templates | None,
    timing: dict[str, Any],
) -> dict[str, Any]:
    """Returns the fields of the schedule, or raises Invalid."""
    if "schedule" not in timing:
        raise Invalid(f"{', '.join(timing)}: the task {topic} has no schedule=; add one")
    if required := signature.required_names():
        raise Invalid(
            f"the task {topic} has a schedule, so it runs without arguments; give a default "
            f"to {', '.join(required)}"
        )
    check_jitter(timing)
    filled = {} if templates is None else templates.fill((), {})
    options = with_tag({**options, **filled, **timing}, _tag(app_name))
    when = when_texts(options.pop("schedule"))
    options.pop("level", None)
    # Nodes warn if two different handlers claim one schedule. The handler is identified by its
    # name and not by its code, so that an edit of the function causes no warning.
    handler = f"{signature.function.__module__}.{getattr(signature.function, '__qualname__', '')}"
    handler += launched_file(signature.function)
    return schedule_fields(when, topic, None, options) | {
        "handler": handler,
        "program": _tag(app_name),
    }


def declare(app_name: str, schedules: Definitions, node: Node) -> None:
    node.wait_ready(READY_WITHIN)
    for topic in schedules:
        _define(node, topic, schedules[topic])

    def check(is_start: bool = False) -> bool:
        _restore(schedules, node)
        return _remove_outdated(app_name, schedules, node, is_start)

    check(is_start=True)
    # The check repeats, because a worker with other code may start and stop at any time.
    keep_checking(f"the schedules of the app {app_name}", check, _CHECK_EVERY)


def define_missing(schedules: Definitions, node: Node) -> None:
    """Defines the schedules that the stores lack. One that a person has removed stays removed."""
    listed = {info.name for info in node.schedules.list()} if schedules else set()
    for topic in schedules.keys() - listed:
        with suppress(Forbidden):  # declare() has warned of this.
            node.schedules._set(topic, schedules[topic])


def _define(node: Node, topic: str, fields: dict[str, Any]) -> None:
    try:
        node.schedules._set(topic, fields)
    except Invalid as error:
        raise Invalid(f"the schedule of the task {topic} is invalid: {error}") from None
    except Forbidden as error:
        message = "the schedule of the task %s does not follow the app's code: %s"
        _log.warning("task.schedule_refused", message, topic, error)


def _tag(app_name: str) -> str:
    return f"app:{app_name}"


def _remove_outdated(app_name: str, schedules: Definitions, node: Node, is_start: bool) -> bool:
    """Returns whether outdated schedules remain, because running workers still define them."""
    remain = False
    for info in node.schedules.list():
        is_ours = info.job is not None and _tag(app_name) in info.job.get("tags", ())
        if not is_ours or info.name in schedules or info.state == "removed":
            continue
        if info.declarer.kind == "person":
            continue
        # For some seconds after a start, the node still counts as the source of its old schedules.
        if not info.orphan and not (is_start and info.declarer.node == node.id):
            remain = True
            continue
        try:
            with suppress(NotFound):  # Another worker was faster.
                _remove(app_name, node, info.name)
        except InUse:
            remain = True
    return remain


def _remove(app_name: str, node: Node, name: str) -> None:
    node.schedules[name].remove()
    _log.info(
        "task.schedule_removed",
        "removed the schedule %s, which the app %s no longer defines",
        name,
        app_name,
    )
    try:
        node.settings[setting_name(_OUTDATED, name)] = True
    except Error as error:  # No later check tries again, because the schedule is gone.
        message = "cannot record the removal of the schedule %s; restart any worker that has it: %s"
        _log.warning("task.removal_not_recorded", message, name, error)


def _restore(schedules: Definitions, node: Node) -> None:
    """Resumes the schedules that a worker with other code has removed, as before a rollback.

    A schedule that a person has removed stays removed.
    """
    marks = dict(node.settings.items(_OUTDATED, READY_WITHIN)) if schedules else {}
    for topic in schedules:
        if (mark := setting_name(_OUTDATED, topic)) not in marks:
            continue
        if topic not in node.schedules:
            _define(node, topic, schedules[topic])
            with suppress(NotFound, Forbidden):  # _define() has warned of this.
                node.schedules[topic].resume()
        with suppress(NotFound):  # Another worker was faster.
            node.settings.remove(mark)
