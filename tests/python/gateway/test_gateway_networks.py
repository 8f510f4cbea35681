"""The libraries' workers behind nginx and over TLS."""

import json
import socket
import time

import pytest
from foreign_workers import each_language
from gateways import Caller, Gateway, add_token
from processes import Process, reserved_port, run_command

pytestmark = pytest.mark.long


@pytest.fixture
def proxied(shop, tmp_path):
    """A caller behind nginx, whose settings for proxying are the defaults."""
    port = reserved_port()
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    folders = " ".join(f"{kind}_temp_path {kind};" for kind in kinds)
    (tmp_path / "nginx.conf").write_text(
        f"""daemon off; master_process off; pid nginx.pid; events {{}}
        http {{
            access_log off; {folders}
            server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass {shop.url}; }} }}
        }}"""
    )

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with Process(["/usr/sbin/nginx", "-p", tmp_path, "-c", "nginx.conf", "-e", "stderr"]) as nginx:
        nginx.wait_until(listens)
        yield Caller(f"http://127.0.0.1:{port}", shop.secret)


@each_language
def test_nginx_passes_each_line_at_once_and_its_refusal_ends_a_job(language, proxied, crew):
    worker = crew.start(language, proxied.url)
    for _ in range(5):
        crew.result(crew.add())  # A line that waits in a buffer would count as a loss.
    job = proxied.job(crew.add({"size": 2 << 20}), wait=50)
    assert job["state"] == "ERROR" and "status 413" in job["error"]
    assert "the stream has ended" not in worker.log()


@pytest.mark.timeout(900)
def test_idle_streams_last_ten_minutes_behind_nginx(proxied, crew):
    workers = [crew.start(language, proxied.url) for language in ("node", "go", "java")]
    with proxied.open("/v1/events?topic=late") as events:
        time.sleep(600)
        proxied.call("/v1/events", {"topic": "late"})
        data = next(line for line in iter(events.line, "") if line.startswith("data:"))
    assert json.loads(data[5:])["topic"] == "late"
    for job in [crew.begin() for _ in workers]:
        crew.release(job)
        crew.result(job)
    assert not any("the stream has ended" in worker.log() for worker in workers)


@each_language
def test_a_worker_runs_jobs_over_tls(language, store, crew, tmp_path):
    cert, key, trusted = tmp_path / "cert.pem", tmp_path / "key.pem", tmp_path / "trusted.p12"
    request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=gateway -addext"
    run_command([*request.split(), "subjectAltName=IP:127.0.0.1", "-out", cert, "-keyout", key])
    trust = {"NODE_EXTRA_CA_CERTS": cert, "SSL_CERT_FILE": cert}
    if language == "java":
        keytool = ["keytool", "-importcert", "-noprompt", "-storepass", "public"]
        run_command([*keytool, "-file", cert, "-keystore", trusted])
        option = "-Djavax.net.ssl.trustStore"
        trust = {"JAVA_TOOL_OPTIONS": f"{option}={trusted} {option}Password=public"}
    secret = add_token(tokens := tmp_path / "tokens", "secure")
    with Gateway(tokens, store.endpoint, "--tls-cert", cert, "--tls-key", key) as gateway:
        assert gateway.url.startswith("https://")
        crew.start(language, gateway.url, TOKEN=secret, **trust)
        assert crew.result(crew.add(payload="x" * 5_000_000)) == [None, 5_000_000]
        assert len(crew.result(crew.add({"size": 5_000_000}))) == 5_000_000
