"""Writes to the logger `headrace`. Each record carries a stable code as `headrace_code`."""

import contextlib
import logging
import sys
import traceback
import warnings

_logger = logging.getLogger("headrace")


def info(code: str, message: str, *args: object) -> None:
    _write(logging.INFO, code, message, args, None)


def warning(code: str, message: str, *args: object, exception: BaseException | None = None) -> None:
    _write(logging.WARNING, code, message, args, exception)


def error(code: str, message: str, *args: object, exception: BaseException | None = None) -> None:
    _write(logging.ERROR, code, message, args, exception)


def warn_caller(message: str) -> None:
    """Gives a RuntimeWarning at the line that has called this package."""
    level, frame = 1, sys._getframe()
    while frame.f_back is not None and frame.f_globals.get("__name__", "").startswith("headrace."):
        level, frame = level + 1, frame.f_back
    warnings.warn(message, RuntimeWarning, stacklevel=level)


def _write(
    level: int, code: str, message: str, args: tuple[object, ...], exception: BaseException | None
) -> None:
    """An exception in a filter or a handler of the application must not stop a worker or a job."""
    try:
        extra = {"headrace_code": code}
        _logger.log(level, message, *args, exc_info=exception, extra=extra, stacklevel=3)
    except Exception:
        with contextlib.suppress(Exception):
            traceback.print_exc()
