"""The data of release 0.5.0 opens whole. tests/golden/released/0.5.0/make_data.py describes it."""

import json
import os
import sys

import headrace
import pytest
from consoles import Server
from frozen_work import (
    HOSTS,
    check_work_of_0_5,
    connect,
    credential,
    open_node,
    open_replica_set,
    rows,
    wait_for_states,
)
from gateways import Gateway
from processes import DEADLINE, Daemon, Process, Program, run
from releases import RELEASES, run_frozen
from sandbox import needs_root
from waiting import wait_for

RELEASE = RELEASES["0.5.0"]


@pytest.fixture
def data(tmp_path):
    return RELEASE.unpack(tmp_path)


def test_a_store_opens_whole(data):
    assert rows(data / "store", "G")  # Without its tag index, a store would scan the jobs.
    with open_node(data, "store") as node:
        check_work_of_0_5(node, node.id, early=1)
        node.jobs.add("early", id="c0" * 16)
        assert [job.state for job in node.jobs.find(topic="early")] == ["SUCCEEDED"]


@pytest.mark.ci
@pytest.mark.parametrize("hosts", [HOSTS, ("anvil", "cedar")], ids=["all", "without_the_primary"])
def test_a_replica_set_elects_a_primary_and_finishes_its_workflows(data, hosts, caplog):
    assert all(rows(data / host / "replica", "G") for host in hosts)
    with open_replica_set(data, hosts, caplog) as (anvil, main):
        check_work_of_0_5(anvil, main.id)


@pytest.mark.ci
def test_stored_stops_reach_the_owner_that_was_offline(data):
    assert rows(data / "depot", "M") == 1
    ran = []
    with open_node(data, "depot") as depot:
        assert depot.metrics()["headrace_workflow_facts"].value == 3
        for topic in ("grain", "seed", "flour"):
            depot.consume(topic, lambda job: ran.append((job.topic, job.params.get("root"))))
        with open_node(data, "mill", join=depot.endpoint):
            for root in ("d4", "d5", "d6"):
                depot.jobs.handle(root * 16, timeout=DEADLINE).result(DEADLINE)
            wait_for_states(depot, "d1", STOPPED=2)
            wait_for_states(depot, "d2", STOPPED=2)
            wait_for_states(depot, "d3", ERROR=2, STOPPED=1)
            wait_for(lambda: depot.jobs.count(topic="seed") == 1, DEADLINE)
            wait_for(lambda: depot.metrics()["headrace_workflow_facts"].value == 0, DEADLINE)
    parts = [("grain", "d4"), ("grain", "d5"), ("grain", "d6"), ("seed", "d5")]
    assert sorted(ran) == [("flour", None), *parts]


@pytest.mark.ci
def test_a_node_keeps_waiting_for_the_jobs_that_it_has_handed_over(data):
    with open_node(data, "heir") as heir, open_node(data, "giver", join=heir.endpoint) as giver:
        giver.consume("line.second", lambda job: "second")
        assert giver.jobs.add("line.second", key="alan").result(DEADLINE) == "second"
        second = giver.jobs.handle("e2" * 16)
        assert (second.info().state, second.info().owner) == ("QUEUED", giver.id)
        heir.consume("line.first", lambda job: "first")
        assert second.result(DEADLINE) == "second"
        assert heir.jobs.get("e1" * 16).result == "first"


@pytest.mark.ci
def test_a_worker_finishes_the_tasks_in_a_store_and_in_an_outbox(data):
    with open_node(data, "tasks") as node:

        def missing():
            status = json.loads(run("status", "--json", "--node", node.endpoint, code=None).stdout)
            return [one["subject"] for one in status["troubles"] if one["code"] == "relay.missing"]

        (table,) = wait_for(missing, DEADLINE)
        assert table.startswith("headrace_outbox@/mnt/0.5.0/tasks.db:")
        node.relay(f"sqlite:{data}/tasks.db")
        environment = os.environ | {"HEADRACE_NODE": node.endpoint, "PYTHONDONTWRITEBYTECODE": "1"}
        command = [sys.executable, "-m", "headrace", "worker", "typed_tasks:app", "--processes=1"]
        with Process(command, env=environment, cwd=RELEASE.files):
            prefixes = "finished", "waiting", "rows"
            run_frozen(RELEASE.files / "typed_tasks.py", *prefixes, env=environment)
        assert node.jobs.count(topic="typed.refuse", state="GIVEN_UP") == 3


@pytest.fixture
def gate(data, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(data / "empty"))  # Clients save revocations there.
    with Daemon("--data", data / "gate", "--credential", credential(data, "gate")) as daemon:
        yield daemon


