"""Managing replica sets with `headrace replicas`, `node.replicas` and `headrace store`."""

import asyncio
import json
import os
import shutil
import signal
import threading
import time

import credentials
import headrace
import pytest
from headrace import aio
from replica_sets import DEADLINE, Cluster, cluster  # noqa: F401
from waiting import wait_for


def states(info):
    return {host["name"]: host["state"] for host in info["hosts"]}


def refusal(site, line, code=1, **options):
    """Runs a command that must fail, and returns its error as "CODE: MESSAGE"."""
    done = site.run(*line.split(), "--json", code=code, **options)
    error = json.loads(done.stderr)["error"]
    return f"{error['code']}: {error['message']}"


def add_job(site, **options):
    return site.json("job", "add", "idle", **options)["id"]


def waiting_jobs(site, **options):
    return {job["id"] for job in site.json("job", "list", "--state", "queued", **options)}


def test_a_set_is_created_changed_and_dissolved(cluster):  # noqa: F811
    assert cluster.run("replicas", "list").stdout == "no replica sets\n"
    jobs = {add_job(cluster)}
    created = cluster.json("replicas", "create", "main", "a", "b")
    assert sorted(states(created).values()) == ["backup", "primary"]
    assert created["survives"] == 0
    assert "no failover" in created["warnings"][0]
    assert "a and b run on one machine" in created["warnings"][1]
    assert cluster.json("replicas", "create", "main", "b", "a")["id"] == created["id"]
    jobs.add(add_job(cluster))
    assert {cluster.json("job", "show", job)["owner"] for job in jobs} == {created["id"]}

    assert "with other hosts" in refusal(cluster, "replicas create main a c")
    assert "b already hosts the replica set main" in refusal(cluster, "replicas create two b c")
    assert "not a host" in refusal(cluster, "replicas promote main c")
    assert "cannot be a host" in refusal(cluster, "replicas add main main")
    assert "did you mean" in refusal(cluster, "replicas add mian c")
    assert "its own successor" in refusal(cluster, "replicas dissolve main --heir main --yes")
    assert "replicas remove main b" in refusal(cluster, "host retire b --yes")
    assert "main is a replica set" in refusal(cluster, "host drain main", code=2)

    assert states(cluster.json("replicas", "add", "main", "c"))["c"] in ("backup", "primary")
    assert cluster.json("replicas", "promote", "main", "c")["primary"] == "c"
    assert cluster.wait_healthy()["survives"] == 1
    assert "needs no recovery" in refusal(cluster, "replicas recover main --force")
    text = cluster.run("replicas", "list", "main", code=None).stdout
    assert [line.split()[0] for line in text.splitlines()[:5]] == ["main", "HOST", "a", "b", "c"]

    for _ in range(2):  # The primary hands over first, and a repeat changes nothing.
        assert set(states(cluster.json("replicas", "remove", "main", "c"))) == {"a", "b"}
    assert waiting_jobs(cluster) == jobs

    assert "--yes" in refusal(cluster, "replicas dissolve main --heir c", code=2)
    done = cluster.json("replicas", "dissolve", "main", "--heir", "c", "--yes")
    assert done == {"name": "main", "heir": "c", "dissolved": True}
    assert cluster.json("replicas", "list") == []
    assert waiting_jobs(cluster, at=cluster["c"]) == jobs
    assert cluster.json("replicas", "create", "main", "a")["id"] != created["id"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "verb",
    [
        "add",
        pytest.param("promote", marks=pytest.mark.ci),
        pytest.param("remove", marks=pytest.mark.ci),
    ],
)
def test_a_change_outlasts_a_host_that_misses_one_survey(cluster, verb):  # noqa: F811
    cluster.create(*("ab" if verb == "add" else "abc"))
    cluster.run("replicas", "promote", "main", "a")
    resume = threading.Timer(1.7, cluster["c"].process.resume)  # A survey waits for 1.5 s.
    with headrace.connect(cluster["a"].endpoint) as client:
        client.members()
        cluster["c"].process.pause()
        resume.start()
        info = getattr(client.replicas, verb)("main", "b" if verb == "remove" else "c")
    resume.join()
    assert "".join(host.name for host in info.hosts) == ("ac" if verb == "remove" else "abc")
    assert info.primary == ("c" if verb == "promote" else "a")


