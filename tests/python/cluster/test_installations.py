"""Installations on one machine stay apart, and a client keeps to its cluster."""

import shutil
import sys

import headrace
import pytest
from processes import Process, closed_port
from sandbox import LOOPBACK, Machine, machine, needs_root, new_namespace  # noqa: F401
from waiting import wait_for

# ruff: noqa: F811 - the tests take the imported fixtures as arguments
BEACONS = {"HEADRACE_BEACON": "7420"}  # The machine has a network of its own.
IGNORED = "member.store_ignored"
DEFAULT = "tcp://127.0.0.1:7420"
STAGING = "tcp://127.0.0.1:7430"


class Host:
    """A machine on which the default address is free, and discovery is on."""

    def __init__(self, machine):
        self.machine = Machine(machine.folder, machine.cleanup, new_namespace(machine.cleanup))

    def daemon(self, name, *flags):
        return self.machine.daemon(name, *flags, env=BEACONS)

    def python(self, *arguments):
        command = [*self.machine.enter, "env", "HEADRACE_BEACON=7420", sys.executable, *arguments]
        process = self.machine.cleanup.enter_context(Process(command, cwd=self.machine.home()))
        self.machine.cleanup.callback(process.close)
        return process

    def embed(self, name, **options):
        code = (
            f"n = headrace.Node(name={name!r}, **{options!r}); print('open', flush=True); n.run()"
        )
        process = self.python("-c", "import headrace; " + code)
        wait_for(process.stdout.lines)
        return process

    def alive(self, node="tcp://127.0.0.1:7420"):
        rows = self.machine.members("--node", node)
        return {name for name, row in rows.items() if row["state"] == "alive"}

    def wait_for_members(self, names, *node):
        wait_for(lambda: self.alive(*node) == set(names.split()))


@pytest.fixture
def host(machine):
    return Host(machine)


@needs_root
@pytest.mark.slow
def test_no_third_node_bridges_two_daemons(host):
    host.embed("early")
    host.embed("seeded", join=STAGING)
    host.embed("owned", owner=STAGING)
    staging = host.daemon("staging", "--listen", STAGING)
    production = host.daemon("production")
    host.embed("store", data="store")
    host.wait_for_members("production early store")
    host.wait_for_members("staging seeded owned", STAGING)
    production.wait_for_log(f"--join {STAGING}")
    staging.wait_for_log("--join tcp://127.0.0.1:7420")
    assert host.alive() == {"production", "early", "store"}
    assert host.alive(STAGING) == {"staging", "seeded", "owned"}
    assert production.log().count(IGNORED) == 1


@needs_root
@pytest.mark.slow
def test_a_worker_with_a_store_is_an_installation(host):
    (host.machine.home() / "shop.py").write_text(
        "import headrace\napp = headrace.App('shop')\n@app.task\ndef work(): pass\n"
    )
    production = host.daemon("production")
    options = "--data", "staging", "--listen", STAGING, "--processes", "1"
    worker = host.python("-m", "headrace", "worker", "shop:app", *options)
    wait_for(lambda: any("the worker is ready" in line for line in worker.stderr.lines()))
    production.wait_for_log(IGNORED)
    assert host.alive() == {"production"}


@needs_root
@pytest.mark.slow
def test_a_stopped_store_keeps_the_default_port(host):
    def refusal(*arguments):
        done = host.machine.run(*arguments, code=None)
        assert done.returncode != 0
        assert f"production in {host.machine.home() / 'production'}" in done.stderr
        return done.stderr

    (host.machine.home() / "shop.py").write_text(
        "import headrace\napp = headrace.App('shop')\n@app.task\ndef work(): pass\n"
    )
    production = host.daemon("production")
    assert "runs there" in refusal("node", "--data", "staging", "--listen", DEFAULT)
    host.daemon("staging", "--listen", STAGING).stop()
    production.stop()
    assert "--yes" in refusal("node")
    assert STAGING in refusal("node", "--data", "staging", "--listen", DEFAULT)
    worker = host.python("-m", "headrace", "worker", "shop:app", "--data", "staging")
    wait_for(lambda: any("stopped store production" in line for line in worker.stderr.lines()))
    assert host.daemon("staging").endpoint != DEFAULT
    assert host.daemon("production").endpoint == DEFAULT


@needs_root
@pytest.mark.slow
def test_the_default_port_passes_to_a_rightful_successor(host):
    at_default = "--listen", DEFAULT
    host.daemon("lost").stop()
    shutil.rmtree(host.machine.home() / "lost")
    host.daemon("old").stop()
    host.daemon("forced", "--yes").stop()
    host.machine.run("store", "backup", "backup", "--data", "forced")
    host.machine.run("store", "restore", "backup", "--data", "restored")
    restored = host.daemon("restored", "--moved", *at_default)
    member = host.daemon("member", "--listen", STAGING, "--join", DEFAULT)
    host.wait_for_members("restored member")
    host.wait_for_members("restored member", STAGING)
    member.stop()
    restored.stop()
    member = host.daemon("member", *at_default)
    host.daemon("restored", "--listen", STAGING, "--join", DEFAULT)
    host.wait_for_members("restored member")
    host.machine.run("node", "--data", "member", "--retire", "--yes")
    wait_for(lambda: not member.running)
    assert host.daemon("new").endpoint == DEFAULT


