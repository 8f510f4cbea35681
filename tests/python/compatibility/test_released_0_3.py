"""The data of release 0.3.0 opens whole. tests/golden/released/0.3.0/make_data.py describes it."""

import contextlib
import datetime
import json
import os
import sqlite3
import sys

import headrace
import pytest
from headrace import outbox
from processes import DEADLINE, Daemon, Program, reserved_endpoint, run
from releases import RELEASES, run_frozen
from waiting import wait_for

RELEASE = RELEASES["0.3.0"]
CENTURY = 100 * 365 * 86400
MOMENT = datetime.datetime(2024, 2, 29, 12, 0, 0, 5, tzinfo=datetime.timezone.utc)
HOSTS = ("anvil", "birch", "cedar")


@pytest.fixture
def data(tmp_path):
    return RELEASE.unpack(tmp_path)


def open_node(data, name, **options):
    return headrace.Node(name=name, data=data / name, keep_results=CENTURY, **options)


def check_jobs(node, **other_counts):
    """Checks the jobs of fill() in make_data.py, and how many jobs each other topic has."""
    counts = {"ledger.book": 100, "image.resize": 30, "render.frame": 1, "far.ahead": 1}
    counts |= {"ended.well": 1, "ended.badly": 2, "ended.later": 1, "part.polish": 1}
    topics = [job.topic for job in node.jobs.find(limit=1000, timeout=DEADLINE)]
    assert {topic: topics.count(topic) for topic in topics} == counts | other_counts

    ahead = node.jobs.get("ac" * 16)
    assert (ahead.state, ahead.not_before.year, ahead.params) == ("DELAYED", 2999, {"at": MOMENT})
    assert (ahead.title, ahead.tags, ahead.priority) == ("Grün", ["old"], 9)
    assert (ahead.correlation_id, ahead.max_attempts) == ("request-7", 2**32 - 1)
    well = node.jobs.get("cd" * 16)
    assert (well.state, well.result, well.log) == ("SUCCEEDED", {"holes": 4}, ["drilling"])
    badly = node.jobs.get("ce" * 16)
    assert (badly.state, badly.error, badly.worker) == ("GIVEN_UP", "the drill is blunt", node.name)
    assert node.jobs.get(badly.retried_as).retry_of == badly.id
    later = node.jobs.get("cf" * 16)
    assert (later.state, later.kept, later.attempt) == ("QUEUED", {"page": 7}, 1)
    (delivery,) = later.delivery_log
    assert (delivery.node, delivery.outcome, delivery.error) == (node.id, "failed", "not yet")
    assert node.jobs.add("render.frame", unique="frame-1").id == "ab" * 16

    booked, resized = [], {f"camera-{n}": [] for n in range(3)}
    node.consume("ledger.book", lambda job: booked.append(job.params["n"]), parallel=4)
    node.consume("image.resize", lambda job: resized[job.key].append(job.params["n"]), parallel=4)
    node.consume("render.frame", lambda job: bytes(job.payload) == b"p" * 400_000)
    node.consume("part.polish", lambda job: job.params["grit"])  # This job ran at the kill.
    assert node.jobs.handle("ab" * 16).result(DEADLINE) is True
    assert node.jobs.handle("ef" * 16).result(DEADLINE) == 400
    wait_for(lambda: len(booked) + sum(map(len, resized.values())) == 130, DEADLINE)
    assert booked == list(range(100))
    assert resized == {f"camera-{n}": list(range(n, 30, 3)) for n in range(3)}


def check_definitions(node, owner):
    """Checks the settings, queues and schedules of fill() in make_data.py."""
    assert node.settings["colours"] == {"names": ["red", "grün"], "raw": b"\x00\xff"}
    queues = node.queues.info(timeout=DEADLINE).queues
    assert (queues["ledger"].type, queues["ledger"].options["max_attempts"]) == ("ordered", 3)
    assert (queues["images"].type, queues["images"].options["concurrency"]) == ("keyed", 2)
    once, yearly = node.schedules.list(timeout=DEADLINE)
    assert (once.event["topic"], once.next[0].year, once.home) == ("year.begun", 2999, owner)
    assert (yearly.when, yearly.tz, yearly.state) == (["0 3 1 1 *"], "Europe/Berlin", "suspended")
    assert (yearly.job["params"], yearly.home) == ({"kind": "full"}, owner)


