"""More clients than a node has room for."""

import contextlib
import socket
import threading
import time

import headrace
import pytest
from processes import Daemon, run
from waiting import wait_for

FILES = 96  # The node keeps half as many connections, and a client that adds jobs has two.
QUIET = 1.5  # Several times the pause after which libzmq dials again.


def evicted(client):
    return client.metrics()["headrace_connections_evicted_total"].value


@pytest.mark.ci
def test_idle_clients_do_not_evict_each_other_and_every_call_is_served(tmp_path):
    prefix = ["prlimit", f"--nofile={FILES}:{FILES}"]
    with Daemon("--data", tmp_path, prefix=prefix) as node, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(headrace.connect(node.endpoint)) for _ in range(40)]
        for client in clients:
            client.jobs.add("a")
        changes = [(0, time.monotonic())]

        def is_quiet():
            if (count := evicted(clients[-1])) != changes[-1][0]:
                changes.append((count, time.monotonic()))
            return time.monotonic() - changes[-1][1] > QUIET

        wait_for(is_quiet, 30, interval=0.1)
        assert changes[-1][0] > 0
        node.wait_for_log(f"this node keeps up to {FILES // 2} connections")
        for client in clients:
            client.jobs.add("a")
        run("members", "--node", node.endpoint)


@contextlib.contextmanager
def closing_listener():
    """Closes each connection after its first bytes, as a node without room does."""

    def serve():
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as connection:
                    connection.settimeout(0.05)
                    with contextlib.suppress(OSError):
                        connection.recv(1)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield f"tcp://127.0.0.1:{listener.getsockname()[1]}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()


def test_a_client_whose_connections_are_closed_is_told_of_the_limit():
    with closing_listener() as first, closing_listener() as second:
        for nodes in first, f"{first},{second}":
            with (
                headrace.connect(nodes) as client,
                pytest.raises(headrace.Unreachable, match="limit of connections"),
            ):
                client.jobs.add("a")
        assert "limit of connections" in run("members", "--node", first, code=None).stderr
