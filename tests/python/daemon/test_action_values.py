"""Headers, methods, bodies and CA files of webhooks, and an event's values in them and in mails."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import ssl
import subprocess
import urllib.parse
from collections.abc import Iterator

import pytest
from commands import at, complaint
from processes import Daemon, run, run_command
from receiving_servers import Request, SmtpServer, WebServer
from registrations import FROM, publish, register, row
from waiting import wait_for

ODD = 'Küche "1" \\ /?&=#%{n}\r\nBcc: other@example.org'
VALUES = ["-p", f"room={ODD}", "-p", "n:=7"]


@pytest.fixture(scope="module")
def daemon(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    with Daemon("--allow-exec", "--data", str(tmp_path_factory.mktemp("values"))) as node:
        yield node


def request_for(daemon: Daemon, path: str, *settings: str) -> Request:
    with WebServer() as web:
        register(daemon, "leak", "webhook", "name=hook", f"url={web.url}{path}", *settings)
        publish(daemon, "leak", *VALUES)
        wait_for(lambda: web.requests)
        return web.requests[0]


def test_values_stay_text_in_a_url_a_header_and_a_json_body(daemon: Daemon) -> None:
    request = request_for(
        daemon,
        "/rooms/{room}?q={room}&n={n}",
        "url-template=true",
        "allow-unfilled=true",
        "method=put",
        "header=X-Room: {room}",
        "header=X-Topic: {$topic}",
        'body={"text": "Water in {room}!", "room": {room}, "n": {n}, "none": {none}}',
    )
    quoted = urllib.parse.quote(ODD, safe="")
    assert (request.method, request.path) == ("PUT", f"/rooms/{quoted}?q={quoted}&n=7")
    assert request.headers["X-Room"].encode("latin-1").decode() == ODD.replace("\r\n", "  ")
    assert request.headers["X-Topic"] == "leak"
    assert "Bcc" not in request.headers
    assert request.headers.get_all("Content-Type") == ["application/json"]
    body = json.loads(request.body)
    assert body == {"text": f"Water in {ODD}!", "room": ODD, "n": 7, "none": None}


def test_an_action_sends_nothing_if_a_placeholder_has_no_value(tmp_path: pathlib.Path) -> None:
    with Daemon("--data", tmp_path) as node, WebServer() as web, SmtpServer() as smtp:
        url = f"url={web.url}/"
        mail = "email", f"smtp={smtp.address}", FROM, "to=you@example.org"
        numbers = [
            register(node, "leak", *action)
            for action in (
                ("webhook", url, 'body={"room": {room}}'),
                ("webhook", url, "header=X-Room: {room}"),
                ("webhook", url + "{room}", "url-template=true"),
                (*mail, "subject={room}"),
                (*mail, "body={room}"),
            )
        ]
        publish(node, "leak", "-p", "room=hall")
        wait_for(lambda: len(web.requests) == 3 and len(smtp.mails) == 2)
        publish(node, "leak", "-p", "rooom=hall")
        wait_for(lambda: all(row(node, number)["failed"] == 1 for number in numbers))
        assert (len(web.requests), len(smtp.mails)) == (3, 2)
    assert "write {rooom}, or set allow-unfilled=true" in node.log()


def test_the_content_type_decides_how_a_body_is_escaped(daemon: Daemon) -> None:
    form = "application/x-www-form-urlencoded"
    request = request_for(daemon, "/", f"header=content-type: {form}", "body=room={room}&a=b")
    assert request.headers.get_all("Content-Type") == [form]
    assert urllib.parse.parse_qs(request.body.decode()) == {"room": [ODD], "a": ["b"]}
    request = request_for(daemon, "/", "header=Content-Type: text/plain", "body=In {room}")
    assert request.body.decode() == f"In {ODD}"


def test_braces_in_a_url_need_a_choice(daemon: Daemon) -> None:
    done = run("register", "add", "a", "webhook", "url=http://127.0.0.1/{n}", *at(daemon), code=2)
    assert "url-template=false" in done.stderr
    request = request_for(daemon, "/{n}?q={n}", "url-template=false")
    assert urllib.parse.unquote(request.path) == "/{n}?q={n}"


@pytest.mark.parametrize("method", ["GET", "DELETE"])
def test_some_methods_have_no_body(daemon: Daemon, method: str) -> None:
    request = request_for(daemon, "/7", f"method={method}")
    assert (request.method, request.path, request.body) == (method, "/7", b"")
    assert "Content-Type" not in request.headers


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        (["method=FETCH"], "GET, POST"),
        (["header=Bearer s3cret"], "Name: value"),
        (["header=Content-Length: 3"], "length of the body"),
        (["header=Content-Type: {type}"], "placeholder"),
        (["body=token=s3cret"], "not valid JSON"),
        (["method=GET", "body={}"], "has no body"),
        (["heder=X-Token: s3cret"], "did you mean 'header'"),
        (["ca=/nowhere/ca.pem"], "cannot read /nowhere/ca.pem"),
    ],
)
def test_a_wrong_setting_is_explained(daemon: Daemon, settings: list[str], words: str) -> None:
    with WebServer() as web:
        command = ["register", "add", "wrong", "webhook", f"url={web.url}", *settings]
        said = complaint(*command, *at(daemon), code=2)
    assert words in said
    assert "s3cret" not in said


def test_secrets_in_headers_are_sent_but_never_shown(tmp_path: pathlib.Path) -> None:
    token, body = tmp_path / "token", tmp_path / "body"
    token.touch(0o600)
    body.touch(0o600)
    token.write_text("Authorization: Bearer s3cret-1\r\n")
    body.write_text('{"key": "s3cret-2", "n": {n}}\n')
    with WebServer() as web:
        web.status = 403
        config = tmp_path / "node.toml"
        config.write_text(f"""
            [[register]]
            topic = "a"
            action = "webhook"
            url = "{web.url}"
            Headers = {{ X-Key = "s3cret-3" }}
            header_file = ["{token}"]
            body-file = "{body}"
        """)
        with Daemon("--config", str(config), "--data", str(tmp_path / "data")) as node:
            hook = ["b", "webhook", f"url={web.url}"]
            register(node, *hook, "HEADER=X-Key: s3cret-4", 'Body="s3cret-5"')
            for key in ("header-file", "body-file", "ca"):
                said = complaint("register", "add", *hook, f"{key}={token}", *at(node), code=1)
                assert "--allow-exec" in said
            publish(node, "a", "-p", "n:=1")
            wait_for(lambda: row(node, None)["failed"] == 1)
            token.write_text("Authorization: Bearer s3cret-6")
            publish(node, "a", "-p", "n:=2")
            wait_for(lambda: row(node, None)["failed"] == 2)
            shown = run("register", "list", "--json", *at(node)).stdout
            shown += run("register", "list", *at(node)).stdout
            node.stop()
            shown += node.log()
    assert [request.headers["Authorization"][-1] for request in web.requests] == ["1", "6"]
    assert web.requests[0].headers["X-Key"] == "s3cret-3"
    assert json.loads(web.requests[1].body) == {"key": "s3cret-2", "n": 2}
    assert "X-Key: ***" in shown
    assert "fails: the server answers 403" in shown
    assert "s3cret" not in shown


def certificate(path: pathlib.Path) -> ssl.SSLContext:
    """Writes a self-signed certificate for 127.0.0.1, and returns the server's side of it."""
    if shutil.which("openssl") is None:
        pytest.skip("makes a certificate with openssl")
    make = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
    names = ["-subj", f"/CN={path.name}", "-addext", "subjectAltName=IP:127.0.0.1"]
    files = ["-keyout", f"{path}.key", "-out", str(path)]
    subprocess.run([*make.split(), *names, *files], capture_output=True, check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(path, f"{path}.key")
    return context


def test_a_ca_file_decides_which_server_is_trusted(daemon: Daemon, tmp_path: pathlib.Path) -> None:
    tls = certificate(tmp_path / "ours")
    certificate(tmp_path / "other")
    with WebServer(tls) as web, SmtpServer(tls) as smtp:
        hook = ["webhook", f"url={web.url}"]
        mail = ["email", "to=a@example.org", f"smtp=smtps://{smtp.address}"]
        for action in (hook, mail):
            topic = f"tls.{action[0]}"
            trusting = register(daemon, topic, *action, f"ca={tmp_path}/ours")
            others = [
                register(daemon, topic, *action, *ca) for ca in ([], [f"ca={tmp_path}/other"])
            ]
            publish(daemon, topic)
            wait_for(lambda number=trusting: row(daemon, number)["acted"] == 1)
            for number in others:
                wait_for(lambda number=number: row(daemon, number)["failed"] == 1)
                assert "set ca" in row(daemon, number)["error"]
    assert (len(web.requests), len(smtp.mails)) == (1, 1)


# Hides this machine's certificates in a mount namespace, and copies the file $0 to the path $1.
OTHER_SYSTEM = """
mount -t tmpfs none /etc && install -D "$0" "$1" && shift && exec "$@"
"""


@pytest.mark.ci  # Some systems let only root make a namespace.
@pytest.mark.parametrize(
    ("path", "variables"),
    [
        ("/etc/ssl/certs/ca-certificates.crt", {"SSL_CERT_FILE": "/nowhere"}),
        ("/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", {}),
        ("/etc/pki/tls/certs/ca-bundle.crt", {}),
        ("/etc/ssl/ca-bundle.pem", {}),
        ("/etc/ssl/cert.pem", {}),
        ("/etc/office.pem", {"SSL_CERT_FILE": "/etc/office.pem"}),
        ("/etc/office/{hash}.0", {"SSL_CERT_DIR": "/nowhere:/etc/office"}),
    ],
)
def test_the_certificates_of_each_distribution_are_found(
    tmp_path: pathlib.Path, path: str, variables: dict[str, str]
) -> None:
    ours, other = certificate(tmp_path / "ours"), certificate(tmp_path / "other")
    name = run_command(["openssl", "x509", "-noout", "-hash", "-in", tmp_path / "ours"]).stdout
    prefix = ["unshare", "--map-root-user", "--mount", "sh", "-c", OTHER_SYSTEM]
    prefix += [str(tmp_path / "ours"), path.format(hash=name.strip())]
    env = {key: value for key, value in os.environ.items() if not key.startswith("SSL_CERT_")}
    with (
        WebServer(ours) as web,
        SmtpServer(ours) as smtp,
        WebServer(other) as stranger,
        Daemon(
            "--allow-exec", "--data", str(tmp_path / "data"), prefix=prefix, env=env | variables
        ) as node,
    ):
        mail = ["email", "to=a@example.org", FROM, f"smtp=smtps://{smtp.address}"]
        for action in (["webhook", f"url={web.url}"], mail):
            register(node, "tls", *action)
        refused = [
            register(node, "tls", "webhook", f"url={stranger.url}"),
            register(node, "tls", "webhook", f"url={web.url}", f"ca={tmp_path}/other"),
        ]
        publish(node, "tls")
        wait_for(lambda: web.requests and smtp.mails)
        for number in refused:
            wait_for(lambda number=number: row(node, number)["failed"] == 1)
            assert "set ca" in row(node, number)["error"]
    assert (len(web.requests), len(stranger.requests)) == (1, 0)


def test_a_mail_has_values_and_display_names(daemon: Daemon) -> None:
    with SmtpServer() as smtp:
        register(
            daemon,
            "mail",
            "email",
            f"smtp={smtp.address}",
            'to="Doe, Jo" <jo@example.org>, Jörg <k@example.org>',
            "from=The Farm <farm@example.org>",
            "subject=Water in {room} {none}",
            "body={n} litres in {room}",
            "allow-unfilled=true",
        )
        publish(daemon, "mail", *VALUES)
        wait_for(lambda: smtp.mails)
    recipients, mail = smtp.mails[0]
    assert recipients == ["jo@example.org", "k@example.org"]
    assert [one.display_name for one in mail["To"].addresses] == ["Doe, Jo", "Jörg"]
    assert mail["From"] == "The Farm <farm@example.org>"
    assert mail["Subject"] == "Water in " + ODD.replace("\r\n", "  ") + " {none}"
    assert "Bcc" not in mail
    assert mail.get_content() == f"7 litres in {ODD}\n"
