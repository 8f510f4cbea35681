# mypy: disable-error-code="import-untyped, import-not-found, untyped-decorator"
"""Tasks with two attempts, and a slow receiver. The test names this module in IMPORTS."""

import asyncio
import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import headrace
from django.dispatch import receiver
from headrace.django import task_options

from .compat import signals, task

FOLDER = Path(os.environ["SITE_FOLDER"])


def wait(holds: Callable[[], object], seconds: float = 60) -> bool:
    deadline = time.monotonic() + seconds
    while not holds() and time.monotonic() < deadline:
        time.sleep(0.01)
    return bool(holds())


def stored(result: Any) -> list[str]:
    """Returns the statuses that the receiver has stored for a job."""
    file = FOLDER / f"{result.id}.statuses"
    return file.read_text().split() if file.exists() else []


def is_slow(result: Any) -> bool:
    """Whether the receiver has begun to delay a signal of the job."""
    return (FOLDER / f"{result.id}.slow").exists()


@receiver([signals.task_started, signals.task_finished])
def store(task_result: Any, **kwargs: Any) -> None:
    """Stores each status, after the delay that the keyword arguments of the job ask for."""
    status, given = task_result.status, task_result.kwargs
    if status == "READY" and "delay" in given:
        (FOLDER / f"{task_result.id}.slow").touch()
        wait(lambda: {"FAILED", "SUCCESSFUL"} & set(stored(task_result)), given["delay"])
    if status == "READY" and "gate" in given:
        (FOLDER / f"{task_result.id}.slow").touch()
        wait((FOLDER / given["gate"]).exists)
    if status == "RUNNING" and "until_stopped" in given:
        (FOLDER / f"{task_result.id}.slow").touch()
        wait(lambda: headrace.current_job().stopping)
        wait(lambda: stored(task_result), given["until_stopped"])
    if status == given.get("outlast") and not is_slow(task_result):
        (FOLDER / f"{task_result.id}.slow").touch()
        wait(lambda: headrace.current_job().stopping)
    if status == given.get("hang"):
        time.sleep(60)
    with (FOLDER / f"{task_result.id}.statuses").open("a") as file:
        print(status, file=file)


@task_options(max_attempts=2, backoff=0)
@task
def follow_up(queue: str, **for_receiver: object) -> None:
    headrace.current_job().add("unconsumed", queue=queue)


@task_options(max_attempts=2, backoff=0)
@task
async def afollow_up(queue: str, **for_receiver: object) -> None:
    headrace.current_job().add("unconsumed", queue=queue)


@task_options(max_attempts=2, backoff=0)
@task
def end_at_once(fails: bool, **for_receiver: object) -> None:
    assert not fails


@task_options(max_attempts=2, backoff=0)
@task
async def aend_at_once(fails: bool, **for_receiver: object) -> None:
    assert not fails


@task_options(max_attempts=1, time_limit=2)
@task
async def return_in_time(**for_receiver: object) -> None:
    pass


@task_options(max_attempts=1, time_limit=2)
@task
def return_at_once(**for_receiver: object) -> None:
    pass


@task
async def wait_forever(**for_receiver: object) -> None:
    await asyncio.Event().wait()


@task_options(max_attempts=2, backoff="1h", max_backoff="1h", time_limit=3)
@task
def hang_once(**for_receiver: object) -> None:
    wait(lambda: headrace.current_job().attempt > 1)


@task_options(max_attempts=2, backoff=0, time_limit=1)
@task
async def clean_up_slowly(until: str) -> None:
    """The first attempt delays its cancellation until the file `until` exists."""
    if headrace.current_job().attempt == 1:
        try:
            await asyncio.Event().wait()
        finally:
            while not (FOLDER / until).exists():
                await asyncio.sleep(0.01)
