"""A kill reaches the programs of unfinished jobs wherever they have moved, and no other program."""

import contextlib
import os
import signal

import headrace
import pytest
from processes import PROGRAM, Daemon, Process, is_running, run
from waiting import wait_for
from worker_site import DEADLINE, LEAF, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixtures are arguments

# One program has its own group, and one is a daemon without a parent or an environment.
SCRIPT = """
program="echo \\$\\$ >>$1; trap '' TERM; exec sleep 200"
(timeout 200 sh -c "$program" &)
(env -i setsid sh -c "$program" &)
"""
APP = """
import asyncio, ctypes, os, subprocess, time, headrace
app = headrace.App("site")

@app.task
def leave(name: str) -> int:
    subprocess.run(["sh", "start", name], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    return os.getpid()

@app.task(max_attempts=1)
def hang() -> None:
    if not os.path.exists("doomed"):
        leave("doomed")
        subprocess.run(["setsid", "sh", "-c", "echo $$ >>doomed; exec sleep 200"])
        open("went_on", "w").close()

@app.task(max_attempts=1)
async def hang_with_gil() -> None:
    leave("doomed")
    subprocess.Popen(["sh", "-c", "echo $$ >>doomed; exec sleep 200"])
    ctypes.PyDLL(None).sleep(200)

@app.task(max_attempts=2, backoff=0.01)
async def wait(work: str, name: str = "doomed") -> int:
    if headrace.current_job().attempt > 1:
        return os.getpid()
    if work == "daemons":
        leave(name)
        await asyncio.sleep(200)
    if work == "thread":
        await asyncio.to_thread(lambda: (os.system(f"sh start {name}"), time.sleep(200)))
    program = await asyncio.create_subprocess_shell(f"echo $$ >>{name}; exec sleep 200")
    open("awaited", "w").close()
    try:
        return await program.wait()
    finally:
        if work == "tidy":
            program.kill()
"""


@pytest.fixture(autouse=True)
def programs(site):
    (site.folder / "start").write_text(SCRIPT)
    (site.folder / "programs.py").write_text(APP)
    yield
    for pid in filter(is_running, site.marks("spared") + site.marks("doomed")):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def check_survivors(site):
    wait_for(lambda: not any(map(is_running, site.marks("doomed"))), DEADLINE)
    assert [is_running(pid) for pid in site.marks("spared")] == [True, True]


@pytest.mark.parametrize("cause", ["kill", "time_limit", "crash", "parent", "shutdown"])
def test_the_programs_of_a_task(site, cause):
    worker, client = site.back_end("--drain=0", app="programs:app")
    process = client.jobs.add("site.leave", {"name": "spared"}).result(DEADLINE)
    site.started("spared", 2)
    topic = "site.hang_with_gil" if cause == "parent" else "site.hang"
    job = client.jobs.add(topic, time_limit=4 if cause == "time_limit" else None)
    site.started("doomed", 3)
    if cause == "kill":
        job.stop(kill_after=0)
    elif cause == "crash":
        os.kill(process, signal.SIGKILL)
    elif cause == "parent":
        os.kill(process, signal.SIGSTOP)
        os.kill(worker.pid, signal.SIGKILL)
    elif cause == "shutdown":
        os.kill(worker.pid, signal.SIGTERM)
    wait_for(lambda: not is_running(process), DEADLINE)
    check_survivors(site)
    assert not (site.folder / "went_on").exists()


@pytest.mark.parametrize("work", ["thread", "daemons"])
def test_a_kill_ends_the_work_of_an_async_task(site, work):
    _, client = site.back_end(app="programs:app")
    job = client.jobs.add("site.wait", {"work": work})
    site.started("doomed", 2)
    job.stop(kill_after=0)
    wait_for(lambda: not any(map(is_running, site.marks("doomed"))), DEADLINE)


def test_a_stopped_async_task_holds_its_key_until_its_program_ends(site):
    _, client = site.back_end(app="programs:app")
    job = client.jobs.add("site.wait", {"work": "program"}, key="rig")
    program = site.started("doomed")
    # asyncio kills the program if the stop arrives inside create_subprocess_shell().
    wait_for((site.folder / "awaited").exists, DEADLINE)
    following = client.jobs.add("site.leave", {"name": "spared"}, key="rig")
    job.stop()
    with pytest.raises(headrace.Timeout):
        following.result(0.5)
    os.kill(program, signal.SIGKILL)
    following.result(DEADLINE)
    site.started("spared", 2)
    assert job.info().state == "STOPPED"


def test_the_retry_of_an_async_task_follows_the_end_of_its_program(site):
    _, client = site.back_end(app="programs:app")
    client.jobs.add("site.wait", {"work": "program"}, time_limit=1).result(DEADLINE)
    assert not is_running(site.started("doomed"))


def test_an_async_task_that_ends_its_program_saves_the_process(site):
    _, client = site.back_end("--drain=0", app="programs:app")
    job = client.jobs.add("site.wait", {"work": "tidy"})
    site.started("doomed")
    client.jobs.add("site.wait", {"work": "daemons", "name": "spared"})
    site.started("spared", 2)
    job.stop(kill_after=10)
    wait_for(lambda: job.info().state == "STOPPED", DEADLINE)
    check_survivors(site)


def test_the_programs_of_a_shell_command(site):
    command = 'sh start "$HEADRACE_PARAM_name"; [ "$HEADRACE_PARAM_name" = spared ] || sleep 200'
    with Daemon("--data", site.folder / "data") as daemon:
        at = ("--node", daemon.endpoint)
        worker = [PROGRAM, "job", "run", "work", *LEAF, *at, "--", "sh", "-c", command]
        with Process(worker, cwd=site.folder):
            for name in "spared", "doomed":
                id = run("job", "add", "work", "-p", f"name={name}", *at).stdout.strip()
                site.started(name, 2)
            run("job", "stop", id, "--kill-after=0.2s", *at)
            check_survivors(site)
