"""The connection between the parent and one child, which carries lines of text.

The parent's first line is the child's `Assignment`. The other lines begin with one of the words
below.
"""

from __future__ import annotations

import _socket
import contextlib
import dataclasses
import json
import socket
from typing import Any

# From the parent:
STOP = "stop"  # Take no more jobs, and exit when the running jobs have finished.
INTERRUPT = "interrupt"  # Tell the running jobs to stop, and exit soon in any case.
RETIRE = "retire"  # Like STOP, but the running jobs have no deadline.
# From the child:
READY = "ready"  # The child takes jobs. The ID of its node follows.
ALIVE = "alive"  # A heartbeat. The number of lines that the child has dropped so far follows.
STOPPING = "stopping"  # The child wants to exit, and asks for STOP.
WAITING = "waiting"  # The child takes no more jobs, and all its running jobs wait for other jobs.
HUNG = "hung"  # Like STOPPING, and a thread hangs, whose programs must be killed after the exit.
SENDING = "sending"  # After INTERRUPT: the last results still advance over a slow link.
CLOSED = "closed"  # The child has left its hooks and closed its node, and can be replaced now.
EDITED = "edited"  # A job has started although a module has changed on disk. Its name follows.
# From the child's node, followed by the fields of a `Run`. See core/job/consumer/supervision.h.
TIME_LIMIT = "time_limit"
KILLED = "killed"
FAILED = "failed"
ALONE = "alone"
ALONE_ENDED = "alone_ended"
ALONE_WAITS = "alone_waits"
STALLED = "stalled"


@dataclasses.dataclass(frozen=True, repr=False)
class Assignment:
    """Everything that a child needs to know. It has secrets, so it is not on the command line."""

    app: str
    folder: str
    path: list[str]
    argv: list[str]
    environment: dict[str, str]
    seeds: str | None  # The endpoints that the user has named, if the parent is a leaf.
    node_keywords: dict[str, Any]
    threads: int
    async_jobs: int
    max_jobs: int | None
    max_memory: int | None
    drain: float
    log_level: str | None
    reports_edits: bool
    file_limit: int | None = None  # The soft limit of open files. None keeps the parent's limit.
    node_key: str = ""
    marks_file: int = -1  # A descriptor, which is set when the child starts.
    limits: dict[str, int] = dataclasses.field(default_factory=dict)  # Of the whole worker.
    index: int = 0

    def to_line(self) -> str:
        return json.dumps(dataclasses.asdict(self))

    @classmethod
    def from_line(cls, line: str) -> Assignment:
        return cls(**json.loads(line))


class Channel:
    """One end of the connection. It uses the plain socket type, which gevent does not replace."""

    def __init__(self, connection: _socket.socket) -> None:
        self.is_open = True
        self._socket = connection
        self._socket.settimeout(None)  # With a default timeout, MSG_DONTWAIT would wait.
        self._received = b""

    def fileno(self) -> int:
        return self._socket.fileno()

    def send(self, line: str) -> None:
        """Has no effect if the other process has ended."""
        with contextlib.suppress(ConnectionError):
            self._socket.sendall(line.encode() + b"\n", socket.MSG_NOSIGNAL)

    def receive(self) -> list[str]:
        """Returns the lines that have arrived, without waiting."""
        while self._read(socket.MSG_DONTWAIT):
            pass
        *lines, self._received = self._received.split(b"\n")
        return [line.decode() for line in lines]

    def wait_for_line(self) -> str:
        while b"\n" not in self._received:
            if not self._read(0):
                raise EOFError("the other process has ended")
        line, _, self._received = self._received.partition(b"\n")
        return line.decode()

    def close(self) -> None:
        self._socket.close()

    def _read(self, flags: int) -> bool:
        try:
            data = self._socket.recv(65536, flags)
        except BlockingIOError:
            return False
        except ConnectionError:
            data = b""
        self._received += data
        self.is_open = bool(data)
        return self.is_open
