"""Tasks that wait for other jobs, and tasks that fail permanently."""

import asyncio
import ctypes
import json
import logging
import os
import signal
import time

import headrace
from worker_app import hang_with_gil, hold, mark

app = headrace.App("site")
under_way = set()
siblings = []


class ErrorTracker(logging.Handler):
    def emit(self, record):
        entry = {"code": getattr(record, "headrace_code", None), "text": self.format(record)}
        with open("errors", "a") as file:
            file.write(json.dumps(entry) + "\n")


logging.basicConfig(
    level=logging.INFO,
    format="%(levelname)s %(message)s",
    handlers=[logging.StreamHandler(), ErrorTracker(logging.ERROR)],
)


@app.task
def tree(root: int, depth: int) -> int:
    """Returns the largest number of trees that were under way at once."""
    under_way.add(root)
    most = len(under_way)
    if depth > 0:
        parts = tree.using(now=True).enqueue_many([(root, depth - 1)] * 2)
        most = max(most, *(part.result() for part in parts))
    if depth == 2:
        under_way.discard(root)
    return most


@app.task
async def async_tree(root: int, depth: int) -> int:
    under_way.add(root)
    most = len(under_way)
    if depth > 0:
        parts = await async_tree.using(now=True).aenqueue_many([(root, depth - 1)] * 2)
        most = max(most, *await asyncio.gather(*parts))
    if depth == 2:
        under_way.discard(root)
    return most


@app.task
async def block_loop(name: str) -> None:
    hold(name)


@app.task(max_attempts=1)
def part(does: str) -> None:
    if does == "raise":
        raise KeyError("no such part")
    if does == "cancel":
        raise headrace.Cancel("no such part")
    if does == "segfault":
        ctypes.string_at(0)
    if does == "kill":
        os.kill(os.getpid(), signal.SIGKILL)
    if does == "hold_gil":
        hang_with_gil("part")
    hold("part")


@app.task(max_attempts=1)
async def async_part() -> None:
    await asyncio.sleep(3600)


@app.task(max_attempts=1)
def whole(does: str, **options: float) -> str:
    mark("whole")
    try:
        part.using(now=True, **options).enqueue(does).result()
    except headrace.JobFailed as error:
        return str(error)
    return "done"


@app.task(max_attempts=1)
async def async_whole(does: str, **options: float) -> None:
    mark("whole")
    await (await part.using(now=True, **options).aenqueue(does))


@app.task(max_attempts=1)
def follow_up_in(queue: str) -> None:
    part.using(queue=queue).enqueue("hold")


@app.task
def gather_siblings() -> int:
    """Waits only for a part that polls for the effects of other jobs."""
    sibling.using(now=True).enqueue_many([()] * 3)
    return count_siblings.using(now=True).enqueue(3).result()


@app.task
def sibling() -> None:
    siblings.append(headrace.current_job().id)


@app.task
def count_siblings(expected: int) -> int:
    if len(siblings) < expected:
        raise headrace.Retry(after=0.2)
    return len(siblings)


@app.task(max_attempts=3)
def third_time_last() -> None:
    with open("last", "a") as file:
        print(headrace.current_job().is_last_attempt, file=file)
    raise ValueError("no good")


@app.task
def run_until_stopped() -> None:
    while not headrace.current_job().stopping:
        time.sleep(0.005)
    raise headrace.HandBack
