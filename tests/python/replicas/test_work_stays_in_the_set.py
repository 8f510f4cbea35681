"""Clients, commands and relays keep their work in a set whose hosts are wiped or removed."""

import sqlite3

import headrace
import headrace.aio
import headrace.outbox
import pytest
from processes import run
from replica_sets import DEADLINE, cluster  # noqa: F401 - a fixture
from waiting import wait_for


def owner_at(endpoints):
    with headrace.connect(endpoints) as client:
        return client.jobs.add("t", timeout=DEADLINE).info().owner


@pytest.mark.ci
def test_wiped_and_removed_hosts_use_the_set_until_it_is_dissolved(cluster, tmp_path):  # noqa: F811
    a, b, c = (cluster[name] for name in "abc")
    main = cluster.create()["id"]
    cluster.run("replicas", "promote", "main", "c")
    cluster.start("d")
    with headrace.connect([cluster["d"].endpoint, b.endpoint]) as running:
        assert running.jobs.add("t").info().owner == main

        a.kill(wipe=True)
        with sqlite3.connect(tmp_path / "shop.db") as db:
            headrace.outbox.create(db)
            headrace.outbox.add(db, "relayed")
        db.close()
        options = {"cluster": cluster.name, "join": c.endpoint, "beacon": False}
        with headrace.Node(name="a", data=a.data, **options) as wiped:
            relay = headrace.outbox.Relay(wiped, f"sqlite:///{tmp_path}/shop.db")
            assert relay.once() == 1
            assert [job.owner for job in running.jobs.find(topic="relayed")] == [main]

        for name in "ab":
            cluster.run("replicas", "remove", "main", name, at=c)
        assert running.jobs.add("t").info().owner == main
        a.start()
        b.stop()
        b.start()
        assert owner_at(a.endpoint) == owner_at(b.endpoint) == main

        b.kill()
        with pytest.raises((headrace.Unreachable, headrace.OutcomeUnknown)):
            running.jobs.add("lost", timeout=1)
        assert cluster.json("job", "list", at=cluster["d"]) == []
        cluster.run("replicas", "dissolve", "main", "--heir", "c", "--yes", at=c)
        ids = {row["name"]: row["id"] for row in cluster.json("members") if row["state"] == "alive"}
        assert running.jobs.add("t", timeout=DEADLINE).info().owner == ids["d"]
        wait_for(lambda: owner_at(a.endpoint) == ids["a"], DEADLINE)


def test_clients_apps_and_commands_demand_an_owner(node):
    with pytest.raises(headrace.Invalid, match="invalid owner"):
        headrace.aio.connect(node.endpoint, owner="127.0.0.1:1")
    assert (
        "is empty" in run("job", "add", "t", "--node", node.endpoint, "--owner", "", code=2).stderr
    )
    done = run("--owner", "main", "job", "add", "t", "--node", node.endpoint, code=1)
    assert f"demands the owner main, but node {node.name} stores jobs on its own" in done.stderr
    app = headrace.App("site", node=node.endpoint, owner="main")
    with app.client as client:
        with pytest.raises(headrace.Unreachable, match="demands the owner main"):
            client.schedules.set("tick", "every 1h", job="t")
        assert client.members()
    run("job", "add", "t", "--node", node.endpoint, "--owner", node.name)
    done = run("job", "stop", "--topic", "t", "--node", node.endpoint, "--owner", "main", code=1)
    assert "demands the owner main" in done.stderr
    assert node.jobs.count(topic="t") == node.jobs.count(state="QUEUED") == 1
