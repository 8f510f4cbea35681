"""Writes to the logger `headrace`. Each record carries a stable code as `headrace_code`."""

import logging

_logger = logging.getLogger("headrace")


def info(code: str, message: str, *args: object) -> None:
    _logger.info(message, *args, extra={"headrace_code": code}, stacklevel=2)


def warning(code: str, message: str, *args: object, exception: BaseException | None = None) -> None:
    _logger.warning(message, *args, exc_info=exception, extra={"headrace_code": code}, stacklevel=2)
