"""Programs of another protocol version are refused at once. Plain sockets play these programs."""

import contextlib
import json
import socket
import sys
import threading

import headrace
import pytest
from processes import Daemon, run, run_command
from waiting import wait_for

DEADLINE = 30
OWN = headrace.__version__
ID = b"\xc4\x10" + bytes(range(1, 17))
NO_ID = b"\xc4\x10" + bytes(16)
CLUSTER = bytes.fromhex("cfebada5168620c5fe")  # The FNV-1a hash of "default".


def text(value):
    return bytes([0xA0 | len(value)]) + value.encode()


def head(release, sender=ID):
    """Release 0.6 ends the head before the protocol version."""
    fields = b"\x01" + CLUSTER + sender + b"\x01" + NO_ID + b"\x00"
    return b"\x96" + fields if release is None else b"\x98" + fields + b"\x63" + text(release)


def conflict(release):
    if release is None:
        return "runs Headrace 0.6 or earlier", f"runs {OWN}", f" to {OWN}"
    return f"runs Headrace {release}", f"runs {OWN}", f" to {release}"


def names(message, release):
    return all(part in message for part in conflict(release))


class Link:
    """One connection in ZMTP 3.0."""

    def __init__(self, connection, kind, routing_id=b""):
        connection.settimeout(DEADLINE)
        self.connection, self.input = connection, connection.makefile("rb")
        ready = b"\x05READY\x0bSocket-Type\0\0\0\x06" + kind
        ready += b"\x08Identity" + len(routing_id).to_bytes(4, "big") + routing_id
        greeting = b"\xff" + bytes(8) + b"\x7f\x03\x00NULL".ljust(55, b"\0")
        connection.sendall(greeting + bytes([4, len(ready)]) + ready)
        self.input.read(64)
        self.receive()

    def send(self, frame):
        self.connection.sendall(b"\x02" + len(frame).to_bytes(8, "big") + frame)

    def receive(self):
        flags = self.input.read(1)
        if not flags:
            raise ConnectionError
        return self.input.read(int.from_bytes(self.input.read(8 if flags[0] & 2 else 1), "big"))


@contextlib.contextmanager
def dial(endpoint, routing_id):
    with socket.create_connection(("127.0.0.1", int(endpoint.rpartition(":")[2]))) as connection:
        yield Link(connection, b"DEALER", routing_id)


@contextlib.contextmanager
def other_node(release):
    """Yields the endpoint of a node that answers every frame, as a node answers a hello."""

    def serve(connection):
        with connection, contextlib.suppress(OSError):
            link = Link(connection, b"ROUTER")
            while link.receive():
                link.send(head(release) + b"\x96\x5a\x01\x00\xc4\x00\xc4\x00\x00")

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=listener.accept()[:1], daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield f"tcp://127.0.0.1:{listener.getsockname()[1]}"
        listener.shutdown(socket.SHUT_RDWR)


