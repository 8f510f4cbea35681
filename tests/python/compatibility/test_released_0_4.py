"""The data of release 0.4.0 opens whole. tests/golden/released/0.4.0/make_data.py describes it."""

import json
import os
import sys

import headrace
import pytest
from frozen_work import HOSTS, check_work_of_0_4, connect, credential, open_node, open_replica_set
from processes import DEADLINE, Daemon, Process, run
from releases import RELEASES, run_frozen

RELEASE = RELEASES["0.4.0"]


@pytest.fixture
def data(tmp_path):
    return RELEASE.unpack(tmp_path)


def test_a_store_opens_whole(data):
    with open_node(data, "store") as node:
        check_work_of_0_4(node, node.id)


@pytest.mark.ci
@pytest.mark.parametrize("hosts", [HOSTS, ("anvil", "cedar")], ids=["all", "without_the_primary"])
def test_a_replica_set_elects_a_primary_and_finishes_its_workflows(data, hosts, caplog):
    with open_replica_set(data, hosts, caplog) as (anvil, main):
        check_work_of_0_4(anvil, main.id)


@pytest.mark.slow
def test_a_worker_finishes_the_tasks_in_a_store_and_in_an_outbox(data):
    with open_node(data, "tasks") as node:
        # No worker has started, so these options come from the store.
        declared = node.jobs.add("typed.half", {"number": 1}).info()
        assert (declared.priority, declared.max_attempts) == (8, 3)
        node.relay(f"sqlite:{data}/tasks.db")
        environment = os.environ | {"HEADRACE_NODE": node.endpoint, "PYTHONDONTWRITEBYTECODE": "1"}
        command = [sys.executable, "-m", "headrace", "worker", "typed_tasks:app", "--processes=1"]
        with Process(command, env=environment, cwd=RELEASE.files):
            prefixes = "finished", "begun", "waiting", "rows"
            run_frozen(RELEASE.files / "typed_tasks.py", *prefixes, env=environment)
        assert [job.topic for job in node.jobs.find(failed=True)] == ["typed.refuse"] * 8


@pytest.fixture
def gate(data, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(data / "empty"))  # Clients save revocations there.
    own = credential(data, "gate")
    with Daemon("--data", data / "gate", "--cluster", "farm", "--credential", own) as daemon:
        yield daemon


def test_a_secure_daemon_keeps_its_revocation_and_the_work_of_a_tenant(data, gate):
    with (
        connect(gate, data, "stolen") as stolen,
        pytest.raises(headrace.Forbidden, match="revoked"),
    ):
        stolen.members()
    with connect(gate, data, "gate") as operator, connect(gate, data, "sensor") as sensor:
        (job,) = operator.jobs.find(tenant="sensor")
        assert (job.id, job.credential) == ("ab" * 16, "sensor")
        with sensor.subscribe("sensor.hall", latest=True) as events:
            assert events.next(DEADLINE).params == {"celsius": 21.5}
        options = {"cluster": "farm", "credential": credential(data, "worker")}
        with headrace.Node(join=gate.endpoint, leaf=True, **options) as worker:
            worker.consume("sensor.read", lambda job: 21.5)
            assert sensor.jobs.handle(job.id).result(DEADLINE) == 21.5
            with pytest.raises(headrace.Forbidden):
                worker.jobs.add("mail.send")
    with pytest.raises(headrace.Error, match="farm"):
        headrace.Node(cluster="other", credential=credential(data, "gate"))


@pytest.mark.ci
def test_the_authority_with_a_passphrase_lists_and_issues_credentials(data, gate):
    authority = {"env": os.environ | {"XDG_CONFIG_HOME": data / "keys"}, "cwd": data / "keys"}
    listed = json.loads(run("keys", "--json", **authority).stdout)
    assert [(key["name"], key["role"], key["cluster"], key["revoked"]) for key in listed] == [
        ("maker", "node", "farm", False),
        ("gate", "node", "farm", False),
        ("worker", "worker", None, False),
        ("sensor", "client", None, False),
        ("stolen", "node", None, True),
    ]
    assert json.loads(run("authority", "show", "--json", **authority).stdout)["protected"]
    run("keygen", "new", "--cluster", "farm", "--passphrase-file", "passphrase", **authority)
    with connect(gate, data, "new") as new:
        assert [member.credential for member in new.members()] == ["gate"]


def test_the_replacement_of_an_authority_goes_on(data):
    folder = data / "replacing"
    authority = {"env": os.environ | {"XDG_CONFIG_HOME": folder}, "cwd": folder}
    run("keygen", "today", **authority)
    with headrace.Node(credential=folder / "old.cred") as old:
        for name in ("new.cred", "today.cred"):
            with headrace.connect(old.endpoint, credential=folder / name) as client:
                assert [member.credential for member in client.members(DEADLINE)] == ["old"]
    finished = run("authority", "finish", "--force", "--json", **authority)
    assert json.loads(finished.stdout)["previous"] is None