def check_durable_events(node):
    """Checks the durable events of fill() in make_data.py."""
    (dead,) = node.outbox.rows("billing")
    assert (dead.id, dead.params) == ("da" * 16, {"order": -1})
    billed = []
    node.register("order.>", lambda event: billed.append(event.params["order"]), durable="billing")
    wait_for(lambda: len(billed) >= 20, DEADLINE)
    assert billed == list(range(20))


def test_a_store_opens_whole(data):
    with open_node(data, "store") as node:
        check_jobs(node)
        check_definitions(node, node.id)
        check_durable_events(node)


def test_a_daemon_keeps_a_durable_action(data):
    with Daemon("--data", data / "store") as daemon, headrace.connect(daemon.endpoint) as client:
        (row,) = json.loads(run("register", "list", "--json", "--node", daemon.endpoint).stdout)
        assert (row["number"], row["topic"], row["action"]) == (1, "alarm.>", "job")
        assert row["settings"] == {"to": "alarm.handle", "durable": "alarms"}
        client.publish("alarm.fire", {"floor": 2}, durable=True, require=1)
        (job,) = wait_for(lambda: client.jobs.find(topic="alarm.handle"), DEADLINE)
        assert job.params["floor"] == 2


@contextlib.contextmanager
def open_replica_set(data, hosts, caplog):
    """Yields the host `anvil` and the set, once the set has a primary."""
    with contextlib.ExitStack() as stack:
        anvil = stack.enter_context(open_node(data, "anvil"))
        for name in hosts[1:]:
            stack.enter_context(open_node(data, name, join=anvil.endpoint))

        def working():
            (found,) = anvil.replicas.list(timeout=DEADLINE)
            voters = [h.name for h in found.hosts if h.voter and h.state in ("primary", "backup")]
            return found if found.primary and voters == list(hosts) else None

        main = wait_for(working, DEADLINE, anvil.replicas.list, interval=0.1)
        assert (main.name, [host.name for host in main.hosts]) == ("main", list(HOSTS))
        assert anvil.jobs.get("ab" * 16, timeout=DEADLINE).owner == main.id
        yield anvil, main
    # A host that cannot read its replica would get a new copy, and would then look healthy too.
    assert not {getattr(record, "headrace_code", "") for record in caplog.records} & {
        "replica.damaged"
    }


@pytest.mark.parametrize("hosts", [HOSTS, ("anvil", "cedar")], ids=["all", "without_the_primary"])
def test_a_replica_set_elects_a_primary_and_runs_its_jobs(data, hosts, caplog):
    with open_replica_set(data, hosts, caplog) as (anvil, main):
        check_jobs(anvil)
        check_definitions(anvil, main.id)
        check_durable_events(anvil)


def test_a_worker_runs_the_waiting_tasks_and_the_tasks_in_an_outbox(data):
    endpoint = reserved_endpoint()
    environment = os.environ | {"HEADRACE_NODE": endpoint, "PYTHONDONTWRITEBYTECODE": "1"}
    environment["VIRTUAL_ENV"] = sys.prefix
    options = ["--data", data / "tasks", "--database", f"sqlite:{data}/tasks.db", "--processes=1"]
    worker = Program("worker", "typed_tasks:app", *options, env=environment, cwd=RELEASE.files)
    with worker, headrace.connect(endpoint) as client:
        worker.wait_for_log("the worker is ready")
        wait_for(lambda: client.jobs.count(tag="rows") == 47, DEADLINE, interval=0.05)
        run_frozen(RELEASE.files / "typed_tasks.py", "finished", "waiting", "rows", env=environment)
        assert client.jobs.count() == client.jobs.count(state="SUCCEEDED") == 3 * 47