@needs_root
@pytest.mark.slow
def test_a_node_joins_the_installation_in_the_environment(host, monkeypatch):
    host.daemon("production")
    host.daemon("staging", "--listen", STAGING)
    monkeypatch.setenv("HEADRACE_NODE", STAGING)
    host.embed("plain")
    host.embed("store", data="store")
    host.embed("seeded", join=DEFAULT)
    host.wait_for_members("staging plain store", STAGING)
    host.wait_for_members("production seeded")


def test_a_node_may_be_the_one_in_the_environment(tmp_path, monkeypatch):
    with headrace.Node() as earlier:
        address = earlier.endpoint
    monkeypatch.setenv("HEADRACE_NODE", address)
    monkeypatch.setenv("HEADRACE_BEACON", str(closed_port()))
    with headrace.Node(data=tmp_path, listen=address) as store, headrace.Node() as plain:
        store.wait_ready(20)
        assert plain.jobs.add("work").info().owner == store.id


@needs_root
@pytest.mark.slow
def test_stores_that_have_met_find_each_other_at_new_addresses(host):
    first = host.daemon("first", *LOOPBACK)
    second = host.daemon("second", *LOOPBACK, "--join", first.endpoint)
    host.wait_for_members("first second", second.endpoint)
    second.stop()
    first.stop()
    host.daemon("first", "--listen", STAGING)
    host.daemon("second", "--listen", "tcp://127.0.0.1:7440")
    host.wait_for_members("first second", STAGING)


@needs_root
def test_daemons_with_a_cluster_name_discover_each_other(host):
    host.daemon("first", "--cluster", "shop", "--listen", STAGING)
    host.daemon("second", "--cluster", "shop", *LOOPBACK)
    host.wait_for_members("first second", STAGING)


@needs_root
@pytest.mark.slow
def test_a_program_follows_the_default_address_and_not_the_daemon_that_had_it(host):
    staging = host.daemon("staging")
    host.embed("program", data="program")
    host.wait_for_members("staging program")
    staging.stop()
    host.daemon("production", "--yes")
    host.wait_for_members("production program")
    host.daemon("staging", "--listen", STAGING).wait_for_log(IGNORED)
    assert host.alive(STAGING) == {"staging"}


@needs_root
@pytest.mark.slow
def test_an_embedded_store_keeps_to_the_installation_that_it_has_joined(host):
    production = host.daemon("production")
    host.daemon("staging", "--listen", STAGING)
    program = host.embed("program", data="program")
    host.wait_for_members("production program")
    program.stop()
    host.wait_for_members("production")
    program = host.embed("program", data="program", join=STAGING)
    host.wait_for_members("staging program", STAGING)
    program.stop()
    host.wait_for_members("staging", STAGING)
    host.embed("program", data="program")
    host.wait_for_members("staging program", STAGING)
    wait_for(lambda: production.log().count(IGNORED) == 2)
    assert host.alive() == {"production"}


def test_a_client_refuses_another_cluster_at_its_address(tmp_path):
    with headrace.Node(data=tmp_path / "staging", cluster="staging") as staging:
        address = staging.endpoint
        client = headrace.connect(address)
        client.jobs.add("work")
    with client, headrace.Node(data=tmp_path / "live", cluster="live", listen=address) as live:
        with pytest.raises(headrace.Forbidden, match="'live', but this client has used 'staging'"):
            client.members(timeout=30)
        with pytest.raises(headrace.Forbidden):
            client.jobs.add("work")
        assert live.jobs.count() == 0
        live.close()
        with headrace.Node(data=tmp_path / "staging", cluster="staging", listen=address):
            wait_for(lambda: reaches_node(client))
            assert client.jobs.count() == 1


@pytest.mark.slow
def test_a_running_command_ends_when_another_cluster_takes_its_address(machine):
    staging = machine.daemon("staging", *LOOPBACK, "--cluster", "staging")
    subscriber = machine.start("sub", "sub", "news", "--node", staging.endpoint)
    wait_for(
        lambda: machine.run("pub", "news", "--node", staging.endpoint) and subscriber.stdout.lines()
    )
    staging.stop()
    machine.daemon("live", "--listen", staging.endpoint, "--cluster", "live")
    assert subscriber.wait() == 1
    assert "has used 'staging'" in subscriber.log()


FORKED_CLIENT = """
import os, sys, headrace
client = headrace.connect(sys.argv[1])
client.members()
print("connected", flush=True)
input()
if os.fork() == 0:
    try:
        client.members()
    except headrace.Forbidden:
        print("refused", flush=True)
    os._exit(0)
os.wait()
"""


def test_a_forked_client_keeps_to_the_cluster_of_its_parent():
    staging = headrace.Node(cluster="staging")
    address = staging.endpoint
    with staging, Process([sys.executable, "-c", FORKED_CLIENT, address]) as program:
        assert program.line() == "connected"
        staging.close()
        with headrace.Node(cluster="live", listen=address):
            program.tell("fork")
            assert program.line() == "refused"


def reaches_node(client):
    try:
        return client.members()
    except headrace.Unreachable:
        return False


def test_lan_reaches_only_the_nodes_of_the_test(headrace_node):
    with headrace.Node(lan=True, listen="tcp://*:0", join="tcp://node.invalid:7420") as node:
        assert node.endpoint.startswith("tcp://127.0.0.1:")
        job = node.jobs.add("work")
        assert job.info().owner == headrace_node.id
    with (
        headrace.Node(lan=True, cluster="shop") as one,
        headrace.Node(lan=True, cluster="shop") as two,
    ):
        wait_for(lambda: {member.id for member in one.members()} == {one.id, two.id})
