"""Clients with topic limits do not harm each other, and jobs record who has added them."""

import json
from contextlib import contextmanager

import headrace
import pydantic
import pytest
from credentials import environment, keygen
from headrace import WorkflowSpec
from processes import Daemon, run
from waiting import wait_for

RETAINED_SHARE = 4096


class Site:
    """An authority with its credentials. "hall" and "shop" are limited to topics of their names."""

    def __init__(self, folder):
        self.folder = folder
        for name in ("store", "front", "workers", "admin"):
            keygen(folder, name)
        keygen(folder, "web", "client")
        for name in ("hall", "shop"):
            keygen(folder, name, "client", [name])

    def path(self, name):
        return str(self.folder / f"{name}.cred")

    def daemon(self, name, *options):
        return Daemon("--credential", self.path(name), *options, env=environment(self.folder))

    def connect(self, daemon, name):
        return headrace.connect(daemon.endpoint, credential=self.path(name))

    def node(self, daemon, name="workers"):
        return headrace.Node(join=[daemon.endpoint], credential=self.path(name))

    def run(self, daemon, *words, **options):
        reach = ("--node", daemon.endpoint, "--credential", self.path("admin"))
        return run(*words, *reach, env=environment(self.folder), **options)

    @contextmanager
    def store_and_front(self, data):
        """The second node has no store, and forwards its calls to the first."""
        with (
            self.daemon("store", "--data", str(data)) as store,
            self.node(store, "front") as front,
        ):
            yield store, front


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    return Site(tmp_path_factory.mktemp("tenants"))


@pytest.fixture(scope="module")
def nodes(site, tmp_path_factory):
    with site.store_and_front(tmp_path_factory.mktemp("store") / "data") as pair:
        yield pair


def names(info):
    return info.credential, info.tenant


@pytest.mark.parametrize("at", [0, 1], ids=["owner", "forwarded"])
@pytest.mark.parametrize("name", ["admin", "web", "hall"])
def test_a_job_records_the_credential_of_its_client(site, nodes, at, name):
    with site.connect(nodes[at], name) as client:
        ids = [client.jobs.add("hall.parked", level=level).id for level in ("disk", "memory")]
        with client.transaction() as transaction:
            job = transaction.add("hall.parked")
        for one in [*ids, job]:
            assert names(client.jobs.get(one)) == (name, "hall" if name == "hall" else None)


def test_jobs_of_nodes_handlers_schedules_and_retries_record_a_credential(site, nodes):
    store, _ = nodes
    with (
        site.node(store) as worker,
        site.connect(store, "hall") as hall,
        site.connect(nodes[1], "admin") as admin,
    ):
        assert names(worker.jobs.add("of.worker").info()) == ("workers", None)

        worker.consume("hall.parent", lambda job: job.add("hall.child"))
        hall.jobs.add("hall.parent").result(30)
        (child,) = admin.jobs.find(topic="hall.child")
        assert names(child) == ("workers", "hall")

        admin.jobs.stop(child.id)
        assert names(admin.jobs.retry(child.id).info()) == ("workers", "hall")

        admin.schedules.set("often", "every 1s", job="of.schedule")
        fired = wait_for(lambda: admin.jobs.find(topic="of.schedule"))
        admin.schedules["often"].remove()
        assert names(fired[0]) == ("admin", None)


