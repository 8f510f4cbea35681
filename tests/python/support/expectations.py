"""Checks of the errors and the log records of a node in this process."""

from __future__ import annotations

import re
from collections.abc import Callable

import headrace
import pytest
from waiting import first_that


def times_out(call: Callable[[], object], pattern: str) -> None:
    """Repeats a call with a short timeout until its Timeout error matches the pattern.

    On a loaded machine the call can time out at an earlier step, with another message.
    """

    def message() -> str:
        with pytest.raises(headrace.Timeout) as raised:
            call()
        return str(raised.value)

    first_that(lambda text: re.search(pattern, text), message, 30)


def records(caplog: pytest.LogCaptureFixture, level: int) -> list[str]:
    return [
        one.getMessage()
        for one in caplog.records
        if one.name == "headrace" and one.levelno == level
    ]


def coded(caplog: pytest.LogCaptureFixture, code: str) -> list[str]:
    """Returns the messages that were logged with this code."""
    return [one.getMessage() for one in caplog.records if getattr(one, "headrace_code", "") == code]