def test_a_relay_delivers_the_outbox_rows(data, node):
    values = {"$key": 1, "at": MOMENT, "raw": b"\x00\xff", "top": float("inf")}
    events = []

    def receive(event):
        events.append((event.id, event.topic, event.params, bytes(event.payload), event.headers))

    node.register("order.>", receive, durable="billing")
    node.relay(f"sqlite:{data}/shop.db")
    wait_for(lambda: len(events) >= 6 and node.jobs.count() == 3, DEADLINE)
    paid = [(f"{n + 1:032x}", "order.paid", {"order": n}, b"", {}) for n in range(5)]
    assert events == [*paid, ("da" * 16, "order.noted", values, b"\x01", {"by": "grün"})]

    make, remind, by_sql = (node.jobs.get(two * 16) for two in ("ab", "ac", "ad"))
    assert (make.topic, make.params, node.jobs.payload(make.id)) == (
        "invoice.make",
        values,
        b"\x02",
    )
    assert (make.priority, make.key, make.unique) == (7, "customer-1", "invoice-1")
    assert (make.title, make.tags, make.correlation_id) == ("Grün", ["old"], "request-7")
    assert (make.max_attempts, make.level) == (3, "disk")  # A relay stores every job on disk.
    assert (remind.topic, remind.state, remind.not_before.year) == (
        "invoice.remind",
        "DELAYED",
        2999,
    )
    assert (by_sql.topic, by_sql.params, by_sql.priority) == ("invoice.print", {"order": 5}, 8)

    with contextlib.closing(sqlite3.connect(data / "shop.db", timeout=DEADLINE)) as db:
        left = "SELECT state, params FROM headrace_outbox"
        wait_for(lambda: db.execute(left).fetchall() == [("DEAD", "no JSON")], DEADLINE)
        db.execute("BEGIN IMMEDIATE")
        assert not outbox.first_time(db, "ef" * 16, "billing")


def credential(data, name):
    return data / "keys" / f"{name}.cred"


def connect(daemon, data, name):
    return headrace.connect(daemon.endpoint, credential=credential(data, name), timeout=DEADLINE)


# Each place that can hold the revocation is tried alone.
@pytest.mark.parametrize("source", ["data_directory", "credential", "configuration"])
def test_the_revoked_credential_is_refused_and_the_others_work(data, source):
    directory = data / ("gate" if source == "data_directory" else "new")
    own = credential(data, "later" if source == "credential" else "gate")
    configuration = data / ("keys" if source == "configuration" else "empty")
    environment = os.environ | {"XDG_CONFIG_HOME": configuration}
    with Daemon("--data", directory, "--credential", own, env=environment) as gate:
        refused = pytest.raises(headrace.Forbidden, match="revoked")
        with connect(gate, data, "stolen") as stolen, refused:
            stolen.members()
        with connect(gate, data, "sensor") as sensor, connect(gate, data, "viewer") as viewer:
            job = sensor.jobs.add("sensor.read")
            assert [one.id for one in viewer.jobs.find()] == [job.id]
            for client, topic in ((sensor, "mail.send"), (viewer, "sensor.read")):
                with pytest.raises(headrace.Forbidden):
                    client.jobs.add(topic)
            options = {"credential": credential(data, "worker"), "data": data / "worker"}
            with headrace.Node(join=gate.endpoint, **options) as worker:
                worker.consume("sensor.read", lambda job: 21.5)
                assert job.result(DEADLINE) == 21.5


def test_the_authority_lists_issues_and_revokes_credentials(data):
    authority = {"env": os.environ | {"XDG_CONFIG_HOME": data / "keys"}, "cwd": data / "keys"}
    listed = json.loads(run("keys", "--json", **authority).stdout)
    assert [(key["name"], key["role"], key["topics"], key["revoked"]) for key in listed] == [
        ("maker", "node", [], False),
        ("gate", "node", [], False),
        ("worker", "node", [], False),
        ("stolen", "node", [], True),
        ("sensor", "client", ["sensor"], False),
        ("viewer", "viewer", [], False),
        ("later", "node", [], False),
    ]
    run("keygen", "new", **authority)
    own = {"env": os.environ | {"XDG_CONFIG_HOME": data / "empty"}}
    with Daemon("--data", data / "gate", "--credential", credential(data, "gate"), **own) as gate:
        run("revoke", "viewer", "--node", gate.endpoint, **authority)
        with connect(gate, data, "new") as new, connect(gate, data, "viewer") as viewer:
            assert [member.credential for member in new.members()] == ["gate"]
            with pytest.raises(headrace.Forbidden, match="revoked"):
                viewer.members()
