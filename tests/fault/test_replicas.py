"""A replica set of three daemons under load, while hosts, disks and clocks fail.

Each test ends with the ledger's check of everything that the load has called and seen.
HEADRACE_ROUNDS is the number of disks that the first test deletes, and enables the slow cases.
HEADRACE_SEED chooses the moments of the faults. HEADRACE_JOURNALS keeps the journals.
"""

import contextlib
import os
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from harness import seeded, wait_for
from releases import RELEASES, since
from replica_audit import audit
from replica_harness import PATIENCE, SET, all_jobs, set_endpoint, under_load
from replica_journal import Reader
from replica_ledger import Ledger

ROUNDS = int(os.environ.get("HEADRACE_ROUNDS", "2"))
MIB = 1 << 20
NO_QUORUM = (headrace.Unreachable, headrace.OutcomeUnknown)
slow = pytest.mark.skipif("HEADRACE_ROUNDS" not in os.environ, reason="slow; set HEADRACE_ROUNDS")


def slow_case(*values):
    return pytest.param(*values, marks=slow)


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    """Returns a function that gives the previous test's load, unless that test has failed."""
    with contextlib.ExitStack() as stack:
        load = None

        def get(title, new=False):
            nonlocal load
            if new or not load or not load.verified or load.cluster.spent:
                stack.close()
                load = stack.enter_context(under_load(tmp_path_factory.mktemp("set"), title))
            return load

        yield get


@pytest.fixture
def load(shared, request):
    load = shared(request.node.originalname)
    load.run()
    yield load
    if not load.verified:
        print(*load.cluster.log_tails(), sep="\n")


@pytest.fixture
def cluster(load):
    return load.cluster


@pytest.fixture
def chance():
    return seeded()


def test_nothing_is_lost_when_the_primary_is_killed_and_its_disk_deleted(cluster, load, chance):
    for round in range(ROUNDS):
        primary = cluster.wait_healthy()
        old_id = primary.daemon.id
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


def test_a_power_loss_of_all_hosts_loses_nothing(cluster, load, chance):
    for host in cluster.hosts:
        host.set_disk(sync_ms=200)  # An acknowledgement before the sync would now be far too early.
    load.goes_on()
    load.burst(chance)
    for host in cluster.hosts:
        host.wait_unsynced()
    for host in cluster.hosts:
        host.freeze()
    load.wait_client_blocked()
    for host in cluster.hosts:
        host.lose_power()
    for host in cluster.hosts:
        host.start()
    load.verify()


@slow
def test_a_backup_that_lost_power_has_all_that_it_acknowledged(cluster, load, chance):
    primary = cluster.wait_healthy()
    witness, behind = cluster.others(primary)
    behind.kill()  # A frozen host would find the missing entries in its socket.
    witness.set_disk(sync_ms=200)
    load.goes_on()
    load.burst(chance)
    witness.wait_unsynced()
    primary.freeze()
    witness.freeze()  # Its unsynced bytes stay unsynced.
    load.wait_client_blocked()
    witness.lose_power()
    witness.start()
    behind.start()
    cluster.wait_primary([witness, behind])
    primary.thaw()
    load.verify()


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


