"""The HTTP server of a daemon, and its health and readiness endpoints."""

from __future__ import annotations

import gzip
import json
import shutil
import signal
import socket
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from email.utils import formatdate
from pathlib import Path

import pytest
from commands import complaint
from processes import ANY_PORT, DEADLINE, Program, run
from scraping import HttpDaemon, samples
from waiting import wait_for

OK = (200, "ok\n")
REQUEST_LIMIT = 16 * 1024


@pytest.fixture(scope="module")
def daemon(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HttpDaemon]:
    with HttpDaemon(tmp_path_factory.mktemp("http")) as started:
        yield started


def exchange(daemon: HttpDaemon, request: bytes) -> bytes:
    """All that the daemon sends until it closes the connection."""
    answer = b""
    with socket.create_connection(daemon.address, DEADLINE) as link, suppress(ConnectionError):
        link.sendall(request)
        while part := link.recv(65536):
            answer += part
    return answer


def test_a_port_alone_means_loopback_and_the_daemon_is_healthy_and_ready(
    daemon: HttpDaemon,
) -> None:
    assert daemon.url.startswith("http://127.0.0.1:")
    wait_for(lambda: daemon.get("/healthz") == daemon.get("/readyz?verbose") == OK)


def test_other_paths_and_methods_are_refused(daemon: HttpDaemon) -> None:
    status, text = daemon.get("/<b>")
    assert (status, "/metrics" in text, "<b>" in text) == (404, True, False)
    response, _ = daemon.request("/metrics", "POST")
    assert (response.status, response.headers["Allow"]) == (405, "GET, HEAD")
    response, body = daemon.request("/healthz", "HEAD")
    assert (response.status, body) == (200, b"")


def test_metrics_come_whole_and_compressed_only_with_gzip(daemon: HttpDaemon) -> None:
    wishes = {"Accept-Encoding": "br, gzip", "Range": "bytes=" + ",".join(["0-9"] * 2000)}
    response, body = daemon.request("/metrics", headers=wishes)
    assert response.status == 200
    assert response.headers["Content-Type"].startswith("text/plain; version=0.0.4")
    assert samples(gzip.decompress(body).decode())["headrace_members_alive"] == 1


def test_a_weight_of_zero_refuses_gzip(daemon: HttpDaemon) -> None:
    def coding(accepted: str) -> str | None:
        response, _ = daemon.request("/metrics", headers={"Accept-Encoding": accepted})
        return response.headers["Content-Encoding"]

    assert coding("gzip;q=0") is coding("br, gzip ; Q=0.000, *") is None
    assert coding("gzip;q=0.001") == coding("br;q=0, GZIP;q=1.0") == "gzip"


def test_a_response_has_the_date(daemon: HttpDaemon) -> None:
    before = int(time.time())
    date = daemon.request("/healthz")[0].headers["Date"]
    seconds = range(before - 1, int(time.time()) + 1)
    assert date in [formatdate(second, usegmt=True) for second in seconds]


def test_a_target_may_be_absolute(daemon: HttpDaemon) -> None:
    request = f"GET {daemon.url}/healthz?verbose HTTP/1.1\r\n\r\n"
    assert exchange(daemon, request.encode()).startswith(b"HTTP/1.1 200")


def test_a_request_is_limited_in_size(daemon: HttpDaemon) -> None:
    def request_of(size: int) -> bytes:
        head = b"GET /healthz HTTP/1.1\r\n" + (b"A: " + b"a" * 995 + b"\r\n") * 16 + b"B: "
        return head.ljust(size - 4, b"b") + b"\r\n\r\n"

    assert exchange(daemon, request_of(REQUEST_LIMIT)).startswith(b"HTTP/1.1 200")
    assert not exchange(daemon, request_of(REQUEST_LIMIT + 1)).startswith(b"HTTP/1.1 200")
    assert not exchange(daemon, b"a" * 100_000).startswith(b"HTTP/1.1 200")
    assert exchange(daemon, b"\xff\x00 nonsense\r\n\r\n").startswith(b"HTTP/1.1 400")
    assert daemon.get("/healthz") == OK


