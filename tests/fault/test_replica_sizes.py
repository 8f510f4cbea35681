"""The hosts of a replica set fail while it stores large events, jobs and backlogs."""

import contextlib
import os
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from replica_harness import PATIENCE, all_jobs, rebuilt
from waiting import wait_for

MIB = 1 << 20


@pytest.mark.parametrize("items", [32, pytest.param(100_000, marks=pytest.mark.long)])
def test_the_largest_event_and_transaction_cross_a_failover(cluster, load, chance, tmp_path, items):
    node, topic = cluster.node, f"large.n{items}"
    payload = chance.randbytes(16 * MIB)
    size = 32 * MIB // items - 100  # An item needs some bytes besides its payload.
    received = []

    def commit():
        with node.transaction() as transaction:
            for n in range(items):
                transaction.add(topic, None, payload[n : n + size])
            return transaction.commit(PATIENCE).jobs

    with (
        headrace.Node(data=tmp_path / "receiver", **cluster.options) as receiver,
        ThreadPoolExecutor(2) as pool,
    ):
        receiver.subscribe(topic, lambda event: received.append(event.payload), durable="large")
        load.wait_registration(f"large@{receiver.name}")
        primary = cluster.wait_healthy()
        backup = cluster.others(primary)[0]
        part = backup.megabytes() + chance.uniform(1, 15)
        event = pool.submit(node.publish, topic, None, payload, PATIENCE, durable=True)
        transaction = pool.submit(commit)

        def under_way():
            return backup.megabytes() > part or event.done() or transaction.done()

        wait_for(under_way, PATIENCE, "a part has reached a backup", interval=0.002)
        primary.kill()
        primary.start()
        event.result()
        ids = transaction.result()
        assert [job.id for job in all_jobs(node, topic)] == ids and len(ids) == items
        for n in (0, items // 2, items - 1):
            assert node.jobs.payload(ids[n]) == payload[n : n + size]
        node.publish(topic, None, b"last", durable=True)
        wait_for(lambda: b"last" in received, PATIENCE, "the events arrive")
        assert [each == payload for each in received] == [True, False]
    assert node.jobs.remove(topic=topic, timeout=PATIENCE) == items
    load.verify()


@contextlib.contextmanager
def large_jobs(cluster):
    """Yields a function that adds and finishes 16 jobs of 1 MiB."""
    payload = os.urandom(MIB)  # It cannot be compressed.

    def add():
        jobs = [cluster.node.jobs.submit("large.passing", None, payload) for _ in range(16)]
        for job in jobs:
            assert job.result().result(PATIENCE) == MIB

    with headrace.Node(**cluster.options) as worker:
        worker.consume("large.passing", lambda job: len(job.payload), parallel=4)
        yield add


@pytest.mark.regular
def test_a_backup_that_needs_a_copy_completes_the_quorum(cluster, load):
    primary = cluster.wait_healthy()
    away = cluster.others(primary)[0]
    payload = os.urandom(MIB)
    away.kill()
    waiting = [cluster.node.jobs.add("large.waiting", None, payload).id for _ in range(64)]
    with large_jobs(cluster) as add:
        for _ in range(16):
            add()
    primary = cluster.wait_primary(cluster.others(away))
    away.set_disk(sync_ms=200)
    with rebuilt(away):
        away.start()
        cluster.wait_until("a copy begins", lambda i: any(h.state == "copying" for h in i.hosts))
        primary.kill()
        away.set_disk()
    load.goes_on()
    primary.start()
    cluster.wait_healthy()
    cluster.promote(away)
    assert all(cluster.node.jobs.payload(id) == payload for id in waiting)
    assert cluster.node.jobs.remove(topic="large.waiting") == len(waiting)
    load.verify()


@pytest.mark.long
def test_disk_use_stays_bounded_with_a_dead_host_and_a_job_that_never_runs(shared, request):
    load = shared(request.node.originalname, new=True)  # Rows of other tests would raise the bound.
    cluster = load.cluster
    load.run()
    dead = cluster.others(cluster.wait_healthy())[0]
    dead.kill()
    waiting = cluster.node.jobs.add("idle.forever", None, b"still here")
    used = []
    with large_jobs(cluster) as add:
        for _ in range(128):  # 2 GiB, which each host writes once to the log and once as rows.
            add()
            used.append(round(max(host.megabytes() for host in cluster.others(dead))))
    print(f"MiB in the largest data directory, after each 64 MiB of jobs: {used[3::4]}")
    # The log keeps 256 MiB, and a busy store lets erased rows reach twice the size of live rows.
    assert max(used) < 1280
    dead.start()
    cluster.wait_healthy()

    def sizes():
        return [round(host.megabytes()) for host in cluster.hosts]

    wait_for(
        lambda: max(sizes()) < 200,
        PATIENCE,
        lambda: f"the space returns: {sizes()} MiB",
        interval=0.5,
    )
    assert cluster.node.jobs.payload(waiting.id) == b"still here"
    load.verify()
