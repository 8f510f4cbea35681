"""Webhooks and mails of a daemon's registrations, against servers as they are: restarting, refusing
some, with certificates of their own, behind proxies."""

from __future__ import annotations

import email.utils
import os
import pathlib
import shutil
import socket
import ssl
import struct
import subprocess
import time
from collections.abc import Callable, Iterator

import pytest
from commands import at
from processes import Daemon, closed_port, run
from receiving_servers import Hook, MailServer, server
from registrations import FROM, publish, register, row
from waiting import wait_for

RETRY = ["attempts=3", "backoff=0.01"]


@pytest.fixture(scope="module")
def daemon(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    with Daemon("--data", str(tmp_path_factory.mktemp("sender"))) as node:
        yield node


def cut_answer(status: str) -> Callable[[socket.socket], None]:
    """Answers a POST and resets the connection within the body."""

    def serve(connection: socket.socket) -> None:
        connection.recv(65536)
        connection.sendall(f"HTTP/1.1 {status}\r\nContent-Length: 100\r\n\r\n...".encode())
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    return serve


PASSING = {
    "handshake": ("https", lambda connection: connection.recv(65536), ()),
    "503": ("http", cut_answer("503 Service Unavailable"), ()),
    "421": ("smtp", MailServer({"EHLO": "421 busy", "HELO": "421 busy"}), ()),
    "sender": ("smtp", MailServer({"MAIL": "451 later"}), ()),
    "password": (
        "smtp",
        MailServer({"EHLO": "250-here\r\n250 AUTH PLAIN", "AUTH": "454 later"}),
        ("user=me", "password=secret", "tls=off"),
    ),
    "starttls": (
        "smtp",
        MailServer({"EHLO": "250-here\r\n250 STARTTLS", "STARTTLS": "454 later"}),
        ("tls=required",),
    ),
}


def target(kind: str, address: str) -> list[str]:
    if kind == "smtp":
        return ["email", "to=you@example.org", FROM, f"smtp={address}"]
    return ["webhook", f"url={kind}://{address}/"]


@pytest.mark.parametrize("fault", PASSING)
def test_what_a_restarting_server_does_is_tried_again(daemon: Daemon, fault: str) -> None:
    kind, serve, more = PASSING[fault]
    with server(serve) as (address, seen):
        number = register(daemon, f"passing.{fault}", *target(kind, address), *RETRY, *more)
        publish(daemon, f"passing.{fault}")
        wait_for(lambda: row(daemon, number)["failed"] == 1)
    # Against some, libcurl itself has another go at once.
    assert len(seen) >= 3


def test_an_answer_counts_by_its_status_however_it_ends(daemon: Daemon) -> None:
    with server(cut_answer("200 OK")) as (address, seen):
        number = register(daemon, "cut", *target("http", address), *RETRY)
        publish(daemon, "cut")
        wait_for(lambda: row(daemon, number)["acted"] == 1)
        assert len(seen) == 1


def test_the_error_of_a_redirection_says_where_to(daemon: Daemon) -> None:
    where = b"Location: https://u:secret@new.test/hook\r\nContent-Length: 0\r\n\r\n"

    def moved(connection: socket.socket) -> None:
        connection.recv(65536)
        connection.sendall(b"HTTP/1.1 301 Moved\r\n" + where)

    with server(moved) as (address, seen):
        number = register(daemon, "moved", *target("http", address), *RETRY)
        publish(daemon, "moved")
        wait_for(lambda: row(daemon, number)["failed"] == 1)
        assert len(seen) == 1
    # Newer versions of libcurl drop the user and the password themselves.
    assert row(daemon, number)["error"] in [
        f"the server answers 301: it redirects to https://{user}new.test/***"
        for user in ("***@", "")
    ]


def test_each_recipient_has_a_fate_of_its_own(daemon: Daemon) -> None:
    taking = MailServer(
        {
            "RCPT TO:<gone@example.org>": "550 5.1.1 no such user",
            "RCPT TO:<full@example.org>": ["452 4.2.2 mailbox full"],
        }
    )
    to = "to=gone@example.org, full@example.org, me@example.org"
    with server(taking) as (address, _):
        number = register(daemon, "fates", "email", to, FROM, f"smtp={address}", *RETRY)
        publish(daemon, "fates")
        wait_for(lambda: row(daemon, number)["failed"] == 1)
    assert taking.mails == [(["me@example.org"], False), (["full@example.org"], False)]
    refused = "gone@example.org: the server answers 550 5.1.1 no such user"
    assert row(daemon, number)["error"] == refused


def test_each_recipient_gets_a_mail_once_whatever_the_program_says_of_others(
    tmp_path: pathlib.Path,
) -> None:
    sendmail = tmp_path / "sendmail"
    sendmail.write_text(  # delivers to all but `gone`, as sendmail(8) may
        f"""#!/bin/sh
        shift 4
        for to; do [ "$to" = gone ] || echo "$to" >>{tmp_path}/to; done
        case "$*" in *gone*) echo no gone; exit 67;; esac
        """
    )
    sendmail.chmod(0o755)
    with Daemon("--data", str(tmp_path / "data"), "--sendmail", str(sendmail)) as node:
        number = register(node, "a", "email", "to=you,gone,me", FROM)
        publish(node, "a")
        wait_for(lambda: row(node, number)["failed"] == 1)
        assert row(node, number)["error"].startswith("gone: ")
    assert (tmp_path / "to").read_text().split() == ["you", "me"]


@pytest.fixture(scope="module")
def own_certificate(tmp_path_factory: pytest.TempPathFactory) -> ssl.SSLContext:
    if shutil.which("openssl") is None:
        pytest.skip("makes a certificate with openssl")
    folder = tmp_path_factory.mktemp("tls")
    make = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
    files = ["-keyout", folder / "key", "-out", folder / "certificate"]
    done = subprocess.run(
        [*make.split(), "-subj", "/CN=here", *files], capture_output=True, check=False
    )
    assert done.returncode == 0, done.stderr
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "certificate", folder / "key")
    return context


