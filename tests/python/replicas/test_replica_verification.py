"""Hosts find damage in their replicas by themselves, and the set keeps its quorum meanwhile."""

import os
from pathlib import Path

import headrace
import pytest
from commands import reply_at_terminal
from replica_sets import DEADLINE, Cluster, cluster  # noqa: F401
from waiting import wait_for

PAYLOAD = b"y" * 20_000


def add_jobs(site):
    site.run("replicas", "promote", "main", "a")
    with headrace.connect(site["a"].endpoint) as client:
        return [client.jobs.add("report", payload=PAYLOAD).id for _ in range(5)]


def restart(site, host):
    """Moves the host's rows into a table, because opening a store does that."""
    site.wait(lambda info: not any(one["lag_entries"] for one in info["hosts"]))
    host.stop()
    host.start()
    site.wait_healthy()


def rot_payloads(host):
    """Changes the block of the third payload, which no opening of the replica reads."""
    table = max((host.data / "replica/db").glob("*.ldb"), key=os.path.getsize)
    with open(table, "r+b") as file:
        intact = file.read()
        file.seek(intact.index(PAYLOAD) + len(PAYLOAD) * 5 // 2)
        file.write(bytes(16))
    return table, intact


def trouble_of(info, name):
    return next(host["trouble"] or "" for host in info["hosts"] if host["name"] == name)


def payloads(host, jobs):
    with headrace.connect(host.endpoint) as client:
        return {client.jobs.payload(job, DEADLINE) for job in jobs}


def test_a_damaged_backup_keeps_its_vote_until_the_set_can_rebuild_it(cluster):  # noqa: F811
    cluster.create()
    jobs = add_jobs(cluster)
    restart(cluster, cluster["c"])
    cluster["b"].stop()
    cluster["c"].stop()
    rot_payloads(cluster["c"])
    cluster["c"].start()
    info = cluster.wait(lambda info: "is damaged" in trouble_of(info, "c") and info["primary"])
    assert (info["state"], info["survives"]) == ("degraded", 0)
    cluster.run("job", "add", "idle")

    cluster["b"].start()
    wait_for(lambda: "replica.copy_received" in cluster["c"].process.log(), DEADLINE)
    cluster.wait_healthy()
    cluster.run("replicas", "promote", "main", "c")
    assert payloads(cluster["c"], jobs) == {PAYLOAD}
    cluster["b"].stop()
    assert "intact" not in cluster.run("replicas", "remove", "main", "b").stderr


@pytest.mark.ci
def test_removing_the_last_intact_replica_needs_consent(cluster: Cluster) -> None:  # noqa: F811
    cluster.create()
    add_jobs(cluster)
    for name in "bc":
        restart(cluster, cluster[name])
    for name in "bca":
        cluster[name].stop()
    for name in "bc":
        rot_payloads(cluster[name])
        cluster[name].start()
    cluster.wait(
        lambda info: info["primary"] and all("damaged" in trouble_of(info, one) for one in "bc")
    )
    command = "replicas", "remove", "main", "a", "--node", cluster["b"].endpoint
    assert "last intact replica" in reply_at_terminal(
        "n", *command, code=1, env=cluster.environment
    )
    assert "last intact replica" in cluster.run(*command, code=2).stderr
    with (
        headrace.connect(cluster["b"].endpoint) as client,
        pytest.raises(headrace.Invalid, match="last intact replica.*force"),
    ):
        client.replicas.remove("main", "a")
    cluster.wait(lambda info: len(info["hosts"]) == 3)
    cluster.run(*command, "--yes")
    cluster.wait(lambda info: len(info["hosts"]) == 2)


@pytest.mark.ci
def test_a_recovery_from_an_outdated_replica_needs_consent(tmp_path: Path) -> None:
    with Cluster(tmp_path) as site:
        site.start("a", "b", "c", "d")
        site.create()
        site["d"].stop()
        add_jobs(site)
        for name in "abc":
            site[name].kill()
        for name in "cd":
            site[name].start()
        site.wait(lambda info: [one["state"] for one in info["hosts"]][2:] == ["electing"] * 2)
        command = "replicas", "recover", "main", "--force", "--node", site["c"].endpoint
        screen = reply_at_terminal("n", *command, "d", code=1, env=site.environment)
        assert "c has a better replica than d" in screen
        assert "c has a better replica than d" in site.run(*command, "d", code=2).stderr
        with headrace.connect(site["c"].endpoint) as client:
            with pytest.raises(headrace.Invalid, match="c has a better replica.*force"):
                client.replicas.recover("main", "d")
            assert client.replicas.recover("main", "d", force=True).primary == "d"


@pytest.mark.ci
def test_a_recovery_asks_while_a_host_cannot_open_its_replica(cluster: Cluster) -> None:  # noqa: F811
    cluster.create()
    for name in "abc":
        cluster[name].kill()
    current = cluster["b"].data / "replica/db/CURRENT"
    current.unlink()
    os.mkfifo(current)  # Opening this file blocks, as on a disk that hangs.
    for name in "bc":
        cluster[name].start()
    cluster.wait(lambda info: info["hosts"][1]["state"] != "offline", at=cluster["c"])
    command = "replicas", "recover", "main", "c", "--force", "--node", cluster["c"].endpoint
    screen = reply_at_terminal("n", *command, code=1, env=cluster.environment)
    assert "cannot check whether this change loses work, because the host b is running" in screen
    cluster["b"].kill()


@pytest.mark.ci
def test_a_primary_that_meets_damage_does_not_cost_the_quorum(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a", "b")
        site.create()
        jobs = add_jobs(site)
        restart(site, site["b"])
        site.run("replicas", "promote", "main", "b")
        table, intact = rot_payloads(site["b"])
        assert payloads(site["a"], jobs) == {PAYLOAD}
        info = site.wait(lambda info: info["primary"] == "a" and trouble_of(info, "b"))
        assert "remove this host from the set and add it again" in trouble_of(info, "b")
        assert "intact" in site.run("replicas", "remove", "main", "a", code=1).stderr

        # The host remembers the damage, even if no verification finds it again.
        site["b"].stop()
        table.write_bytes(intact)
        assert "has met damage" in site.run("store", "check", "b", code=1).stdout
        backup = site.run("store", "backup", "copy", "--data", "b", "--yes")
        assert "the replica in the copy is damaged" in backup.stderr
        assert "has met damage" in site.run("store", "check", "copy", code=1).stdout
        site["b"].start()
        site["b"].process.wait_for_log("replica.damaged", timeout=DEADLINE)
        site.wait(lambda info: info["primary"] == "a" and "damaged" in trouble_of(info, "b"))

        site.run("replicas", "remove", "main", "b")
        site.run("replicas", "add", "main", "b")
        site.wait_healthy()


@pytest.mark.ci
def test_the_only_host_of_a_set_reports_its_damage_and_keeps_working(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a")
        site.create()
        add_jobs(site)
        restart(site, site["a"])
        site["a"].stop()
        rot_payloads(site["a"])
        site["a"].start()
        info = site.wait(lambda info: "store repair" in trouble_of(info, "a") and info["primary"])
        assert info["state"] == "degraded"
        site.run("job", "add", "idle")

        backup = "store", "backup", "copy", "--data", "a"
        assert "no backup was made" in site.run(*backup, code=1).stderr
        assert not (tmp_path / "copy").exists()
        done = site.run(*backup, "--yes")
        assert "lacks the replica, which is damaged" in done.stderr
        assert (tmp_path / "copy/db").exists() and not (tmp_path / "copy/replica").exists()
