"""Sets up logging, unless the application has done so, and logs the start and the end of jobs."""

from __future__ import annotations

import io
import logging
import sys
import threading
from collections.abc import Callable

from .. import _log
from .._headrace import RunningJob
from .._threads import unpatched
from .printable import printable

_FORMAT = "%(asctime)s %(levelname)s [%(process)d] %(message)s"  # Also in jobs/job_lines.cc.
_logger = logging.getLogger("headrace")

JobLogger = Callable[[RunningJob, str, float], None]
"""Logs the start or the end of a job at the level INFO.

The arguments are the job, its outcome (empty at the start), and its duration in seconds.
"""


def configure(level: str | None) -> JobLogger | None:
    """Call this after the application's code has had its chance to configure logging.

    Returns the function that logs the start and the end of a job, unless the level hides them.
    """
    # By default, logging.config disables the loggers that exist before the application's import.
    _logger.disabled = False
    if level is not None:
        _logger.setLevel(level)
    log: JobLogger = _log_record
    if not _has_application_handler():
        console = _Console()
        if all(map(_only_exports, logging.root.handlers)):
            console.setFormatter(logging.Formatter(_FORMAT))
            # Beside an exporter, the application may have chosen the level.
            if not logging.root.handlers or logging.root.level == logging.WARNING:
                logging.root.setLevel(level or logging.INFO)
            logging.root.addHandler(console)
        log = console.job_logger()
    return log if _logger.isEnabledFor(logging.INFO) else None


def _has_application_handler() -> bool:
    handlers = _logger.handlers + (logging.root.handlers if _logger.propagate else [])
    return not all(map(_only_exports, handlers))


def _only_exports(handler: logging.Handler) -> bool:
    """`opentelemetry-instrument` adds such a handler, although the application has not asked."""
    return type(handler).__module__.startswith("opentelemetry.")


def _log_record(job: RunningJob, outcome: str, seconds: float) -> None:
    if outcome:
        _log.info("worker.job_ended", job._log_message(outcome, seconds))
    else:
        _log.info("worker.job_started", job._log_message(outcome, seconds))


def _plain_descriptor(stream: object) -> int:
    """Returns the descriptor to which `stream` passes ASCII text unchanged, or else -1."""
    if stream is not sys.__stderr__ or not isinstance(stream, io.TextIOWrapper):
        return -1
    try:
        return stream.fileno() if "a".encode(stream.encoding) == b"a" else -1
    except (OSError, ValueError):  # The stream is closed, or is not a file.
        return -1


class _Console(logging.StreamHandler):  # type: ignore[type-arg] # Not generic in Python 3.10.
    """The worker's own handler, which writes to the standard error."""

    lock: threading.RLock  # It is never None.

    def __init__(self) -> None:
        super().__init__()
        # The worker's processes would each report that all the others come and go.
        routine = {"member.met", "member.left", "member.back", "member.lost"}
        self.addFilter(lambda record: getattr(record, "headrace_code", None) not in routine)
        self.addFilter(lambda record: not self._is_printed_elsewhere(record))

    def _is_printed_elsewhere(self, record: logging.LogRecord) -> bool:
        """Whether a handler of the application, such as Django's `console`, prints the record."""
        streams = (sys.stderr, sys.stdout, sys.__stderr__, sys.__stdout__)
        logger: logging.Logger | None = logging.getLogger(record.name)
        while logger is not None:
            for handler in logger.handlers:
                if (
                    not isinstance(handler, _Console)
                    and isinstance(handler, logging.StreamHandler)
                    and handler.stream in streams
                    and record.levelno >= handler.level
                    and handler.filter(record)
                ):
                    return True
            logger = logger.parent
        return False

    def format(self, record: logging.LogRecord) -> str:
        return printable(super().format(record), keep_ascii=record.name != _logger.name)

    def createLock(self) -> None:
        super().createLock()
        self.lock = unpatched("_thread", "RLock")()  # The jobs run on threads, not on greenlets.

    def job_logger(self) -> JobLogger:
        """Returns a logger that makes no `LogRecord` while only this handler would see the record.

        Two records would cost more than a short job does.
        """
        root, only_self = logging.root, [self]
        stream, formatter, filters = self.stream, self.formatter, self.filters.copy()
        descriptor, lock = _plain_descriptor(stream), self.lock

        def log(job: RunningJob, outcome: str, seconds: float) -> None:
            if (  # A task may change the set-up at any time.
                _logger.handlers
                or _logger.filters
                or not _logger.propagate
                or root.handlers != only_self
                or self.level
                or self.filters != filters
                or self.formatter is not formatter
                or self.stream is not stream
                or not _logger.isEnabledFor(logging.INFO)
            ):
                _log_record(job, outcome, seconds)
                return
            try:
                with lock:
                    try:
                        stream.flush()  # The task may have left a line unfinished.
                        rest = job._write_log_line(descriptor, outcome, seconds)
                    except OSError:  # The line waits in the stream's buffer, after earlier text.
                        rest = job._write_log_line(-1, outcome, seconds)
                    if rest:
                        stream.write(printable(rest))
                        stream.flush()
            except Exception:
                return  # A full disk, or a closed or replaced stream, must not fail the job.

        return log
