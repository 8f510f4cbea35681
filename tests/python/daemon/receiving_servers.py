"""Real HTTP and SMTP servers on loopback, which record what they receive."""

from __future__ import annotations

import dataclasses
import email
import email.message
import email.policy
import http.server
import socketserver
import ssl
import threading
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
