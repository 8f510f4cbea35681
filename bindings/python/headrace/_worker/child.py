"""A child process, which runs the jobs. Its arguments are the app and three descriptors."""

from __future__ import annotations

import _socket
import contextlib
import io
import math
import os
import sys
from typing import TYPE_CHECKING

from .. import _failure, _log
from .._headrace import Node, _dropped_lines, _kill_own_process, _open_supervised, _start_heartbeat
from .._tasks.app import App
from . import channel, logs, stacks
from .channel import Assignment, Channel
from .consumers import LOOK_EVERY, Consumers
from .edits import EditWatch
from .exit_limit import limit_exit
from .file_limit import set_file_limit
from .handlers import Budget, JobBudget, MemoryBudget
from .leaves import LeafNode, show_stores_to_tasks
from .lifeline import die_with_parent, tracking_programs
from .loading import load_app
from .ports import open_on_admitted_ports
from .signals import Signals
from .streams import guard_streams

if TYPE_CHECKING:
    from .pool_calls import PoolCalls


class Child:
    """Runs the tasks of `app` until the parent, a signal or a spent budget ends the process."""

    _consumers: Consumers  # From the time that the node is open.

    def __init__(self, assignment: Assignment, app: App, parent: Channel, signals: Signals) -> None:
        self.has_hung_thread = False
        self._assignment = assignment
        self._app = app
        self._parent = parent
        self._signals = signals
        self._pool_calls: PoolCalls | None = None
        self._takes_jobs = True
        self._why_replaced: str | None = None
        self._told: set[str] = set()
        self._edits = EditWatch(app, lambda module: self._tell(f"{channel.EDITED} {module}"))

    def run(self) -> bool:
        """Returns `False` if interrupted jobs are still running."""
        given = self._assignment
        key = bytes.fromhex(given.node_key)
        cancellable = [topic for topic, task in self._app._consumed_tasks.items() if task.is_async]
        kind = LeafNode if given.node_keywords.get("leaf") else Node
        node = open_on_admitted_ports(
            given.node_keywords,
            lambda chosen: _open_supervised(
                kind, chosen, self._parent.fileno(), key, given.drain, cancellable, stacks.SIGNAL
            ),
        )
        _start_heartbeat(os.dup(self._parent.fileno()), node)
        with node, self._app.running_on(node):
            if self._app.needs_loop:
                from .pool_calls import PoolCalls  # noqa: PLC0415 - only async tasks need it
                from .programs import follow_programs  # noqa: PLC0415

                follow_programs()
                self._pool_calls = PoolCalls()
            self._consumers = Consumers(self._app, node, self._signals)
            log = logs.configure(given.log_level)
            self._consumers.start(given, log, self._budgets(), self._edits)
            self._tell(f"{channel.READY} {node.id}")
            finished = self._serve(node)
            self._tell(channel.STOPPING)  # The parent now limits the time for the hooks.
            self._consumers.close(finished, self.has_hung_thread)
        self._tell(f"{channel.ALIVE} {_dropped_lines()}")
        # Under a limit, the machine may have no room for this process and its replacement.
        must_exit_first = given.max_memory or given.limits or self.has_hung_thread
        if finished and self._why_replaced and not must_exit_first:
            self._tell(channel.CLOSED)
        return finished

    def _budgets(self) -> list[Budget]:
        given = self._assignment
        budgets: list[Budget] = []
        if given.max_jobs is not None:
            budgets.append(JobBudget(given.max_jobs, self._retire))
        if given.max_memory is not None:
            budgets.append(MemoryBudget(given.max_memory, self._retire))
        return budgets

    def _retire(self, why: str) -> None:
        """Runs on the thread of a job."""
        self._why_replaced = why
        self._stop_consuming()
        self._signals.wake()

    def _stop_consuming(self) -> None:
        self._takes_jobs = False
        self._consumers.stop()

    def _serve(self, node: Node) -> bool:
        """Returns `True` when the last job has finished, or `False` if jobs ignore an interrupt."""
        while not self._consumers.is_overdue(lambda: self._parent.send(channel.SENDING)):
            self._consumers.check()
            self._check_threads()
            self._take_orders()
            show_stores_to_tasks(self._assignment, node)
            if not self._takes_jobs and self._has_finished():
                if self._why_replaced is not None:
                    message = "this process %s, so a new process replaces it"
                    _log.info("worker.process_recycled", message, self._why_replaced)
                return True
            timeout = math.inf if self._takes_jobs else LOOK_EVERY
            self._signals.wait(timeout, [self._parent.fileno()])
        return False

    def _check_threads(self) -> None:
        if self._pool_calls is None or self.has_hung_thread:
            return
        if (job := self._pool_calls.find_hung_job()) is not None:
            self.has_hung_thread = True
            self._stop_consuming()
            self._tell(channel.HUNG)
            _log.warning(
                "worker.thread_hung",
                "job %s at %s has left a call running on a thread; this process takes no more "
                "jobs, and is replaced when its other jobs have finished, or after %gs",
                job.id,
                job.topic,
                self._assignment.drain,
            )

    def _take_orders(self) -> None:
        orders = self._parent.receive()
        if not self._parent.is_open:
            _kill_own_process()
        if self._signals.stops:
            self._tell(channel.STOPPING)
        if orders or self._signals.stops or not self._takes_jobs:
            self._stop_consuming()
        if channel.INTERRUPT in orders:
            self._consumers.interrupt()

    def _has_finished(self) -> bool:
        """Whether no job runs, and the owners have confirmed every outcome."""
        running, waiting, unconfirmed = self._consumers.count_jobs()
        if running == waiting != 0:
            self._tell(channel.WAITING)
        return running == unconfirmed == 0

    def _tell(self, word: str) -> None:
        if word not in self._told:
            self._told.add(word)
            self._parent.send(word)


def main() -> None:
    connection, lifeline, stack_file = map(int, sys.argv[2:])
    die_with_parent(lifeline)
    guard_streams()
    stacks.write_to(stack_file)
    _failure.in_worker = True
    os.set_inheritable(connection, False)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)  # A kill must not swallow a task's output.
    with contextlib.closing(Channel(_socket.socket(fileno=connection))) as parent:
        assignment = Assignment.from_line(parent.wait_for_line())
        try:
            with tracking_programs(lifeline, assignment.marks_file):
                child = _run(assignment, parent)
        except BaseException:
            limit_exit(1)
            raise
    limit_exit(0, waits_for_threads=not child.has_hung_thread)


def _run(assignment: Assignment, parent: Channel) -> Child:
    _start_heartbeat(os.dup(parent.fileno()), None)  # The heartbeats outlast the channel.
    if assignment.file_limit is not None:
        set_file_limit(assignment.file_limit)
    with contextlib.suppress(OSError):  # A deploy may have removed the folder.
        os.chdir(assignment.folder)
    sys.path[:], sys.argv[:] = assignment.path, assignment.argv
    app = load_app(assignment.app)
    _failure.has_imported_app = True
    with Signals() as signals:
        child = Child(assignment, app, parent, signals)
        if not child.run():
            _kill_own_process()
    return child


if __name__ == "__main__":
    main()
