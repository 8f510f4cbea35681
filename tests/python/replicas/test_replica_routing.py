"""Nodes that keep their jobs in a replica set, or at an owner that they name."""

import json
import shlex
import threading

import headrace
import pytest
from replica_sets import DEADLINE, Cluster, cluster  # noqa: F401
from waiting import wait_for


def join(site, **options):
    return headrace.Node(cluster=site.name, join=site.endpoints, **options)


@pytest.mark.slow
def test_producers_and_a_worker_carry_on_through_a_failover(cluster, tmp_path):  # noqa: F811
    runs, released = [], threading.Event()

    def work(job):
        runs.append(job.params["n"])
        if job.params["n"] == "long":
            assert released.wait(DEADLINE)

    with (
        join(cluster) as early,
        join(cluster, data=tmp_path / "named", owner="main") as named,
        join(cluster) as worker,
    ):
        first = early.jobs.add("work", {"n": 0}, timeout=DEADLINE)
        set_id = cluster.create()["id"]
        wait_for(lambda: str(first.info().owner) == set_id, DEADLINE)
        jobs = [first, early.jobs.add("work", {"n": 1}, timeout=DEADLINE)]
        jobs.append(named.jobs.add("work", {"n": "long"}, timeout=DEADLINE))
        worker.consume("work", work)
        wait_for(lambda: "long" in runs, DEADLINE)

        cluster.primary().kill(wipe=True)
        for n, producer in enumerate([named, early, named], start=2):
            jobs.append(producer.jobs.add("work", {"n": n}, timeout=DEADLINE))
        released.set()
        for job in jobs:
            job.result(timeout=DEADLINE)
        assert runs == [0, 1, "long", 2, 3, 4]
        assert {str(job.info().owner) for job in jobs} == {set_id}


@pytest.mark.slow
def test_calls_without_a_quorum_name_the_missing_hosts(cluster):  # noqa: F811
    cluster.create()
    cluster["b"].kill()
    cluster["c"].kill()
    cluster.wait(lambda info: info["state"] == "unavailable")

    def names_hosts(caller):
        with pytest.raises((headrace.Unreachable, headrace.OutcomeUnknown)) as failure:
            caller.jobs.add("work", timeout=1.5)
        return "missing hosts: b, c" in str(failure.value)

    with join(cluster) as node, headrace.connect(cluster["a"].endpoint) as client:
        wait_for(lambda: names_hosts(node), DEADLINE)
        wait_for(lambda: names_hosts(client), DEADLINE)
        cluster["b"].start()
        job = client.jobs.add("work", timeout=DEADLINE)
        assert node.jobs.get(job.id, DEADLINE).topic == "work"


def test_an_owner_is_found_by_its_name_at_a_new_address(tmp_path):
    with headrace.Node(name="seed") as seed:
        options = {"join": [seed.endpoint]}
        with headrace.Node(data=tmp_path / "user", owner="keeper", **options) as user:
            for _ in range(2):
                with headrace.Node(name="keeper", data=tmp_path / "keeper", **options) as keeper:
                    assert user.jobs.add("work", timeout=DEADLINE).info().owner == keeper.id


@pytest.mark.slow
def test_a_cluster_queue_outside_the_set_is_named_until_its_remedy_has_run(cluster):  # noqa: F811
    cluster.run("queue", "set", "payments", "topics=pay.>", "scope=cluster", at=cluster["c"])
    assert "cluster queue payments" in cluster.run("replicas", "create", "main", "a", "b").stderr
    assert "cluster queue payments" in cluster.run("replicas", "list").stderr

    def troubles():
        return json.loads(cluster.run("status", "--json", code=None).stdout)["troubles"]

    [trouble] = troubles()
    assert (trouble["code"], trouble["subject"]) == ("queue.home_outside_set", "payments")
    cluster.run(*shlex.split(trouble["remedies"][0]["command"])[1:5])
    wait_for(lambda: troubles() == [], DEADLINE, troubles)

    cluster.run("job", "add", "idle", at=cluster["c"])
    [note] = cluster.json("status")["notes"]
    assert note["message"].startswith("c has 1 unfinished job on one disk")


@pytest.mark.slow
def test_status_names_the_commands_that_move_a_schedule_and_stranded_events(tmp_path):
    def run_remedy(verb):
        status = json.loads(site.run("status", "--json", "--max-wait=1ms", code=None).stdout)
        for found in status["troubles"] + status.get("notes", []):
            for remedy in found["remedies"]:
                if remedy["command"].startswith(f"headrace {verb} "):
                    return site.run(*shlex.split(remedy["command"])[1:]).stdout
        return None

    def reader(folder):
        return join(site, name="reader", data=tmp_path / folder)

    with Cluster(tmp_path) as site:
        site.start("a")
        created = site.create()
        with reader("lost") as lost:
            lost.on("order", durable="billing")(print)
            lost.schedules.set("nightly", "daily 03:00", job="report")
            wait_for(lambda: run_remedy("schedule move"), DEADLINE)
            wait_for(lambda: lost.schedules["nightly"].info().home == created["id"], DEADLINE)
            assert lost.schedules["nightly"].move("reader").home == lost.id
        with headrace.connect(site["a"].endpoint) as client:
            for n in range(3):
                client.publish("order", {"n": n}, durable=True, require=1)
            with pytest.raises(headrace.NotFound, match="no delivery stream"):
                client.outbox.forward("billing@reader", "billing@nobody")
        got = []
        with reader("new") as new:
            new.on("order", durable="billing")(lambda event: got.append(event.params["n"]))
            assert wait_for(lambda: run_remedy("outbox forward"), DEADLINE) == "forwarded 3\n"
            wait_for(lambda: got == [0, 1, 2], DEADLINE)