@pytest.mark.ci
def test_a_wiped_host_is_replaced_and_a_lost_quorum_is_recovered(cluster):  # noqa: F811
    cluster.create()
    cluster.run("replicas", "promote", "main", "a")
    jobs = {add_job(cluster)}
    cluster["c"].kill(wipe=True)
    cluster["c"].start()
    cluster.wait_for_members()
    info = cluster.wait(lambda info: info["state"] == "degraded" and info["hosts"][2]["trouble"])
    assert (states(info)["c"], info["survives"]) == ("offline", 0)
    assert "replicas remove main c" in cluster.run("replicas", "list", code=1).stdout
    lost = info["hosts"][2]["id"]
    assert "no longer be a quorum" in refusal(cluster, "replicas remove main b")
    wait_for(lambda: "replicas remove" in refusal(cluster, f"host forget {lost} --yes"), DEADLINE)
    assert "replicas remove main c" in refusal(cluster, "replicas add main c")
    cluster.run("replicas", "remove", "main", "c")
    assert cluster.json("replicas", "add", "main", "c")["hosts"][2]["id"] != lost

    cluster["b"].kill()
    cluster["c"].kill()
    cluster.wait(lambda info: info["state"] == "unavailable")
    error = refusal(cluster, "replicas remove main b --timeout 1ms")
    assert error.startswith("Unreachable")
    assert "lacks b (offline) and c (offline)" in error
    assert "--force" in refusal(cluster, "replicas recover main", code=2)
    assert states(cluster.json("replicas", "recover", "main", "--force")) == {"a": "primary"}
    assert waiting_jobs(cluster) == jobs
    assert "only host" in refusal(cluster, "replicas remove main a")


@pytest.mark.ci
def test_a_set_without_a_primary_keeps_its_name_and_a_host_can_leave_it(cluster):  # noqa: F811
    created = cluster.create("a", "b")
    add_job(cluster)
    cluster["b"].kill()
    cluster.wait(lambda info: info["state"] == "unavailable")

    with headrace.connect(cluster["a"].endpoint) as client:
        client.members()
        interrupt = threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGINT))
        started = time.monotonic()
        with pytest.raises(KeyboardInterrupt):  # noqa: PT012
            interrupt.start()
            client.replicas.promote("main", "a")
        assert time.monotonic() - started < 11  # The call itself gives up after 12 s.

    cluster.run("replicas", "remove", "main", "a", "--force")
    own = next(row["id"] for row in cluster.json("members") if row["name"] == "a")
    assert cluster.json("job", "show", add_job(cluster))["owner"] == own
    info = cluster.info()
    assert (info["id"], info["state"], info["hosts"]) == (created["id"], "unavailable", [])
    assert refusal(cluster, "replicas create main a c").startswith("InUse")


@pytest.mark.parametrize(
    ("name", "hosts", "error", "text"),
    [
        ("tcp://a:1", ["owner"], headrace.Invalid, "invalid name"),
        ("7420", ["owner"], headrace.Invalid, "invalid name"),
        ("a" * 32, ["owner"], headrace.Invalid, "invalid name"),
        ("main", [], headrace.Invalid, "1 to 5 hosts, not 0"),
        ("main", list("abcdef"), headrace.Invalid, "1 to 5 hosts, not 6"),
        ("main", list("abcde"), headrace.NotFound, "no member"),
        ("main", ["owner", "owner"], headrace.Invalid, "given twice"),
        ("main", ["owner", "joined"], headrace.NoStore, "joined has no data directory"),
        ("joined", ["owner"], headrace.InUse, "already has the name"),
        ("main", "owner", TypeError, "list of node names"),
    ],
)
def test_create_refuses_what_cannot_work(pair, name, hosts, error, text):
    _, joined = pair
    wait_for(lambda: all(member.version for member in joined.members()))
    with pytest.raises(error, match=text):
        joined.replicas.create(name, hosts, timeout=0.3)
    assert joined.replicas.list() == []


def test_python_manages_a_set_of_programs(tmp_path):
    with (
        headrace.Node(name="a", data=tmp_path / "a") as a,
        headrace.Node(name="b", data=tmp_path / "b", join=[a.endpoint]) as b,
        headrace.connect(a.endpoint) as client,
    ):
        b.wait_ready(DEADLINE)
        created = a.replicas.create("main", ("a",))
        assert (created.name, created.primary, created.survives) == ("main", "a", 0)
        assert created.hosts == [headrace.ReplicaInfo(a.id, "a", "primary", True, 0, 0, None)]
        job = a.jobs.add("idle")
        assert [host.name for host in client.replicas.add("main", "b").hosts] == ["a", "b"]
        with pytest.raises(headrace.Invalid, match="needs no recovery"):
            b.replicas.recover("main")

        async def switch():
            async with aio.connect(a.endpoint) as other:
                assert (await other.replicas.promote("main", b.id)).primary == "b"
                return await other.replicas.list()

        assert [one.id for one in asyncio.run(switch())] == [created.id]
        assert [host.name for host in b.replicas.remove("main", "a").hosts] == ["b"]
        b.replicas.dissolve("main", "a")
        assert a.jobs.get(job.id).owner == a.id