def test_jobs_are_selected_by_credential_after_a_restart_and_in_a_replica_set(site, tmp_path):
    options = ("--data", str(tmp_path / "data"), "--name", "a")
    with site.daemon("store", *options) as store:
        for name in ("hall", "shop", "web"):
            with site.connect(store, name) as client:
                job = client.jobs.add("shop.x" if name == "shop" else "hall.x")
    with site.daemon("store", *options) as store, site.connect(store, "admin") as admin:
        shown = site.run(store, "job", "show", job.id).stdout.splitlines()
        assert ["credential", "web"] in [line.split() for line in shown]
        first_owner = admin.jobs.get(job.id).owner
        site.run(store, "replicas", "create", "main", "a")
        wait_for(lambda: admin.jobs.get(job.id).owner != first_owner, 60)
        with site.connect(store, "hall") as hall:
            hall.jobs.add("hall.y")
        with site.node(store) as worker:
            assert names(worker.jobs.add("of.worker", delay=3600).info()) == ("workers", None)
        wait_for(lambda: admin.jobs.count(credential="hall", everywhere=True) == 2, 60)
        assert admin.jobs.count(credential="nobody") == 0
        listed = site.run(store, "job", "list", "--tenant", "shop", "--json").stdout
        assert [one["credential"] for one in json.loads(listed)] == ["shop"]
        stopped = site.run(store, "job", "stop", "--by-credential", "hall", "--everywhere", "--yes")
        assert stopped.stdout == "stopped 2\n"
        assert {one.credential for one in admin.jobs.find(state="QUEUED")} == {"shop", "web"}


def test_the_tags_of_a_tenant_do_not_affect_other_waits(site, nodes):
    store, front = nodes

    def wait(tag, *options):
        return site.run(front, "job", "wait", "--tag", tag, "--timeout", "20", *options, code=None)

    with (
        site.node(store) as worker,
        site.connect(store, "hall") as hall,
        site.connect(store, "shop") as shop,
    ):
        worker.consume("shop.tagged", lambda job: None)
        hall.jobs.add("hall.parked", tags=["of-admin", "of-both"])
        worker.jobs.add("shop.tagged", tags=["of-admin"])
        shop.jobs.add("shop.tagged", tags=["of-shop", "of-both"])
        for done in wait("of-admin"), wait("of-shop"), wait("of-both", "--tenant", "shop"):
            assert done.returncode == 0, done.stderr
            assert "1 succeeded, 0 failed, 0 stopped, 0 unfinished" in done.stdout
        assert "has not covered 1 unfinished job" in wait("of-admin").stderr
        unclear = wait("of-both")
        assert unclear.returncode != 0
        assert "--tenant NAME" in unclear.stderr
        assert worker.jobs.count(tag="of-admin") == 2


class Reading(pydantic.BaseModel):
    value: int = 0


@pytest.mark.parametrize("at", [0, 1], ids=["owner", "forwarded"])
def test_a_tenant_enqueues_a_task_in_the_queue_of_its_topics(site, nodes, at):
    app = headrace.App("hall", node=nodes[at].endpoint, credential=site.path("hall"))

    @app.task(name="hall.measure", queue="hall")
    def measure(reading: Reading) -> None: ...

    with site.connect(nodes[0], "admin") as admin, app.client:
        admin.queues["hall"].set(topics=["hall.measure"])
        admin.queues["urgent"].set()
        info = admin.jobs.get(measure.enqueue(Reading()).id)
        assert (info.queue, "$corrections" in info.params) == ("hall", True)
        with pytest.raises(headrace.Forbidden, match="the queue 'urgent'"):
            measure.using(queue="urgent").enqueue(Reading())


@pytest.mark.parametrize("at", [0, 1], ids=["owner", "forwarded"])
def test_every_job_of_a_tenants_workflow_must_have_one_of_its_topics(site, nodes, at):
    def workflow(root="hall.sum", part="hall.part", handler="hall.sorry", **options):
        leaf = WorkflowSpec({"topic": part, **options}, on_error={"topic": handler})
        return WorkflowSpec({"topic": root}, [WorkflowSpec({"topic": "hall.sum"}, [leaf])])

    with site.connect(nodes[at], "hall") as hall, site.connect(nodes[0], "admin") as admin:
        admin.queues["of_shop"].set(topics="shop.>")
        before = admin.jobs.count()
        for wrong in (
            workflow(root="shop.sum"),
            workflow(part="shop.part"),
            workflow(handler="shop.sorry"),
            workflow(queue="of_shop"),
            workflow(params={"$on_failure": True}),
            WorkflowSpec({"topic": "hall.sum"}, on_error={"topic": "shop.sorry"}),
        ):
            with pytest.raises(headrace.Forbidden):
                hall.jobs.add_workflow(wrong)
            with pytest.raises(headrace.Forbidden), hall.transaction() as transaction:
                transaction.add_workflow(wrong)
        assert admin.jobs.count() == before
        root = hall.jobs.add_workflow(workflow(deadline="1h"))
        assert (root.workflow_counts().total, root.latest().id) == (3, root.id)
        with pytest.raises(headrace.Forbidden):
            root.retry()
        added = admin.jobs.find(newest=True, limit=4)
        assert admin.jobs.count() == before + 4
        assert {names(job) for job in added} == {("hall", "hall")}


