"""Warns of a probable typing error in the queues of `--queues` and `--limit`."""

from __future__ import annotations

from collections.abc import Collection
from difflib import get_close_matches

from .. import _log
from .._headrace import Error, Node
from .._tasks.app import App
from .._tasks.queues import _existing_queues
from .options import Options


def warn_of_unused_queues(options: Options, app: App, node: Node) -> None:
    """A queue's existence proves nothing, because an earlier start has created the queue."""
    used = app._named_queues()
    named = dict.fromkeys(options.limit, "--limit") | dict.fromkeys(options.queues, "--queues")
    if named.keys() <= used:
        return
    try:
        used |= {name for name, queue in _existing_queues(node).items() if queue.get("topics")}
    except Error:  # The role worker may not read the queues.
        return
    for name in sorted(named.keys() - used):
        _log.warning(
            "worker.queue_unused",
            "%s names the queue %s, which no task declares and which has no topics, so only a job "
            "that is added with this queue's name gets there; %s",
            named[name],
            name,
            _advice(name, used, app),
        )


def _advice(name: str, used: Collection[str], app: App) -> str:
    for topic, task in app.tasks.items():
        if name in (topic, topic.rpartition(".")[2]) and (queue := task.options.get("queue")):
            return f"did you mean {queue!r}, the queue of the task {topic}?"
    if nearest := get_close_matches(name.lower(), used, n=1):
        return f"did you mean {nearest[0]!r}?"
    return f"the queues in use are {', '.join(sorted(used))}"
