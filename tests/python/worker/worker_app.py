"""The application of the worker tests. Its tasks leave marks as files in the current folder."""

import asyncio
import contextlib
import ctypes
import multiprocessing
import os
import signal
import subprocess
import threading
import time
from pathlib import Path

import headrace

app = headrace.App("site")

if Path("broken").exists():
    raise RuntimeError("the deployment is broken")


def mark(name, pid=None):
    """Appends a process ID to a file. One write cannot be torn."""
    with open(name, "a") as file:
        file.write(f"{pid or os.getpid()}\n")


def is_released(name):
    return Path(f"{name}.release").exists()


@app.around_worker
@contextlib.contextmanager
def life():
    if Path("hook_fails").exists():
        raise RuntimeError("the hook is broken")
    mark("hook.entered")
    yield
    mark("hook.left")


@app.task
def pid(name: str = "runs") -> int:
    mark(name)
    return os.getpid()


@app.task
async def async_pid(name: str = "runs") -> int:
    mark(name)
    return os.getpid()


@app.task
def hold(name: str) -> int:
    """Runs until it is released, and ignores `stopping`."""
    mark(name)
    while not is_released(name):
        time.sleep(0.005)
    return os.getpid()


@app.task
def hold_too(name: str) -> int:
    return hold(name)


@app.task
async def async_hold(name: str) -> int:
    mark(name)
    try:
        while not is_released(name):
            await asyncio.sleep(0.005)
    except asyncio.CancelledError:
        mark(f"{name}.cancelled")
        raise
    return id(asyncio.get_running_loop())


@app.task
async def block_loop(name: str) -> None:
    hold(name)


@app.task
def ignore_stop(name: str) -> None:
    mark(name)
    while not headrace.current_job().stopping:
        time.sleep(0.005)
    hold(f"{name}.told")


@app.task
def obey(name: str) -> None:
    mark(name)
    while not headrace.current_job().stopping:
        time.sleep(0.005)
    raise headrace.HandBack


@app.task
def hang_with_gil(name: str) -> None:
    mark(name)
    while True:
        ctypes.PyDLL(None).pause()


@app.task
def run_program(name: str) -> int:
    """Runs a program until it is released."""
    script = f"echo $$ >> {name}; until [ -e {name}.release ]; do sleep 0.01; done"
    return subprocess.run(["sh", "-c", script], check=False).returncode


@app.task
def terminate_fork() -> int:
    fork = multiprocessing.get_context("fork")
    started = fork.Event()
    process = fork.Process(target=lambda: (started.set(), signal.pause()))
    process.start()
    started.wait()
    process.terminate()
    process.join()
    return process.exitcode


@app.task
def crash() -> None:
    os.kill(os.getpid(), signal.SIGKILL)


@app.task
def is_alive(name: str) -> bool:
    """Whether the first process that has left this mark still exists."""
    return Path("/proc", Path(name).read_text().split()[0]).exists()


@app.task
def wait_for_another() -> int:
    return pid.using(now=True).enqueue().result()


@app.task
def relay_race(laps: int) -> None:
    """Each lap is a follow-up job of the other of two tasks."""
    mark("laps")
    if laps > 1:
        async_relay_race.enqueue(laps - 1)


@app.task
async def async_relay_race(laps: int) -> None:
    mark("laps")
    if laps > 1:
        await relay_race.aenqueue(laps - 1)


@app.task
def count(results: list[int]) -> int:
    return len(results)


@app.task
def fan_out(parts: int):
    return headrace.gather([pid.bind() for _ in range(parts)]).then(count)


leaked = [b"x" * (int(os.environ.get("LEAKED_AT_IMPORT", "0")) << 20)]


@app.task
def leak(mebibytes: int) -> int:
    leaked.append(b"x" * (mebibytes << 20))
    return pid()


@app.task
async def async_leak(mebibytes: int) -> int:
    return leak(mebibytes)


@app.task
def fail() -> None:
    raise ValueError("no good")


@app.task
def thread_names() -> list[str]:
    assert threading.current_thread() is not threading.main_thread()
    return [path.read_text() for path in Path("/proc/self/task").glob("*/comm")]
