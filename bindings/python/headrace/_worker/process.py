"""One child process, as the parent sees it."""

from __future__ import annotations

import _socket
import contextlib
import dataclasses
import math
import os
import posix
import signal
import time

from .. import _log
from . import channel
from .channel import Assignment, Channel
from .launcher import Launcher

# After the interruption: the time for jobs to return, for hooks to run and for the node to close.
_EXIT_WITHIN = 15.0


@dataclasses.dataclass(frozen=True)
class Identity:
    """The identity of a child's node.

    A replacement takes over the identity of a child that has ended. Owners then see that the node
    has restarted, so they requeue its jobs at once, even those under an order or a limit.
    """

    name: str
    key: str = dataclasses.field(default_factory=lambda: os.urandom(32).hex(), repr=False)


class Process:
    """Starts a child, follows its messages, and takes it through the steps of a shutdown."""

    def __init__(self, launcher: Launcher, assignment: Assignment, identity: Identity) -> None:
        self.identity = identity
        self.is_ready = False
        self.is_waiting = False  # The child cannot finish its jobs until another child starts.
        self.was_stopped = False
        self.end_is_expected = False
        self.deadline = math.inf  # When `advance()` takes the next step of the shutdown.
        self._drain = assignment.drain
        self._interrupted = False
        self._has_hung_thread = False
        self._exit_code: int | None = None

        ours, theirs = _socket.socketpair()
        lifeline, self._lifeline = os.pipe()
        self.channel = Channel(ours)
        descriptors = theirs.fileno(), lifeline
        try:
            self.pid = launcher.spawn(assignment.app, assignment.environment, descriptors)
        except OSError:
            self._close()
            raise
        finally:
            theirs.close()
            os.close(lifeline)
        keywords = assignment.node_keywords | {"name": identity.name}
        own = dataclasses.replace(assignment, node_keywords=keywords, node_key=identity.key)
        self.channel.send(own.to_line())

    def stop(self) -> None:
        """Lets the running jobs finish, and interrupts them after the drain time."""
        if self.was_stopped:
            return
        self.was_stopped = True
        self.deadline = time.monotonic() + self._drain
        self.channel.send(channel.STOP)
        if not self.is_ready:
            self.end_is_expected = True
            if self._exit_code is None:  # The child reads no message while it imports the app.
                with contextlib.suppress(ProcessLookupError):
                    os.kill(self.pid, signal.SIGTERM)

    def interrupt(self) -> None:
        """Tells the running jobs to stop, and kills the child if it does not exit soon."""
        self.stop()
        if self._interrupted:
            return
        self._interrupted = self.end_is_expected = True
        self.deadline = time.monotonic() + _EXIT_WITHIN
        self.channel.send(channel.INTERRUPT)

    def kill(self) -> None:
        """Kills the child and the processes that its tasks have started."""
        self.end_is_expected = True
        self.deadline = math.inf
        self._kill_group()

    def advance(self) -> int | None:
        """Handles messages and deadlines. Returns the exit code once the child has ended."""
        code = self._collect(os.WNOHANG)
        for line in self.channel.receive():
            self._handle(*line.split(" "))
        if code is not None:
            if code != 0 or self._has_hung_thread:
                self._kill_group()
            self._close()
        elif time.monotonic() >= self.deadline:
            self._escalate()
        return code

    def join(self) -> None:
        self._collect(0)
        self._close()

    def _collect(self, flags: int) -> int | None:
        if self._exit_code is None:
            try:
                pid, status = posix.waitpid(self.pid, flags)
            except ChildProcessError:  # The application has collected the child. Its code is lost.
                pid, status = self.pid, 0
            if pid != 0:
                self._exit_code = os.waitstatus_to_exitcode(status)
        return self._exit_code

    def _handle(self, word: str, *details: str) -> None:
        if word == channel.READY:
            self.is_ready = True
        elif word == channel.STOPPING:
            self.stop()
        elif word == channel.HUNG:
            self._has_hung_thread = True
            self.stop()
        elif word == channel.WAITING:
            self.is_waiting = True
        elif word == channel.TIME_LIMIT:
            self.end_is_expected = True
            _log.warning(
                "worker.time_limit",
                "job %s at %s has exceeded its time limit; process %d takes no more jobs, and is "
                "killed when its other jobs have finished, or after %gs",
                *details,
                self.pid,
                self._drain,
            )

    def _escalate(self) -> None:
        if not self._interrupted:
            self.interrupt()
            return
        _log.warning(
            "worker.process_killed",
            "process %d has not exited %gs after its jobs were interrupted, so it is killed",
            self.pid,
            _EXIT_WITHIN,
        )
        self.kill()

    def _kill_group(self) -> None:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.pid, signal.SIGKILL)

    def _close(self) -> None:
        self.channel.close()
        os.close(self._lifeline)
