"""Real HTTP and SMTP servers on loopback, which record what they receive."""

from __future__ import annotations

import contextlib
import dataclasses
import email
import email.message
import email.policy
import email.utils
import http.server
import socket
import socketserver
import ssl
import threading
from collections.abc import Callable, Iterator
from typing import Any


class Receiver(socketserver.ThreadingTCPServer):
    """Holds its port from the start, but refuses connections until its `with` block."""

    daemon_threads = True

    def __init__(self, handler: Any, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), handler, bind_and_activate=False)
        self.server_bind()
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.tls = tls

    def get_request(self) -> Any:
        connection, peer = super().get_request()
        if self.tls:
            connection = self.tls.wrap_socket(connection, server_side=True)
        return connection, peer

    def __enter__(self) -> Any:
        self.server_activate()
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


@dataclasses.dataclass
class Request:
    method: str
    path: str
    headers: email.message.Message
    body: bytes


class WebServer(Receiver):
    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(self.Handler, tls)
        self.url = f"{'https' if tls else 'http'}://{self.address}"
        self.status = 200
        self.requests: list[Request] = []

    class Handler(http.server.BaseHTTPRequestHandler):
        server: WebServer

        def answer(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status = self.server.status
            self.server.requests.append(Request(self.command, self.path, self.headers, body))
            self.send_response(status)
            self.send_header("Content-Length", "0")
            self.end_headers()

        do_GET = do_POST = do_PUT = do_DELETE = answer  # noqa: N815

        def log_message(self, *_: object) -> None:
            pass


class SmtpServer(Receiver):
    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(self.Handler, tls)
        self.busy: set[str] = set()  # Recipients that get a temporary error.
        self.mails: list[tuple[list[str], email.message.EmailMessage]] = []

    class Handler(socketserver.StreamRequestHandler):
        server: SmtpServer

        def handle(self) -> None:
            self.wfile.write(b"220 ready\r\n")
            recipients = []
            while line := self.rfile.readline().decode().strip():
                reply = b"250 ok\r\n"
                if line.startswith("RCPT"):
                    recipient = line.split("<")[1].rstrip(">")
                    if recipient in self.server.busy:
                        reply = b"452 try later\r\n"
                    else:
                        recipients.append(recipient)
                elif line == "DATA":
                    self.wfile.write(b"354 go on\r\n")
                    text = b""
                    while (part := self.rfile.readline()) not in (b".\r\n", b""):
                        text += part
                    mail = email.message_from_bytes(text, policy=email.policy.default)
                    self.server.mails.append((recipients, mail))
                    recipients = []
                self.wfile.write(reply)


class Hook(http.server.ThreadingHTTPServer):
    """Answers with the given statuses, one after the other, and with the last one from then on."""

    daemon_threads = True

    def __init__(self, *statuses: int) -> None:
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.statuses = list(statuses)
        self.posts: list[tuple[dict[str, str], bytes]] = []
        self.thread = threading.Thread(target=self.serve_forever)

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        server: Hook

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            server = self.server
            status = server.statuses.pop(0) if len(server.statuses) > 1 else server.statuses[0]
            server.posts.append((dict(self.headers), body))
            self.send_response(status)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    def __enter__(self) -> Hook:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.thread.join()
        self.server_close()


@contextlib.contextmanager
def server(serve: Callable[[socket.socket], None]) -> Iterator[tuple[str, list[int]]]:
    """Its address, and a list that grows with each connection, which `serve` gets."""
    seen: list[int] = []
    with socket.create_server(("127.0.0.1", 0)) as listening:

        def accept() -> None:
            while True:
                try:
                    connection, _ = listening.accept()
                except OSError:
                    return
                seen.append(1)
                with connection, contextlib.suppress(OSError):
                    serve(connection)

        threading.Thread(target=accept, daemon=True).start()
        yield f"127.0.0.1:{listening.getsockname()[1]}", seen
        listening.shutdown(socket.SHUT_RDWR)


class MailServer:
    """Takes mails, but for what `replies` says to commands that begin so: once, if it is a list."""

    def __init__(
        self,
        replies: dict[str, str | list[str]] | None = None,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        self.replies = replies or {}
        self.tls = tls
        self.mails: list[tuple[list[str], bool]] = []  # recipients, and whether it came by TLS

    def reply(self, line: str, safe: bool) -> str:
        for begin, reply in self.replies.items():
            if line.startswith(begin) and reply:
                return reply.pop() if isinstance(reply, list) else reply
        if line.startswith("EHLO") and self.tls and not safe:
            return "250-here\r\n250 STARTTLS"
        usual = {"DATA": "354 go on", "STARTTLS": "220 go on"}
        return usual.get(line, "250 ok")

    def __call__(self, connection: socket.socket) -> None:
        connection.sendall(b"220 ready\r\n")
        self.talk(connection, safe=False)

    def talk(self, connection: socket.socket, safe: bool) -> None:
        lines, to = connection.makefile("rb"), []
        while line := lines.readline().decode().strip():
            reply = self.reply(line, safe)
            connection.sendall(reply.encode() + b"\r\n")
            if line == "STARTTLS" and self.tls:
                with self.tls.wrap_socket(connection, server_side=True) as inside:
                    self.talk(inside, safe=True)
                return
            if line.startswith("RCPT") and reply[0] == "2":
                to.append(line.split("<")[1].rstrip(">"))
            if reply[0] == "3":
                while lines.readline() not in (b".\r\n", b""):
                    pass
                self.mails.append((to, safe))
                to = []
                connection.sendall(b"250 taken\r\n")
