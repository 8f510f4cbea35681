"""The tasks of the rounds, and the helpers that a worker's processes need too."""

import asyncio
import faulthandler
import os
import signal
from pathlib import Path

import headrace

DEADLINE = 90


def start_watchdog(seconds=DEADLINE):
    """Prints the stacks of all threads at a crash or after `seconds`, and ends the process."""
    faulthandler.enable()
    faulthandler.register(signal.SIGALRM, chain=True)
    signal.alarm(seconds)


def exit_code(pid):
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def check_in_fork(check, leave=os._exit):
    if (child := os.fork()) == 0:
        start_watchdog()
        check()
        leave(7)
    assert exit_code(child) == 7


start_watchdog()

# The test's own node runs the jobs of this app.
served = headrace.App("served", timeout=DEADLINE)


@served.task(level="os")
def double(n: int) -> int:
    return 2 * n


# The worker of a round runs the jobs of this app. Rounds that run at once have different names.
app = headrace.App(os.environ["ROUND_APP"], timeout=DEADLINE)


@app.task(level="os")
def pid() -> int:
    return os.getpid()


@app.task(level="os")
async def async_pid() -> int:
    await asyncio.sleep(0)
    return os.getpid()


@app.task(max_attempts=1)
def fork() -> None:
    def enqueue():
        assert double.using(now=True).enqueue(4).result() == 8

    check_in_fork(enqueue)


@app.task
async def wait_forever(mark: Path) -> None:
    """The file `mark` exists from the start of the task until its cancellation."""
    mark.touch()
    try:
        await asyncio.Event().wait()
    finally:
        mark.unlink()
