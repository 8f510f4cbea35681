"""The daemon and both kinds of workers as process 1, as in a container without an init process."""

# ruff: noqa: F811 - the fixture `site` is an argument

import contextlib
import os
import signal

import headrace
import pytest
from processes import DEADLINE, Daemon, Program, children_of
from sandbox import needs_root
from waiting import wait_for
from worker_site import COMMAND, LEAF, LOOPBACK, site  # noqa: F401 - fixture

pytestmark = needs_root

ALONE = ("unshare", "--pid", "--fork", "--kill-child")
# The exit code 75 fails the attempt. An exit code that was lost would count as 0.
SCRIPT = "true >/dev/null 2>&1 & setsid true >/dev/null 2>&1 & exit 75"
APP = f"""
import atexit, os, pathlib, subprocess, headrace
app = headrace.App("shop")

if os.getpid() == 1:
    helper = subprocess.Popen(["sh", "-c", "exit 7"])
    atexit.register(lambda: pathlib.Path("helper").write_text(str(helper.wait())))

@app.task(name="orphans")
def orphans() -> None:
    raise RuntimeError(subprocess.run(["sh", "-c", {SCRIPT!r}]).returncode)
"""
# The main thread adopts both processes. The orphan's end shows that the worker has looked at them.
APP_WITH_THREADS = """
import multiprocessing, os, subprocess, threading, time, headrace
app = headrace.App("shop")

@app.task(name="codes")
def codes() -> list:
    programs, forked = [], multiprocessing.get_context("fork").Process(target=os._exit, args=[8])

    def start():
        programs.append(subprocess.Popen(["sh", "-c", "exit 7"]))
        forked.start()

    thread = threading.Thread(target=start)
    thread.start()
    thread.join()
    for pid in programs[0].pid, forked.pid:
        os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
    orphan = int(subprocess.check_output(["sh", "-c", "sleep 0.1 & echo $!"]))
    try:
        while True:
            os.kill(orphan, 0)
            time.sleep(0.01)
    except ProcessLookupError:
        forked.join()
        return [programs[0].wait(), forked.exitcode]
"""


def process_one(launcher):
    return wait_for(lambda: children_of(launcher.pid), DEADLINE)[0]


def leave_orphans_and_stop(host, launcher, own_children=0):
    for job in [host.jobs.add("orphans", max_attempts=1) for _ in range(20)]:
        with pytest.raises(headrace.JobFailed, match="75"):
            job.result(DEADLINE)
    wait_for(lambda: len(children_of(process_one(launcher))) == own_children)
    os.kill(process_one(launcher), signal.SIGTERM)
    assert launcher.wait() == 0


def test_the_daemon_collects_zombies(tmp_path):
    config = tmp_path / "node.toml"
    config.write_text(f'[[consume]]\ntopic = "orphans"\ncommand = "{SCRIPT}"\n')
    config.chmod(0o600)
    with (
        Daemon("--data", tmp_path / "data", "--config", config, prefix=ALONE) as daemon,
        headrace.connect(daemon.endpoint) as client,
    ):
        leave_orphans_and_stop(client, daemon)


def shell_worker(node, *command):
    arguments = (
        "orphans",
        "--node",
        node.endpoint,
        "--no-pause",
        "--drain=10m",
        *LEAF,
        "--",
        *command,
    )
    return Program("job", "run", *arguments, prefix=ALONE)


def test_a_shell_worker_collects_zombies(node):
    with shell_worker(node, "sh", "-c", SCRIPT) as worker:
        leave_orphans_and_stop(node, worker)


def test_a_second_signal_ends_a_shell_worker(node):
    with shell_worker(node, "sleep", "600") as worker:
        node.jobs.add("orphans")
        pid = process_one(worker)
        wait_for(lambda: children_of(pid), DEADLINE)

        def has_exited():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
            return worker.returncode is not None

        wait_for(has_exited)
        assert worker.returncode == 128 + signal.SIGTERM


def test_a_python_worker_collects_zombies_but_not_the_children_of_its_app(site):
    (site.folder / "shop.py").write_text(APP)
    worker, client = site.back_end(app="shop", command=(*ALONE, *COMMAND))
    leave_orphans_and_stop(client, worker, own_children=2)
    assert (site.folder / "helper").read_text() == "7"


@pytest.mark.slow
@pytest.mark.parametrize("more", [(), ("--reload",)])
def test_a_foreground_worker_collects_zombies(site, more):
    (site.folder / "shop.py").write_text(APP)
    worker, client = site.back_end("--foreground", *more, app="shop", command=(*ALONE, *COMMAND))
    leave_orphans_and_stop(client, worker, own_children=1)


@pytest.mark.slow
def test_a_foreground_worker_leaves_a_task_the_exit_codes_of_its_processes(site):
    (site.folder / "shop.py").write_text(APP_WITH_THREADS)
    _, client = site.back_end("--foreground", app="shop", command=(*ALONE, *COMMAND))
    assert client.jobs.add("codes", max_attempts=1).result(DEADLINE) == [7, 8]


def test_sigterm_ends_a_python_worker_whose_import_hangs(site):
    (site.folder / "shop.py").write_text("import worker_app; worker_app.hold('import')")
    worker = site.launch("--data=data", *LOOPBACK, app="shop", command=(*ALONE, *COMMAND))
    site.started("import")
    os.kill(process_one(worker), signal.SIGTERM)
    assert worker.wait() == 128 + signal.SIGTERM
