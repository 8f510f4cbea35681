"""Warns where the options `key`, `unique` and `unique_for` of a task promise more than holds."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .. import _log
from .._headrace import Error, Invalid, Node, _matches, _to_seconds
from .._tasks.app import App, Task
from .._tasks.queues import Queues, _existing_queues

_DEFAULT_KEEP = "1d"  # The default of a node's `keep_results`.


def _declares(task: Task[Any, Any], option: str) -> bool:
    templates = task._encoder.templates
    return option in task.options or (templates is not None and option in templates.texts)


def _window_of(task: Task[Any, Any]) -> float:
    return _to_seconds(task.options.get("unique_for", 0), "unique_for")


def warn_of_short_retention(app: App, node: Node) -> None:
    """Call this after the app has declared its queues."""
    windows = {topic: window for topic, task in app.tasks.items() if (window := _window_of(task))}
    if not windows:
        return
    try:
        queues = _existing_queues(node)
    except Error:  # The role worker may not read the queues.
        return
    for topic, window in windows.items():
        options = app.tasks[topic].options
        names = _queues_for(app.tasks[topic], queues)
        if not all(_forgets_within(window, queues.get(name, {})) for name in names):
            continue
        keep = queues.get(names[0], {}).get("keep")
        _log.warning(
            "task.unique_for_too_long",
            "the task %s has unique_for=%r, but its queue %s keeps results for %s; after that, a "
            "duplicate enqueue runs nothing, and its result() raises NotFound; declare the "
            "retention with App(queues=%r)",
            topic,
            options["unique_for"],
            names[0],
            f"{_DEFAULT_KEEP}, unless the owner sets keep_results" if keep is None else keep,
            {names[0]: {"keep": options["unique_for"]}},
        )


def warn_of_several_stores(app: App, node: Node) -> None:
    """Call this after the app has declared its queues."""
    tasks = [one for one in app.tasks.values() if _declares(one, "key") or _declares(one, "unique")]
    if not tasks:
        return
    try:
        if (stores := _count_stores(node)) < 2:
            return
        queues = _existing_queues(node)
    except Error:  # The role worker may not read these.
        return
    local = sorted(
        task.topic
        for task in tasks
        if any(queues.get(name, {}).get("scope") != "cluster" for name in _queues_for(task, queues))
    )
    if local:
        _log.warning(
            "task.keys_per_store",
            "the cluster has %d stores, and each store applies key= and unique= only to its own "
            "jobs, so two jobs of %s with one key can run at the same time; enqueue at one store, "
            "or use a queue with scope='cluster'",
            stores,
            local[0] if len(local) == 1 else f"{local[0]} (and of {len(local) - 1} more)",
        )


def _count_stores(node: Node) -> int:
    """A replica set counts as one store, because its hosts store their new jobs in the set."""
    stores = {one.id for one in node.members() if one.has_store and one.state == "alive"}
    if len(stores) > 1:
        for replica_set in node.replicas.list():
            stores -= {host.id for host in replica_set.hosts}
            stores.add(replica_set.id)
    return len(stores)


def _queues_for(task: Task[Any, Any], queues: Queues) -> list[str]:
    """Returns the task's queue, or else the queues among which the owner chooses."""
    if declared := task.options.get("queue"):
        return [declared]
    matching = [
        name
        for name, queue in queues.items()
        if any(_matches(pattern, task.topic) for pattern in queue.get("topics") or ())
    ]
    return matching or ["default"]


def _forgets_within(window: float, queue: Mapping[str, Any]) -> bool:
    try:
        return _to_seconds(queue.get("keep", _DEFAULT_KEEP), "keep") < window
    except Invalid:  # The retention is unlimited.
        return False
