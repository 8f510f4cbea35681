"""A worker whose application changes the state of the whole process at its import."""

# ruff: noqa: F811 - the fixture `site` is an argument

import os
import signal
import sqlite3
import sys
from contextlib import closing

import headrace.outbox
import pytest
from processes import is_running, run_command
from worker_site import DEADLINE, LOOPBACK, site  # noqa: F401 - fixture

SETTINGS = {
    "socket timeout": "import socket; socket.setdefaulttimeout(600)",
    "signal handlers": """
import signal
for number in (signal.SIGINT, signal.SIGTERM, signal.SIGCHLD):
    signal.signal(number, signal.SIG_IGN)
signal.signal(signal.SIGPIPE, signal.SIG_DFL)
""",
    "signal mask": """
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT, signal.SIGTERM, signal.SIGCHLD])
""",
    "directory": "import os; os.chdir('inner')",
    "environment": """
import os
del os.environ["SECRET"]
os.environ["PYTHONHOME"] = "/nonexistent"
""",
    "standard streams": "import io, sys; sys.stdout = io.StringIO(); sys.stderr = None",
    "logging": """
import logging
logging.basicConfig(level="INFO")
logging.root.handlers[0].addFilter(lambda record: record.request_id)
""",
    "uvloop": "import asyncio, uvloop; asyncio.set_event_loop_policy(uvloop.EventLoopPolicy())",
    "start method": "import multiprocessing; multiprocessing.set_start_method('spawn', force=True)",
    "warnings": "import warnings; warnings.simplefilter('error')",
    "executable": "import sys; sys.executable = '/nonexistent'",
    "collector of children": """
import contextlib, os, threading, time
def collect():
    while True:
        with contextlib.suppress(ChildProcessError):
            os.wait()
        time.sleep(0.01)
threading.Thread(target=collect, daemon=True).start()
""",
}
GEVENT = "from gevent import monkey; monkey.patch_all()"
TASKS = """
import asyncio, multiprocessing, os, time, headrace
app = headrace.App("shop")

@app.task
def pid() -> int:
    time.sleep(0.001)
    return os.getpid()

@app.task
async def async_pid() -> int:
    return await asyncio.to_thread(os.getpid)

@app.task
def wait_for_another() -> int:
    return pid.using(now=True).enqueue().result()

@app.task
def start_process() -> int:
    process = multiprocessing.Process(target=os.getpid)
    process.start()
    process.join()
    return process.exitcode
"""
EARLY_GEVENT = (
    sys.executable,
    "-c",
    f"{GEVENT}; import runpy; runpy.run_module('headrace', run_name='__main__')",
    "worker",
)


def use_a_worker(site, prelude, *arguments, **options):
    """Runs each kind of job, relays a row, replaces a process and stops the worker."""
    (site.folder / "shop.py").write_text(f"{prelude}\n{TASKS}")
    (site.folder / "inner").mkdir()
    with closing(sqlite3.connect(site.folder / "shop.db")) as db:
        headrace.outbox.create(db)
        relayed = headrace.outbox.add(db, "shop.pid")
        db.commit()
    arguments = "--database=sqlite:shop.db", "--drain=10m", *arguments
    worker, client = site.back_end(*arguments, app="shop", env={"SECRET": "1"}, **options)
    assert (site.folder / "data").is_dir()

    first = client.jobs.add("shop.async_pid").result(DEADLINE)
    jobs = client.jobs.add_many([{"topic": "shop.pid"}] * 50 + [{"topic": "shop.wait_for_another"}])
    assert {job.result(DEADLINE) for job in jobs} == {first}
    assert client.jobs.handle(relayed).result(DEADLINE) == first

    os.kill(first, signal.SIGKILL)
    second = client.jobs.add("shop.pid").result(DEADLINE)
    assert second != first
    return worker, client


def stop(worker):
    worker.terminate()
    assert worker.wait() == 0
    assert "exits without" not in worker.log() and "so it is killed" not in worker.log()


def test_a_worker_runs_under_many_settings_at_once(site):
    worker, _ = use_a_worker(site, "\n".join(SETTINGS.values()))
    stop(worker)


@pytest.mark.long
@pytest.mark.parametrize("name", SETTINGS)
def test_a_worker_runs_under_each_setting(site, name):
    worker, client = use_a_worker(site, SETTINGS[name])
    if name == "start method":
        assert client.jobs.add("shop.start_process").result(DEADLINE) == 0
    stop(worker)


@pytest.mark.parametrize(
    ("threads", "options"),
    [
        pytest.param(1, {}, id="patched by the app"),
        pytest.param(8, {"command": EARLY_GEVENT}, id="patched first", marks=pytest.mark.ci),
    ],
)
def test_a_worker_runs_under_gevent(site, threads, options):
    prelude = f"""{GEVENT}
import gevent, os, pathlib, subprocess
subprocess.run(["true"], check=True)  # gevent now handles SIGCHLD.
gevent.spawn(pathlib.Path(f"greenlet-{{os.getpid()}}").touch)
"""
    worker, client = use_a_worker(site, prelude, f"--threads={threads}", **options)
    child = client.jobs.add("shop.pid").result(DEADLINE)
    stop(worker)
    assert not is_running(child)
    assert all((site.folder / f"greenlet-{pid}").exists() for pid in (worker.pid, child))
    assert "Traceback" not in worker.log()


@pytest.mark.slow
def test_a_thread_under_gevent_has_begun_before_its_process_can_exit():
    program = f"""{GEVENT}
from headrace._threads import NativeThread
assert all(NativeThread(int, "test")._ident is not None for _ in range(20))
"""
    run_command([sys.executable, "-c", program])


def test_a_worker_runs_on_a_python_that_was_built_for_an_old_glibc(site):
    # The builds of conda-forge behave like this.
    prelude = """
import os
def spawn(*args, setsid=False, real=os.posix_spawn, **options):
    if setsid:
        raise NotImplementedError("posix_spawn: setsid unavailable on this platform")
    return real(*args, **options)
os.posix_spawn = spawn
vars(os).pop("memfd_create", None)
"""
    worker, client = use_a_worker(site, prelude)
    child = client.jobs.add("shop.pid").result(DEADLINE)
    assert os.getsid(child) == child
    stop(worker)


def test_an_error_is_printed_although_the_app_has_replaced_the_standard_error(site):
    (site.folder / "shop.py").write_text("import io, sys; sys.stderr = io.StringIO(); 1 / 0")
    ended = site.run("shop", "--data=data", *LOOPBACK)
    assert ended.returncode == 1
    assert "ZeroDivisionError" in ended.stderr and "cannot import shop" in ended.stderr


def test_a_store_in_the_directory_to_which_the_app_changes_stays_in_use(site):
    with headrace.Node(data=site.folder / "inner" / "data") as node:
        job = node.jobs.add("shop.pid").id
    (site.folder / "shop.py").write_text(f"{SETTINGS['directory']}\n{TASKS}")
    _, client = site.back_end(app="shop")
    assert client.jobs.handle(job).result(DEADLINE) > 0
