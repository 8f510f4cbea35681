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
from .._headrace import _kill_child, _memory_file
from . import channel
from .channel import Assignment, Channel
from .launcher import Launcher
from .outcomes import Outcomes, Run
from .stacks import StackFile, is_in_signal

# After the interruption: the time for jobs to return, for hooks to run and for the node to close.
_EXIT_WITHIN = 15.0
_DRAIN_OF_KILL = 3.0  # kDrainOfKill in core/job/consumer/intake_supervision.cc
_HEARTBEAT_WITHIN = 30.0
_LONGEST_STEP = 2.0  # A parent that runs looks at each child at least twice a second.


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

    def __init__(
        self, launcher: Launcher, assignment: Assignment, identity: Identity, outcomes: Outcomes
    ) -> None:
        self.identity = identity
        self.index = assignment.index
        self.is_ready = False
        self.node_id = ""  # It is known once the child is ready.
        self.is_waiting = False  # The child cannot finish its jobs until another child starts.
        self.requests: set[str] = set()  # The notices that the supervisor has yet to answer.
        self.stack_at_exit = ""
        self.was_stopped = False
        self.end_is_expected = False
        self.has_closed = False  # Only the exit of the interpreter remains.
        self.dropped_lines = 0
        self._age, self._aged_at = 0.0, time.monotonic()
        self._heard_at = 0.0
        self._was_killed = False
        self._deadline = math.inf  # When `advance()` takes the next step of the shutdown.
        self._drain = assignment.drain
        self.was_interrupted = False
        self.edited_module: str | None = None
        self._has_hung_thread = False
        self._is_killed_after_drain = False
        self._exit_code: int | None = None
        self._outcomes = outcomes
        self._isolated_runs: set[Run] = set()

        self._stacks = StackFile()
        self._marks = _memory_file()
        ours, theirs = _socket.socketpair()
        lifeline, self._lifeline = os.pipe()
        self.channel = Channel(ours)
        descriptors = theirs.fileno(), lifeline, self._stacks.descriptor, self._marks
        try:
            self.pid = launcher.spawn(assignment.app, assignment.environment, descriptors)
        except OSError:
            self._close()
            raise
        finally:
            theirs.close()
            os.close(lifeline)
        keywords = assignment.node_keywords | {"name": identity.name}
        own = dataclasses.replace(
            assignment, node_keywords=keywords, node_key=identity.key, marks_file=self._marks
        )
        self.channel.send(own.to_line())

    @property
    def time_to_deadline(self) -> float:
        return self._deadline - self._now()

    def retire(self) -> None:
        """Lets the running jobs finish without a deadline, while another child takes new jobs."""
        self.is_waiting = True
        self.channel.send(channel.RETIRE)

    def stop(self) -> None:
        """Lets the running jobs finish, and interrupts them after the drain time."""
        self._is_killed_after_drain = False
        if self.was_stopped:
            return
        self.was_stopped = True
        self._deadline = self._now() + self._drain
        self.channel.send(channel.STOP)
        if not self.is_ready:
            self.end_is_expected = True
            self._send_signal(signal.SIGTERM)  # The child reads no message during its import.

    def interrupt(self) -> None:
        """Tells the running jobs to stop, and kills the child if it does not exit soon."""
        self.stop()
        if self.was_interrupted:
            return
        self.was_interrupted = self.end_is_expected = True
        self._deadline = self._now() + _EXIT_WITHIN
        self.channel.send(channel.INTERRUPT)

    def kill(self) -> None:
        """Kills the child and the processes that its tasks have started."""
        self.end_is_expected = self._was_killed = True
        self.is_ready = False
        self._deadline = self._now() + _EXIT_WITHIN
        _kill_child(self.pid, self._marks)
        self._send_signal(signal.SIGKILL)  # A new child may not have a group of its own yet.

    def advance(self) -> int | None:
        """Handles messages and deadlines. Returns the exit code once the child has ended."""
        code = self._collect(os.WNOHANG)
        for line in self.channel.receive():
            self._handle(*line.split(" "))
        if code is not None:
            if code != 0 or self._has_hung_thread:
                _kill_child(self.pid, self._marks)
            self._follow_crash()
            self._close()
        elif self.time_to_deadline <= 0:
            self._escalate()
        elif self._now() - self._heard_at >= _HEARTBEAT_WITHIN and not self._was_killed:
            self.kill()
            message = "process %d has sent no heartbeat for %gs, so it is killed"
            _log.warning("worker.process_hung", message, self.pid, _HEARTBEAT_WITHIN)
        return code

    def join(self) -> None:
        self._collect(0)
        self._close()

    def _now(self) -> float:
        """Counts only the time in which the parent runs, because a pause may include the child."""
        before, self._aged_at = self._aged_at, time.monotonic()
        self._age += min(self._aged_at - before, _LONGEST_STEP)
        return self._age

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
            (self.node_id,) = details
        elif word == channel.ALIVE:
            self._heard_at = self._now()
            self.dropped_lines = max(self.dropped_lines, int(details[0]))
        elif word == channel.SENDING:
            self._deadline = self._now() + _EXIT_WITHIN
        elif word == channel.CLOSED:
            self.has_closed = True
        elif word == channel.STOPPING:
            self.stop()
        elif word == channel.HUNG:
            self._has_hung_thread = True
            was_stopped = self.was_stopped
            self.stop()
            # An interrupted job would run again uncounted, and may cause the next hung thread.
            self._is_killed_after_drain = not was_stopped
        elif word == channel.EDITED:
            self.edited_module = " ".join(details)
        elif word == channel.WAITING:
            self.is_waiting = True
        else:
            job, topic, deliveries, node = details
            self._handle_notice(word, Run(job, topic, int(deliveries), node))

    def _handle_notice(self, word: str, run: Run) -> None:
        if word == channel.TIME_LIMIT:
            self._follow_late_run(run)
        elif word == channel.KILLED:
            self._follow_stopped_run(run)
        elif word == channel.FAILED:
            self._outcomes.follow(run)
        elif word == channel.ALONE:
            self._isolated_runs.add(run)
        elif word == channel.ALONE_ENDED:
            self._isolated_runs.discard(run)
        else:
            self.requests.add(word)

    def _follow_late_run(self, run: Run) -> None:
        stack = self._expect_kill(run)
        message = "job %s at %s has exceeded its time limit; %s"
        plan = self._kill_plan(self._drain)
        if is_in_signal(stack):
            plan += (
                "; a receiver of task_started or task_finished is running, and its time counts "
                "towards the limit even if the task has succeeded"
            )
        _log.warning("worker.time_limit", message, run.job, run.topic, plan + stack)
        self._outcomes.follow(run, "it ran longer than its time limit", stack)

    def _follow_stopped_run(self, run: Run) -> None:
        stack = self._expect_kill(run)
        message = "job %s at %s was stopped, and still runs at the time of its kill; %s"
        plan = self._kill_plan(min(self._drain, _DRAIN_OF_KILL))
        _log.warning("worker.job_killed", message, run.job, run.topic, plan + stack)
        self._outcomes.follow_kill(run, stack)

    def _expect_kill(self, run: Run) -> str:
        """Notes that the child will be killed because of `run`. Returns the run's stack."""
        self.end_is_expected = True
        self._isolated_runs.discard(run)
        return self._stacks.of_jobs(self._outcomes.function_name(run))

    def _kill_plan(self, drain: float) -> str:
        return (
            f"process {self.pid} takes no more jobs, and is killed when its other jobs have "
            f"finished, or after {drain:g}s"
        )

    def _follow_crash(self) -> None:
        self.stack_at_exit = self._stacks.of_crash()
        for run in self._isolated_runs:
            self._outcomes.follow(run, "its process has ended", self.stack_at_exit)

    def _escalate(self) -> None:
        if self._was_killed:  # The child is stuck in the kernel, so it keeps its identity.
            self.is_waiting, self._deadline = True, math.inf
            return
        if self._is_killed_after_drain:
            self.kill()
            return
        if not self.was_interrupted:
            self.interrupt()
            return
        _log.warning(
            "worker.process_killed",
            "process %d has not exited %gs after its jobs were interrupted, so it is killed",
            self.pid,
            _EXIT_WITHIN,
        )
        self.kill()

    def _send_signal(self, number: int) -> None:
        if self._exit_code is None:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.kill(self.pid, number)

    def _close(self) -> None:
        self.channel.close()
        self._stacks.close()
        os.close(self._marks)
        os.close(self._lifeline)
