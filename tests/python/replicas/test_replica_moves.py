"""The move of the hosts' own work into a new set, and hosts with new or copied disks."""

import shutil
import threading

import headrace
import pytest
from processes import reserved_endpoint
from replica_sets import DEADLINE, Cluster, cluster  # noqa: F401
from waiting import wait_for


@pytest.mark.slow
def test_create_waits_for_everything_but_a_running_job_and_names_that_job(tmp_path):
    released = threading.Event()

    def fail(job):
        raise ValueError("broken")

    with (
        headrace.Node(name="a", data=tmp_path / "a") as a,
        headrace.Node(name="worker", join=[a.endpoint]) as worker,
    ):
        worker.consume("render", lambda job: released.wait(DEADLINE), parallel=2)
        worker.consume("fail", fail)
        failed = a.jobs.add("fail", max_attempts=1)
        running, behind = (a.jobs.add("render", key="scene") for _ in range(2))
        a.jobs.add_many([{"topic": "report"}] * 5000)
        wait_for(lambda: (running.info().state, failed.info().state) == ("ACTIVE", "GIVEN_UP"))

        created = a.replicas.create("main", ["a"])
        assert a.jobs.count(topic="report") == 5000  # A host counts the jobs of its set.
        assert failed.info().owner == behind.info().owner == created.id
        assert created.warnings[1:] == [
            f"only on the disk of a: 1 running job ({running.id}) of queue default"
        ]
        assert a.jobs.add("mail").info().owner == created.id
        assert behind.info().state == "QUEUED"
        released.set()
        behind.result(timeout=DEADLINE)


@pytest.mark.slow
def test_add_waits_for_the_move_unless_told_not_to(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a", "b")
        site.run("replicas", "create", "main", "a")
        released = threading.Event()
        with headrace.Node(cluster=site.name, join=[site["b"].endpoint]) as worker:
            # The waiting jobs stay for a second after `add`, in case a running job comes back.
            worker.consume("render", lambda job: released.wait(DEADLINE))
            running = worker.jobs.add("render")
            worker.jobs.add_many([{"topic": "report"}] * 20_000)
            wait_for(lambda: running.info().state == "ACTIVE")
            early = site.run("replicas", "add", "main", "b", "--no-wait").stderr
            assert "b is still moving its earlier work" in early
            late = site.run("replicas", "add", "main", "b").stderr
            assert "still moving" not in late
            assert f"only on the disk of b: 1 running job ({running.id})" in late
            assert worker.jobs.count(topic="report") == 20_000
            released.set()


@pytest.mark.ci
def test_wiped_hosts_get_no_second_set_with_the_same_name(cluster):  # noqa: F811
    created = cluster.create()
    for host in cluster.hosts:
        host.kill(wipe=host.name != "c")
    cluster["a"].start()
    cluster["b"].start()
    cluster.wait_for_members()
    refused = cluster.run("replicas", "create", "main", "a", "b", "--timeout=1s", code=1).stderr
    assert f"joins {cluster['c'].endpoint}, where no node has answered" in refused
    cluster.run("replicas", "create", "other", "a", "--force")

    cluster["c"].start()
    cluster.wait_for_members()
    cluster.wait(lambda info: len(info["hosts"]) == 3)
    refused = cluster.run("replicas", "create", "main", "a", "b", "c", code=1).stderr
    assert "lost the data directory of a and b" in refused
    assert "replicas recover main --force" in refused
    assert cluster.info()["id"] == created["id"]


def test_an_unrelated_offline_store_does_not_excuse_a_silent_seed(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a", "b")
        site.run("job", "add", "idle", at=site["b"])
        site["b"].stop()
        site["a"].stop()
        site["a"].start("--join", reserved_endpoint())
        assert [owner["name"] for owner in site.json("queue", "list")["away"]] == ["b"]
        refused = site.run("replicas", "create", "main", "a", "--timeout=1s", code=1).stderr
        assert "where no node has answered" in refused
        assert "pass --force" in refused


@pytest.mark.slow
@pytest.mark.parametrize("hosts", ["a", pytest.param("abc", marks=pytest.mark.ci)])
def test_a_silent_seed_stops_a_first_node_and_three_hosts_too(tmp_path, hosts):
    with Cluster(tmp_path) as site:
        site.start(*hosts, arguments=["--join", reserved_endpoint()])
        refused = site.run("replicas", "create", "main", *hosts, "--timeout=2s", code=1)
        assert "where no node has answered" in refused.stderr
        site.run("replicas", "create", "main", *hosts, "--force")


def test_a_host_may_have_its_own_address_among_its_seeds(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a")
        site["a"].stop()
        site["a"].start("--join", site["a"].endpoint.replace("127.0.0.1", "localhost"))
        site.run("replicas", "create", "main", "a")


@pytest.mark.ci
def test_hosts_that_all_moved_to_new_disks_are_given_a_procedure_that_works(cluster):  # noqa: F811
    cluster.create()
    cluster.run("replicas", "promote", "main", "a")
    job = cluster.json("job", "add", "idle")["id"]
    for host in cluster.hosts:
        host.kill()
    for host in cluster.hosts:
        host.data = shutil.copytree(host.data, host.data.with_suffix(".new"))
        host.start("--moved")
    cluster.wait(lambda info: {host["state"] for host in info["hosts"]} == {"damaged"})

    listed = cluster.run("replicas", "list", code=1)
    assert "damaged" not in listed.stdout + listed.stderr
    assert "recover main NODE --force` with the host that was the primary last" in listed.stderr
    status = cluster.run("status", code=None).stdout
    assert "disk errors" not in status
    assert "recover main LAST_PRIMARY --force" in status

    cluster.run("replicas", "recover", "main", "a", "--force")
    for name in "bc":
        cluster.run("replicas", "add", "main", name)
    assert cluster.wait_healthy()["survives"] == 1
    assert cluster.json("job", "show", job)["state"] == "QUEUED"
