"""A replica set under load loses its quorum."""

import time
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from replica_harness import NO_QUORUM, PATIENCE, SET
from waiting import wait_for


def test_without_a_quorum_nothing_is_acknowledged_but_events_go_on(cluster, load):
    survivor = cluster.wait_healthy()
    missing = cluster.others(survivor)
    with (
        headrace.connect(survivor.endpoint) as client,
        client.subscribe("plain") as events,
        ThreadPoolExecutor(4) as pool,
    ):
        for host in missing:
            host.kill()
        lost = time.monotonic()
        # The first add reaches a primary whose lease has not ended yet.
        with pytest.raises(NO_QUORUM):
            client.jobs.add("idle.refused", timeout=2.5)

        def noticed():
            members = [*client.members(), *cluster.node.members()]
            return all(member.state != "alive" for member in members if member.name == SET)

        wait_for(noticed, PATIENCE, "the set's node is missed")
        calls = [
            pool.submit(call, "idle.refused", timeout=1, **options)
            for caller in (client, cluster.node)
            for call, options in ((caller.jobs.add, {}), (caller.publish, {"durable": True}))
        ]
        cluster.node.wait_listener("plain", PATIENCE)
        cluster.node.publish("plain", {"n": 1})
        assert events.next(PATIENCE).params == {"n": 1}
        for call in calls:
            with pytest.raises(NO_QUORUM) as raised:
                call.result()
            for host in missing:
                assert host.name in str(raised.value)
    load.follow()
    assert load.last_acknowledged < lost
    for host in missing:
        host.start()
    load.verify()


def test_both_backups_restart_under_load(cluster, load, chance):
    backups = cluster.others(cluster.wait_healthy())
    load.burst(chance)
    for host in backups:
        host.kill()
    for host in backups:
        host.start()
    load.verify()


def test_two_empty_hosts_start_no_set_and_the_third_recovers_it(cluster, load):
    survivor = cluster.wait_healthy()
    first, second = cluster.others(survivor)
    load.pause()
    first.kill()
    # The quorum now needs the survivor, so its disk has this job and all earlier writes.
    waiting = cluster.node.jobs.add("idle.recovered")
    second.kill()
    survivor.kill()
    first.lose_replica()
    second.lose_replica()
    first.start()
    second.start()
    # An election would take at most 3.5 s.
    with headrace.connect(first.endpoint) as client, pytest.raises(NO_QUORUM):
        client.jobs.add("idle.refused", timeout=4)
    survivor.start()
    info = cluster.wait_until(
        "all hosts answer", lambda info: all(host.state != "offline" for host in info.hosts)
    )
    assert (info.state, info.primary or None) == ("unavailable", None)
    cluster.command("recover", "--force", at=survivor)
    assert cluster.node.jobs.get(waiting.id, PATIENCE).state == "QUEUED"
    for host in (first, second):
        cluster.command("add", host.name, at=survivor)
    load.run()
    load.verify()
