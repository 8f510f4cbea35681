"""The short forms of an address mean the same in every place that takes an address."""

import headrace
import pytest
from processes import DEADLINE, Daemon, reserved_port, run
from waiting import wait_for
from worker_site import site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

FORMS = ["{}", ":{}", "127.0.0.1:{}", "TCP://127.0.0.1:{}/", " {}\r\n"]


def port_of(endpoint):
    return endpoint.rpartition(":")[2]


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("localhost", "tcp://localhost:7420"),
        ("tcp://127.0.0.2", "tcp://127.0.0.2:7420"),
        ("[::1]", "tcp://[::1]:7420"),
        ("7421, localhost:7422", "tcp://127.0.0.1:7421,tcp://localhost:7422"),
    ],
)
def test_a_client_completes_its_argument_and_the_variable(monkeypatch, typed, meant):
    assert headrace.connect(typed).endpoint == meant  # A client dials only at its first call.
    monkeypatch.setenv("HEADRACE_NODE", typed)
    assert headrace.connect().endpoint == meant


@pytest.mark.parametrize("form", FORMS)
def test_a_node_listens_joins_and_finds_its_owner_at_a_short_address(tmp_path, form):
    with headrace.Node(name="owner", data=tmp_path, listen=form.format(0), beacon=False) as owner:
        assert owner.endpoint.startswith("tcp://127.0.0.1:")
        port = port_of(owner.endpoint)
        address = form.format(port)
        with headrace.Node(join=f"{address},{port}", owner=f":{port}", beacon=False) as node:
            node.wait_ready(DEADLINE)
            assert node.jobs.add("t").info().owner == owner.id
        assert "owner" in run("members", "--node", address).stdout


def test_the_file_of_a_daemon_takes_ports(node, tmp_path):
    file = tmp_path / "node.toml"
    file.write_text(f"listen = 0\njoin = [{port_of(node.endpoint)}]\nno-beacon = true\n")
    with Daemon("--config", str(file), "--data", str(tmp_path / "data"), listen=None) as daemon:
        assert daemon.endpoint.startswith("tcp://127.0.0.1:")
        wait_for(lambda: daemon.endpoint in [one.endpoint for one in node.members()])


@pytest.mark.slow
def test_a_worker_takes_ports(site):
    port = str(reserved_port())
    store = site.start("--data=data", env={"HEADRACE_NODE": port})
    assert store.ready["listen"] == f"tcp://127.0.0.1:{port}"
    # A leaf refuses --listen.
    joined = site.start("--node", port, "--join", port, "--listen", "0", "--drain", "1m", leaf=())
    assert joined.ready["listen"].startswith("tcp://127.0.0.1:")
