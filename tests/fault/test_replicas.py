"""The primary of a replica set under load is killed, frozen or restarted.

The files test_replica_*.py have the other faults. Each test ends with the ledger's check of
everything that the load has called and seen.
HEADRACE_ROUNDS is the number of disks that the first test deletes.
HEADRACE_SEED chooses the moments of the faults. HEADRACE_JOURNALS keeps the journals.
"""

import contextlib
import os
import time
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from replica_audit import audit
from replica_harness import NO_QUORUM, all_jobs, set_endpoint
from replica_journal import Reader
from replica_ledger import Ledger

ROUNDS = int(os.environ.get("HEADRACE_ROUNDS", "2"))


def test_nothing_is_lost_when_the_primary_is_killed_and_its_disk_deleted(cluster, load, chance):
    for round in range(ROUNDS):
        primary = cluster.wait_healthy()
        old_id = primary.id
        load.burst(chance)
        primary.kill()
        if round % 2:
            primary.lose_disk()
            primary.start()
            cluster.replace(primary, old_id)
        else:
            primary.lose_replica()
            primary.start()
        load.goes_on()
    load.verify()
    assert audit(cluster.journals) == []  # The second checker, which shares no code with the first.


def planted_mistakes(records):
    """Yields the ledger's expected complaint and the altered records, for each kind of mistake."""

    def find(what, **fields):
        return [r for r in records if r["what"] == what and fields.items() <= r.items()]

    def changed(record, **fields):
        return [{**r, **fields} if r is record else r for r in records]

    job, event = find("job", topic="load.plain")[0], find("event")[0]
    ordered = find("begin", topic="load.ordered", n=0)[0]
    ticks = sorted(find("job", topic="load.tick"), key=lambda tick: tick["due"])
    yield "jobs are lost", changed(job, what="gone")
    yield "from no call", [*records, {**job, "id": "other"}]
    yield "ran twice", [*records, {**ordered, "run": "other"}]
    yield "was given", changed(find("result", stream="client")[0], result={"run": "other"})
    yield "was forgotten", changed(find("ack", stream="again")[0], existed=False)
    yield "jobs ran out of order", changed(ordered, at=time.monotonic())
    yield "overlapped", changed(find("end", run=ordered["run"])[0], at=time.monotonic())
    yield "events are lost", changed(event, what="gone")
    yield "events arrived twice", [*records, event]
    yield "events arrived out of order", changed(event, at=time.monotonic())
    yield "two jobs", [*records, {**ticks[0], "id": "other", "state": "QUEUED"}]
    early = {"id": "other", "state": "QUEUED", "due": ticks[0]["due"] - 2}
    yield "skipped", [*records, {**ticks[0], **early}]
    yield "never answered", changed(find("ack", stream="plain")[0], what="gone")


def test_the_ledger_notices_planted_mistakes(cluster, load):
    load.goes_on()
    load.verify()
    for complaint, records in planted_mistakes(list(Reader(cluster.journals).new_records())):
        with pytest.raises(AssertionError, match=complaint):
            Ledger(records).check()


def freeze_and_resume_the_primary(cluster, load, chance):
    """Returns whether the new primary has kept its term."""
    old = cluster.wait_healthy()
    job = cluster.node.jobs.add("idle.frozen")
    with (
        headrace.connect(set_endpoint(cluster.node)) as at_set,
        headrace.connect(old.endpoint) as at_host,
        ThreadPoolExecutor(4) as pool,
    ):
        clients = (at_set, at_host)
        assert [client.jobs.get(job.id).state for client in clients] == ["QUEUED"] * 2
        load.burst(chance)
        old.freeze()
        new = cluster.wait_primary(cluster.others(old))
        term = cluster.wait_until("it is still primary", lambda info: info.primary).term
        assert cluster.node.jobs.stop(job.id)
        # These calls wait in the sockets of the old primary.
        reads = [pool.submit(client.jobs.get, job.id, 2) for client in clients]
        adds = [pool.submit(client.jobs.add, "idle.late", timeout=2) for client in clients]
        load.goes_on()
        old.thaw()
        for read in reads:
            with contextlib.suppress(*NO_QUORUM, headrace.Timeout):
                assert read.result().state == "STOPPED"
        for add in adds:
            with contextlib.suppress(*NO_QUORUM, headrace.Timeout):
                acknowledged = add.result().id
                assert acknowledged in {job.id for job in all_jobs(cluster.node, "idle.late")}
    cluster.wait_healthy()
    load.goes_on()
    return cluster.wait_healthy() is new and cluster.term == term


def test_a_frozen_primary_neither_answers_nor_takes_over_when_it_resumes(cluster, load, chance):
    # An overloaded machine can cause an election too, but not each time.
    assert any(freeze_and_resume_the_primary(cluster, load, chance) for _ in range(2))
    load.verify()


def restart_in_turn(cluster, load):
    for _ in cluster.hosts:
        primary = cluster.wait_healthy()
        primary.close()
        load.goes_on()
        primary.start()
    for host in cluster.others(cluster.wait_healthy()):
        host.close()
        host.start()
        cluster.wait_healthy()
    load.verify()


@pytest.mark.regular
def test_no_call_fails_while_the_hosts_restart_in_turn(cluster, load):
    restart_in_turn(cluster, load)