@pytest.mark.slow
def test_only_the_role_node_changes_a_set_and_no_key_is_replicated(tmp_path):
    with Cluster(tmp_path, secure=True) as site:
        site.start("a", "b")
        assert {row["security"] for row in site.json("members")} == {"secure"}
        client, viewer = (
            credentials.keygen(site.home, one, one, cluster=site.name)
            for one in ("client", "viewer")
        )
        for credential in (client, viewer):
            line = f"replicas create main a b --credential {credential}"
            assert refusal(site, line).startswith("Forbidden")
        backup = next(name for name, state in states(site.create()).items() if state == "backup")
        add_job(site)
        for credential in (client, viewer):
            line = f"replicas remove main {backup} --credential {credential}"
            assert refusal(site, line).startswith("Forbidden")
        listed = site.json("replicas", "list", "--credential", viewer, code=None)
        assert set(states(listed[0])) == {"a", "b"}

        for host in site.hosts:
            host.kill()
            assert not list((host.data / "replica").rglob("*.key"))
            rows = site.run("store", "dump", host.data / "replica").stdout
            assert b"mincarnation".hex() in rows
            assert b"midentity".hex() not in rows


def flip_bytes_of_the_replica(data):
    largest = max((data / "replica/db").glob("0*.l*"), key=lambda path: path.stat().st_size)
    content = bytearray(largest.read_bytes())
    content[len(content) * 3 // 4] ^= 0xFF
    largest.write_bytes(content)


def test_a_restored_host_is_rebuilt_and_a_backup_can_recover_the_set(cluster):  # noqa: F811
    cluster.create()
    cluster.run("replicas", "promote", "main", "a")
    saved = {add_job(cluster)}
    made = cluster.json("store", "backup", "monday", "--node", cluster["a"].endpoint)
    assert made["replica"]["rows"] > 0
    assert cluster.json("store", "check", "monday")["replica"]["sound"]
    assert "monday/replica" in cluster.run("job", "list", "--data", "monday").stderr
    later = add_job(cluster)

    cluster["a"].stop()
    restore = ("store", "restore", "monday", "--data", "a", "--yes")
    assert cluster.json(*restore)["replica"] == "kept"
    shutil.rmtree(cluster["a"].data)
    assert cluster.json(*restore)["replica"] == "restored"
    cluster["a"].start("--moved")
    cluster.wait_healthy()
    cluster.run("replicas", "promote", "main", "a")
    assert waiting_jobs(cluster) == saved | {later}

    for host in cluster.hosts:
        host.kill(wipe=True)
    cluster.run("store", "restore", "monday", "--data", "a")
    cluster["a"].start("--moved")
    info = cluster.wait(lambda info: states(info)["a"] == "damaged")
    assert info["state"] == "unavailable"
    assert states(cluster.json("replicas", "recover", "main", "--force")) == {"a": "primary"}
    assert waiting_jobs(cluster) == saved


@pytest.mark.ci
def test_a_repaired_replica_does_not_pass_for_an_intact_one(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a")
        site.create()
        jobs = {add_job(site) for _ in range(20)}
        site["a"].kill()
        flip_bytes_of_the_replica(site["a"].data)
        found = site.json("store", "check", "a", code=1)
        assert (found["sound"], found["replica"]["sound"]) == (False, False)
        assert "rebuilds" in site.run("store", "check", "a", code=1).stdout

        assert not site.json("store", "repair", "repaired", "--data", "a")["replica"]["sound"]
        shutil.rmtree(site["a"].data)
        site.run("store", "restore", "repaired", "--data", "a")
        site["a"].start("--moved")
        assert site.wait(lambda info: states(info)["a"] == "damaged")["state"] == "unavailable"
        site.run("replicas", "recover", "main", "--force")
        assert set() < waiting_jobs(site) <= jobs


@pytest.mark.ci
def test_a_gap_that_a_repair_has_left_does_not_stop_the_set(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a")
        site.create()
        for letter in (b"x", b"y", b"z"):
            (tmp_path / "payload").write_bytes(letter * 200_000)
            site.run("job", "add", "work", "--payload", "payload")
        # The restart moves the rows into a table, where the second payload has a block of its own.
        site["a"].stop()
        site["a"].start()
        site.wait_healthy()
        site["a"].stop()
        for table in (site["a"].data / "replica/db").glob("*.ldb"):
            table.write_bytes(table.read_bytes().replace(b"y" * 1000, b"Y" * 1000))

        site.run("store", "repair", "repaired", "--data", "a")
        shutil.rmtree(site["a"].data)
        site.run("store", "restore", "repaired", "--data", "a")
        site["a"].start("--moved")
        site.wait(lambda info: states(info)["a"] == "damaged")
        site.run("replicas", "recover", "main", "--force")
        site.start("b")
        site.run("replicas", "add", "main", "b")

        with headrace.Node(cluster=site.name, join=site.endpoints) as worker:
            worker.consume("work", lambda job: None)
            wait_for(lambda: len(worker.jobs.find(state="SUCCEEDED")) == 2, DEADLINE)
            wait_for(lambda: len(worker.jobs.find(state="ERROR")) == 1, DEADLINE)
        site.wait_healthy()
