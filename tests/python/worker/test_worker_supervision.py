"""Heartbeats, a log that nobody reads, and processes that exit slowly."""

# ruff: noqa: F811 - the fixture `site` is an argument

import contextlib
import ctypes
import json
import os
import re
import select
import signal
import socket
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import headrace
import pytest
from processes import children_of, is_running, run_command
from sandbox import Machine, lan, machine  # noqa: F401 - fixtures
from waiting import wait_for
from worker_site import COMMAND, DEADLINE, Site, site  # noqa: F401 - fixture

pytestmark = pytest.mark.ci

# The short limit begins when a process is ready, because a start can be slow on a busy machine.
IMPATIENT = """
from headrace._worker import process
advance = process.Process.advance
def advance_impatiently(self):
    process._HEARTBEAT_WITHIN = 5 if self.is_ready else 600
    return advance(self)
process.Process.advance = advance_impatiently
"""
NOISY = """
@app.task(name="shout")
def shout(lines: int) -> int:
    for _ in range(lines):
        print("o" * 999)
        print("e" * 999, file=sys.stderr)
    return os.getpid()
"""
SLOW_EXIT = """
from headrace._worker import exit_limit, process, supervisor
exit_limit._EXIT_WITHIN = process._EXIT_WITHIN = 600
supervisor._MORE_EXITING = 0
atexit.register(hold, "exit")
"""


def launch(site: Site, node: headrace.Node, code: str, *arguments: str, **options: Any) -> Any:
    imports = "import atexit, os, sys\nfrom worker_app import app, hold\n"
    (site.folder / "shop.py").write_text(imports + code)
    return site.launch("--node", node.endpoint, *arguments, app="shop", **options)


def test_a_frozen_process_is_replaced_and_a_process_that_holds_the_gil_is_not(
    site: Site, node: headrace.Node
) -> None:
    worker = launch(site, node, IMPATIENT, "--processes=2")
    worker.wait_for_log("the worker is ready")
    node.jobs.add("site.hang_with_gil", {"name": "busy"})
    busy = site.started("busy")
    job = node.jobs.add("site.hold", {"name": "held"})
    frozen = site.started("held")
    os.kill(frozen, signal.SIGSTOP)
    replacement = site.started("held", 2)
    site.release("held")
    assert (job.result(DEADLINE), job.info().attempt) == (replacement, 0)
    assert re.findall(r"process (\d+) has sent no heartbeat", worker.log()) == [str(frozen)]
    assert is_running(busy) and not is_running(frozen)


@pytest.mark.parametrize(
    ("code", "pause"),
    [
        pytest.param(IMPATIENT + "process._LONGEST_STEP = 0.6", 5.5, id="short limit"),
        pytest.param("", 35, id="real limit", marks=pytest.mark.long),
    ],
)
def test_a_pause_of_the_whole_worker_costs_no_process(
    site: Site, node: headrace.Node, code: str, pause: float
) -> None:
    worker = launch(site, node, code)
    worker.wait_for_log("the worker is ready")
    child = site.started("hook.entered")
    os.kill(child, signal.SIGSTOP)
    worker.pause()
    time.sleep(pause)  # The length of the fault.
    worker.resume()
    time.sleep(0.6)  # The parent wakes first, and finds no heartbeat.
    os.kill(child, signal.SIGCONT)
    assert node.jobs.add("site.pid").result(DEADLINE) == child


@pytest.fixture(params=["pipe", "socket", "terminal"])
def log(request: pytest.FixtureRequest) -> Iterator[tuple[int, int]]:
    """The reading end and the writing end."""
    if request.param == "socket":
        reader, writer = (end.detach() for end in socket.socketpair())
    else:
        reader, writer = os.pipe() if request.param == "pipe" else os.openpty()
    yield reader, writer
    os.close(reader)
    os.close(writer)


def test_a_worker_with_a_blocked_log_runs_jobs_replaces_processes_and_exits(
    site: Site, node: headrace.Node, log: tuple[int, int]
) -> None:
    code = NOISY + "import logging; logging.basicConfig(level='INFO'); atexit.register(print)"
    worker = launch(site, node, code, stdout=log[1], stderr=log[1], env={"PYTHONUNBUFFERED": "1"})
    first = node.jobs.add("shout", {"lines": 600}).result(DEADLINE)
    os.kill(first, signal.SIGKILL)
    assert node.jobs.add("site.pid").result(DEADLINE) != first
    assert worker.stop() == 0
    assert len(site.marks("hook.left")) == 1
    assert os.get_blocking(log[1])


