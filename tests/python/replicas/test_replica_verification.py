"""Hosts find damage in their replicas by themselves, and the set keeps its quorum meanwhile."""

import os

import headrace
import pytest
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
        backup = site.run("store", "backup", "copy", "--data", "b")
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

        done = site.run("store", "backup", "copy", "--data", "a")
        assert "lacks the replica, which is damaged" in done.stderr
        assert (tmp_path / "copy/db").exists() and not (tmp_path / "copy/replica").exists()
