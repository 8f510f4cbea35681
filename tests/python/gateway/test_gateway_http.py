"""The gateway's connections: framing, limits, streams and TLS."""

import http.client
import json
import re
import socket
import ssl
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from gateways import Gateway, add_token
from processes import DEADLINE, Daemon, run, run_command
from waiting import wait_for

MIB = 1 << 20
JOB = b'{"topic": "http.job"}'
CHUNKED = "Transfer-Encoding: chunked"
EXPECT = "Expect: 100-continue"


class Link:
    """One connection, on which a test writes the bytes itself."""

    def __init__(self, caller, trust=None):
        self.secret = caller.secret
        self.socket = socket.create_connection(("127.0.0.1", urlsplit(caller.url).port), DEADLINE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if trust:
            self.socket = trust.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.file = self.socket.makefile("rb")
        self.send = self.socket.sendall

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.socket.close()

    def request(self, line, *headers, body=b"", version="1.1"):
        lines = [f"{line} HTTP/{version}", "Host: a", f"Authorization: Bearer {self.secret}"]
        lines += [f"Content-Length: {len(body)}"] if body else []
        return "\r\n".join([*lines, *headers, "", ""]).encode() + body

    def status(self, has_body=True):
        """Reads a response into `headers` and `body`. The body of a stream stays unread."""
        version, status, _ = self.file.readline().split(maxsplit=2)
        self.headers = http.client.parse_headers(self.file)
        self.body = self.file.read(int(self.headers.get("Content-Length", 0)) if has_body else 0)
        assert version == b"HTTP/1.1" and (status == b"100" or "Date" in self.headers)
        return int(status)

    def ask(self, *words, **options):
        self.send(self.request(*words, **options))
        return self.status()

    def announce(self, size):
        return self.ask("POST /v1/jobs", EXPECT, f"Content-Length: {size}")

    def error(self):
        return json.loads(self.body)["error"]["message"]

    def has_ended(self):
        return self.file.read(1) == b""


def metric(caller, name):
    with caller.open("/metrics") as stream:
        return int(
            re.search(rf"\nheadrace_gateway_{name} (\d+)", stream.response.read().decode())[1]
        )


def test_pipelined_requests_are_answered_in_order(shop):
    with Link(shop) as link:
        requests = [
            link.request("POST /v1/jobs", body=JOB) + b"\r\n",
            link.request("FETCH /v1/jobs"),
            link.request(f"GET {shop.url}/healthz"),
            link.request("HEAD /healthz"),
        ]
        link.send(b"".join(requests) * 50 + link.request("GET /none", "Connection: close"))
        for _ in range(50):
            assert [link.status(), link.status(), link.status()] == [200, 405, 200]
            assert link.status(has_body=False) == 200
        assert link.status() == 404 and link.has_ended()


def test_an_unread_body_is_never_taken_for_a_request(shop):
    with Link(shop) as link:
        inner = link.request("GET /none")
        assert link.ask("GET /healthz", body=inner) == 200
        assert link.ask("GET /healthz", f"Content-Length: {len(inner)}") == 200
        link.send(inner)
        assert link.headers["Connection"] == "close" and link.has_ended()


def test_http_10_keeps_a_connection_only_on_request(shop):
    with Link(shop) as link:
        assert link.ask("GET /healthz", "Connection: keep-alive", version="1.0") == 200
        link.send(b"GET /healthz HTTP/1.0\r\n\r\n")
        assert link.status() == 200 and link.has_ended()


def test_a_chunked_body_may_arrive_byte_by_byte(shop):
    with Link(shop) as link:
        assert link.ask("POST /v1/jobs", CHUNKED, EXPECT) == 100
        for byte in b'A;a=b\r\n{"topic": \r\nd\r\n"http.chunk"}\r\n0\r\nSum: 1\r\n\r\n':
            link.send(bytes([byte]))
        assert link.status() == 200
        assert link.ask(f"GET /v1/jobs/{json.loads(link.body)['id']}") == 200
        assert json.loads(link.body)["topic"] == "http.chunk"


INVALID = {
    "two hosts": (["Host: b"], b"", "Host"),
    "two lengths": (["Content-Length: 2", "Content-Length: 3"], b"{} ", "HTTP/1.1"),
    "length and chunks": (["Content-Length: 5", CHUNKED], b"0\r\n\r\n", "HTTP/1.1"),
    "negative length": (["Content-Length: -1"], b"", "HTTP/1.1"),
    "compressed": (["Transfer-Encoding: gzip, chunked"], b"0\r\n\r\n", "unclear"),
    "no chunk size": ([CHUNKED], b"xyz\r\n{}\r\n", "chunks"),
    "long chunk line": ([CHUNKED], b"1;" + b"a" * 16384, "chunks"),
    "cut body": (["Content-Length: 99"], JOB, "incomplete"),
}


@pytest.mark.parametrize("case", INVALID)
def test_an_invalid_request_gets_a_json_error_and_ends_the_connection(shop, case):
    headers, body, words = INVALID[case]
    with Link(shop) as link:
        link.send(link.request("POST /v1/jobs", *headers) + body)
        link.socket.shutdown(socket.SHUT_WR)
        assert link.status() == 400 and words in link.error() and link.has_ended()


@pytest.mark.parametrize(
    ("status", "request_"),
    [(414, ["GET /" + "a" * 16384]), (431, ["GET /healthz", "A: " + "a" * 16384])],
)
def test_an_oversized_head_has_a_status_of_its_own(shop, status, request_):
    with Link(shop) as link:
        assert link.ask(*request_) == status and "16384" in link.error() and link.has_ended()


EMPTY = b"{}," * 975_000 + b"{}"


@pytest.mark.ci
def test_a_body_with_too_many_values_takes_little_memory(store, tmp_path):
    flat, nested = b",".join([EMPTY] * 4), b",".join([b"[%b]" % EMPTY] * 4)
    bodies = [
        ("jobs", b'{"topic": "a", "params": {"a": [%b]}}' % flat),
        ("events", b'{"topic": "a", "params": {"a": [%b]}}' % nested),
        ("transactions", b'{"jobs": [%b]}' % flat),
        ("transactions", b'{"events": [{"topic": "a", "Params": {"a": [%b]}}]}' % nested),
        ("workflows", b"[%b]" % flat),
        ("work/reports", b'{"reports": [{"delivery": "a", "keep": {"a": [%b]}}]}' % nested),
    ]
    secret = add_token(tmp_path / "tokens", "shop")
    with Gateway(tmp_path / "tokens", store.endpoint) as gateway:

        def peak():
            return int(re.search(r"VmHWM:\s*(\d+)", status.read_text())[1]) << 10

        status = Path(f"/proc/{gateway.pid}/status")
        before = peak()
        for route, body in bodies:
            error = gateway.caller(secret).call(f"/v1/{route}", body, status=400)["error"]
            assert "too large" in error["message"]
        assert peak() - before < 4 * len(flat)


def test_http_11_needs_a_host(shop):
    with Link(shop) as link:
        link.send(b"GET /healthz HTTP/1.1\r\n\r\n")
        assert link.status() == 400 and "Host" in link.error()


def test_a_body_is_refused_before_it_is_sent(shop):
    with Link(shop) as large, Link(shop) as stranger:
        stranger.secret = "wrong"
        assert (large.announce(48 * MIB + 1), stranger.announce(10)) == (413, 401)


def test_a_client_that_sends_all_of_a_large_body_still_gets_the_error(shop):
    body = b" " * (48 * MIB + 1)
    with Link(shop) as whole, Link(shop) as chunked:
        assert whole.ask("POST /v1/jobs", body=body) == 413
        chunked.send(chunked.request("POST /v1/jobs", CHUNKED))
        chunked.send(b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body))
        assert chunked.status() == 413


