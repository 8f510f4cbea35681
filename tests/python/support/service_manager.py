"""The socket at which a service manager hears from its service."""

import socket

from processes import DEADLINE


class Manager:
    """Receives what sd_notify sends."""

    def __init__(self, folder, cleanup, abstract=False):
        path = str(folder / "notify")
        self.socket = cleanup.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.socket.bind("\0" + path if abstract else path)
        self.socket.settimeout(DEADLINE)
        self.seen = set()  # The keys of all messages that next() has read.
        self.env = {"NOTIFY_SOCKET": "@" + path if abstract else path}

    def next(self, key):
        """The assignments of the next message that has this key."""
        while True:
            message = dict(one.split("=", 1) for one in self.socket.recv(4096).decode().split("\n"))
            self.seen.update(message)
            if key in message:
                return message
