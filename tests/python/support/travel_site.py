"""What the tests of travelling jobs share: owners that come and go, and where their jobs are."""

from __future__ import annotations

import pytest
from durable_site import Site
from job_support import DEADLINE
from waiting import wait_for

UNFINISHED = ["QUEUED", "DELAYED", "ACTIVE"]


class Owners(Site):
    """`a`, `b` and `c` are open, in this order."""

    def __init__(self, folder):
        super().__init__(folder)
        self.a = self.open("a")
        self.b = self.open("b", self.a)
        self.c = self.open("c", self.a)

    @property
    def all(self):
        return self.a, self.b, self.c

    def queue(self, name="work", **options):
        """One of the cluster, at home in `a`, when all have heard of it."""
        self.a.queues[name].set(topics=f"{name}.>", scope="cluster", **options)
        agree(self.all, f"$queue.{name}")
        return self.a.queues[name]


@pytest.fixture(scope="module")
def ahead():
    """Stores take half a second to compare their records: they do it during earlier tests."""
    waiting = []
    yield waiting
    for one in waiting:
        one.close()


@pytest.fixture
def owners(ahead, tmp_path_factory):
    while len(ahead) < 4:
        ahead.append(Owners(tmp_path_factory.mktemp("owners")))
    with ahead.pop(0) as first:
        yield first


def agree(nodes, setting):
    """Until all have it as the first has."""
    wait_for(lambda: all(one.settings.get(setting) == nodes[0].settings[setting] for one in nodes))


def misses(node, name):
    wait_for(lambda: name in [one.name for one in node.queues.info().away])


def holds(node, count):
    """Until so many unfinished jobs are in its own store."""
    wait_for(lambda: node.jobs.count(state=UNFINISHED) == count, DEADLINE)


class Ran(list):
    """A handler that keeps the ids of its jobs, and returns their parameter `n`."""

    def __call__(self, job):
        self.append(job.id)
        return job.params.get("n")

    def expect(self, jobs):
        """Waits as long as jobs keep running, because thousands take long on a loaded machine."""
        while (ran := len(self)) < len(jobs):
            wait_for(lambda: len(self) > ran, DEADLINE, f"job {ran + 1} of {len(jobs)}", 0.02)
        assert self == [job.id for job in jobs]


def consume(node, topics="work.>", **options):
    ran = Ran()
    node.consume(topics, ran, **options)
    return ran