def test_large_bodies_share_a_limit_that_spares_small_bodies(shop):
    def status_for(size):
        with Link(shop) as link:
            return link.announce(size)

    with ExitStack() as links:
        for size in (48, 48, 48, 48, 48, 16):
            assert links.enter_context(Link(shop)).announce(size * MIB) == 100
        assert (status_for(65536), status_for(65537)) == (100, 429)
    wait_for(lambda: status_for(48 * MIB) == 100)


@pytest.mark.ci
def test_an_unfinished_head_times_out_but_an_idle_connection_stays(shop):
    with Link(shop) as idle, Link(shop) as slow:
        slow.send(b"GET /healthz HT")
        assert slow.status() == 408 and slow.has_ended()
        assert idle.ask("GET /healthz") == 200


def test_a_stream_has_no_chunks_for_http_10(shop):
    with Link(shop) as link:
        assert link.ask("POST /v1/work", body=b'{"topics": ["http.old"]}', version="1.0") == 200
        assert link.headers["X-Accel-Buffering"] == "no" and "Transfer-Encoding" not in link.headers
        assert json.loads(link.file.readline())["type"] == "hello"


def test_clients_that_go_away_leave_nothing_behind(shop):
    with Link(shop) as waiting, Link(shop) as reading, Link(shop) as peeking:
        waiting.send(waiting.request(f"GET /v1/jobs/{shop.add('http.never')}?wait=60"))
        assert reading.ask("GET /v1/events?topic=http.gone") == 200
        assert peeking.ask("HEAD /v1/events?topic=http.gone") == 200 and peeking.has_ended()
        wait_for(lambda: metric(shop, "event_streams") == 1)
    wait_for(lambda: (metric(shop, "connections"), metric(shop, "event_streams")) == (1, 0))