@pytest.mark.parametrize("log", ["pipe"], indirect=True)
def test_each_line_is_either_whole_or_counted(
    site: Site, node: headrace.Node, log: tuple[int, int]
) -> None:
    reader, writer = log
    worker = launch(site, node, NOISY, stderr=writer, env={"PYTHONUNBUFFERED": ""})
    worker.line()
    node.jobs.add("shout", {"lines": 1200}).result(DEADLINE)
    text = ""

    def has_logged(words: str) -> bool:
        nonlocal text
        while select.select([reader], [], [], 0)[0]:
            text += os.read(reader, 65536).decode()
        return words in text

    wait_for(lambda: has_logged("lines dropped"), DEADLINE)
    later = node.jobs.add("site.pid")
    wait_for(lambda: has_logged(f"job {later.id} at site.pid returned"), DEADLINE)
    assert worker.stop() == 0 and has_logged("the worker has stopped")
    dropped = sum(map(int, re.findall(r"was not being read: (\d+)", text)))
    written = text.splitlines().count("e" * 999) + worker.stdout.lines().count("o" * 999)
    assert dropped + written + text.count(" at shout ") == 2 * 1200 + 2


@pytest.mark.parametrize(("options", "overlapping"), [([], 1), (["--max-memory=10GB"], 0)])
def test_max_jobs_replaces_some_processes_before_their_exit_unless_memory_is_limited(
    site: Site, node: headrace.Node, options: list[str], overlapping: int
) -> None:
    worker = launch(site, node, SLOW_EXIT, "--max-jobs=1", "--drain=10m", *options)
    jobs = node.jobs.add_many([{"topic": "site.pid"}] * (overlapping + 2))
    site.started("exit", overlapping + 1)
    with contextlib.suppress(headrace.Timeout):
        jobs[-1].result(1)
    assert sorted(children_of(worker.pid)) == sorted(site.marks("hook.left"))
    assert len(site.marks("runs")) == overlapping + 1
    site.release("exit")
    assert len({job.result(DEADLINE) for job in jobs}) == len(jobs)
    assert worker.stop() == 0
    assert "its running jobs are requeued" not in worker.log()


LARGE_RESULT = """
import time, headrace
from headrace._worker import process
process._EXIT_WITHIN = 6
app = headrace.App("shop")

@app.task(name="scan")
def scan() -> str:
    while not headrace.current_job().stopping:
        time.sleep(0.01)
    headrace.current_job().mark_complete()
    return "r" * 3_000_000
"""


@pytest.mark.long
@pytest.mark.parametrize("mode", ["--processes=1", "--foreground"])
def test_a_stopping_worker_sends_its_last_result_over_a_slow_link(
    lan: list[Machine], mode: str
) -> None:
    near, far = lan
    near.pair()
    limit = "tc qdisc add dev eth0 root tbf rate 2mbit burst 32k latency 200ms"
    run_command(limit.split(), prefix=far.enter)
    near.daemon("store", "--lan")
    (far.home() / "shop.py").write_text(LARGE_RESULT)
    arguments = "shop", "--node=10.93.0.1:7420", "--leaf", "--drain=0", mode
    worker = far.start("worker", *COMMAND[1:], *arguments, program=COMMAND[0])
    job = near.run("job", "add", "scan").stdout.strip()
    worker.wait_for_log("at scan started")
    assert worker.stop() == 0
    assert json.loads(near.run("job", "show", job, "--json").stdout)["state"] == "SUCCEEDED"


@pytest.mark.long
def test_a_process_whose_event_loop_is_stuck_is_replaced(site: Site, node: headrace.Node) -> None:
    worker = site.start("--node", node.endpoint)
    child = site.started("hook.entered")
    names = Path(f"/proc/{child}/task").glob("*/comm")
    (loop,) = (int(name.parent.name) for name in names if name.read_text() == "hr-loop\n")
    seize, interrupt = 0x4206, 0x4207  # These requests of ptrace(2) stop a single thread.
    if any(ctypes.CDLL(None).ptrace(request, loop, None, None) for request in (seize, interrupt)):
        pytest.skip("this test cannot trace a process")
    # Until its tracer collects the thread, the killed process lingers as if stuck in the kernel.
    replacement = site.started("hook.entered", 2)
    os.waitpid(loop, 0)
    assert f"process {child} has sent no heartbeat for 30s" in worker.log()
    assert node.jobs.add("site.pid").result(DEADLINE) == replacement
    assert worker.stop() == 0
