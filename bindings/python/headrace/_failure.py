"""Describes and logs the exception that ended an attempt at a job."""

from __future__ import annotations

import os
import sysconfig
import traceback
from collections.abc import Callable, Mapping
from contextvars import ContextVar

from . import _log
from ._headrace import Closed
from ._outcome import Cancel, CannotRun, GiveUp, HandBack, Retry, deciding, members

_LIBRARIES = (sysconfig.get_path("stdlib") + os.sep, "<frozen ")
_PACKAGES = (f"{os.sep}site-packages{os.sep}", f"{os.sep}dist-packages{os.sep}")
_ERROR_BYTES = 2000  # A node cuts a job's error at limits::kErrorBytes.
_misplaced_outcomes: set[type[BaseException]] = set()

in_worker = False
"""Whether this process runs tasks for `headrace worker`, which logs every permanent failure.

Elsewhere, the failures that a handler or its time limit has asked for print nothing by default.
"""
has_imported_app = False
"""Whether this process is a worker's child, and runs code that its parent has not run."""
reporters: list[Callable[[str, str, str, BaseException | None, Mapping[str, str]], None]] = []
"""Each function receives the arguments of `log_final()`, whatever the level of the log is."""
is_excluded: ContextVar[Callable[[BaseException], bool]] = ContextVar(
    "headrace_is_excluded", default=lambda _: False
)
"""Tells whether the running task's `retry_on` excludes an exception."""


class NotRetried(GiveUp):
    """Carries an exception that `retry_on` excludes. Reports show only that exception."""

    def __init__(self, exception: BaseException) -> None:
        told = traceback.TracebackException.from_exception(exception)
        super().__init__(_located_line(exception, told))
        self.exception = exception


def original(exception: BaseException) -> BaseException:
    """Returns the exception that the handler's own code has raised."""
    return exception.exception if isinstance(exception, NotRetried) else exception


def describe(exception: BaseException, most: int) -> tuple[str, str]:
    """A line, with the innermost frame of the program's own, and the traceback.

    That has at most `most` bytes: frames of libraries are the first to go.
    """
    exception = original(exception)
    told = traceback.TracebackException.from_exception(exception)
    line = _located_line(exception, told)
    text = "".join(told.format())
    if _size(text) > most:
        _leave_out_libraries(told)
        text = "(without the frames of libraries)\n" + "".join(told.format())
    return line, _cut(text, most)


