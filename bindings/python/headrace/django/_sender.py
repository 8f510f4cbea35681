"""Sends the signals of one attempt, in order with those of the job's other attempts.

A signal is *late* if the owner may already have ended the attempt, so that another attempt can run.
See docs/internals/worker.md#the-order-of-signals.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from .._headrace import Error, JobFailed, JobInfo, Node, NotFound
from .._worker.outcomes import Run
from . import _calls, _results
from ._framework import signals
from ._job_lock import JobLock
from ._results import Status

_LOOK_UP_WITHIN = 2.0


class Sender:
    """One thread at a time may use a sender. All methods except the constructor may block."""

    def __init__(self, backend: Any, task: Any, node: Node, run: Run) -> None:
        self._backend = backend
        self._task = task
        self._node = node
        self._run = run
        self._lock = JobLock(run.job)
        self._is_reserved = False

    def reserve(self) -> None:
        """Makes later attempts wait for the next signal. Call it before the handler returns."""
        self._lock.acquire()
        self._is_reserved = True

    def release(self) -> None:
        self._is_reserved = False
        self._lock.release()

    def send(self, signal: Any, result: Any, is_late: Callable[[], bool]) -> list[str]:
        """Omits an outdated signal, and corrects a signal that becomes outdated in a receiver.

        Returns the names of the application's receivers that have got the signal.
        """
        self._lock.acquire()
        try:
            if is_late() and self._is_overtaken():
                return []
            # A failing receiver is logged, and does not change the outcome of the job.
            responses = signal.send_robust(type(self._backend), task_result=result)
            if is_late():
                self._correct(result.status)
        finally:
            self.release()
        names = (_name_of(receiver) for receiver, _ in responses)
        return [name for name in names if not name.startswith(f"{signals.__name__}.")]

    def send_failure(self, info: JobInfo, why: str, is_final: bool) -> None:
        """Sends `task_finished` for an attempt that has failed without an exception of its task."""
        result = self._result_of(info)
        if not is_final and info.state not in ("STOPPED", "DROPPED"):  # The job may have moved on.
            _results.update(result, status=Status.READY, finished_at=None, _return_value=None)
        try:
            raise JobFailed(why)  # Django's receiver logs the exception that is being handled.
        except JobFailed:
            self.send(signals.task_finished, result, lambda: not is_final)

    def _is_overtaken(self) -> bool:
        """Whether a later attempt may have sent a signal."""
        try:
            info = self._node.jobs.get(self._run.job, timeout=_LOOK_UP_WITHIN)
        except Error as error:
            return isinstance(error, NotFound)
        is_held_back = self._is_reserved and self._lock.holds_back(info.consumer)
        return self._run.has_successor(info) and not is_held_back

    def _correct(self, sent: Any) -> None:
        """Sends the final status if the job has finished while the receivers of `sent` ran."""
        info = None
        with suppress(Error):
            info = self._node.jobs.get(self._run.job, timeout=_LOOK_UP_WITHIN)
        if info is None or info.finished is None:
            return
        result = self._result_of(info)
        if result.status == sent:
            return
        if result.status == Status.FAILED:
            self.send_failure(info, info.error, is_final=True)
        else:
            self.send(signals.task_finished, result, lambda: False)

    def _result_of(self, info: JobInfo) -> Any:
        alias = self._backend.alias
        result = _calls.new_result(self._task, alias, info.id, info.params or {}, info.added)
        _results.apply_info(result, info)
        return result


def _name_of(receiver: Any) -> str:
    function = getattr(receiver, "func", receiver)  # The receiver may be a partial.
    named = function if hasattr(function, "__qualname__") else type(function)
    return f"{named.__module__}.{named.__qualname__}"
