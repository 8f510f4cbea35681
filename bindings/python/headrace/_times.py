"""Reads times as `date` and PostgreSQL write them, alike on every version of Python.

Python 3.10 reads only what `isoformat()` writes. These functions rewrite the fraction and the
offset to that form. Unlike the native parser, they keep the offset or its absence.
"""

from __future__ import annotations

import re
from datetime import datetime, time

_TIME = re.compile(
    r"(?P<start>(\d{4}-\d\d-\d\d.)?\d\d:\d\d)((?P<seconds>:\d\d)([.,](?P<fraction>\d+))?)?"
    r"( ?(?P<zone>[Zz]|UTC|(?P<hours>[+-]\d\d)(:?(?P<minutes>\d\d(:\d\d)?))?))?"
)


def parse_datetime(text: str) -> datetime:
    """Raises `ValueError`."""
    return datetime.fromisoformat(as_isoformat(text))


def parse_time(text: str) -> time:
    """Raises `ValueError`."""
    return time.fromisoformat(as_isoformat(text))


def as_isoformat(text: str) -> str:
    """Leaves text of any other form to `fromisoformat()`, which may know the form."""
    parts = _TIME.fullmatch(text)
    if parts is None:
        return text.replace("Z", "+00:00")
    micros = (parts["fraction"] or "").ljust(6, "0")[:6]
    offset = f"{parts['hours'] or '+00'}:{parts['minutes'] or '00'}" if parts["zone"] else ""
    return f"{parts['start']}{parts['seconds'] or ':00'}.{micros}{offset}"
