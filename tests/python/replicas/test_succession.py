"""Order, IDs and unique keys hold while jobs change their owner."""

import collections
import contextlib
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from processes import Daemon
from replica_sets import DEADLINE, cluster  # noqa: F401 - a fixture
from waiting import wait_for

pytestmark = pytest.mark.ci
DISSOLVE = ("replicas", "dissolve", "main", "--heir", "a", "--yes")


@contextlib.contextmanager
def held_worker(daemons, topic):
    """Yields the IDs of the started jobs, and the event that lets the handlers return."""
    started, release = [], threading.Event()

    def handle(job):
        started.append(job.id)
        release.wait(DEADLINE)

    with headrace.Node(join=daemons.endpoints, cluster=daemons.name) as worker:
        worker.consume(topic, handle, parallel=4)
        try:
            yield started, release
        finally:
            release.set()


def check_order(daemons, ids):
    with held_worker(daemons, "step") as (started, release):
        wait_for(lambda: started, DEADLINE)
        time.sleep(1)  # A job that does not wait starts within this time.
        assert started == ids[:1]
        release.set()
        wait_for(lambda: len(started) == len(ids), DEADLINE)
    assert started == ids


def add_step(host):
    with headrace.connect(host.endpoint) as client:
        return client.jobs.add("step", key="account").id


def test_a_node_that_is_killed_during_its_hand_over_keeps_the_order(cluster):  # noqa: F811
    node = cluster["b"]
    node.stop()
    node.start("--hand-over", "--heir", "a", "--drain", "60s")
    cluster.wait_for_members()
    first = add_step(node)
    with held_worker(cluster, "long") as (started, _), headrace.connect(node.endpoint) as client:
        client.queues["long"].set(topics=["long"])
        client.jobs.add("long")  # This run keeps the hand-over from finishing.
        wait_for(lambda: started, DEADLINE)
        with headrace.connect(cluster["a"].endpoint) as observer:
            owner = observer.jobs.get(first).owner
            node.process.terminate()
            wait_for(lambda: observer.jobs.get(first).owner != owner, DEADLINE)
        node.kill()
        node.start()
    check_order(cluster, [first, add_step(node)])


@pytest.mark.parametrize("heir", ["b", "c"])
def test_the_order_holds_when_the_successor_of_a_set_retires(cluster, heir):  # noqa: F811
    cluster.create()
    first = add_step(cluster["b"])
    cluster.run(*DISSOLVE)
    second = add_step(cluster["b"])
    cluster.run("node", "--retire", "--data", cluster["a"].data, "--heir", heir)
    wait_for(lambda: not cluster["a"].running, DEADLINE)
    check_order(cluster, [first, second])


def test_a_repeated_add_runs_nothing_again_after_a_dissolution(cluster):  # noqa: F811
    cluster.create()
    ids = {"finished": uuid.uuid4().hex, "waiting": uuid.uuid4().hex}
    with headrace.connect(cluster["b"].endpoint) as client:
        client.jobs.add("waiting", id=ids["waiting"])
        with held_worker(cluster, "finished") as (_, release):
            release.set()
            client.jobs.add("finished", id=ids["finished"]).result(DEADLINE)
    cluster.run(*DISSOLVE)
    cluster["c"].kill()
    cluster["c"].start()
    for host in cluster.hosts:
        with headrace.connect(host.endpoint) as client:
            for topic, job_id in ids.items():
                assert client.jobs.add(topic, id=job_id).id == job_id
    assert sorted(job["topic"] for job in cluster.json("job", "list")) == ["finished", "waiting"]