def test_unfinished_requests_block_neither_others_nor_the_shutdown(tmp_path: Path) -> None:
    with HttpDaemon(tmp_path / "data") as daemon, ExitStack() as links:

        def begin(request: bytes) -> None:
            links.enter_context(socket.create_connection(daemon.address)).sendall(request)

        for _ in range(8):
            begin(b"GET /healthz HT")
        assert daemon.get("/healthz") == OK
        begin(b"GET /healthz HT")
        assert daemon.stop() == 0


def test_a_port_that_is_taken_is_not_shared(daemon: HttpDaemon, tmp_path: Path) -> None:
    node = ["node", "--data", str(tmp_path / "data"), "--listen", ANY_PORT]
    why = complaint(*node, "--http", daemon.url, code=1)
    assert "--http" in why
    assert f"port {daemon.address[1]} is taken" in why


@pytest.mark.parametrize("address", ["127.0.0.1", "birch:9420", "https://127.0.0.1:1", "70000"])
def test_an_invalid_address_is_refused_with_examples(address: str, tmp_path: Path) -> None:
    why = complaint("node", "--data", str(tmp_path), "--http", address, "--check", code=2)
    assert "invalid HTTP address" in why
    assert "'*:9420'" in why


@pytest.mark.parametrize("value", ["0", '"localhost:0"'])
def test_the_file_has_the_key_and_json_reports_the_address(value: str, tmp_path: Path) -> None:
    (tmp_path / "node.toml").write_text(f'http = {value}\nlisten = "{ANY_PORT}"\n')
    options = ["--data", str(tmp_path / "data"), "--config", str(tmp_path / "node.toml")]
    with Program("node", "--json", *options) as daemon:
        assert json.loads(daemon.line())["http"].startswith("http://127.0.0.1:")


def test_a_daemon_that_finishes_its_jobs_is_healthy_but_not_ready(tmp_path: Path) -> None:
    began, finish = tmp_path / "began", tmp_path / "finish"
    command = f"touch {began}; until [ -e {finish} ]; do sleep 0.02; done"
    config = tmp_path / "node.toml"
    config.write_text(f'[[consume]]\ntopic = "work"\naction = "exec"\ncommand = "{command}"\n')
    with HttpDaemon(tmp_path / "data", "--config", str(config), "--drain", "120") as daemon:
        try:
            run("job", "add", "work", "--node", daemon.endpoint)
            wait_for(began.exists)
            daemon.send_signal(signal.SIGTERM)
            wait_for(lambda: daemon.get("/readyz") == (503, "the daemon is shutting down\n"))
            assert daemon.get("/healthz") == OK
            assert samples(daemon.scrape())["headrace_jobs_active"] == 1
        finally:
            finish.touch()
        assert daemon.wait() == 0


@pytest.mark.slow
def test_an_idle_daemon_reports_that_its_directory_was_deleted(tmp_path: Path) -> None:
    with HttpDaemon(tmp_path / "data") as daemon:
        wait_for(lambda: daemon.get("/readyz") == OK)
        shutil.rmtree(tmp_path / "data")
        daemon.wait_for_log("put the directory back")
        status, text = daemon.get("/readyz")
        assert (status, "deleted, moved or replaced" in text) == (503, True), text


def test_a_copy_of_a_running_daemon_is_healthy_but_not_ready(tmp_path: Path) -> None:
    with HttpDaemon(tmp_path / "data"):
        pass
    shutil.copytree(tmp_path / "data", tmp_path / "copy")
    with (
        HttpDaemon(tmp_path / "data") as original,
        HttpDaemon(tmp_path / "copy", "--join", original.endpoint) as copy,
    ):
        wait_for(lambda: "was copied" in copy.get("/readyz")[1])
        assert copy.get("/readyz")[0] == 503
        wait_for(lambda: copy.get("/healthz") == OK)
