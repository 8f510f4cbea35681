"""Measures which jobs are left for a worker with `--burst`."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from .._headrace import Error, JobInfo, Node, _owners_with_hidden_jobs
from .._relay import count_pending_rows

if TYPE_CHECKING:
    from .._reports import QueueInfo
    from .._types import JobState

_OTHER_TOPICS = "(others)"  # Queues::kOtherTopics in core/job/queues/queues.h
_PAGE = 1000


@dataclasses.dataclass
class Backlog:
    """The jobs of a worker's tasks and queues. The lists hold sentences for the user."""

    pending_rows: int = 0
    attempts_ended: int = 0
    delayed: int = 0
    elsewhere: int = 0  # The jobs that other workers hold.
    suspended: list[str] = dataclasses.field(default_factory=list)
    open_work: list[str] = dataclasses.field(default_factory=list)  # It may yet bring a job.


class BacklogSurvey:
    """Asks the outbox tables and all owner nodes. The methods block, and raise `Error`."""

    def __init__(self, node: Node, topics: Collection[str], queues: Collection[str]) -> None:
        self._node = node
        self._topics = sorted(topics)
        self._queues = queues

    def runs_jobs(self, worker: str) -> bool:
        """Whether a worker's node answers, and runs a job."""
        return self._has_any(worker, "jobs_running")

    def measure(self, own_nodes: Collection[str]) -> Backlog:
        """The result is no snapshot, because it takes several calls."""
        self._node.wait_ready()
        backlog = Backlog(pending_rows=count_pending_rows(self._node.id))
        if backlog.pending_rows:
            backlog.open_work.append(f"rows wait in the outbox table ({backlog.pending_rows})")
        report = self._node.queues.info()
        offline = {owner.id: owner for owner in report.away}
        delayed_topics = set()
        for name in report.queues:
            if self._queues and name not in self._queues:
                continue
            queue = self._node.queues[name].info()
            offline |= {owner.id: owner for owner in queue.away}
            delayed_topics |= self._add_queue(backlog, queue, own_nodes)
        for name in _owners_with_hidden_jobs(self._node.replicas, list(offline.values())):
            backlog.open_work.append(f"the store {name} is offline or does not answer")
        if delayed_topics:
            backlog.open_work += self._find_ready_parent(delayed_topics, offline)
        return backlog

    def _add_queue(self, backlog: Backlog, queue: QueueInfo, own: Collection[str]) -> set[str]:
        """Returns the topics that have delayed jobs."""
        for topic in (*self._topics, _OTHER_TOPICS):
            if (part := queue.topics.get(topic)) is not None:
                backlog.attempts_ended += part.succeeded + part.failed + part.cancelled
        delayed_topics = set()
        for topic in self._topics:
            queued, active, delayed = self._count(queue, topic)
            if queued:
                first = next(self._find("QUEUED", topic, queue.name, page=1), None)
                why = (first and first.why) or queue.why or "they have not started"
                kind = backlog.suspended if queue.options.get("suspended") else backlog.open_work
                kind.append(f"jobs at {topic} wait ({queued}): {why}")
            if active:
                self._add_active(backlog, list(self._find("ACTIVE", topic, queue.name)), own)
            if delayed:
                backlog.delayed += delayed
                delayed_topics.add(topic)
        return delayed_topics

    def _count(self, queue: QueueInfo, topic: str) -> list[int]:
        """Counts the QUEUED, ACTIVE and DELAYED jobs. A queue lists a limited number of topics."""
        others = queue.topics.get(_OTHER_TOPICS)
        if others is not None and others.queued + others.active + others.delayed:
            states: list[JobState] = ["QUEUED", "ACTIVE", "DELAYED"]
            count = self._node.jobs.count
            return [count(state=s, topic=topic, queue=queue.name, everywhere=True) for s in states]
        part = queue.topics.get(topic)
        return [0, 0, 0] if part is None else [part.queued, part.active, part.delayed]

    def _add_active(self, backlog: Backlog, jobs: list[JobInfo], own: Collection[str]) -> None:
        """The job of a lost worker stays ACTIVE until its owner notices the loss."""
        holders = {job.consumer for job in jobs if job.consumer and job.consumer not in own}
        kinds = "jobs_running", "jobs_prefetched", "completions_pending"
        working = {holder for holder in holders if self._has_any(holder, *kinds)}
        backlog.elsewhere += sum(job.consumer in working for job in jobs)
        if (job := next((job for job in jobs if job.consumer not in working), None)) is not None:
            backlog.open_work.append(
                f"job {job.id} is ACTIVE, but worker {job.worker or job.consumer} does not run it"
            )

    def _has_any(self, worker: str, *kinds: str) -> bool:
        try:
            metrics = self._node.metrics(worker)
        except Error:
            return False
        return any(metrics[f"headrace_consumer_{kind}"].value for kind in kinds)

    def _find_ready_parent(self, topics: set[str], offline: Collection[str]) -> list[str]:
        """The parent in a workflow stays DELAYED for a moment after its last part has finished."""
        owners = [
            self._node.metrics(member.id)
            for member in self._node.members()
            if member.has_store and member.state == "alive" and member.id not in offline
        ]

        def at_any_owner(name: str) -> bool:
            return any(metrics[name].value for metrics in owners if name in metrics)

        if not at_any_owner("headrace_workflow_parents_waiting"):
            return []
        if at_any_owner("headrace_workflow_outcomes_unclaimed"):
            return ["outcomes of a workflow's parts have not reached their parent"]
        for topic in sorted(topics):
            for job in self._find("DELAYED", topic):
                parts = job.parts
                is_complete = parts and parts.succeeded + parts.unsuccessful == parts.total
                if is_complete and job.not_before is None:
                    return [f"job {job.id} has not started, although its parts have finished"]
        return []

    def _find(
        self, state: JobState, topic: str, queue: str | None = None, page: int = _PAGE
    ) -> Iterator[JobInfo]:
        after = None
        while True:
            jobs = self._node.jobs.find(
                state, topic, page, queue=queue, everywhere=True, after=after
            )
            yield from jobs
            if (after := jobs.cursor) is None:
                return
