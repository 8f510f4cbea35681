"""A child process, which runs the jobs. Its arguments are the app and three descriptors."""

from __future__ import annotations

import _socket
import contextlib
import fcntl
import io
import math
import os
import signal
import sys
import time
import warnings
from typing import TYPE_CHECKING, NoReturn

from .. import _failure, _log
from .._headrace import Consumer, Node, _open_supervised
from .._tasks.app import App
from . import channel, logs, stacks
from .channel import Assignment, Channel
from .exit_limit import limit_exit
from .handlers import JobBudget, async_handler, thread_handler
from .loading import load_app
from .ports import open_on_admitted_ports
from .signals import Signals

if TYPE_CHECKING:
    from .event_loop import EventLoop
    from .pool_calls import PoolCalls

_RETURN_WITHIN = 3.0  # The time for an interrupted job to return.
_LOOK_EVERY = 0.01  # While the child waits for its last jobs.


class Child:
    """Runs the tasks of `app` until the parent, a signal or `--max-jobs` ends the process."""

    def __init__(self, assignment: Assignment, app: App, parent: Channel, signals: Signals) -> None:
        self.has_hung_thread = False
        self._assignment = assignment
        self._app = app
        self._parent = parent
        self._signals = signals
        self._plain_tasks = {topic: task for topic, task in app.tasks.items() if not task.is_async}
        self._async_tasks = {topic: task for topic, task in app.tasks.items() if task.is_async}
        self._consumers: list[Consumer] = []
        self._loop: EventLoop | None = None
        self._pool_calls: PoolCalls | None = None
        self._takes_jobs = True
        self._budget_is_spent = False
        self._give_up_at = math.inf
        self._told: set[str] = set()

    def run(self) -> bool:
        """Returns `False` if interrupted jobs are still running."""
        given = self._assignment
        key, cancellable = bytes.fromhex(given.node_key), list(self._async_tasks)
        node = open_on_admitted_ports(
            given.node_keywords,
            lambda chosen: _open_supervised(
                chosen, self._parent.fileno(), key, given.drain, cancellable, stacks.SIGNAL
            ),
        )
        with node, self._app.running_on(node):
            if self._app.needs_loop:
                from .event_loop import EventLoop  # noqa: PLC0415 - asyncio is slow to import
                from .pool_calls import PoolCalls  # noqa: PLC0415

                self._pool_calls = PoolCalls()
                self._loop = EventLoop(self._app, node, self._signals)
            self._consume(node, logs.configure(given.log_level))
            self._tell(channel.READY)
            finished = self._serve(node)
            self._tell(channel.STOPPING)  # The parent now limits the time for the hooks.
            if not finished:
                self._abandon_jobs(node)
            if self._loop is not None:
                self._loop.close(
                    hooks_within=math.inf if finished else _RETURN_WITHIN,
                    rest_within=0 if self.has_hung_thread else _RETURN_WITHIN,
                )
        return finished

    def _consume(self, node: Node, log: logs.JobLogger | None) -> None:
        given = self._assignment
        budget = JobBudget(given.max_jobs, self._retire) if given.max_jobs else None
        if self._plain_tasks:
            plain = thread_handler(self._plain_tasks.values(), budget, log)
            self._consumers.append(node.consume(list(self._plain_tasks), plain, given.threads))
        if self._async_tasks and self._loop is not None:
            handler = async_handler(self._async_tasks.values(), budget, log)
            topics = list(self._async_tasks)
            self._consumers.append(self._loop.consume(topics, handler, given.async_jobs))

    def _retire(self) -> None:
        """Runs on the thread of a job."""
        self._budget_is_spent = True
        self._stop_consuming()
        self._signals.wake()

    def _stop_consuming(self) -> None:
        self._takes_jobs = False
        for consumer in self._consumers:
            consumer.stop()

    def _serve(self, node: Node) -> bool:
        """Returns `True` when the last job has finished, or `False` if jobs ignore an interrupt."""
        while time.monotonic() < self._give_up_at:
            if self._loop is not None:
                self._loop.check()
            self._check_threads()
            self._take_orders()
            if not self._takes_jobs and self._has_finished(node):
                if self._budget_is_spent:
                    _log.info(
                        "worker.process_recycled",
                        "this process has run %d jobs, so a new process replaces it",
                        self._assignment.max_jobs,
                    )
                return True
            timeout = math.inf if self._takes_jobs else _LOOK_EVERY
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
            _kill_process_group()
        if self._signals.stops:
            self._tell(channel.STOPPING)
        if orders or self._signals.stops or not self._takes_jobs:
            self._stop_consuming()
        if channel.INTERRUPT in orders:
            self._give_up_at = time.monotonic() + _RETURN_WITHIN
            for consumer in self._consumers:
                consumer._interrupt()
            if self._loop is not None:
                self._loop.interrupt()

    def _has_finished(self, node: Node) -> bool:
        """Whether no job runs, and the owners have confirmed every outcome."""
        metrics = node.metrics(timeout=3600)
        running, waiting, unconfirmed = (
            metrics[f"headrace_consumer_{name}"].value
            for name in ("jobs_running", "jobs_waiting", "completions_pending")
        )
        if running == waiting != 0:
            self._tell(channel.WAITING)
        return running == unconfirmed == 0

    def _abandon_jobs(self, node: Node) -> None:
        _log.warning(
            "worker.jobs_abandoned",
            "jobs are still unfinished %gs after the interruption; they are requeued, and this "
            "process ends",
            _RETURN_WITHIN,
        )
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", RuntimeWarning)  # It would repeat the message above.
            node.close(drain=0)

    def _tell(self, word: str) -> None:
        if word not in self._told:
            self._told.add(word)
            self._parent.send(word)


def _kill_process_group() -> NoReturn:
    os.killpg(os.getpid(), signal.SIGKILL)
    raise AssertionError("SIGKILL cannot be survived")


def _die_with_parent(lifeline: int) -> None:
    """Has the kernel kill this process group when the parent's end of the pipe closes.

    Unlike a thread that waits for the pipe, this needs no GIL.
    """
    os.set_inheritable(lifeline, False)
    fcntl.fcntl(lifeline, fcntl.F_SETOWN, -os.getpid())
    fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGKILL)
    fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC | os.O_NONBLOCK)
    with contextlib.suppress(BlockingIOError):
        os.read(lifeline, 1)  # This returns only if the parent has died already.
        _kill_process_group()


def main() -> None:
    connection, lifeline, stack_file = map(int, sys.argv[2:])
    if os.getsid(0) != os.getpid():
        os.setsid()
    _die_with_parent(lifeline)
    stacks.write_to(stack_file)
    _failure.in_worker = True
    os.set_inheritable(connection, False)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)  # A kill must not swallow a task's output.
    with contextlib.closing(Channel(_socket.socket(fileno=connection))) as parent:
        assignment = Assignment.from_line(parent.wait_for_line())
        try:
            child = _run(assignment, parent)
        except BaseException:
            limit_exit(1)
            raise
    limit_exit(0, waits_for_threads=not child.has_hung_thread)


def _run(assignment: Assignment, parent: Channel) -> Child:
    with contextlib.suppress(OSError):  # A deploy may have removed the folder.
        os.chdir(assignment.folder)
    sys.path[:], sys.argv[:] = assignment.path, assignment.argv
    app = load_app(assignment.app)
    with Signals() as signals:
        child = Child(assignment, app, parent, signals)
        if not child.run():
            _kill_process_group()
    return child


if __name__ == "__main__":
    main()
