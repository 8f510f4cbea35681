"""Finds the programs of a single async job, by giving each `subprocess.Popen` a mark of its own."""

from __future__ import annotations

import functools
import os
import resource
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import Any

from .._headrace import RunningJob, _take_next_mark
from .._job_context import running
from ..aio._attempt import _unfinished, work_checks

_RLIMIT_LOCKS = 10  # The module `resource` lacks this constant.


def follow_programs() -> None:
    start = subprocess.Popen.__init__

    @functools.wraps(start)
    def start_marked(*args: Any, **keywords: Any) -> None:
        current = running.get()
        if current is None or (attempt := _unfinished.get(current[0])) is None:
            return start(*args, **keywords)
        marks = attempt.program_marks = attempt.program_marks or []
        first = _take_next_mark()
        start(*args, **keywords)
        return marks.append(range(first, _take_next_mark()))

    subprocess.Popen.__init__ = start_marked  # type: ignore[method-assign]
    work_checks.append(_has_program)


def _has_program(job: RunningJob) -> bool:
    marks = _unfinished[job].program_marks
    if not marks or not os.access("/proc", os.R_OK):
        return False
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):  # The process has ended, or belongs to another user.
            mark = resource.prlimit(int(pid), _RLIMIT_LOCKS)[0]
            if any(mark in own for own in marks) and not _is_zombie(pid):
                return True
    return False


def _is_zombie(pid: str) -> bool:
    return Path("/proc", pid, "stat").read_bytes().rpartition(b") ")[2].startswith(b"Z")