def test_a_new_connection_replaces_the_oldest_idle_one_but_no_stream(store, tmp_path):
    secret = add_token(tokens := tmp_path / "tokens.toml", "few")
    limited = ["prlimit", "--nofile=400"]
    with Gateway(tokens, store.endpoint, prefix=limited) as gateway, ExitStack() as links:
        caller = gateway.caller(secret)
        stream = links.enter_context(caller.open("/v1/events?topic=http.few"))
        idle = [links.enter_context(Link(caller)) for _ in range(300)]
        assert idle[0].has_ended() and idle[1].ask("GET /healthz") == 200
        caller.call("/v1/events", {"topic": "http.few"})
        wait_for(lambda: "http.few" in stream.line())


def certify(folder, name, issuer=None):
    """Writes NAME.pem and NAME.key."""
    make = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
    make += f" -subj /CN={name} -out {name}.pem -keyout {name}.key"
    make += " -addext subjectAltName=IP:127.0.0.1 -addext keyUsage=digitalSignature,keyCertSign"
    make += f" -CA {issuer}.pem -CAkey {issuer}.key" if issuer else ""
    run_command(make.split(), cwd=folder)
    return folder / f"{name}.pem"


@pytest.fixture
def with_tls(store, tmp_path):
    """A gateway whose certificate has a chain, its caller, and a context that trusts the root."""
    trust = ssl.create_default_context(cafile=certify(tmp_path, "root"))
    middle, own = certify(tmp_path, "middle", "root"), certify(tmp_path, "own", "middle")
    own.write_text(own.read_text() + middle.read_text())
    secret = add_token(tokens := tmp_path / "tokens.toml", "tls")
    files = ("--tls-cert", own, "--tls-key", tmp_path / "own.key")
    with Gateway(tokens, store.endpoint, *files) as gateway:
        yield gateway, gateway.caller(secret), trust


