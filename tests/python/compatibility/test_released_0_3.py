"""The data of release 0.3.0 opens whole. tests/golden/released/0.3.0/make_data.py describes it."""

import contextlib
import json
import os
import sqlite3
import sys

import headrace
import pytest
from frozen_work import (
    HOSTS,
    MOMENT,
    check_definitions,
    check_durable_events,
    check_jobs,
    connect,
    credential,
    open_node,
    open_replica_set,
)
from headrace import outbox
from processes import DEADLINE, Daemon, Program, reserved_endpoint, run
from releases import RELEASES, run_frozen
from waiting import wait_for

RELEASE = RELEASES["0.3.0"]


@pytest.fixture
def data(tmp_path):
    return RELEASE.unpack(tmp_path)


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


@pytest.mark.slow
@pytest.mark.parametrize("hosts", [HOSTS, ("anvil", "cedar")], ids=["all", "without_the_primary"])
def test_a_replica_set_elects_a_primary_and_runs_its_jobs(data, hosts, caplog):
    with open_replica_set(data, hosts, caplog) as (anvil, main):
        check_jobs(anvil)
        check_definitions(anvil, main.id)
        check_durable_events(anvil)


@pytest.mark.slow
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