def test_results_and_failed_workflows_outlast_a_dissolution_and_a_retirement(cluster):  # noqa: F811
    cluster.create()
    large, is_mended = bytes(range(256)) * 12_000, threading.Event()

    def handle(job):
        if job.topic == "flaky" and not is_mended.is_set():
            raise headrace.Cancel("not mended yet")
        return large if job.topic == "large" else job.topic

    with (
        headrace.connect(cluster["b"].endpoint) as client,
        headrace.Node(join=cluster["b"].endpoint, cluster=cluster.name) as worker,
    ):
        worker.consume("*", handle)
        done = client.jobs.add("large")
        parts = [headrace.WorkflowSpec({"topic": topic}) for topic in ("steady", "flaky")]
        root = client.jobs.add_workflow(headrace.WorkflowSpec({"topic": "merge"}, parts))
        assert done.result(DEADLINE) == large
        with pytest.raises(headrace.JobFailed):
            root.result(DEADLINE)
        cluster.run(*DISSOLVE)
        cluster.run("node", "--retire", "--data", cluster["a"].data, "--heir", "c")
        wait_for(lambda: not cluster["a"].running, DEADLINE)
        assert client.jobs.handle(done.id).result(DEADLINE) == large
        is_mended.set()
        assert client.jobs.retry(root.id).result(DEADLINE) == "merge"
        assert client.jobs.count(topic="steady", everywhere=True) == 1


def test_a_unique_key_is_held_while_a_set_is_created_and_dissolved(cluster):  # noqa: F811
    def holders_during(topic, *command):
        with ThreadPoolExecutor() as pool:
            running = pool.submit(cluster.run, *command)
            holders = set()
            while not running.done():
                with contextlib.suppress(headrace.OutcomeUnknown):
                    holders.add(client.jobs.add(topic, unique="once").id)
            running.result()
        return holders | {client.jobs.add(topic, unique="once").id}

    with headrace.connect(cluster["b"].endpoint) as client:
        with held_worker(cluster, "sync") as (started, release):
            first = client.jobs.add("sync", unique="once")
            wait_for(lambda: started, DEADLINE)
            assert holders_during("sync", "replicas", "create", "main", "a", "b", "c") == {first.id}
            release.set()
            first.result(DEADLINE)
            assert client.jobs.add("sync", unique="once").id != first.id
        second = client.jobs.add("later", unique="once")
        assert holders_during("later", *DISSOLVE) == {second.id}


def test_a_small_set_is_not_created_beside_a_silent_store(cluster):  # noqa: F811
    cluster["c"].process.pause()
    try:
        refused = cluster.run("replicas", "create", "main", "a", code=1)
    finally:
        cluster["c"].process.resume()
    assert "node c is silent" in refused.stderr


def test_adds_that_a_dissolved_set_refuses_go_to_its_successor(tmp_path):
    """The set holds the last adds during its hand-over, and refuses them once it has retired."""
    is_dissolved = threading.Event()

    def keep_adding():
        adds, count = collections.deque(), 0
        with headrace.Node(join=anvil.endpoint, owner="main") as node:
            while not is_dissolved.wait(0.001):
                adds.append(node.jobs.submit("work", {"n": count}))
                count += 1
                if len(adds) > 200:
                    adds.popleft().result(DEADLINE)
            for add in adds:
                add.result(DEADLINE)
        return count

    with (
        Daemon("--name", "anvil", "--data", tmp_path) as anvil,
        headrace.connect(anvil.endpoint, timeout=DEADLINE) as client,
        ThreadPoolExecutor() as pool,
    ):
        client.replicas.create("main", ["anvil"])
        adding = pool.submit(keep_adding)
        try:
            wait_for(lambda: client.jobs.count() >= 100, DEADLINE)
            client.replicas.dissolve("main", "anvil", timeout=DEADLINE)
        finally:
            is_dissolved.set()
        count = adding.result()

        jobs = list(page := client.jobs.find(limit=1000))
        while page.cursor:
            jobs += (page := client.jobs.find(limit=1000, after=page.cursor))
        assert sorted(job.params["n"] for job in jobs) == list(range(count))
        assert {job.owner for job in jobs} == {anvil.ready["id"]}
