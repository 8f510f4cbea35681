"""A recovery by mistake sets the majority's work aside, and `headrace store salvage` returns it."""

import json
import os
import shlex
import shutil

import headrace
import pytest
from headrace import WorkflowSpec
from replica_sets import DEADLINE, Cluster, cluster  # noqa: F401
from waiting import wait_for
from workflow_rows import add_workflow, part

OPTIONS = ("id", "topic", "queue", "params", "priority", "max_attempts", "key", "title", "tags")
OPTIONS += ("unique", "state", "not_before", "expires")


def set_aside(site):
    """The remedy for each host that has set a replica aside, as the arguments of a command."""
    status = json.loads(site.run("status", "--json", at=site["c"], code=None).stdout)
    found = [one for one in status.get("troubles", []) if one["code"] == "replicas.set_aside"]
    return {one["subject"]: shlex.split(one["remedies"][0]["command"])[1:] for one in found}


def described(client, jobs):
    infos = [client.jobs.get(job) for job in jobs]
    return [[getattr(info, name) for name in OPTIONS] for info in infos]


@pytest.mark.ci
def test_the_jobs_of_a_superseded_majority_are_reported_and_added_again(cluster):  # noqa: F811
    a, b, c = cluster.hosts
    cluster.create()
    cluster.run("replicas", "promote", "main", "a")
    cluster.run("queue", "set", "small", "topics=small")
    cluster.run("register", "add", "order", "null", "durable=billing", at=c)
    wait_for(lambda: "billing" in cluster.run("outbox", "list", "--node", "main").stdout, DEADLINE)
    shared = cluster.json("job", "add", "idle")["id"]
    cluster.wait(lambda info: not any(host["lag_entries"] for host in info["hosts"]))
    c.stop()

    payload = bytes(range(256)) * 6_000
    with headrace.connect(a.endpoint) as client:
        add = client.jobs.add
        ordered = [add("step", {"n": n}, key="k").id for n in range(20)]
        special = [
            add("idle", payload=payload, priority=7, max_attempts=3, title="large", tags=["t"]).id,
            add("idle", delay="1h", expires="2h", unique="later").id,
        ]
        small = [add("small").id for _ in range(3)]
        twin = add("idle", unique="twin").id
        before = described(client, ordered + special)
    cluster.run("pub", "order", "--durable", "--require", "1")
    last = cluster.json("job", "add", "idle")["id"]
    # The last entry of a killed backup is usually not applied yet.
    b.kill()
    a.kill()

    c.start()
    cluster.wait(lambda info: info["state"] == "unavailable")
    cluster.run("replicas", "recover", "main", "--force")
    holder = cluster.json("job", "add", "idle", "--unique", "twin")["id"]
    cluster.run("queue", "set", "small", "max_length=1")
    a.start()
    b.start()
    wait_for(lambda: set(set_aside(cluster)) == {"a", "b"}, DEADLINE)
    b.stop()
    b.start()
    remedies = wait_for(lambda: len(found := set_aside(cluster)) == 2 and found, DEADLINE)

    first = cluster.json(*remedies["b"], code=1)
    assert [job["id"] for job in first["failed"]] == small[1:]
    assert "max_length" in first["failed"][0]["reason"]
    assert [job["id"] for job in first["duplicates"]] == [twin]
    assert holder in first["duplicates"][0]["reason"]
    assert first["durable_events"] == 1
    assert "b" in set_aside(cluster)
    cluster.run("queue", "set", "small", "max_length=10", at=c)
    second = cluster.json(*remedies["b"])
    assert (second["added"], second["earlier"], second["failed"]) == (2, first["added"] + 1, [])
    assert "Duplicates" in cluster.run(*remedies["a"]).stdout
    assert set_aside(cluster) == {}

    with headrace.connect(c.endpoint) as client:
        assert described(client, ordered + special) == before
        assert client.jobs.payload(special[0]) == payload
        in_set = [job.id for job in client.jobs.find(limit=1_000)]
        assert in_set == [shared, holder, *ordered, *special, small[0], last, *small[1:]]
    assert not list(b.data.glob("*.salvaging"))


