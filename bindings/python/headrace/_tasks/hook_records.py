"""Handles the failure hooks that a deploy has added or removed.

The setting `$hook.TOPIC` has the name of the hook's app, and a checksum of each task's topic that
the hook has been declared for. A checksum keeps the setting small for thousands of tasks.
"""

from __future__ import annotations

import hashlib
import zlib
from collections.abc import Collection, Mapping
from typing import Any

from .. import _log
from .._headrace import Error, Forbidden, JobInfo, Node
from .failure_hooks import describe_failure
from .records import READY_WITHIN, setting_name

_PREFIX = "$hook."
_PAGE = 500


def declare(app_name: str, topics_by_hook: Mapping[str, Collection[str]], node: Node) -> None:
    """Call this once the owner nodes know the hooks, so that no failure falls in between."""
    try:
        stored = {
            record["topic"]: record
            for _, record in node.settings.items(_PREFIX, READY_WITHIN)
            if isinstance(record, dict) and "topic" in record
        }
        for hook, topics in topics_by_hook.items():
            _catch_up(app_name, hook, topics, stored.get(hook, {}), node)
        ours = {hook for hook, record in stored.items() if record.get("app") == app_name}
        if removed := ours - topics_by_hook.keys():
            _warn_of_stranded_jobs(removed, node)
    except Forbidden:  # The role worker may not search for failed jobs.
        return
    except Error as error:  # The worker must start, and the next start repeats these steps.
        _warn_of_missed_failures(f"{error}; restart a worker to try again")


def _catch_up(
    app_name: str, hook: str, topics: Collection[str], record: Mapping[str, Any], node: Node
) -> None:
    """Adds the hook's job for each job that has failed before a worker could declare the hook."""
    known = set(record.get("tasks", ()))
    new = {topic for topic in topics if _checksum(topic) not in known}
    if not new:
        return
    cursor = None
    offline: set[str] = set()
    while True:
        page = node.jobs.find(
            limit=_PAGE, timeout=READY_WITHIN, after=cursor, failed=True, everywhere=True
        )
        # A job that has started had a worker, whose code did not have the hook.
        if missed := [job for job in page if job.topic in new and job.started is None]:
            node.jobs.add_many([_hook_job(hook, job) for job in missed])
        offline.update(owner.name for owner in page.away)
        if (cursor := page.cursor) is None:
            break
    if offline:
        _warn_of_missed_failures(
            f"these stores are offline: {', '.join(sorted(offline))}; when they are back, "
            f"look for such jobs with `headrace job list --failed --everywhere`"
        )
    tasks = sorted(known.union(map(_checksum, new)))
    node.settings[setting_name(_PREFIX, hook)] = {"topic": hook, "app": app_name, "tasks": tasks}


def _hook_job(hook: str, failed: JobInfo) -> Any:
    """Workers that start together choose the same ID, so they add the job only once."""
    id = hashlib.sha256(f"{hook} {failed.id}".encode()).hexdigest()[:32]
    return {"topic": hook, "params": describe_failure(failed, failed.params), "id": id}


def _checksum(topic: str) -> int:
    return zlib.crc32(topic.encode())


def _warn_of_missed_failures(why: str) -> None:
    _log.warning(
        "task.hook_not_caught_up",
        "a new failure hook may miss jobs that failed before its first worker started: %s",
        why,
    )


def _warn_of_stranded_jobs(hooks: Collection[str], node: Node) -> None:
    for name, queue in node.queues.info().queues.items():
        topics = node.queues[name].info().topics if queue.queued + queue.delayed else {}
        for hook in sorted(topics.keys() & hooks):
            if waiting := topics[hook].queued + topics[hook].delayed:
                _log.warning(
                    "task.hook_removed",
                    "the app no longer has the failure hook %s, whose jobs still wait (%d); give "
                    "another hook this name=, or run `headrace job remove --topic %s --everywhere`",
                    hook,
                    waiting,
                    hook,
                )
