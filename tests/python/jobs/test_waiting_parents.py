"""Handlers that wait for other jobs, in queues with limits and orders."""

from __future__ import annotations

import threading
import time

import headrace
import pytest

Pair = tuple[headrace.Node, headrace.Node]


class Working:
    """Counts the handlers that work at the same moment."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.now = self.most = 0

    def work(self) -> None:
        with self.lock:
            self.now += 1
            self.most = max(self.most, self.now)
        time.sleep(0.005)
        with self.lock:
            self.now -= 1


@pytest.mark.parametrize("limit", ["concurrency", "parallel", "per_key"])
@pytest.mark.parametrize("at_owner", [True, False])
def test_parents_get_their_results_within_the_limit(pair: Pair, limit: str, at_owner: bool) -> None:
    owner, joined = pair
    worker = owner if at_owner else joined
    owner.queues["book"].set(topics="book.>", **{limit: 2})
    key = {"key": "one"} if limit == "per_key" else {}
    working = Working()

    def whole(job: headrace.RunningJob) -> int:
        working.work()
        pages = [worker.jobs.add("book.page", {"n": n}, **key) for n in (1, 2)]
        return sum(page.result(timeout=15) for page in pages)

    def page(job: headrace.RunningJob) -> int:
        working.work()
        return job.params["n"]

    books = owner.jobs.add_many([{"topic": "book.whole", "max_attempts": 1, **key}] * 6)
    worker.consume("book.page", page, parallel=8)
    worker.consume("book.whole", whole, parallel=8)
    assert [book.result(timeout=20) for book in books] == [3] * 6
    assert working.most <= 2


@pytest.mark.parametrize(("kind", "key"), [("ordered", {}), ("unordered", {"key": "k"})])
def test_waiting_for_a_job_behind_oneself_fails_at_once(
    pair: Pair, kind: str, key: dict[str, str]
) -> None:
    owner, worker = pair
    owner.queues["book"].set(topics="book.>", type=kind)
    pages = []

    def whole(job: headrace.RunningJob) -> str:
        pages.append(worker.jobs.add("book.page", **key))
        with pytest.raises(headrace.Invalid) as refusal:
            pages[0].result(timeout=10)
        return str(refusal.value)

    worker.consume("book.whole", whole)
    worker.consume("book.page", lambda job: "page")
    assert "ordered after" in owner.jobs.add("book.whole", max_attempts=1, **key).result(timeout=20)
    assert pages[0].result(timeout=20) == "page"


def test_a_wait_through_another_node_fails_no_call_of_the_handlers_node(pair):
    owner, other = pair
    idle = owner.jobs.add("idle")
    bystanders = [idle.future() for _ in range(20)]

    def parent(job):
        with pytest.raises(headrace.Timeout):
            other.jobs.add("child", key="k").result(timeout=1)

    owner.consume("parent", parent)
    owner.jobs.add("parent", key="k").result(20)
    assert not [future.exception() for future in bystanders if future.done()]
