"""`headrace console` over plain HTTP: access, parameters, shared answers and the lost node."""

from __future__ import annotations

import re
import signal
import socket
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest
from commands import complaint
from consoles import PATIENCE, ROOT, Server
from credentials import environment, keygen
from processes import Daemon, Program, reserved_endpoint
from waiting import wait_for

BODY_LIMIT = 64 * 1024
SOURCES = "".join(file.read_text() for file in (ROOT / "tools/console").glob("*.cc"))
ROUTES = {path: kind for kind, path in re.findall(r'routes\.(\w+)\(\s*"(/api/[^"]+)"', SOURCES)}
POSTS = [path for path, kind in ROUTES.items() if kind == "post"]


@pytest.fixture(scope="module")
def birch(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    data = str(tmp_path_factory.mktemp("birch"))
    with Daemon("--data", data, "--name", "birch", "--cluster", "farm") as started:
        yield started


@pytest.fixture(scope="module")
def served(birch: Daemon) -> Iterator[Server]:
    with Server(birch, "--allow-host", "Farm.example.com") as started:
        yield started


def test_the_session_and_the_status_describe_the_cluster(served: Server, birch: Daemon) -> None:
    assert re.fullmatch(r"http://127\.0\.0\.1:\d+/#token=[0-9a-f]{32}", served.url)
    session = served.answer("/api/session")
    expected = {"cluster": "farm", "node": "birch", "node_id": birch.ready["id"], "role": None}
    assert (expected | {"may_change": True, "why_read_only": None}).items() <= session.items()
    assert [host["name"] for host in served.answer("/api/status")["hosts"]] == ["birch"]


def test_every_route_is_documented() -> None:
    manual = (ROOT / "docs/reference/console-api.md").read_text()
    assert {"/api/status", "/api/job/retry"} <= ROUTES.keys()
    assert [path for path in ROUTES if not re.search(rf"{path}(?![\w/])", manual)] == []


def test_every_route_needs_the_token_and_refuses_unknown_parameters(served: Server) -> None:
    for path in ROUTES:
        body, query = ('{"typo": 1}', "") if path in POSTS else (None, "?typo=1")
        assert served.ask(path, body, Authorization="")[0] == 401
        status, message = served.refusal(path + query, body)
        assert (status, "unknown parameter 'typo'" in message) == (400, True), path


def test_only_the_whole_token_in_the_header_counts(served: Server) -> None:
    token = served.token
    for wrong in [token, f"Bearer {token[:-1]}", f"Bearer {token}0", f"Bearer {token[:-1]}x"]:
        assert served.ask("/api/session", Authorization=wrong)[0] == 401
    assert served.ask(f"/api/session?token={token}", Authorization="")[0] == 401
    assert served.ask("/api/session", Authorization=f"bearer {token}")[0] == 200


def test_the_header_of_the_page_leaves_authorization_to_a_proxy(served: Server) -> None:
    for token, status in (served.token, 200), (served.token[:-1], 401), ("", 401):
        headers = {"Authorization": "Basic c3RhZmY6bGV0bWVpbg==", "Headrace-Token": token}
        assert served.ask("/api/session", None, **headers)[0] == status


@pytest.mark.parametrize("path", ["/", "/api/session"])
def test_a_foreign_host_header_is_refused(served: Server, path: str) -> None:
    for host in ["localhost", "127.0.0.1:9000", "[::1]:7480", "farm.EXAMPLE.com:443"]:
        assert served.request(path, Host=host)[0].status == 200, host
    for host in ["example.com", "localhost.example.com", "127.0.0.1.example.com", "192.0.2.1", ""]:
        status, message = served.refusal(path, Host=host)
        assert (status, "--allow-host" in message) == (403, True), host


def test_the_files_are_compiled_in_and_every_response_has_the_policy(served: Server) -> None:
    web = ROOT / "tools/console/web"
    types = {".html": "text/html", ".css": "text/css", ".js": "text/javascript"}
    for file in (file for file in web.rglob("*") if file.suffix in types):
        response, body = served.request(f"/{file.relative_to(web)}", Authorization="")
        assert response.headers["Content-Type"].startswith(types[file.suffix]), file
        assert body == file.read_bytes(), file
    assert b"Released under the MIT License" in served.request("/vendor/chart.js")[1]
    for path, status in [("/", 200), ("/api/session", 200), ("/../site.cc", 404)]:
        response, _ = served.request(path)
        policy = response.headers["Content-Security-Policy"]
        assert response.status == status
        assert "default-src 'none'" in policy and "require-trusted-types-for 'script'" in policy
        assert "unsafe" not in policy
        assert response.headers["X-Content-Type-Options"] == "nosniff"
        assert response.headers["Cache-Control"] == "no-store"


@pytest.mark.parametrize(
    ("path", "body", "status", "text"),
    [
        ("/api/statsu", None, 404, "did you mean '/api/status'"),
        ("/api/status", "{}", 405, "needs the method GET"),
        ("/api/job/retry", None, 405, "needs the method POST"),
        ("/api/job/retry", "{", 400, "invalid body"),
        ("/api/job/retry", "[" * 10_000, 400, "invalid body"),
        ("/api/job/retry", "[]", 400, "must be a JSON object"),
        ("/api/job/retry?id=1", "{}", 400, "not in the query"),
        ("/api/job/retry", '{"id": null}', 400, "'id' is missing"),
        ("/api/jobs?limit=-1", None, 400, "parameter 'limit': invalid number '-1'"),
        ("/api/jobs?fresh=a=b", None, 400, "parameter 'fresh': invalid value 'a=b'"),
        ("/api/jobs?%ff=1", None, 400, "unknown parameter"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_a_wrong_request_says_why(
    served: Server, path: str, body: str | None, status: int, text: str
) -> None:
    found, message = served.refusal(path, body)
    assert (found, text in message) == (status, True), message


def test_a_body_is_limited_and_needs_a_length(served: Server) -> None:
    path = "/api/job/retry"
    assert "is missing" in served.refusal(path, "{}".rjust(BODY_LIMIT))[1]
    assert served.request(path, "{}".rjust(BODY_LIMIT + 1))[0].status == 413

    def refuses_a_huge_body() -> bool:
        # The server closes a connection whose request takes 5 s, as it can on a loaded machine.
        with suppress(ConnectionError):
            return served.request(path, "{}".rjust(100 * BODY_LIMIT))[0].status == 413
        return False

    wait_for(refuses_a_huge_body, PATIENCE)
    assert served.request(path, iter([b"{}"]))[0].status == 411
    assert served.request(path, method="DELETE")[0].headers["Allow"] == "GET, HEAD, POST"


def test_pages_share_an_answer_until_a_change(served: Server) -> None:
    def time() -> str:
        return served.answer("/api/status")["time"]

    wait_for(lambda: time() == time(), PATIENCE)
    before = time()
    served.ask("/api/host/resume", '{"name": "birch"}')
    assert time() != before


def test_a_scan_is_shared_says_its_age_and_can_be_renewed(served: Server, birch: Daemon) -> None:
    path = "/api/jobs/count?topic=scanned"
    wait_for(
        lambda: served.answer(path)["answer_age"] < served.answer(path)["answer_age"], PATIENCE
    )
    assert served.answer(path)["count"] == 0
    with Program("job", "add", "scanned", "--node", birch.endpoint) as adding:
        adding.line()

    def renewed() -> bool:
        # A scan that began before the job was added may still be running.
        served.ask(f"{path}&fresh=1")
        return served.answer(path)["count"] == 1

    wait_for(renewed, PATIENCE)


def test_the_console_asks_for_a_body_and_checks_the_host_of_a_target(birch: Daemon) -> None:
    headers = "Host: localhost\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n"
    with Server(birch) as server:
        for host, status in (("localhost", b"401"), ("other.invalid", b"403")):
            link = socket.create_connection(("127.0.0.1", server.port), PATIENCE)
            with link, link.makefile("rb") as answer:
                link.sendall(f"POST http://{host}/api/sign-in HTTP/1.1\r\n{headers}".encode())
                assert answer.readline() + answer.readline() == b"HTTP/1.1 100 Continue\r\n\r\n"
                link.sendall(b"{}")
                assert answer.readline().split()[1] == status


def test_idle_connections_block_neither_pages_nor_the_shutdown(birch: Daemon) -> None:
    with Server(birch) as server, ExitStack() as links:
        for _ in range(40):  # More than the server has threads.
            links.enter_context(socket.create_connection(("127.0.0.1", server.port)))
        unfinished = links.enter_context(socket.create_connection(("127.0.0.1", server.port)))
        unfinished.sendall(b"POST /api/job/retry HTTP/1.1\r\nContent-Length: 9\r\n\r\n{")
        assert server.ask("/api/session")[0] == 200
        assert server.process.stop(signal.SIGINT) == 0


def test_a_slow_scan_blocks_neither_other_routes_nor_the_shutdown(tmp_path: Path) -> None:
    with (
        Daemon("--data", str(tmp_path / "a")) as near,
        Daemon("--data", str(tmp_path / "b"), "--join", near.endpoint) as frozen,
        Server(near) as server,
    ):
        with Program("job", "add", "counted", "--node", frozen.endpoint) as adding:
            adding.line()
        server.wait("jobs/count", lambda answer: answer["count"] == 1)
        server.renew()
        frozen.pause()
        # On a loaded machine, the frozen node may already count as dead.
        status, answer = server.ask("/api/jobs/count")
        assert (status, answer) == (202, {"pending": True}) or answer["away"]
        assert server.ask("/api/session")[0] == 200
        assert server.process.stop() == 0


@pytest.mark.slow
def test_the_console_says_that_it_has_lost_its_node_and_reconnects(tmp_path: Path) -> None:
    endpoint = reserved_endpoint()
    with (
        Daemon("--data", str(tmp_path / "a"), "--name", "anvil", listen=endpoint) as old,
        Server(old) as server,
    ):
        old.kill()
        wait_for(lambda: server.ask("/api/session")[0] == 503, PATIENCE)
        status, answer = server.ask("/api/status")
        assert (status, answer["lost_node"], answer["error"]["code"]) == (503, True, "Unreachable")
        assert f"anvil at {old.endpoint}" in answer["error"]["message"]
        assert server.request("/")[0].status == 200
        with Daemon("--data", str(tmp_path / "b"), "--name", "cedar", listen=old.endpoint):
            assert server.answer("/api/session")["node"] == "cedar"
            assert server.answer("/api/status")["node"] == "cedar"


def assert_changes_nothing(server: Server, reason: str) -> None:
    session = server.answer("/api/session")
    assert (session["may_change"], reason in session["why_read_only"]) == (False, True)
    for path in POSTS:
        assert server.refusal(path, "{}") == (403, session["why_read_only"])
    assert server.answer("/api/status")["hosts"]


def test_a_read_only_console_changes_nothing(birch: Daemon) -> None:
    with Server(birch, "--read-only") as server:
        assert_changes_nothing(server, "--read-only")


def test_the_role_of_the_credential_bounds_the_console(tmp_path: Path) -> None:
    viewer, client = (str(keygen(tmp_path, role, role)) for role in ["viewer", "client"])
    env = environment(tmp_path)
    options = "--name", "anvil", "--credential", str(keygen(tmp_path, "anvil"))
    with Daemon("--data", str(tmp_path / "data"), *options, env=env) as secure:
        with Server(secure, "--credential", viewer, env=env) as server:
            assert server.answer("/api/session")["role"] == "viewer"
            assert_changes_nothing(server, "role viewer")
        with Server(secure, env=env) as server:
            assert server.answer("/api/session")["role"] == "node"
            assert server.ask("/api/host/resume", '{"name": "anvil"}')[0] == 200
        arguments = ["console", "--node", secure.endpoint, "--http", "0", "--credential", client]
        assert "role viewer or node" in complaint(*arguments, code=1, env=env)


def test_the_page_token_ends_with_the_process(birch: Daemon, tmp_path: Path) -> None:
    options = "--read-only", "--token-file", str(tmp_path / "token")
    with Server(birch, *options) as first:
        assert first.ask("/api/sign-in", "", Authorization="")[0] == 401
        assert first.ask("/api/sign-in")[0] == 405
        token = first.post("sign-in")["token"]
        assert re.fullmatch("[0-9a-f]{32}", token) and token != first.token
        as_page = {"Authorization": "", "Headrace-Token": token}
        assert first.ask("/api/session", None, **as_page)[0] == 200
    with Server(birch, *options) as second:
        assert second.ask("/api/session", None, **as_page)[0] == 401
        assert second.ask("/api/session", Authorization=f"Bearer {first.token}")[0] == 200


def test_a_token_file_keeps_the_token_and_hides_it_from_a_log(
    birch: Daemon, served: Server, tmp_path: Path
) -> None:
    file = tmp_path / "token"
    arguments = ["console", "--node", birch.endpoint, "--http", "0", "--token-file", str(file)]
    with Program(*arguments) as first:
        assert re.fullmatch(r"http://127\.0\.0\.1:\d+/", first.line())
    assert file.read_text().strip() != served.token
    for token in [file.read_text().strip(), "a" * 16, "a" * 256]:
        file.write_text(f" \r\n{token}\r\n \r\n", encoding="utf-16")
        with Server(birch, "--token-file", str(file)) as server:
            assert server.token == token
    for token in ["", "a" * 15, "a" * 257, "a" * 16 + "&"]:
        file.write_text(token)
        assert "must have 16 to 256" in complaint(*arguments, code=2)
    file.chmod(0o644)
    assert "chmod" in complaint(*arguments, code=1)


def test_a_wrong_option_says_what_to_do(birch: Daemon, served: Server) -> None:
    console = ["console", "--node", birch.endpoint]
    assert "--insecure-http" in complaint(*console, "--http", "*:0", code=2)
    assert "invalid host" in complaint(*console, "--allow-host", "https://a.example/", code=2)
    assert "is taken" in complaint(*console, "--http", str(served.port), code=1)
