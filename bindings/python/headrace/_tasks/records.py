"""Tells the owner nodes the options of an app's tasks, for jobs that are added by their topic.

Each task has one cluster setting, which core/queue/task_table.h reads. docs/internals/jobs.md
explains the design.
"""

from __future__ import annotations

import hashlib
import math
import time
from collections.abc import Callable, Collection, Mapping
from typing import Any

from .. import _headrace, _log
from .._headrace import Closed, Error, Forbidden, Full, Node, NotFound, Unreachable
from .._task_options import BACKOFF_KEYWORDS, DECLARED_OPTIONS, KEY_OPTIONS
from .._threads import NativeThread, unpatched

_native: Any = _headrace

_PREFIX = "$task."  # kTaskRecords in core/queue/task_table.h
_LONGEST_NAME = 255
# No job carries these options, or not in the same form.
_OWNER_OPTIONS = (*BACKOFF_KEYWORDS, "on_failure", *KEY_OPTIONS)
_CHECK_EVERY = 1.0
# While nothing is pending, the interval grows by this factor, because each check calls the owner.
_CHECK_WHEN_SETTLED = 5
# The checks use at most this share of a processor. Listing 10,000 schedules is expensive.
_PROCESSOR_SHARE = 0.02
READY_WITHIN = 30.0
_LOG_FAILURE_AFTER = 30.0  # A shorter failure is usual while the owner node restarts.
# By node ID, the topics whose failure hooks the stores have had at some time.
_topics_with_hooks: set[tuple[str, str]] = set()


def declare(
    options_by_topic: Mapping[str, Mapping[str, Any]], node: Node, external: Collection[str] = ()
) -> None:
    """Stores the options now, and again whenever a worker with other options has stopped.

    For the `external` topics, only the failure hooks are stored. Their own workers store the rest.
    """
    wanted = {topic: _declared_options(options) for topic, options in options_by_topic.items()}
    node.wait_ready(READY_WITHIN)
    try:
        _store(wanted, node, external, overrule=True)
    except Full as error:  # The worker must start, because its work may free the disk.
        _log.warning(
            "task.options_not_applied",
            "cannot store the options of the tasks yet, so a job that is added by its topic may "
            "not get them, and their backoff and failure hooks may not apply: %s",
            error,
        )
    keep_checking(
        "the task options", lambda: _store(wanted, node, external, overrule=False), _CHECK_EVERY
    )


def setting_name(prefix: str, topic: str) -> str:
    """Returns the name of a topic's setting. A hash replaces a topic that no name can hold."""
    name = prefix + topic
    if len(name.encode()) <= _LONGEST_NAME and name.isprintable() and " " not in name:
        return name
    return prefix + hashlib.sha256(topic.encode()).hexdigest()


def keep_checking(subject: str, check: Callable[[], bool], interval: float) -> None:
    """Calls `check` on a thread until the node is closed, and more often while it returns True."""

    def run() -> None:
        is_pending, cost = True, 0.0
        failing_since, has_warned = math.inf, False
        while True:
            pause = interval if is_pending else interval * _CHECK_WHEN_SETTLED
            unpatched("time", "sleep")(max(pause, cost / _PROCESSOR_SHARE))
            began = time.thread_time()
            try:
                is_pending = check()
            except Closed:
                return
            except Error as error:
                failing_since = min(failing_since, time.monotonic())
                if not has_warned and time.monotonic() - failing_since >= _LOG_FAILURE_AFTER:
                    has_warned = True
                    message = "cannot keep %s up to date, and will try again: %s"
                    _log.warning("task.check_failed", message, subject, error)
            else:
                if has_warned:
                    _log.info("task.check_recovered", "can keep %s up to date again", subject)
                failing_since, has_warned = math.inf, False
            cost = time.thread_time() - began

    NativeThread(run, "hr-task-checks")


def _declared_options(options: Mapping[str, Any]) -> dict[str, Any]:
    of_keys = [name for key, names in KEY_OPTIONS.items() if key in options for name in names]
    declared = {name: options[name] for name in (*DECLARED_OPTIONS, *of_keys) if name in options}
    for_owner = {name: options[name] for name in _OWNER_OPTIONS if name in options}
    return dict(_native._row_options(declared)) | for_owner


def _store(
    wanted: Mapping[str, dict[str, Any]],
    node: Node,
    external: Collection[str] = (),
    *,
    overrule: bool,
) -> bool:
    """Stores the options that differ, and returns whether any are left for a later check.

    Without `overrule`, the options of another worker stay for as long as that worker runs.
    """
    stored = dict(node.settings.items(_PREFIX, READY_WITHIN))
    remain, had_lost_hooks = False, False
    for topic, own in wanted.items():
        name = setting_name(_PREFIX, topic)
        record = stored[name] if isinstance(stored.get(name), dict) else {}
        options, author = own, "worker"
        if topic in external:
            theirs = record["options"] if isinstance(record.get("options"), dict) else {}
            options = {key: value for key, value in theirs.items() if key != "on_failure"} | own
            author = "hook_worker"
        if record.get("options", {}) == options:
            continue
        if not overrule and is_running(record.get(author), node):
            remain = True
        else:
            node.settings[name] = {**record, "topic": topic, "options": options, author: node.id}
            had_lost_hooks |= not record and (node.id, topic) in _topics_with_hooks
    _topics_with_hooks.update((node.id, topic) for topic in wanted if "on_failure" in wanted[topic])
    if had_lost_hooks:
        _log.warning(
            "task.hooks_restored",
            "the stores lacked the app's failure hooks, which apply from now on; jobs that have "
            "failed meanwhile called no hook, so look for them with "
            "`headrace job list --failed --everywhere`",
        )
    return remain


def is_running(worker: object, node: Node) -> bool:
    if (member := next((one for one in node.members() if one.id == worker), None)) is not None:
        return member.state in ("alive", "suspect")
    if not isinstance(worker, str):
        return False
    try:
        node.metrics(worker)  # Only the stores list the leaves, and a leaf lists no other worker.
    except (NotFound, Unreachable):
        return False
    except Forbidden:  # Workers with the role worker would otherwise overrule each other forever.
        pass
    return True
