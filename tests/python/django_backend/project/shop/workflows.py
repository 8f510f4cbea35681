"""Tasks for workflows. A test names this module in the backend's option IMPORTS."""

import os
import signal
import time
import uuid

import headrace
from django.db import connection
from headrace.django import task_options

from .compat import task

PARTS = 8
HANGS, CRASHES = (1, 3), (2, 5)  # A workflow and one of its parts.


@task
def square(n):
    if n == 13:
        raise ValueError("unlucky")
    return n * n


@task(takes_context=True, priority=100)
def total(context, values, extra=0):
    return sum(value for value in values if not isinstance(value, headrace.JobFailed)) + extra


@task
async def negate(value):
    return -value


@task
def split(count):
    return headrace.gather(square.bind(n) for n in range(count)).then(total)


def note_run(kind, workflow, part=-1):
    """Records that a task has started, and returns a name for this run."""
    run = uuid.uuid4().hex
    with connection.cursor() as cursor:
        values = [kind, workflow, part, run, time.time()]
        cursor.execute("INSERT INTO runs VALUES (%s, %s, %s, %s, %s)", values)
    return run


@task_options(max_attempts=3, time_limit=4)
@task
def measure(workflow, part):
    run = note_run("measure", workflow, part)
    if (workflow, part) == HANGS and headrace.current_job().attempt == 1:
        time.sleep(600)
    if (workflow, part) == CRASHES and os.environ["RELEASE"] == "1":
        os.kill(os.getpid(), signal.SIGKILL)
    time.sleep(0.1)
    return [workflow, part, run]


@task
def merge(measurements, workflow):
    note_run("merge", workflow)
    return measurements


@task
def publish(measurements, workflow):
    note_run("publish", workflow)
    return measurements


@task
def alert(failure, workflow):
    note_run("alert", workflow)
    return failure.id


def measurements(workflow):
    parts = headrace.gather(measure.bind(workflow, part) for part in range(PARTS))
    return parts.then(merge, workflow).then(publish, workflow)


@task
def plan(workflow):
    return measurements(workflow)
