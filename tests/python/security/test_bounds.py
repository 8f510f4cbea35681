"""Idle connections cannot use up the file descriptors of a daemon."""

import contextlib
import os
import re
import resource
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from processes import DEADLINE
from sandbox import LOOPBACK, machine  # noqa: F401 - a fixture
from waiting import wait_for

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


@pytest.mark.slow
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


def megabytes(daemon, key):
    status = Path(f"/proc/{daemon.pid}/status").read_text()
    return int(re.search(rf"{key}:\s+(\d+) kB", status)[1]) / 1024


def send_until_closed(connection, data):
    with contextlib.suppress(ConnectionError):
        connection.sendall(data)


def data_address(machine, *node):
    return "127.0.0.1", int(machine.members(*node)["a"]["endpoints"][DATA].rpartition(":")[2])


def test_unfinished_handshakes_take_little_memory_and_keep_nobody_out(machine, held):
    credential = "--credential", machine.keygen("hall")
    daemon = machine.daemon("a", *LOOPBACK, *credential)
    node = "--node", daemon.endpoint, *credential
    address, size = data_address(machine, *node), 2 << 20
    unfinished = GREETING.replace(b"NULL\0", b"CURVE") + b"\x06" + size.to_bytes(8, "big")
    unfinished += bytes(size - 1)
    before = megabytes(daemon, "VmRSS")

    def flood():
        for _ in range(200):  # Without a limit, these connections hold 400 MB.
            connection = held.enter_context(socket.create_connection(address, DEADLINE))
            send_until_closed(connection, unfinished)

    with ThreadPoolExecutor(1) as pool:
        flooding = pool.submit(flood)
        daemon.wait_for_log("network.unauthenticated_bytes")
        assert "a" in machine.members(*node)
        flooding.result()
    assert megabytes(daemon, "VmHWM") - before < 100
    # glibc cannot be made to return the end of a thread's heap, which holds up to about 10 MB.
    wait_for(lambda: megabytes(daemon, "VmRSS") - before < 16)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")
def test_a_refused_user_cannot_fill_the_memory_with_one_message(machine):
    daemon = machine.daemon("a", *LOOPBACK, "--private")
    address = data_address(machine, "--node", daemon.endpoint)
    os.seteuid(54321)
    try:
        connection = socket.create_connection(address, DEADLINE)
    finally:
        os.seteuid(0)
    before, size = megabytes(daemon, "VmRSS"), 1 << 20
    part = b"\x03" + size.to_bytes(8, "big") + bytes(size)  # Its flags announce a further part.
    with connection:
        shake_hands(connection)
        with pytest.raises(ConnectionError):
            connection.sendall(part * 150)
    daemon.wait_for_log("network.unauthenticated_bytes")
    assert megabytes(daemon, "VmHWM") - before < 100
