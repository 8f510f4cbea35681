"""Gives the queues the options that an app declares.

The setting `$declared.APP` holds the app's last declaration. A worker applies only the options
that differ from that declaration, so an operator's change outlasts a restart of the workers.
"""

from __future__ import annotations

import shlex
from collections.abc import Collection, Mapping
from typing import Any

from .. import _log
from .._headrace import Forbidden, Full, Node
from .records import READY_WITHIN, is_running, keep_checking, setting_name

Queues = Mapping[str, Mapping[str, Any]]
"""The options of queues, by the names of the queues."""

_CHECK_EVERY = 1.0
_PREFIX = "$declared."
_QUEUE_PREFIX = "$queue."  # kQueueRecords in core/queue/queue_table.h


def declare(app_name: str, wanted: Queues, node: Node) -> None:
    """Applies the options now, and again whenever a worker with other options has stopped."""
    node.wait_ready(READY_WITHIN)
    name = setting_name(_PREFIX, app_name)
    try:
        _apply(name, wanted, node, overrule=True)
        _warn_of_differences(wanted, node)
    except Forbidden:
        _log.warning(
            "task.queues_not_declared",
            "the role worker cannot apply the app's options to these queues: %s; set them with "
            "`headrace queue set`, or start one worker of the app with the role node",
            ", ".join(sorted(wanted)),
        )
        return
    except Full as error:  # The worker must start, because its work may free the disk.
        message = "cannot apply the options of the app's queues yet, and will try again: %s"
        _log.warning("task.queues_not_applied", message, error)
    subject = f"the queues of the app {app_name}"
    keep_checking(subject, lambda: _apply(name, wanted, node, overrule=False), _CHECK_EVERY)


def create_missing(
    names: Collection[str], node: Node, topics: Mapping[str, Collection[str]] | None = None
) -> list[str]:
    """Creates the queues that do not exist, with the default options. Returns their names.

    `topics` has the topics of the tasks that name each queue.
    """
    missing = sorted(names)
    try:
        missing = sorted(set(names) - set(node.queues)) if names else []
        for name in missing:
            node.queues[name].set()
    except Forbidden:
        _log.warning(
            "task.queues_not_created",
            "the role worker cannot make sure that these queues exist: %s; a job cannot be added "
            "to a missing queue, so create any that is missing with the role node: %s; `topics=` "
            "would replace the topics of a queue that exists",
            ", ".join(missing),
            ", ".join(_command(name, (topics or {}).get(name, ())) for name in missing),
        )
        return []
    return missing


def _command(queue: str, topics: Collection[str]) -> str:
    """With the topics, the queue admits a credential whose own topics do not cover its name."""
    words = ["headrace", "queue", "set", queue]
    if topics:
        words.append("topics=" + ",".join(sorted(topics)))
    return f"`{shlex.join(words)}`"


def _apply(name: str, wanted: Queues, node: Node, *, overrule: bool) -> bool:
    """Returns whether options are left for a later check.

    Without `overrule`, the options of another worker stay for as long as that worker runs, and a
    queue that an operator has removed stays removed.
    """
    record = node.settings.get(name, None, READY_WITHIN)
    record = record if isinstance(record, dict) else {}
    declared = record.get("queues", {})
    is_outdated = any(declared.get(queue) != options for queue, options in wanted.items())
    if not overrule and (not is_outdated or is_running(record.get("worker"), node)):
        return is_outdated
    existing = _existing_queues(node)
    for queue, options in wanted.items():
        before = declared.get(queue, {}) if queue in existing else {}
        changes = dict.fromkeys(before.keys() - options.keys())
        changes |= {key: value for key, value in options.items() if before.get(key) != value}
        if changes or queue not in existing:
            node.queues[queue].set(**changes)
            _log.info("task.queue_declared", "set the queue %s: %s", queue, _as_text(changes))
    if is_outdated:
        node.settings[name] = {"queues": {**declared, **wanted}, "worker": node.id}
    return False


def _existing_queues(node: Node) -> Queues:
    """Unlike `Queues.info()`, the settings need no answer from other owner nodes."""
    records = node.settings.items(_QUEUE_PREFIX, READY_WITHIN)
    return {name.removeprefix(_QUEUE_PREFIX): options for name, options in records}


def _warn_of_differences(wanted: Queues, node: Node) -> None:
    existing = _existing_queues(node)
    for queue, options in wanted.items():
        actual = existing.get(queue, {})
        if differing := {key: value for key, value in options.items() if actual.get(key) != value}:
            _log.warning(
                "task.queue_differs",
                "the queue %s keeps %s, which was set after the app had declared %s; change the "
                "app, or restore its options with `headrace queue set`",
                queue,
                _as_text({key: actual.get(key) for key in differing}),
                _as_text(differing),
            )


def _as_text(options: Mapping[str, Any]) -> str:
    texts = (f"{key}={'(default)' if value is None else value}" for key, value in options.items())
    return ", ".join(sorted(texts)) or "no options"
