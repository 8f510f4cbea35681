"""The data of release 0.6.0 opens whole. tests/golden/released/0.6.0/make_data.py describes it."""

import json
import os
import sys

import headrace
import pytest
from frozen_work import (
    CENTURY,
    HOSTS,
    check_work_of_0_5,
    connect,
    credential,
    open_node,
    open_replica_set,
)
from gateways import Gateway
from processes import DEADLINE, Daemon, Process, run
from releases import RELEASES, run_frozen
from waiting import wait_for

RELEASE = RELEASES["0.6.0"]


@pytest.fixture
def data(tmp_path):
    return RELEASE.unpack(tmp_path)


def check_all_work(node, owner, **other_counts):
    """Checks the work of fill_and_die() in make_data.py."""
    assert [job.id for job in node.jobs.find(topic="late", failed=True)] == ["e3" * 16]
    check_work_of_0_5(node, owner, sweep=2, late=1, **other_counts)

    assert node.jobs.add("sweep", unique="done").result(DEADLINE) == "swept"
    holder = node.jobs.add("sweep", unique="open")
    assert holder.id == "e2" * 16
    holder.stop()
    wait_for(lambda: holder.info().finished, DEADLINE)
    assert node.jobs.add("sweep", unique="open").id != holder.id


def test_a_store_opens_whole_and_keeps_its_name(data):
    with headrace.Node(data=data / "store", keep_results=CENTURY) as node:
        assert node.name == "store"
        check_all_work(node, node.id, early=1)


@pytest.mark.ci
@pytest.mark.parametrize("hosts", [HOSTS, ("anvil", "cedar")], ids=["all", "without_the_primary"])
def test_a_replica_set_elects_a_primary_and_finishes_its_workflows(data, hosts, caplog):
    with open_replica_set(data, hosts, caplog) as (anvil, main):
        check_all_work(anvil, main.id)


@pytest.mark.ci
@pytest.mark.parametrize(
    ("host", "folder", "row"), [("yew", "yew/replica", "mawaited-hosts"), ("oak", "oak", "s$debt.")]
)
def test_a_host_delivers_its_earlier_jobs_to_its_new_set(data, host, folder, row):
    assert row.encode().hex() in run("store", "dump", data / folder).stdout
    ran = []
    with open_node(data, host) as node:
        last = node.jobs.add("earlier", {"n": 5}, key="ada", timeout=DEADLINE)
        assert node.jobs.add("sync", unique="once", timeout=DEADLINE).id == "e4" * 16
        (main,) = node.replicas.list(timeout=DEADLINE)
        wait_for(lambda: node.jobs.get("e4" * 16).owner == main.id, DEADLINE)
        node.consume("earlier", lambda job: ran.append(job.params["n"]), parallel=4)
        last.result(DEADLINE)
    assert ran == list(range(6))


@pytest.mark.ci
def test_an_interrupted_retirement_delivers_its_results(data):
    with open_node(data, "heir") as heir:
        assert heir.jobs.count(topic="count") == 0
        with open_node(data, "giver", join=heir.endpoint) as giver:
            giver.hand_over("heir", retire=True)
        results = [heir.jobs.handle(two * 16).result(DEADLINE) for two in ("e5", "e6")]
        assert results == ["result", "result" * 1000]
        assert heir.jobs.add("sync", unique="once").id == "e4" * 16
        assert [job.owner for job in heir.jobs.find()] == [heir.id] * 3


def test_a_backup_is_restored(data):
    run("store", "restore", data / "backup", "--data", data / "restored")
    with headrace.Node(data=data / "restored", moved=True) as node:
        assert (node.name, node.jobs.get("f3" * 16).state) == ("saved", "QUEUED")


@pytest.mark.ci
def test_a_worker_finishes_the_tasks_in_a_store_and_in_an_outbox(data):
    with open_node(data, "tasks") as node:
        node.relay(f"sqlite:{data}/tasks.db")
        environment = os.environ | {"HEADRACE_NODE": node.endpoint, "PYTHONDONTWRITEBYTECODE": "1"}
        command = [sys.executable, "-m", "headrace", "worker", "typed_tasks:app", "--processes=1"]
        with Process(command, env=environment, cwd=RELEASE.files):
            prefixes = "finished", "waiting", "rows"
            run_frozen(RELEASE.files / "typed_tasks.py", *prefixes, env=environment)
        assert node.jobs.count() == node.jobs.count(state="SUCCEEDED") == 9


@pytest.fixture
def gate(data, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(data / "empty"))  # Clients save revocations there.
    with Daemon("--data", data / "gate", "--credential", credential(data, "gate")) as daemon:
        yield daemon


@pytest.mark.ci
def test_the_gateway_compares_a_repeated_request_with_the_stored_digest(data, gate):
    secrets = json.loads((data / "keys/secrets.json").read_text())
    once = {"Idempotency-Key": "reading-17"}
    reading = {"topic": "sensor.read", "params": {"raw": {"$bytes": "AP8="}}}
    with (
        Gateway(data / "keys/tokens.toml", gate.endpoint) as gateway,
        connect(gate, data, "gate") as operator,
    ):
        sensor = gateway.caller(secrets["sensor"])
        (stored,) = operator.jobs.find(topic="sensor.read")
        added = sensor.call("/v1/jobs", reading, headers=once)
        assert (added["id"], added["repeated"]) == (stored.id, True)
        sensor.call("/v1/jobs", reading | {"priority": 9}, headers=once, status=400)


def test_a_paired_machine_uses_its_credential_and_its_saved_endpoints(data, gate):
    file = data / "paired/headrace/endpoints"
    file.write_text(file.read_text().replace("tcp://127.0.3.1:1030", gate.endpoint))
    added = run("job", "add", "sensor.new", env=os.environ | {"XDG_CONFIG_HOME": data / "paired"})
    with connect(gate, data, "gate") as operator:
        assert operator.jobs.get(added.stdout.strip()).credential == "hut"