@pytest.mark.parametrize("more,mails", [([], 1), (["tls=required"], 0)])
def test_any_certificate_will_do_unless_tls_is_required(
    daemon: Daemon, own_certificate: ssl.SSLContext, more: list[str], mails: int
) -> None:
    taking = MailServer(tls=own_certificate)
    with server(taking) as (address, _):
        number = register(daemon, "tls", *target("smtp", address), *RETRY, *more)
        publish(daemon, "tls")
        wait_for(lambda: row(daemon, number)["acted"] + row(daemon, number)["failed"])
        run("register", "remove", str(number), *at(daemon))
    assert taking.mails == [(["you@example.org"], True)] * mails


@pytest.mark.parametrize("more,mails", [(["tls=try"], 1), ([], 0)])
def test_a_mail_server_may_speak_tls_from_the_first_word(
    daemon: Daemon, own_certificate: ssl.SSLContext, more: list[str], mails: int
) -> None:
    taking = MailServer()

    def serve(connection: socket.socket) -> None:
        with own_certificate.wrap_socket(connection, server_side=True) as inside:
            taking(inside)

    with server(serve) as (address, _):
        number = register(daemon, "smtps", *target("smtp", f"smtps://{address}"), *RETRY, *more)
        publish(daemon, "smtps")
        wait_for(lambda: row(daemon, number)["acted"] + row(daemon, number)["failed"])
        run("register", "remove", str(number), *at(daemon))
    assert taking.mails == [(["you@example.org"], False)] * mails


@pytest.mark.slow
@pytest.mark.parametrize("as_date", [False, True])
def test_a_webhook_comes_again_when_the_server_says(daemon: Daemon, as_date: bool) -> None:
    times: list[float] = []

    def later(connection: socket.socket) -> None:
        connection.recv(65536)
        times.append(time.time())
        when = email.utils.formatdate(times[0] + 2, usegmt=True) if as_date else "1"
        status = "503 Busy" if len(times) == 1 else "200 OK"
        head = f"HTTP/1.1 {status}\r\nRetry-After: {when}\r\nContent-Length: 0\r\n\r\n"
        connection.sendall(head.encode())

    with server(later) as (address, _):
        number = register(daemon, "later", *target("http", address), "backoff=0.01")
        publish(daemon, "later")
        wait_for(lambda: row(daemon, number)["acted"] == 1)
        run("register", "remove", str(number), *at(daemon))
    assert len(times) == 2
    assert times[1] - times[0] >= 0.99


def test_no_proxy_leads_to_this_machine_and_its_errors_name_it(
    tmp_path: pathlib.Path,
) -> None:
    closed = f"127.0.0.1:{closed_port()}"
    proxies = {
        "http_proxy": f"http://u:secret@{closed}",
        "all_proxy": closed,
        "no_proxy": "",
    }
    with Daemon("--data", str(tmp_path), env={**os.environ, **proxies}) as node:
        with Hook(200) as hook, server(MailServer()) as (address, _):
            here = register(node, "a", *target("http", f"localhost:{hook.server_port}"), *RETRY)
            mail = register(node, "a", *target("smtp", address), *RETRY)
            there = register(node, "a", *target("http", "elsewhere.test"), *RETRY)
            publish(node, "a")
            for number in (here, mail):
                wait_for(lambda number=number: row(node, number)["acted"] == 1)
            wait_for(lambda: row(node, there)["failed"] == 1)
        assert f"by way of the proxy http://***@{closed}" in row(node, there)["error"]