@pytest.mark.parametrize("at", [0, 1], ids=["owner", "forwarded"])
def test_a_returned_workflow_keeps_the_tenant_who_sees_only_its_own_topics(site, nodes, at):
    def split(job):
        part = WorkflowSpec({"topic": "inner.part"}, on_error={"topic": "inner.sorry"})
        return WorkflowSpec({"topic": "inner.sum"}, [part])

    with (
        site.node(nodes[0]) as worker,
        site.connect(nodes[at], "hall") as hall,
        site.connect(nodes[at], "shop") as shop,
    ):
        worker.consume("hall.split", split)
        root = hall.jobs.add("hall.split")
        wait_for(lambda: root.info().parts)
        inner = worker.jobs.find(topic="inner.>", state=["QUEUED", "DELAYED"])
        assert [names(job) for job in inner] == [("hall", "hall")] * 3
        for client, id in (hall, inner[0].id), (shop, root.id):
            with pytest.raises(headrace.Forbidden):
                client.jobs.get(id)
            with pytest.raises(headrace.Forbidden):
                list(client.jobs.parts(id))
        with pytest.raises(headrace.Forbidden):
            hall.jobs.stop(root.id)
        worker.consume("inner.>", lambda job: job.topic)
        assert root.result(30) == "inner.sum"


def test_a_client_cannot_take_the_id_of_a_scheduled_run(site, nodes):
    store, front = nodes
    with site.connect(store, "admin") as admin, site.connect(front, "hall") as hall:
        admin.schedules.set("payroll", "every 1s", job="payroll.run")
        taken = wait_for(lambda: admin.jobs.find(topic="payroll.run"))[0].id
        with pytest.raises(headrace.Forbidden, match="the id of a schedule's run"):
            hall.jobs.add("hall.parked", id=taken)
        with pytest.raises(headrace.Forbidden, match="the id of a schedule's run"):
            hall.publish("hall.door", durable=True, id=taken)
        admin.schedules["payroll"].remove()
        own = "5e" * 16
        assert [hall.jobs.add("hall.parked", id=own).id for _ in range(2)] == [own, own]


def retain(client, topics):
    with client.transaction() as events:
        for topic in topics:
            events.publish(topic, {"v": 1}, retain=True)


def test_the_share_of_retained_topics_outlasts_a_restart(site, tmp_path):
    with (
        site.store_and_front(tmp_path / "data") as (_, front),
        site.connect(front, "hall") as hall,
    ):
        for first in range(0, RETAINED_SHARE, 128):
            retain(hall, [f"hall.s{number}" for number in range(first, first + 128)])
        with pytest.raises(headrace.Full, match="'hall' has used up its share"):
            retain(hall, ["hall.more"])
    with (
        site.daemon("store", "--data", str(tmp_path / "data")) as store,
        site.connect(store, "hall") as hall,
        site.connect(store, "shop") as shop,
    ):
        with pytest.raises(headrace.Full, match="4096 retained topics"):
            retain(hall, ["hall.more"])
        retain(hall, ["hall.s1"])
        retain(shop, ["shop.price"])
        hall.publish("hall.s2", durable=True, retain=True)
        retain(hall, ["hall.more"])

        # A best-effort event displaces the credential's own oldest event.
        hall.publish("hall.door", {"v": 1}, retain=True)
        with hall.subscribe("hall.>", latest=True) as events:
            topics = {events.next(20).topic for _ in range(RETAINED_SHARE)}
            hall.publish("hall.end")
            assert events.next(20).topic == "hall.end"
        assert "hall.door" in topics
