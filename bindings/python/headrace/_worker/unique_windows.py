"""Warns if the `unique_for` of a task is shorter than its jobs, or longer than their retention."""

from __future__ import annotations

import itertools
import time
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from .. import _log
from .._headrace import Error, Invalid, Node, RunningJob, _to_seconds
from .._tasks.app import App, Task
from .._tasks.queues import Queues, _existing_queues

_DEFAULT_KEEP = "1d"  # The default of a node's `keep_results`.


def watched_run(task: Task[Any, Any]) -> Callable[[RunningJob], object]:
    """Returns the handler of a plain task. Only a task with `unique_for` pays for the check."""
    if (check := _window_check(task)) is None:
        return task.run_job

    def run(job: RunningJob) -> object:
        try:
            return task.run_job(job)
        finally:
            check(job)

    return run


def watched_arun(task: Task[Any, Any]) -> Callable[[RunningJob], Awaitable[object]]:
    """The form of `watched_run()` for an async task."""
    if (check := _window_check(task)) is None:
        return task.arun_job

    async def run(job: RunningJob) -> object:
        try:
            return await task.arun_job(job)
        finally:
            check(job)

    return run


def _window_of(task: Task[Any, Any]) -> float:
    return _to_seconds(task.options.get("unique_for", 0), "unique_for")


def _window_check(task: Task[Any, Any]) -> Callable[[RunningJob], None] | None:
    if not (window := _window_of(task)):
        return None
    late_jobs = itertools.count()

    def check(job: RunningJob) -> None:
        age = time.time() - job.added.timestamp()
        # An ordering key keeps a second job from running at the same time.
        if age > window and job.key is None and next(late_jobs) == 0:
            _log.warning(
                "task.unique_for_too_short",
                "job %s at %s was still unfinished %.1f s after its add, but the task's "
                "unique_for=%r holds the key only for that window, so a duplicate can run beside "
                "the job; remove unique_for to hold the key until the job has finished, or give "
                "the task a key= that equals its unique=",
                job.id,
                task.topic,
                age,
                task.options["unique_for"],
            )

    return check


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
        names = [options["queue"]] if options.get("queue") else _queues_for(topic, queues)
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


def _queues_for(topic: str, queues: Queues) -> list[str]:
    """Returns the queues among which the owner chooses for a job that names no queue."""
    matching = [
        name
        for name, queue in queues.items()
        if any(_matches(pattern, topic) for pattern in queue.get("topics") or ())
    ]
    return matching or ["default"]


def _matches(pattern: str, topic: str) -> bool:
    for wanted, word in itertools.zip_longest(pattern.split("."), topic.split(".")):
        if word is None or wanted not in (word, "*"):
            return word is not None and wanted == ">"
    return True


def _forgets_within(window: float, queue: Mapping[str, Any]) -> bool:
    try:
        return _to_seconds(queue.get("keep", _DEFAULT_KEEP), "keep") < window
    except Invalid:  # The retention is unlimited.
        return False