def with_cause(text: str, raised: BaseException) -> str:
    """Adds the exception's cause to a job's error, and shortens a long text to make room for it."""
    suffix = _cut(_cause_suffix(raised), _ERROR_BYTES // 2)
    return _cut(text, _ERROR_BYTES - _size(suffix)) + suffix if suffix else text


def _cause_suffix(raised: BaseException) -> str:
    try:
        exception = deciding(raised)
    except Exception:  # The job's error reports an invalid `after` itself.
        return ""
    cause = exception.__cause__
    if isinstance(exception, Retry) and not exception.__suppress_context__:
        cause = exception.__context__
    if cause is None and not exception.__suppress_context__:
        cause = raised.__cause__  # The cause of the group.
    if cause is None or isinstance(exception, NotRetried):
        return ""
    own, line = (
        _line(one, traceback.TracebackException.from_exception(one)) for one in (exception, cause)
    )
    # A library that translates an exception usually repeats the message.
    known = line if isinstance(exception, Retry) else line.split(": ", 1)[-1]
    return "" if known in own else _clean(f"; caused by {line}")


def log(
    exception: BaseException,
    job: str,
    topic: str,
    attempt: int,
    is_last_attempt: bool,
    stop_reason: str | None,
) -> None:
    """What the handler asked for itself is no news; all else is a warning.

    If the exception ends the job, an error follows, and only that record has the traceback.
    """
    if isinstance(exception, NotRetried):
        exception, is_last_attempt = exception.exception, True
    cause = deciding(exception)
    is_interrupted = is_interrupted_wait(cause, stop_reason)
    is_requeued = is_interrupted or isinstance(cause, HandBack)
    # After these stops, the node or the job's owner decides the outcome.
    counts = stop_reason not in ("stopped", "lost", "time_limit")
    is_final = counts and not is_requeued and ends_job(cause, is_last_attempt)
    line = _clean(_line(cause, traceback.TracebackException.from_exception(cause)))
    if has_imported_app and _is_end_of_debugger(cause):
        line += "; this process has no terminal, so start the worker with --foreground to debug"
    what = "was handed back" if is_requeued else "failed"
    message = (f"job %s at %s {what}, attempt %d: %s", job, topic, attempt, line)
    deliberate = (Cancel, GiveUp, HandBack, Retry)
    is_deliberate = all(isinstance(each, deliberate) for each in members(exception))
    if is_interrupted or is_deliberate:
        _log.info("job.handler_declined", *message)
    else:
        _log.warning("job.handler_failed", *message, exception=None if is_final else exception)
    if is_final and (in_worker or not is_deliberate):
        log_final(job, topic, with_cause(line, exception), exception)


def warn_of_job_outcome(error: BaseException) -> None:
    """Warns once for each class if the callback of a durable event raises the outcome of a job."""
    kind = type(error)
    if isinstance(error, (Cancel, GiveUp, HandBack, Retry)) and kind not in _misplaced_outcomes:
        _misplaced_outcomes.add(kind)
        _log.warning(
            "durable.outcome_ignored",
            "the callback of a durable event has raised %s, which applies only to jobs, so the "
            "attempt fails as with any exception; return to skip an event, or set max_attempts and "
            "backoff in headrace.Durable",
            kind.__name__,
        )


def log_final(
    job: str,
    topic: str,
    why: str,
    exception: BaseException | None = None,
    headers: Mapping[str, str] | None = None,
) -> None:
    """Logs that a job has become GIVEN_UP or ERROR."""
    for report in reporters:
        try:
            report(job, topic, why, exception, headers or {})
        except Exception:  # The log must still tell of the job.
            traceback.print_exc()
    message = "job %s at %s has failed permanently: %s"
    _log.error("job.failed_permanently", message, job, topic, why, exception=exception)


def ends_job(cause: BaseException, is_last_attempt: bool) -> bool:
    """Whether an attempt that fails with `cause` is certainly the job's last."""
    if isinstance(cause, CannotRun):  # Another worker may run the job.
        return False
    return is_last_attempt or isinstance(cause, (Cancel, GiveUp)) or is_excluded.get()(cause)


def is_interrupted_wait(cause: BaseException, stop_reason: str | None) -> bool:
    """Whether a shutdown has ended a wait for another job, so that the node requeues the job."""
    if stop_reason not in ("closing", "lost") or isinstance(cause, (Cancel, GiveUp)):
        return False
    seen: list[BaseException] = []
    link: BaseException | None = cause
    while link is not None and not any(link is other for other in seen):
        if isinstance(link, Closed):
            return True
        seen.append(link)
        link = link.__cause__ or link.__context__
    return False


def _located_line(exception: BaseException, told: traceback.TracebackException) -> str:
    line = with_cause(_line(exception, told), exception)
    if frames := _own(told.stack) or told.stack:
        last = frames[-1]
        line += f" ({last.filename}:{last.lineno}, in {last.name})"
    return _clean(line)


def _line(exception: BaseException, told: traceback.TracebackException) -> str:
    """Its type and text, without notes: they may be as long as the traceback of another job."""
    text = "".join(told.format_exception_only()).strip()
    notes = getattr(exception, "__notes__", None)
    if not isinstance(notes, list) or not notes:
        return text
    return text.removesuffix("\n".join(str(note) for note in notes).strip()).strip()


def _own(stack: list[traceback.FrameSummary]) -> list[traceback.FrameSummary]:
    return [
        frame
        for frame in stack
        if not frame.filename.startswith(_LIBRARIES)
        and not any(packages in frame.filename for packages in _PACKAGES)
    ]


def _leave_out_libraries(told: traceback.TracebackException | None) -> None:
    while told is not None:
        kept = _own(told.stack) or told.stack[-1:]
        told.stack = traceback.StackSummary.from_list(kept)
        if told.__cause__ is not None:
            _leave_out_libraries(told.__context__)
        told = told.__cause__ or told.__context__


def _is_end_of_debugger(cause: BaseException) -> bool:
    """From Python 3.14 on, pdb calls sys.exit() instead of raising BdbQuit."""
    if not isinstance(cause, SystemExit):
        return type(cause).__name__ == "BdbQuit"
    frames = traceback.walk_tb(cause.__traceback__)
    return any(frame.f_globals.get("__name__") == "pdb" for frame, _ in frames)


def _clean(text: str) -> str:
    """A file name may hold what no UTF-8 can say."""
    return text.encode(errors="replace").decode()


def _size(text: str) -> int:
    return len(text.encode(errors="replace"))


def _cut(text: str, most: int) -> str:
    """Without its middle, if it is too long: the ends say where it began and what it was."""
    whole = text.encode(errors="replace")
    if len(whole) <= most:
        return whole.decode()
    gap = b"\n  ...\n"
    half = (most - len(gap)) // 2
    return (whole[:half] + gap + whole[-half:]).decode(errors="ignore")
