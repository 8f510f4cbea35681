"""`headrace job run` listens as its daemon does."""

import pytest
from sandbox import LOOPBACK, lan, machine  # noqa: F401 - fixtures

# ruff: noqa: F811 - the tests take the imported fixtures as arguments


@pytest.mark.parametrize(
    ("flags", "mode"),
    [
        ([], "plain"),
        (["--insecure", "--migrate"], "secure+migrate"),
        (["--credential", "spare.cred", "--migrate"], "secure+migrate"),
        (["--credential", "spare.cred"], "secure"),
    ],
)
def test_a_worker_takes_the_mode_of_a_daemon_on_loopback(machine, flags, mode):
    machine.pair()
    node = "--node", machine.daemon("a", *LOOPBACK, *flags).endpoint
    worker = machine.worker("work", *node)
    machine.runs_a_job("work", *node)
    row = machine.members(*node)["work"]
    assert row["security"] == mode
    assert row["endpoint"].startswith("tcp://127.0.0.1:")
    assert "like the node" not in worker.log()


@pytest.mark.parametrize(("flags", "manner"), [(["--insecure"], "in plain text"), ([], "securely")])
def test_a_worker_beside_a_lan_daemon_runs_the_jobs_of_another_machine(lan, flags, manner):
    here, there = lan
    here.pair()
    owner = there.daemon("owner", "--lan", *flags)
    here.daemon("beside", "--lan", *flags, "--join", owner.endpoint)
    worker = here.worker("work", *flags)  # A worker with a credential never inherits --insecure.
    there.runs_a_job("work")
    assert f"listens {manner} on all interfaces, at tcp://10.93.0.1:" in worker.log()


@pytest.mark.parametrize(("side", "address"), [(0, "10.93.0.1"), (1, "10.93.0.2")])
def test_a_worker_of_a_daemon_with_one_address_listens_on_one_address(lan, side, address):
    node = "--node", lan[0].daemon("a", "--listen", "tcp://eth0:7420", "--insecure").endpoint
    worker = lan[side].worker("work", *node)
    lan[0].runs_a_job("work", *node)
    assert f"listens in plain text on the network, at tcp://{address}:" in worker.log()


def test_a_worker_listens_where_its_flags_say(lan):
    here, _ = lan
    here.daemon("a", "--lan", "--insecure")
    here.worker("work", "--listen", "tcp://127.0.0.1:7440")
    here.runs_a_job("work")
    assert here.members()["work"]["endpoint"] == "tcp://127.0.0.1:7440"


def test_a_plain_daemon_on_loopback_does_not_open_a_lan_worker_to_everybody(lan):
    here, _ = lan
    here.daemon("a")
    assert "headrace pair" in here.run("job", "run", "work", "--lan", "--", "true", code=1).stderr


def test_a_worker_that_its_daemon_could_not_reach_is_refused_with_the_reason(machine):
    machine.pair()
    named = "--credential", "spare.cred"
    for name, of_daemon, of_worker in (
        ("a", named, ["--insecure"]),
        ("b", [], [*named, "--migrate"]),
    ):
        node = "--node", machine.daemon(name, *LOOPBACK, *of_daemon).endpoint
        refusal = machine.run("job", "run", "work", *node, *of_worker, "--", "true", code=2).stderr
        assert f"leave out {of_worker[0]}" in refusal


@pytest.mark.parametrize("role", ["client", "viewer"])
def test_a_worker_with_a_limited_role_is_told_the_role_that_it_needs(machine, role):
    machine.pair()
    machine.run("keygen", "limited", "--role", role)
    node = "--node", machine.daemon("a", *LOOPBACK, "--credential", "spare.cred").endpoint
    worker = "job", "run", "work", *node, "--credential", "limited.cred", "--", "true"
    assert "a worker needs the role node" in machine.run(*worker, code=1).stderr
