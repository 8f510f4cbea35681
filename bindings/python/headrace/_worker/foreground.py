"""Runs the jobs in the worker's own process, where a debugger can use the terminal."""

from __future__ import annotations

import io
import os
import sys
import time
from collections.abc import Callable

from .. import _failure
from .._headrace import Node
from .._tasks.app import App
from . import logs
from .channel import Assignment
from .consumers import LOOK_EVERY, Consumers
from .edits import EditWarning, EditWatch
from .orphans import Orphans, TaskPrograms
from .signals import Signals
from .supervisor import log_stopping
from .terminal import terminal_restored


class Foreground:
    """Replaces the `Supervisor` and its children, and has the same methods.

    The node is not supervised, so nothing kills the process while a person debugs a task.
    """

    def __init__(self, assignment: Assignment, app: App, node: Node, signals: Signals) -> None:
        self.node_ids = frozenset([node.id])
        self.dropped_lines = 0
        self._assignment = assignment
        self._app = app
        self._node = node
        self._signals = signals
        self._edits = EditWatch(app, EditWarning().log)

    def run(
        self,
        on_ready: Callable[[], None],
        on_stop: Callable[[], None],
        set_trouble: Callable[[str], None],
        check: Callable[[], None],
    ) -> None:
        _failure.in_worker = True
        os.environ.update(self._assignment.environment)
        if isinstance(sys.stdout, io.TextIOWrapper):
            sys.stdout.reconfigure(line_buffering=True)
        self._signals.die_at_third_request()
        programs = TaskPrograms()
        with terminal_restored(), self._app.running_on(self._node):
            consumers = Consumers(self._app, self._node, self._signals)
            orphans = Orphans()  # The processes that the hooks have started are no orphans.
            log = logs.configure(self._assignment.log_level)
            consumers.start(self._assignment, log, (), self._edits)
            set_trouble("")
            on_ready()
            while not self._signals.stops:
                check()
                consumers.check()
                orphans.collect(programs)
                self._signals.wait()
            on_stop()
            log_stopping(self._assignment.drain)
            consumers.close(self._stop(consumers))

    def _stop(self, consumers: Consumers) -> bool:
        """Returns `False` if interrupted jobs are still running."""
        consumers.stop()
        end = time.monotonic() + self._assignment.drain
        if self._await_jobs(consumers, lambda: time.monotonic() >= end or self._signals.stops >= 2):
            return True
        consumers.interrupt()
        return self._await_jobs(consumers, consumers.is_overdue)

    def _await_jobs(self, consumers: Consumers, is_over: Callable[[], bool]) -> bool:
        while any(consumers.count_jobs()):
            if is_over():
                return False
            consumers.check()
            self._signals.wait(LOOK_EVERY)
        return True