def test_a_large_job_goes_from_curl_to_a_stream_over_tls(with_tls, tmp_path):
    _, caller, trust = with_tls
    job = {"topic": "http.tls", "payload": "0123456789" * 200_000}
    curl = [
        "curl",
        "-fsSv",
        "--noproxy",
        "*",
        "--cacert",
        tmp_path / "root.pem",
        "--tls-max",
        "1.2",
    ]
    curl += ["-H", f"Authorization: Bearer {caller.secret}", "-d", "@-", f"{caller.url}/v1/jobs"]
    assert "100 Continue" in run_command(curl, input=json.dumps(job)).stderr
    with Link(caller, trust) as stream, Link(caller, trust) as link:
        assert stream.ask("POST /v1/work", body=b'{"topics": ["http.tls"]}', version="1.0") == 200
        line = next(one for one in map(json.loads, stream.file) if one["type"] == "job")
        reports = {"reports": [{"delivery": line["delivery"], "outcome": "succeeded"}]}
        assert link.ask("POST /v1/work/reports", body=json.dumps(reports).encode()) == 200
    assert line["payload"] == job["payload"]


def test_the_wrong_scheme_fails_at_once(with_tls, shop):
    _, caller, trust = with_tls
    with Link(caller) as link:
        assert link.ask("POST /v1/jobs", body=JOB) == 400 and "https://" in link.error()
    with pytest.raises(ssl.SSLError):
        Link(shop, trust)


def test_a_reload_takes_a_new_certificate_only_if_it_is_valid(with_tls, tmp_path):
    gateway, caller, trust = with_tls
    (tmp_path / "own.key").write_text("")
    assert "own.key" in gateway.reload()
    with Link(caller, trust) as old:
        renewed = ssl.create_default_context(cafile=certify(tmp_path, "own"))
        assert "succeeded" in gateway.reload()
        with Link(caller, renewed) as new:
            assert old.ask("GET /healthz") == new.ask("GET /healthz") == 200


@pytest.mark.parametrize("check", [[], ["--check"]])
def test_unusable_tls_files_are_explained(store, tmp_path, check):
    def complaint(certificate, key):
        options = ("--tokens", "tokens.toml", "--http", 0, "--node", store.endpoint)
        files = ("--tls-cert", certificate, "--tls-key", key)
        return run("gateway", *options, *files, *check, cwd=tmp_path, code=2).stderr

    add_token(tmp_path / "tokens.toml", "tls")
    for name in "ab":
        certify(tmp_path, name)
    lock = "openssl pkey -in a.key -aes128 -passout pass:word -out locked.key"
    run_command(lock.split(), cwd=tmp_path)
    assert "none.pem: No such file" in complaint("none.pem", "a.key")
    assert "none.key: No such file" in complaint("a.pem", "none.key")
    assert "a.key: give a PEM file with the certificate" in complaint("a.key", "a.pem")
    assert "b.key: give a PEM file with the private key of" in complaint("a.pem", "b.key")
    assert "locked.key: the key has a passphrase" in complaint("a.pem", "locked.key")


@pytest.mark.long
def test_requests_that_outlast_their_connections_are_bounded(tmp_path):
    secret = add_token(tokens := tmp_path / "tokens.toml", "impatient")
    body = b'{"jobs": [%s]}' % JOB + b" " * (40 * MIB)
    with Daemon("--data", tmp_path / "store") as store, Gateway(tokens, store.endpoint) as gateway:
        caller = gateway.caller(secret)
        caller.add("http.job")
        store.pause()
        # Twelve bodies fill the 512 MiB of the tasks. Open connections may hold only six bodies.
        for _ in range(2):
            with ExitStack() as stack:
                links = [stack.enter_context(Link(caller)) for _ in range(6)]
                for link in links:
                    link.send(link.request("POST /v1/transactions", body=body))
                    link.socket.shutdown(socket.SHUT_WR)
                assert all(link.has_ended() for link in links)
        refusal = caller.call("/v1/transactions", body, status=429)
        assert "unfinished requests" in refusal["error"]["message"]
        store.resume()
        wait_for(lambda: "jobs" in caller.call("/v1/transactions", body, status=None))
