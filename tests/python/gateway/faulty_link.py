"""A TCP relay between a worker and a gateway, whose faults a test turns on and off."""

import contextlib
import socket
import threading
import time
from urllib.parse import urlsplit


class FaultyLink:
    """Held bytes arrive later, as they do after a real partition."""

    def __init__(self, url):
        self.holds_all = False
        self.holds_streams = False
        self.bytes_per_second = None  # For each direction of each connection.
        self.lose_once = []  # Each of these byte strings ends one connection instead of passing.
        self.streams = []  # The two sockets of each stream so far.
        self._gateway = "127.0.0.1", urlsplit(url).port
        self._sockets = []
        self._listener = self._socket()
        self._listener.bind(("127.0.0.1", 0))
        self._listener.listen()
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.holds_all = self.holds_streams = False
        self.cut(self._sockets)

    @staticmethod
    def cut(sockets):
        for one in sockets:
            with one, contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)

    def redirect(self, url):
        """Ends all connections. New connections go to another gateway."""
        self._gateway = "127.0.0.1", urlsplit(url).port
        self.cut([one for one in self._sockets if one is not self._listener])

    def _socket(self):
        made = socket.socket()
        made.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)  # A slow link holds little.
        made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._sockets.append(made)  # From here on, redirect() may close the socket.
        return made

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                self._sockets.append(near := self._listener.accept()[0])
                far = self._socket()
                far.connect_ex(self._gateway)  # After a failure, _copy() ends the connection.
                for way in (near, far), (far, near):
                    threading.Thread(target=self._copy, args=way, daemon=True).start()

    def _copy(self, source, target):
        with contextlib.suppress(OSError):
            while True:
                data = source.recv(1 << 14)
                if data.startswith((b"POST /v1/work ", b"POST /v1/work?")):
                    self.streams.append({source, target})
                while self.holds_all or (self.holds_streams and {source, target} in self.streams):
                    time.sleep(0.02)
                if not data:
                    break
                if self.lose_once and self.lose_once[0] in data:
                    self.lose_once.pop(0)
                    break
                target.sendall(data)
                if self.bytes_per_second:
                    time.sleep(len(data) / self.bytes_per_second)
        self.cut((source, target))