@pytest.mark.slow
def test_a_parent_is_listed_and_never_added_without_its_parts(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a")
        site.create()
        host, database = site["a"], tmp_path / "a/replica/db"

        def add(*jobs):
            site.wait_healthy()
            with headrace.Node(join=host.endpoint, cluster=site.name, owner="main") as node:
                node.wait_ready()
                return add_workflow(node, *jobs)

        add({"topic": "shared"}, part("shared.part"))
        host.stop()
        shutil.copytree(database, tmp_path / "snapshot")
        host.start()
        root = add({"topic": "merge", "on_error": {"topic": "alert"}}, part("frame"))
        host.stop()
        shutil.copytree(database.parent, tmp_path / "kept")
        for path in database.iterdir():
            path.unlink()
        shutil.copytree(tmp_path / "snapshot", database, dirs_exist_ok=True)
        host.start()
        site.wait_healthy()

        report = site.json("store", "salvage", "kept", code=1)
        assert (report["added"], report["failed"]) == (3, [])
        merge, alert = report["parents"]
        assert (merge["id"], "at alert" in alert["reason"]) == (root, True)
        again = site.run("store", "salvage", "kept", code=1)
        assert f"at merge needs its parts in the workflow {root}" in again.stdout
        assert "will not finish" in again.stderr
        with headrace.connect(host.endpoint) as client:
            assert [job.topic for job in client.jobs.find()] == ["shared", "shared.part", "frame"]


def test_a_returned_workflow_is_left_to_the_set_that_has_its_job(tmp_path):
    inner = WorkflowSpec({"topic": "inner"}, on_error={"topic": "alert"})
    with Cluster(tmp_path) as site:
        site.start("a")
        site.create()
        host, database = site["a"], tmp_path / "a/replica/db"
        site.wait_healthy()
        site.run("job", "add", "plan", "--then", "last")
        host.stop()
        shutil.copytree(database, tmp_path / "snapshot")
        host.start()
        site.wait_healthy()
        with headrace.Node(join=host.endpoint, cluster=site.name, owner="main") as node:
            node.consume("plan", lambda job: WorkflowSpec({"topic": "merge"}, [inner]))
            node.consume("inner", lambda job: WorkflowSpec({"topic": "frame"}))
            wait_for(lambda: node.jobs.count(topic="frame"), DEADLINE)
        host.stop()
        shutil.copytree(database.parent, tmp_path / "kept")
        for path in database.iterdir():
            path.unlink()
        shutil.copytree(tmp_path / "snapshot", database, dirs_exist_ok=True)
        host.start()
        site.wait_healthy()

        report = site.json("store", "salvage", "kept")
        assert (report["added"], report["returned"], report["parents"]) == (2, 4, [])
        assert [job["topic"] for job in site.json("job", "list")] == ["last", "plan"]


def add_with_generated_id(site, topic):
    """Returns the ID of a retried job, which the set's node generates from a counter."""
    site.wait_healthy()
    stopped = site.json("job", "add", topic)["id"]
    site.run("job", "stop", stopped)
    site.run("job", "retry", stopped)
    return site.json("job", "show", stopped)["retried_as"]


@pytest.mark.slow
def test_a_job_whose_id_the_set_has_given_out_again_is_added_under_a_new_id(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a")
        site.create()
        host, database = site["a"], tmp_path / "a/replica/db"
        shared = add_with_generated_id(site, "shared")
        host.stop()
        shutil.copytree(database, tmp_path / "snapshot")
        host.start()
        denied = add_with_generated_id(site, "report")
        host.stop()
        for name in ("kept", "second"):
            shutil.copytree(database.parent, tmp_path / name)
        for path in database.iterdir():
            path.unlink()
        shutil.copytree(tmp_path / "snapshot", database, dirs_exist_ok=True)
        host.start()
        assert add_with_generated_id(site, "report") == denied
        site.start("offline")
        site["offline"].kill()

        [renamed] = site.json("store", "salvage", "kept")["new_ids"]
        assert renamed["id"] == denied
        assert site.json("store", "salvage", "kept")["earlier"] == 2
        site.run("store", "salvage", "second")
        with headrace.connect(host.endpoint) as client:
            ids = [job.id for job in client.jobs.find(state="QUEUED")]
        assert ids == [shared, denied, renamed["reason"].split()[-1]]


@pytest.mark.slow
def test_salvage_fails_for_unreadable_jobs_and_for_the_files_of_another_user(tmp_path):
    with Cluster(tmp_path) as site:
        site.start("a")
        site.create()
        host = site["a"]
        with headrace.connect(host.endpoint) as client:
            texts = [os.urandom(4_000) for _ in range(60)]
            for text in texts:
                client.jobs.add("report", {"text": text})
        for _ in range(2):  # The first start moves the rows into a table.
            host.stop()
            host.start()
            site.wait_healthy()
        host.stop()
        kept = shutil.copytree(host.data / "replica", tmp_path / "kept")
        host.start()
        (kept / "unsalvaged").touch()
        traceless = shutil.copytree(kept, tmp_path / "traceless")
        (traceless / "db/CURRENT").write_text("damaged")
        report = site.json("store", "salvage", traceless, "--any-owner", code=1)
        assert (report["damaged"], report["lost"], report["failed"]) == (True, 0, [])
        assert (traceless / "unsalvaged").exists()

        for table in (kept / "db").glob("*.ldb"):
            table.write_bytes(table.read_bytes().replace(texts[30][2_000:2_016], bytes(16)))
        assert site.json("store", "salvage", kept, "--any-owner", code=1)["lost"] > 0
        assert (kept / "unsalvaged").exists()

        foreign = "/usr"
        if os.geteuid() == 0:
            os.chown(foreign := kept, 1, 1)
        assert "as the user who owns" in site.run("store", "salvage", foreign, code=1).stderr
