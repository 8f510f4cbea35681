"""Keeps the child processes running, and shuts them down at a signal."""

from __future__ import annotations

import itertools
import math
import signal
import time
from collections.abc import Callable

from .. import _log
from . import channel
from .channel import Assignment
from .edits import EditWarning
from .errors import WorkerError
from .launcher import Launcher
from .orphans import Orphans
from .outcomes import Outcomes
from .process import Identity, Process
from .queue_limits import for_process
from .signals import Signals

_START_ATTEMPTS = 5
_MORE_WAITING = 4  # Beyond `size`: the children that may wait with a job on probation.
_MORE_EXITING = 4  # Beyond `size`: the children that are replaced before they have exited.
_FIRST_PAUSE = 0.25  # Doubles after each failed start.
_READY_AGAIN_WITHIN = 60.0  # A worker with no ready process for longer is not healthy.


class Supervisor:
    """Runs `size` children, whose nodes are called `name-1`, `name-2` and so on."""

    def __init__(
        self,
        launcher: Launcher,
        assign: Callable[[], Assignment],
        size: int,
        name: str,
        signals: Signals,
        outcomes: Outcomes,
    ) -> None:
        self.node_ids: frozenset[str] = frozenset()  # Of all children so far, for any thread.
        self.dropped_lines = 0  # By all children so far.
        self._outcomes = outcomes
        self._launcher = launcher
        self._assign = assign  # The seeds in an assignment change with the cluster.
        self._assignment = assign()
        self._size = size
        self._signals = signals
        self._children: list[Process] = []
        self._replaced: set[Process] = set()  # These children have given up their identities.
        self._new_identities = (Identity(f"{name}-{number}") for number in itertools.count(1))
        self._free_identities: list[Identity] = []
        self._orphans = Orphans()
        self._edit_warning = EditWarning()
        self._was_ready = False
        self._last_ready_at = 0.0
        self._failed_starts = 0
        self._start_at = 0.0
        self._signals_handled = 0
        self._failure: str | None = None

    def run(
        self,
        on_ready: Callable[[], None],
        on_stop: Callable[[], None],
        set_trouble: Callable[[str], None],
        check: Callable[[], None],
    ) -> None:
        """Returns when all children have ended. Raises `WorkerError` if they cannot start.

        `set_trouble` regularly gets the reason why the worker runs no jobs, or an empty text.
        `check` runs as often, and an exception from it kills the children.
        """
        was_stopping = False
        try:
            while True:
                check()
                self._handle_signals()
                self._advance_children()
                self._orphans.collect(child.pid for child in self._children)
                set_trouble(self._find_trouble())
                if self._is_stopping and not was_stopping:
                    was_stopping = True
                    on_stop()
                if self._is_stopping and not self._children:
                    break
                self._start_children()
                ready = sum(child.is_ready for child in self._current)
                if ready >= self._size and not self._was_ready and not was_stopping:
                    self._was_ready = True
                    on_ready()
                self._wait()
        finally:
            for child in self._children:
                child.kill()
                child.join()
        if self._failure is not None:
            raise WorkerError(self._failure)

    @property
    def _is_stopping(self) -> bool:
        return self._signals_handled > 0 or self._failure is not None

    @property
    def _current(self) -> list[Process]:
        return [child for child in self._children if child not in self._replaced]

    @property
    def _vacancies(self) -> int:
        working = sum(not child.is_waiting for child in self._current)
        return 0 if self._is_stopping else self._size - working

    def _find_trouble(self) -> str:
        ready = sum(child.is_ready for child in self._current)
        if ready > 0:
            self._last_ready_at = time.monotonic()
        if self._is_stopping or ready >= self._size:
            return ""
        if not self._was_ready:
            return f"{ready} of the worker's {self._size} processes have finished their start"
        if ready == 0 and time.monotonic() - self._last_ready_at > _READY_AGAIN_WITHIN:
            return f"no process of the worker has been ready for {_READY_AGAIN_WITHIN:g}s"
        return ""

    def _handle_signals(self) -> None:
        while self._signals_handled < self._signals.stops:
            self._signals_handled += 1
            step = min(self._signals_handled, 3)
            for child in self._children:
                (child.stop, child.interrupt, child.kill)[step - 1]()
            if step == 1:
                log_stopping(self._assignment.drain)

    def _advance_children(self) -> None:
        for child in self._children.copy():
            was_ready, dropped = child.is_ready, child.dropped_lines
            code = child.advance()
            self.dropped_lines += child.dropped_lines - dropped
            if child.edited_module is not None:
                self._edit_warning.log(child.edited_module)
            if child.is_ready and not was_ready:
                self._failed_starts = 0
                self.node_ids |= {child.node_id}
            may_overlap = child.has_closed and len(self._replaced) < self._size + _MORE_EXITING
            if (code is not None or may_overlap) and child not in self._replaced:
                self._replaced.add(child)
                self._free_identities.append(child.identity)
            if code is not None:
                self._children.remove(child)
                self._replaced.remove(child)
                self._note_end(child, code)
            elif child.requests:
                self._answer(child)

    def _answer(self, child: Process) -> None:
        requests, child.requests = child.requests, set()
        waiting = sum(other.is_waiting for other in self._current)
        if channel.ALONE_WAITS in requests and waiting < self._size + _MORE_WAITING:
            child.retire()
        if channel.STALLED not in requests:
            return
        if not self._is_stopping:
            child.is_waiting = True
        elif not child.was_interrupted:
            _log.info(
                "worker.waits_interrupted",
                "the tasks of process %d wait for jobs that do not run, so they are requeued",
                child.pid,
            )
            child.interrupt()

    def _note_end(self, child: Process, code: int) -> None:
        if child.end_is_expected or (child.is_ready and code == 0 and child.was_stopped):
            return
        how = f"exited with code {code}" if code >= 0 else f"was killed by {_signal_name(-code)}"
        if not child.is_ready:
            # An error at the first start is in the application, so another attempt would not help.
            self._note_failed_start(f"process {child.pid} {how}", code >= 0 and not self._was_ready)
            return
        _log.warning(
            "worker.process_died",
            "process %d %s; its running jobs are requeued%s%s",
            child.pid,
            how,
            "" if self._is_stopping else ", and a new process replaces it",
            child.stack_at_exit,
        )

    def _note_failed_start(self, what: str, is_final: bool) -> None:
        if self._is_stopping:
            return
        self._failed_starts += 1
        if is_final or self._failed_starts >= _START_ATTEMPTS:
            self._failure = f"cannot start a process for {self._assignment.app}: {what}"
            for child in self._children:
                child.stop()
            return
        pause = _FIRST_PAUSE * 2 ** (self._failed_starts - 1)
        self._start_at = time.monotonic() + pause
        _log.warning(
            "worker.start_failed", "%s before it was ready; trying again in %gs", what, pause
        )

    def _start_children(self) -> None:
        while self._vacancies > 0 and time.monotonic() >= self._start_at:
            if not self._free_identities:
                self._free_identities.append(next(self._new_identities))
            taken = {child.index for child in self._current if not child.is_waiting}
            index = min(set(range(self._size)) - taken)
            try:
                identity = self._free_identities[-1]
                assignment = for_process(self._assign(), index, self._size)
                self._children.append(Process(self._launcher, assignment, identity, self._outcomes))
            except OSError as error:
                self._note_failed_start(f"a new process failed ({error})", is_final=False)
            else:
                self._free_identities.pop()

    def _wait(self) -> None:
        if self._is_stopping and not self._children:
            return
        timeout = min((child.time_to_deadline for child in self._children), default=math.inf)
        if self._vacancies > 0:
            timeout = min(timeout, self._start_at - time.monotonic())
        channels = (child.channel.fileno() for child in self._children if child.channel.is_open)
        self._signals.wait(timeout, channels)


def log_stopping(drain: float) -> None:
    message = "stopping; running jobs have %gs to finish, or until a second signal"
    _log.info("worker.stopping", message, drain)


def _signal_name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}"