def greet_as_node(endpoint, release):
    """Returns the frame that the node at `endpoint` sends back."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(DEADLINE)
        address = text(f"tcp://127.0.0.1:{listener.getsockname()[1]}")
        description = b"\x98" + text("anvil") + address * 2 + b"\x80\xc3\xc2\x01\x01"
        hello = b"\x94\x01\x2a\x95\x00" + ID + b"\x92\x01\x00\x01" + description + b"\xc0"
        with dial(endpoint, b"\x01" + ID[2:] + b"abcd") as link:
            link.send(head(release) + hello)
            with listener.accept()[0] as connection:
                return Link(connection, b"ROUTER").receive()


@pytest.fixture(params=[None, "9.1.0"], ids=["0.6", "later"])
def release(request):
    return request.param


def test_a_daemon_refuses_a_node_a_leaf_and_a_client_and_status_names_them(tmp_path, release):
    client_hello = b"\x93\x65\x2a\xc4\x03ada"
    leaf_ping = b"\x96\x18\x2a\x00\x00\x00\x00"
    leaf = b"\xc4\x10" + bytes(range(2, 18))
    with Daemon("--data", tmp_path) as daemon:
        answers = {b"\x94\x03\x2a\x01": greet_as_node(daemon.endpoint, release)}
        for start, frame in [
            (b"\x96\x5a\x2a\x05", head(release, NO_ID) + client_hello),
            (b"\x98\x19\x2a", head(release, leaf) + leaf_ping),
        ]:
            with dial(daemon.endpoint, b"\x02" + start.ljust(20)) as link:
                link.send(frame)
                answers[start] = link.receive()
        for start, answer in answers.items():
            assert start in answer
            assert (
                f"it runs Headrace {OWN} and this program runs {release or 0.6}".encode() in answer
            )

        done = run("status", "--json", "--node", daemon.endpoint, code=1)
        found = json.loads(done.stdout)["troubles"]
        assert {one["code"] for one in found} == {"cluster.other_version"}
        assert sorted(one["subject"].rpartition(":")[0] or one["subject"] for one in found) == [
            "a client of ada at 127.0.0.1",
            "a leaf at 127.0.0.1",
            "node anvil at tcp://127.0.0.1",
        ]
        assert all(names(one["message"], release) for one in found)
        wait_for(lambda: daemon.log().count("member.other_version") == 3, DEADLINE)
        assert names(daemon.log(), release)


def test_a_seed_that_states_no_version_is_told_why_it_has_refused(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(DEADLINE)
        seed = f"tcp://127.0.0.1:{listener.getsockname()[1]}"
        with (
            Daemon("--join", seed, "--data", tmp_path) as daemon,
            listener.accept()[0] as connection,
        ):
            from_daemon = Link(connection, b"ROUTER")
            with dial(daemon.endpoint, b"\x01" + ID[2:] + b"abcd") as link:
                while b"upgrade this program" not in (frame := from_daemon.receive()):
                    hello_round = frame.partition(text(OWN) + b"\x94\x01")[2][:9]
                    link.send(head(None) + b"\x94\x03" + hello_round + b"\x01" + text("no"))
            wait_for(lambda: f" at {seed} runs Headrace 0.6 or earlier" in daemon.log(), DEADLINE)


@pytest.mark.parametrize("count", [1, 2])
def test_a_client_and_a_command_name_both_releases_without_waiting(release, count):
    with other_node(release) as first, other_node(release) as second:
        endpoints = ",".join([first, second][:count])
        with headrace.connect(endpoints) as client, pytest.raises(headrace.Unreachable) as refused:
            client.jobs.add("work", timeout=3600)
        assert names(str(refused.value), release)
        done = run("status", "--node", endpoints, "--timeout", "1h", code=3)
        assert done.stdout == "REFUSED\n"
        assert names(done.stderr, release)


def test_a_worker_gives_the_version_as_the_only_cause(tmp_path, release):
    (tmp_path / "shop.py").write_text(
        'import headrace\napp = headrace.App("shop")\n@app.task\ndef mail(): ...\n'
    )
    with other_node(release) as node:
        worker = [sys.executable, "-m", "headrace", "worker", "shop:app", "--node", node]
        done = run_command(worker, cwd=tmp_path, code=1)
    assert names(done.stderr, release)
    assert "no node answers" not in done.stderr


def test_the_waits_of_a_node_name_the_node_that_it_has_refused(release):
    with headrace.Node() as node:
        greet_as_node(node.endpoint, release)
        for wait in (
            lambda: node.wait_listener("sensor", timeout=0.1),
            lambda: node.request("sensor", timeout=0.1),
            lambda: node.jobs.add("work", timeout=0.1),
        ):
            with pytest.raises(headrace.Error) as failed:
                wait()
            assert "node anvil at" in str(failed.value)
            assert names(str(failed.value), release)
