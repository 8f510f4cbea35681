"""Queues, jobs and handlers that the tests of several subjects use."""

from __future__ import annotations

import threading
import time
import uuid

import headrace
from waiting import wait_for

DEADLINE = 30.0


class Gate:
    """A handler whose jobs run until they are let through. `most` of them ran at once."""

    def __init__(self, heeds=True):
        self.heeds = heeds
        self.lock = threading.Lock()
        self.passes = threading.Semaphore(0)
        self.began = []
        self.running = self.most = 0

    def __call__(self, job):
        with self.lock:
            self.running += 1
            self.most = max(self.most, self.running)
            self.began.append(job)
        deadline = time.monotonic() + 2 * DEADLINE
        try:
            while not self.passes.acquire(timeout=0.01):
                if (self.heeds and job.stopping) or time.monotonic() > deadline:
                    raise headrace.HandBack
        finally:
            with self.lock:
                self.running -= 1

    def let(self, count=10_000):
        self.passes.release(count)

    def wait(self, began):
        wait_for(lambda: len(self.began) >= began)


def nothing(job):
    return None


def give_up(job):
    raise headrace.GiveUp("no use")


def queue_of(node, name="work", **options):
    """A queue that takes the topics below its name."""
    queue = node.queues[name]
    queue.set(topics=f"{name}.>", **options)
    return queue


def add(node, count, topic="work.a", **options):
    return node.jobs.add_many([dict(topic=topic, params={"n": n}, **options) for n in range(count)])


def results(jobs):
    return [job.result(DEADLINE) for job in jobs]


def ids(jobs):
    return [job.id for job in jobs]


def states(jobs):
    return [job.info().state for job in jobs]


def ending(job):
    try:
        job.result(DEADLINE)
    except headrace.JobFailed as failed:
        return failed.state
    return "SUCCEEDED"


def settle(node):
    """Jobs of another queue go there and back: what was free to begin has had its chance."""
    topic = f"settle.{uuid.uuid4().hex}"
    consumer = node.consume(topic, nothing)
    for _ in range(3):
        node.jobs.add(topic).result(DEADLINE)
    consumer.stop()


def joined(owner, **options):
    node = headrace.Node(join=owner.endpoint, **options)
    node.wait_ready(DEADLINE)
    return node
