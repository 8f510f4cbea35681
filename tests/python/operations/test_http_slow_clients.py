"""Slow clients of the HTTP server delay no other client, and hold only bounded resources."""

from __future__ import annotations

import os
import resource
import socket
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest
from consoles import Server
from processes import DEADLINE
from scraping import HttpDaemon
from waiting import wait_for

CONNECTION_LIMIT = 128
REQUEST_SECONDS = 5
ANSWER_SECONDS = 10
OK = (200, "ok\n")
GET = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
POST = b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n{}"
LARGE = b"GET /vendor/chart.js HTTP/1.1\r\nHost: localhost\r\n\r\n"


@pytest.fixture(scope="module")
def daemon(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HttpDaemon]:
    with HttpDaemon(tmp_path_factory.mktemp("slow")) as started:
        yield started


@pytest.fixture(scope="module")
def console(daemon: HttpDaemon) -> Iterator[Server]:
    with Server(daemon) as started:
        yield started


def begin(links: ExitStack, port: int, sent: bytes) -> socket.socket:
    """Connects with small buffers, so that the kernel cannot take all of a large response."""
    link = links.enter_context(socket.socket())
    link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
    link.settimeout(DEADLINE)
    link.connect(("127.0.0.1", port))
    link.sendall(sent)
    return link


def finish(link: socket.socket, rest: bytes) -> bytes:
    """Sends the rest of the request, and returns all that the server sends."""
    answer = b""
    with suppress(ConnectionError):
        link.sendall(rest)
        while part := link.recv(65536):
            answer += part
    return answer


def descriptors(pid: int) -> set[int]:
    return {int(one.name) for one in Path(f"/proc/{pid}/fd").iterdir()}


@pytest.mark.parametrize("sent", [1, len(GET) - 4], ids=["request line", "headers"])
def test_slow_requests_do_not_delay_a_health_check(daemon: HttpDaemon, sent: int) -> None:
    # The slow requests must still be alive after the quick one. On a loaded machine, their time can
    # run out first, so these tests may need another attempt.
    def overtakes() -> bool:
        with ExitStack() as links:
            slow = [begin(links, daemon.address[1], GET[:sent]) for _ in range(24)]
            assert daemon.get("/healthz") == OK
            return all(finish(link, GET[sent:]).endswith(b"ok\n") for link in slow)

    wait_for(overtakes)


def test_slow_bodies_do_not_delay_the_console(console: Server) -> None:
    def overtakes() -> bool:
        with ExitStack() as links:
            slow = [begin(links, console.port, POST[:-1]) for _ in range(40)]
            assert console.request("/")[0].status == 200
            return all(b"needs the method GET" in finish(link, POST[-1:]) for link in slow)

    wait_for(overtakes)


def test_slow_readers_do_not_delay_the_console(console: Server) -> None:
    script = console.request("/vendor/chart.js")[1]

    def overtakes() -> bool:
        with ExitStack() as links:
            slow = [begin(links, console.port, LARGE) for _ in range(40)]
            assert console.request("/")[0].status == 200
            return finish(slow[0], b"").endswith(script)

    wait_for(overtakes)


def test_the_oldest_connections_are_closed_at_the_limit(daemon: HttpDaemon) -> None:
    def keeps_the_newest() -> bool:
        with ExitStack() as links:
            slow = [begin(links, daemon.address[1], GET[:1]) for _ in range(3 * CONNECTION_LIMIT)]
            assert daemon.get("/healthz") == OK  # This request takes one place.
            answered = [finish(link, GET[1:]).endswith(b"ok\n") for link in slow]
            assert sum(answered) < CONNECTION_LIMIT
            return all(answered[-(CONNECTION_LIMIT - 1) :])

    wait_for(keeps_the_newest)


# This test and the next one run without sanitizers. UBSan opens a pipe to check a virtual call, and
# reports "invalid vptr" if the process has no descriptor left.
@pytest.mark.ci
def test_a_slow_connection_gives_up_the_last_descriptor(tmp_path: Path) -> None:
    with HttpDaemon(tmp_path) as daemon:
        wait_for(lambda: daemon.get("/readyz") == OK)
        before = resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE)
        few = max(descriptors(daemon.pid)) + 8
        resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE, (few, before[1]))

        def overtakes() -> bool:
            started = time.monotonic()
            with ExitStack() as links:
                for _ in range(40):
                    begin(links, daemon.address[1], GET[:1])
                assert daemon.get("/healthz") == OK
                return time.monotonic() - started < REQUEST_SECONDS

        wait_for(overtakes)
        resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE, before)


@pytest.mark.ci
def test_the_server_pauses_while_it_has_no_descriptor(tmp_path: Path) -> None:
    with HttpDaemon(tmp_path) as daemon, ExitStack() as links:
        wait_for(lambda: daemon.get("/readyz") == OK)
        threads = {}
        for thread in Path(f"/proc/{daemon.pid}/task").iterdir():
            with suppress(OSError):  # The thread has ended.
                threads[(thread / "comm").read_text().strip()] = thread

        def sleeps() -> int:
            """A thread that spins never gives up the processor voluntarily."""
            status = (threads["hr-http-poll"] / "status").read_text()
            return int(status.partition("\nvoluntary_ctxt_switches:")[2].split()[0])

        before = resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE, (3, before[1]))
        link = begin(links, daemon.address[1], GET)
        enough = sleeps() + 5
        wait_for(lambda: sleeps() >= enough)
        resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE, before)
        assert finish(link, b"").endswith(b"ok\n")


def test_connections_are_closed_on_exec(daemon: HttpDaemon) -> None:
    def flags_of_the_accepted_socket() -> int | None:
        ends = f":{daemon.address[1]:04X} 0100007F:{link.getsockname()[1]:04X} "
        rows = Path("/proc/net/tcp").read_text().splitlines()
        names = [f"socket:[{row.split()[9]}]" for row in rows if ends in row]
        for number in descriptors(daemon.pid):
            with suppress(FileNotFoundError):
                if str(Path(f"/proc/{daemon.pid}/fd/{number}").readlink()) in names:
                    return int(
                        Path(f"/proc/{daemon.pid}/fdinfo/{number}").read_text().split()[3], 8
                    )
        return None

    with ExitStack() as links:
        link = begin(links, daemon.address[1], GET)
        assert wait_for(flags_of_the_accepted_socket) & os.O_CLOEXEC


@pytest.mark.ci
def test_a_client_that_keeps_sending_still_runs_out_of_time(console: Server) -> None:
    def seconds_until_closed(link: socket.socket) -> float:
        def is_reset() -> bool:
            with suppress(ConnectionError):
                link.send(b"a")
                return False
            return True

        wait_for(is_reset, DEADLINE, interval=0.1)
        return time.monotonic() - started

    with ExitStack() as links:
        started = time.monotonic()
        writer, reader = begin(links, console.port, b"GET /"), begin(links, console.port, LARGE)
        assert seconds_until_closed(writer) >= REQUEST_SECONDS
        assert seconds_until_closed(reader) >= ANSWER_SECONDS
