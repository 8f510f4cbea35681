"""Tells the cluster about an app's queues, tasks and failure hooks when a worker starts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .._headrace import Node
from .._task_options import TEMPLATE_KEYWORDS
from . import hook_records, queues, records
from .templates import for_owner


def declare(app_name: str, tasks: Mapping[str, Any], own_queues: queues.Queues, node: Node) -> None:
    """The tasks may belong to several apps, and each task has the failure hooks of its own app."""
    if own_queues:
        queues.declare(app_name, own_queues, node)
    options_by_topic = {}
    topics_by_hook: dict[str, list[str]] = {}
    for topic, task in tasks.items():
        options = {} if task.is_external else {**task.options, **task._backoff, **_keys(task)}
        options_by_topic[topic] = options
        if hooks := task.app._failure_hooks_of(topic):
            options["on_failure"] = hooks
        for hook in hooks:
            topics_by_hook.setdefault(hook, []).append(topic)
    external = {topic for topic, task in tasks.items() if task.is_external}
    records.declare(options_by_topic, node, external)
    hook_records.declare(app_name, topics_by_hook, node)


def _keys(task: Any) -> dict[str, Any]:
    """Returns the keys in the form that an owner node fills in."""

    def is_plain(name: str) -> bool:
        return task._wrapped_keys is None and task._signature.resolve().has_one_spelling(name)

    texts = task.options if task._wrapped_keys is None else task._wrapped_keys
    return {
        name: for_owner(str(texts[name]), is_plain) for name in TEMPLATE_KEYWORDS if texts.get(name)
    }