def flip(path):
    data = bytearray(path.read_bytes())
    for at in range(min(10, len(data) // 2), len(data), 500):
        data[at] ^= 0x55
    path.write_bytes(data)


def truncate(path):
    os.truncate(path, path.stat().st_size // 2)


@contextlib.contextmanager
def rebuilt(host):
    """At the end of the block, waits until another directory has replaced the host's replica."""
    old = os.open(host.replica, os.O_RDONLY)  # While it is open, its inode is not used again.

    def replaced():
        with contextlib.suppress(FileNotFoundError):
            return host.replica.stat().st_ino != os.fstat(old).st_ino

    try:
        yield
        wait_for(f"the replica of {host.name} is rebuilt", replaced, PATIENCE)
    finally:
        os.close(old)


def start_and_try_to_promote(cluster, host):
    with rebuilt(host):
        host.start()
        with contextlib.suppress(headrace.Error):
            cluster.promote(host)
    cluster.wait_healthy()
    cluster.promote(host)  # The ledger reads the rebuilt replica.


@pytest.mark.parametrize(
    ("files", "damage"),
    [
        ("*.ldb", flip),
        slow_case("*.log", truncate),
        slow_case("*.ldb", truncate),
        slow_case("*.log", flip),
        slow_case("MANIFEST-*", flip),
        slow_case("MANIFEST-*", truncate),
        slow_case("CURRENT", flip),
        slow_case("CURRENT", truncate),
    ],
)
def test_a_damaged_replica_is_rebuilt_and_spreads_no_damage(cluster, load, files, damage):
    victim = cluster.others(cluster.wait_healthy())[0]
    victim.kill()
    victim.start()  # Opening a store turns its log into a table.
    cluster.wait_healthy()
    load.goes_on()
    load.goes_on()
    victim.kill()
    paths = list(victim.replica.rglob(files))
    assert paths
    victim.note(f"{damage.__name__} {files}")
    for path in paths:
        damage(path)
    start_and_try_to_promote(cluster, victim)
    load.verify()


@pytest.mark.parametrize("damage", [slow_case(flip), slow_case(truncate)])
def test_a_host_whose_remembered_configuration_is_damaged_stays_in_the_set(cluster, load, damage):
    victim = cluster.others(cluster.wait_healthy())[0]
    victim.kill()
    victim.note(f"{damage.__name__} replica.config")
    damage(victim.data / "replica.config")
    victim.start()
    cluster.wait_healthy()
    cluster.promote(victim)
    load.verify()


@slow
def test_a_replica_that_was_restored_from_a_copy_is_rebuilt(cluster, load, tmp_path):
    victim = cluster.others(cluster.wait_healthy())[0]
    victim.kill()
    shutil.copytree(victim.replica, tmp_path / "copy")
    victim.start()
    cluster.wait_healthy()
    load.goes_on()
    victim.kill()
    victim.lose_replica()
    shutil.copytree(tmp_path / "copy", victim.replica)
    start_and_try_to_promote(cluster, victim)
    load.verify()


@slow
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

        wait_for("the set's node is missed", noticed, PATIENCE)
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


@slow
def test_both_backups_restart_under_load(cluster, load, chance):
    backups = cluster.others(cluster.wait_healthy())
    load.burst(chance)
    for host in backups:
        host.kill()
    for host in backups:
        host.start()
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


@slow
def test_no_call_fails_while_the_hosts_restart_in_turn(cluster, load):
    restart_in_turn(cluster, load)


DISKS = {
    "slow": {"sync_ms": 100},
    "hung": {"sync_ms": 3_600_000},
    "failing": {"failing": True},
    "full": {"full": True},
}


@pytest.mark.parametrize(
    ("disk", "role"),
    [
        ("full", "primary"),
        slow_case("hung", "backup"),
        slow_case("slow", "primary"),
        slow_case("slow", "backup"),
        slow_case("full", "backup"),
        slow_case("failing", "backup"),
        slow_case("failing", "primary"),
        slow_case("hung", "primary"),
    ],
)
def test_the_set_works_around_a_bad_disk_and_needs_no_restart(cluster, load, disk, role):
    primary = cluster.wait_healthy()
    victim = primary if role == "primary" else cluster.others(primary)[0]
    victim.set_disk(**DISKS[disk])
    if role == "primary" and disk != "slow":
        cluster.wait_primary(cluster.others(victim))
    if disk in ("full", "failing"):
        cluster.wait_until("the set reports the disk", lambda info: info.state == "degraded")
    load.goes_on()
    victim.set_disk()
    cluster.wait_healthy()
    cluster.promote(victim)
    load.verify()


def test_a_primary_with_a_slow_disk_reads_what_the_backups_have_acknowledged(cluster, load, chance):
    primary = cluster.wait_healthy()
    primary.set_disk(sync_ms=100)
    for _ in range(3):
        payload = chance.randbytes(200_000)  # Only the store keeps a payload of this size.
        job = cluster.node.jobs.add("idle.read", None, payload)
        assert cluster.node.jobs.payload(job.id) == payload
    primary.set_disk()
    load.verify()


@pytest.mark.parametrize("items", [slow_case(32), slow_case(100_000)])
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

        wait_for("a part has reached a backup", under_way, PATIENCE, pause=0.002)
        primary.kill()
        primary.start()
        event.result()
        ids = transaction.result()
        assert [job.id for job in all_jobs(node, topic)] == ids and len(ids) == items
        for n in (0, items // 2, items - 1):
            assert node.jobs.payload(ids[n]) == payload[n : n + size]
        node.publish(topic, None, b"last", durable=True)
        wait_for("the events arrive", lambda: b"last" in received, PATIENCE)
        assert [each == payload for each in received] == [True, False]
    assert node.jobs.remove(topic=topic, timeout=PATIENCE) == items
    load.verify()


@slow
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


@slow
def test_hosts_whose_clocks_are_an_hour_apart_take_over_from_each_other(cluster, load, chance):
    primary = cluster.wait_healthy()
    ahead, behind = cluster.others(primary)
    ahead.set_clock(3600)
    behind.set_clock(-3600)
    cluster.wait_until("the set warns", lambda info: "clock" in " ".join(info.warnings))
    for host in (behind, ahead):
        cluster.promote(host)
        load.goes_on()
    load.burst(chance)
    ahead.kill()
    ahead.start()
    load.verify(every_tick=False)  # Only the last 1,000 missed times fire.
    cluster.spent = True  # Its schedule now waits for an hour.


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


@slow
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


@slow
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

    wait_for(lambda: f"the space returns: {sizes()} MiB", lambda: max(sizes()) < 200, PATIENCE, 0.5)
    assert cluster.node.jobs.payload(waiting.id) == b"still here"
    load.verify()


@pytest.mark.long
@pytest.mark.released
@pytest.mark.parametrize("release", since("0.2"))
def test_workers_of_a_release_follow_the_set_through_restarts_and_a_kill(tmp_path, release):
    with under_load(tmp_path, "released", released=RELEASES[release].package) as load:
        cluster = load.cluster
        load.run()
        workers = [member for member in cluster.node.members() if member.name.startswith("worker")]
        assert [worker.version for worker in workers] == [release, release]
        primary = cluster.wait_healthy()
        primary.kill()
        load.goes_on()
        primary.start()
        restart_in_turn(cluster, load)
