"""A node without a store finds its owner, follows its successor, and keeps its adds in order."""

from __future__ import annotations

import time
import uuid

import headrace
import pytest
from durable_site import Site
from processes import Daemon, reserved_endpoint, reserved_udp_port
from travel_site import agree
from waiting import wait_for


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as opened:
        yield opened


@pytest.fixture
def cluster(monkeypatch):
    """The name of a cluster whose nodes find each other by a beacon on loopback."""
    monkeypatch.setenv("HEADRACE_BEACON", str(reserved_udp_port()))
    return uuid.uuid4().hex


def is_gone(name, viewer):
    return all(one.state != "alive" for one in viewer.members() if one.name == name)


def test_the_first_add_waits_for_a_store_that_answers_the_beacon(site, cluster):
    owner = site.open("owner", cluster=cluster)
    for _ in range(5):
        with headrace.Node(cluster=cluster) as script:
            script.jobs.add("work")
    assert owner.jobs.count() == 5


@pytest.mark.slow
def test_no_store_is_reported_when_nobody_answers_the_beacon(cluster):
    with headrace.Node(cluster=cluster) as script:
        for timeout in (1, 3600):  # The first ends before discovery does, the second long after.
            with pytest.raises(headrace.NoStore):
                script.jobs.add("work", timeout=timeout)


def test_the_first_call_does_not_wait_for_a_timer(site):
    owner = site.open("owner")

    def first_add():
        with headrace.Node(join=owner.endpoint) as script:
            began = time.monotonic()
            script.jobs.add("work")
            return time.monotonic() - began

    assert sorted(first_add() for _ in range(5))[2] < 0.9  # The timer takes 1 s.


def test_a_restarted_heir_names_the_node_that_it_succeeds(site):
    endpoint = reserved_endpoint()
    heir = site.open("heir", listen=endpoint)
    old = site.open("old", heir)
    # It has met its owner, but makes its first call only when that is long gone.
    bare = site.open("bare", heir, data=None, owner=old.endpoint)
    wait_for(lambda: len(bare.members()) == 3)
    old.close(retire=True)
    heir.close()
    heir = site.open("heir", listen=endpoint)
    job = bare.jobs.add("work", timeout=10)
    assert heir.jobs.get(job.id).owner == heir.id


def test_a_job_that_ended_at_an_owner_that_has_retired_is_found_at_the_successor(site):
    heir = site.open("heir")
    old = site.open("old", heir)
    bare = site.open("bare", old, heir, data=None)
    old.consume("work", lambda job: 1)
    job = bare.jobs.add("work")
    assert job.result(20) == 1
    old.close(retire=True)
    wait_for(lambda: is_gone("old", bare))
    assert job.result(10) == 1
    assert bare.jobs.get(job.id).state == "SUCCEEDED"


def test_another_store_takes_the_place_of_an_owner_that_is_written_off(site):
    other = site.open("other")
    lost = site.open("lost", other)
    bare = site.open("bare", lost, other, data=None)
    bare.jobs.add("work")
    record = f"$store.{lost.id}"
    agree([lost, other], record)
    lost.close()
    wait_for(lambda: is_gone("lost", bare))
    with pytest.raises(headrace.Unreachable, match="owner, node lost, is offline"):
        bare.jobs.add("work", timeout=1)
    other.settings.set(record, False)
    job = bare.jobs.add("work", timeout=10)
    assert other.jobs.get(job.id).owner == other.id


def test_submitted_jobs_keep_their_order_when_the_owner_is_killed_and_restarts(site, tmp_path):
    data = ("--data", str(tmp_path / "owner"))
    futures = []

    def submit():
        futures.append(bare.jobs.submit("work", {"n": len(futures)}))

    with Daemon(*data, listen=reserved_endpoint()) as first:
        bare = site.open("bare", first, data=None)
        submit()
        futures[0].result(20)
        first.kill()
    for _ in range(50):
        submit()
    with Daemon(*data, listen=first.endpoint):
        # New adds go on while the node notices the restart and repeats the earlier ones.
        wait_for(lambda: submit() or futures[50].done())
        for future in futures:
            future.result(20)
        stored = bare.jobs.find(limit=10_000)
    assert [job.params["n"] for job in stored] == list(range(len(futures)))
