"""Tells the cluster about an app's queues, tasks and failure hooks when a worker starts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .._headrace import Node
from . import hook_records, queues, records


def declare(app_name: str, tasks: Mapping[str, Any], own_queues: queues.Queues, node: Node) -> None:
    """The tasks may belong to several apps, and each task has the failure hooks of its own app."""
    if own_queues:
        queues.declare(app_name, own_queues, node)
    options_by_topic = {}
    topics_by_hook: dict[str, list[str]] = {}
    for topic, task in tasks.items():
        options = {} if task.is_external else {**task.options, **task._backoff}
        options_by_topic[topic] = options
        if hooks := task.app._failure_hooks_of(topic):
            options["on_failure"] = hooks
        for hook in hooks:
            topics_by_hook.setdefault(hook, []).append(topic)
    external = {topic for topic, task in tasks.items() if task.is_external}
    records.declare(options_by_topic, node, external)
    hook_records.declare(app_name, topics_by_hook, node)
