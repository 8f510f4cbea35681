"""Tasks that a test stops and kills. The test names this module in IMPORTS."""

import asyncio
import logging
import os
import time
from pathlib import Path

import headrace
from headrace.django import task_options

from .compat import task

FOLDER = Path(os.environ["SITE_FOLDER"])


def note_due_kill(record):
    """Runs in the worker's parent, which learns of a kill 3 s before the process ends."""
    if getattr(record, "headrace_code", None) == "worker.job_killed":
        (FOLDER / f"{record.args[0]}.due").touch()
    return True


logging.getLogger("headrace").addFilter(note_due_kill)


@task
@task_options(max_attempts=3)
def hold(gate, ending="return"):
    """Ignores a stop until the file `gate` exists, or until the job's kill is due for "due"."""
    file = FOLDER / (f"{headrace.current_job().id}.due" if gate == "due" else gate)
    while not file.exists():
        time.sleep(0.01)
    if ending != "return":
        raise headrace.HandBack if ending == "hand_back" else ValueError("interrupted")


@task
@task_options(max_attempts=3)
async def ahold():
    await asyncio.Event().wait()
