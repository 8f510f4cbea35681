"""Tasks that a test stops and kills. The test names this module in IMPORTS."""

import asyncio
import os
import time

import headrace
from headrace.django import task_options

from .compat import task


@task
@task_options(max_attempts=3)
def hold(gate, ending="return"):
    """Ignores a stop until the file `gate` exists."""
    while not os.path.exists(os.path.join(os.environ["SITE_FOLDER"], gate)):
        time.sleep(0.01)
    if ending != "return":
        raise headrace.HandBack if ending == "hand_back" else ValueError("interrupted")


@task
@task_options(max_attempts=3)
async def ahold():
    await asyncio.Event().wait()