@pytest.mark.ci
def test_the_gateway_accepts_its_tokens_and_recognizes_repeated_requests(data, gate):
    secrets = json.loads((data / "keys/secrets.json").read_text())
    with (
        Gateway(data / "keys/tokens.toml", gate.endpoint) as gateway,
        connect(gate, data, "gate") as operator,
    ):
        sensor, reader = (gateway.caller(secrets[name]) for name in ("sensor", "reader"))
        stored = {job.topic: job for job in operator.jobs.find(tenant="sensor")}
        assert sorted(stored) == ["sensor.lost", "sensor.part", "sensor.read", "sensor.sum"]
        assert operator.jobs.get("f2" * 16).kept == {"$gateway_losses": 1}

        reading = {"topic": "sensor.read", "params": {"raw": {"$bytes": "AP8="}}}
        workflow = [{"topic": "sensor.sum"}, {"topic": "sensor.part", "parent": 1}]
        for route, body, topic in ("jobs", reading, "read"), ("workflows", workflow, "sum"):
            added = sensor.call(f"/v1/{route}", body, headers={"Idempotency-Key": "reading-17"})
            assert added["id"] == stored[f"sensor.{topic}"].id
        assert operator.jobs.count(tenant="sensor") == len(stored)
        sensor.call("/v1/jobs", {"topic": "mail.send"}, status=403)

        with reader.work("sensor.read") as stream:
            line = stream.next()
            assert line["params"] == reading["params"]
            (leaf,) = (
                member for member in operator.members() if member.state == "alive" and member.leaf
            )
            assert leaf.tags["os"] == "windows"
            reader.report(line, outcome="succeeded", result=21.5)
        assert sensor.job(line["id"], wait=60)["result"] == 21.5


def test_a_secure_daemon_keeps_its_evaluator_and_the_credential_of_a_schedule(data, gate):
    own = credential(data, "gate")
    with headrace.Node(join=gate.endpoint, credential=own) as node:
        node.offer_evaluator("above", lambda event, limit: event.params["celsius"] > limit)
        node.wait_listener("heat", DEADLINE)
        for celsius in (20, 50):
            node.publish("heat", {"celsius": celsius})
        (job,) = wait_for(lambda: node.jobs.find(topic="cool"), DEADLINE)
        assert job.params["celsius"] == 50
        node.schedules["once"].run()
        (job,) = wait_for(lambda: node.jobs.find(topic="sensor.check"), DEADLINE)
        assert job.credential == "maker"


def test_the_console_accepts_its_metrics_token(data, gate):
    file = data / "keys/metrics.token"
    header = {"Authorization": f"Bearer {file.read_text().strip()}"}
    options = "--credential", credential(data, "gate"), "--metrics-token-file", file
    with Server(gate.endpoint, *options) as server:
        assert [
            server.request(path, **header)[0].status for path in ("/metrics", "/api/status")
        ] == [200, 401]


def test_a_paired_machine_uses_its_saved_endpoints(data, gate):
    file = data / "paired/headrace/endpoints"
    saved = file.read_text()
    assert "tcp://127.0.3.1:1030" in saved
    file.write_text(saved.replace("tcp://127.0.3.1:1030", gate.endpoint))  # The store has moved.
    added = run("job", "add", "sensor.new", env=os.environ | {"XDG_CONFIG_HOME": data / "paired"})
    with connect(gate, data, "gate") as operator:
        assert operator.jobs.get(added.stdout.strip()).credential == "hut"


@pytest.fixture
def maker():
    """The prefix for commands with the host name and the addresses that the archive has."""
    script = "hostname maker && ip link set lo up && echo ready && exec cat"
    with Process(["unshare", "--net", "--uts", "sh", "-c", script]) as holder:
        wait_for(lambda: holder.stdout.lines() or not holder.running, DEADLINE)
        if not holder.running:
            pytest.skip("this test cannot create a network namespace")
        yield ["nsenter", "--net", "--uts", f"--target={holder.pid}"]


@pytest.mark.ci
@needs_root
def test_a_leaf_without_its_seed_finds_the_store_that_it_remembers(data, maker):
    options = "--data", data / "leaver", "--cluster", "farm"
    leaf = "job", "run", "left", "--leaf", "--node", "tcp://127.0.3.2:1030", "--", "true"
    with (
        Daemon(*options, listen="tcp://127.0.3.1:1030", prefix=maker) as store,
        Program(*leaf, prefix=maker, env=os.environ | {"STATE_DIRECTORY": data / "state"}),
    ):
        run("job", "wait", "f1" * 16, "--node", store.endpoint, prefix=maker)


@pytest.mark.ci
@needs_root
def test_a_stopped_daemon_retires_with_the_options_of_its_last_start(data, maker):
    with Daemon("--name", "new", "--data", data / "new", "--cluster", "farm", prefix=maker) as new:
        leaver = "--data", data / "leaver", "--join", new.endpoint
        run("node", "--retire", "--heir", "new", *leaver, prefix=maker)
        shown = run("job", "show", "f1" * 16, "--json", "--node", new.endpoint, prefix=maker)
        assert json.loads(shown.stdout)["owner"] == new.ready["id"]
