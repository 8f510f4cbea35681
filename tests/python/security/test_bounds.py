"""Idle connections cannot use up the file descriptors of a daemon."""

import contextlib
import resource
import socket

import pytest
from processes import DEADLINE
from sandbox import LOOPBACK, machine  # noqa: F401 - a fixture

# ruff: noqa: F811 - the tests take the imported fixture as an argument

OPEN_FILES = 1024
CONNECTIONS = 1100
CONTROL, DATA = 0, 1  # The positions in the list "endpoints" of a member.

# ZMTP 3.0 (RFC 23): the greeting of the NULL mechanism, and the READY command of a DEALER.
GREETING = b"\xff" + bytes(8) + b"\x7f\x03\x00" + b"NULL".ljust(52, b"\0")
READY = b"\x04\x1c" + b"\x05READY" + b"\x0bSocket-Type" + b"\0\0\0\x06DEALER"


def say_nothing(connection):
    """Waits for the listener's first byte, so that the connection has been accepted."""
    connection.recv(1)


def shake_hands(connection):
    connection.sendall(GREETING + READY)
    with connection.makefile("rb") as answer:
        assert answer.read(len(GREETING) + 8).endswith(b"\x05READY")


@pytest.fixture
def held():
    """Keeps connections open until the test ends, with enough descriptors for them."""
    before = soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    needed = 2 * CONNECTIONS
    if hard < needed:
        pytest.skip(f"the test needs {needed} file descriptors")
    with contextlib.ExitStack() as stack:
        resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, needed), hard))
        stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, before)
        yield stack


@pytest.mark.parametrize(
    ("secure", "port", "begin"),
    [
        (False, CONTROL, say_nothing),
        (False, CONTROL, shake_hands),
        (False, DATA, say_nothing),
        (False, DATA, shake_hands),
        (True, CONTROL, say_nothing),
    ],
)
def test_jobs_are_stored_and_run_beside_idle_connections(machine, held, secure, port, begin):
    credential = ["--credential", machine.keygen("hall")] if secure else []
    daemon = machine.daemon("a", *LOOPBACK, *credential, open_files=OPEN_FILES)
    node = "--node", daemon.endpoint, *credential
    machine.worker("early", *node)
    address = "127.0.0.1", int(machine.members(*node)["a"]["endpoints"][port].rpartition(":")[2])
    for _ in range(CONNECTIONS):
        begin(held.enter_context(socket.create_connection(address, DEADLINE)))

    # These payloads overflow the store's write buffer, so the store has to open new files.
    payload = machine.folder / "payload"
    payload.write_bytes(bytes(range(256)) * (48 << 10))
    machine.worker("late", *node, command=["wc", "-c"])
    machine.runs_a_job("early", *node)
    for _ in range(3):
        machine.runs_a_job("late", "--payload", payload, *node)
    daemon.stop()
    assert daemon.returncode == 0
