"""Sets up logging, unless the application has done so, and logs the start and the end of jobs."""

from __future__ import annotations

import logging
import os
import sys
import threading
import time
from collections.abc import Callable

from .. import _log
from .._threads import unpatched
from .printable import printable

_FORMAT = "%(asctime)s %(levelname)s [%(process)d] %(message)s"
_logger = logging.getLogger("headrace")

JobLogger = Callable[[str, str], None]
"""Takes the code and the text of a message of the level INFO."""


def configure(level: str | None) -> JobLogger | None:
    """Call this after the application's code has had its chance to configure logging.

    Returns the function that logs the start and the end of a job, unless the level hides them.
    """
    # By default, logging.config disables the loggers that exist before the application's import.
    _logger.disabled = False
    if level is not None:
        _logger.setLevel(level)
    log: JobLogger = _log.info
    if not _logger.hasHandlers():
        console = _Console()
        logging.basicConfig(level=level or logging.INFO, format=_FORMAT, handlers=[console])
        log = console.info
    return log if _logger.isEnabledFor(logging.INFO) else None


class _Console(logging.StreamHandler):  # type: ignore[type-arg] # Not generic in Python 3.10.
    """The worker's own handler, which writes to the standard error."""

    lock: threading.RLock  # It is never None.

    def __init__(self) -> None:
        super().__init__()
        # The worker's processes would each report that all the others come and go.
        routine = {"member.met", "member.left", "member.back", "member.lost"}
        self.addFilter(lambda record: getattr(record, "headrace_code", None) not in routine)
        self.addFilter(lambda record: not self._is_printed_elsewhere(record))
        self._prefix = (0, "")  # A time in milliseconds, and the beginning of its lines.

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

    def info(self, code: str, text: str) -> None:
        """Writes a line in `_FORMAT`. Two `LogRecord`s would cost more than a quick job does."""
        if _logger.handlers or logging.root.handlers != [self]:  # A task has set up logging.
            _log.info(code, text)
            return
        if not _logger.isEnabledFor(logging.INFO):
            return
        now = time.time_ns() // 1_000_000
        with self.lock:
            if self._prefix[0] != now:
                date = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(now // 1000))
                self._prefix = (now, f"{date},{now % 1000:03d} INFO [{os.getpid()}] ")
            try:
                self.stream.write(f"{self._prefix[1]}{printable(text)}\n")
                self.stream.flush()
            except Exception:
                return  # A full disk, or a closed or replaced stream, must not fail the job.
