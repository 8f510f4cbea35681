"""Shows how data.tar.gz was made, and what is in it.

    make_data.py OUT.tar.gz      with the Python package and the program of release 0.4.0

| In the archive      | What it is                                                                 |
|---------------------|----------------------------------------------------------------------------|
| store               | The data directory of a node that was killed at work, in format 3          |
| anvil, birch, cedar | The three hosts of the replica set `main`, killed together at work         |
| tasks               | A data directory with the jobs and the declared options of typed_tasks.py  |
| tasks.db            | An SQLite database whose outbox rows have workflows and headers            |
| keys                | An authority with a passphrase, and its credentials                        |
| gate                | The data directory of a secure daemon in format 2, with a tenant's job     |
| replacing           | An authority that is being replaced, with credentials of both authorities  |

The store and the replica set have all the work of ../0.3.0/make_data.py, changed jobs, kept events
and these workflows:

| Root   | State of its workflow                                                                  |
|--------|----------------------------------------------------------------------------------------|
| a1..a1 | Waits. Its parts have a small result, have a large result, wait for a part, and failed |
| a2..a2 | Has failed because of one of its two parts. Its error handler has not run yet          |
| a3..a3 | Waits for the copy of a part that has failed and was retried                           |
| a4..a4 | Waits for the workflow that it has returned. Its error handler waits too               |
| a5..a5 | Has all outcomes, and waits for a worker                                               |
| a6..a6 | Has succeeded                                                                          |
| a7..a7 | Waits for a part that was running at the kill                                          |

The nodes run apart from their machine, as ../0.3.0/make_data.py explains. A stored traceback names
files, so the scripts and the package run from /mnt in a mount namespace.
"""

import contextlib
import json
import os
import pathlib
import runpy
import shutil
import signal
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
import types

import headrace
from headrace import outbox

HERE = pathlib.Path(__file__).resolve().parent
earlier = types.SimpleNamespace(**runpy.run_path(str(HERE.parent / "0.3.0/make_data.py")))
CENTURY, address, command, until = earlier.CENTURY, earlier.address, earlier.command, earlier.until


def job(topic, *parts, id=None, value=None, **links):
    spec = {"topic": topic, "params": {"value": value}}
    return headrace.WorkflowSpec(spec | ({"id": id * 16} if id else {}), parts, **links)


def add_workflows(node):
    def add(workflow, *wanted):
        def stage():
            info = root.info()
            return info.state, info.parts and info.parts.succeeded + info.parts.unsuccessful

        root = node.jobs.add_workflow(workflow)
        until(lambda: stage() == wanted)
        return root

    def fail(running):
        raise headrace.Cancel("the drill is blunt")

    node.consume("echo", lambda running: running.params["value"])
    node.consume("sum", lambda running: sum(part.result for part in running.parts()))
    node.consume("split", lambda running: job("collect", job("later", value=4)))
    failing = node.consume("drill", fail)
    alarm = {"topic": "alarm"}

    parts = [job("echo", value=1), job("echo", value="x" * 1000)]
    parts += [job("collect", job("later", value=2)), job("drill")]
    add(job("collect", *parts, id="a1", on_failure="run"), "DELAYED", 3)
    add(job("collect", job("echo", value=3), job("drill"), id="a2", on_error=alarm), "ERROR", 2)
    root = add(job("collect", job("drill"), job("later", value=5), id="a3"), "DELAYED", 1)
    failing.stop()
    (failed,) = node.jobs.parts(root.id)
    node.jobs.retry(failed.id)
    add(job("split", id="a4", on_error=alarm), "DELAYED", 0)
    add(job("collect", job("echo", value=6), id="a5"), "QUEUED", 1)
    add(job("sum", job("echo", value=3), job("echo", value=4), id="a6"), "SUCCEEDED", 2)

    begun = threading.Event()
    node.consume("grind", lambda running: begun.set() or time.sleep(60))
    add(job("collect", job("echo", value=7), job("grind", value=8), id="a7"), "DELAYED", 1)
    begun.wait()


def fill_and_die(node):
    earlier.fill(node)
    node.jobs.add("mail", id="b1" * 16, headers={"locale": "grün"})
    node.jobs.add("mail", id="b2" * 16).change(priority=7)
    node.jobs.add("mail", id="b3" * 16, not_before=earlier.LATER).change(priority=9, run_now=True)

    audit = headrace.Durable("audit", keep_sent=CENTURY, expires=CENTURY)
    node.subscribe("login", lambda event: None, durable=audit)
    for user in range(3):
        node.publish("login", {"user": user}, durable=True, require=1)
    until(lambda: len(node.outbox.rows("audit/inbox", state="SENT")) == 3)
    add_workflows(node)
    earlier.die_at_work(node)


def open_node(name, number=1, **options):
    listen = address(number)
    return headrace.Node(name=name, data=name, listen=listen, keep_results=CENTURY, **options)


def store():
    fill_and_die(open_node("store"))


def replica_set():
    names = ("anvil", "birch", "cedar")
    hosts = [
        open_node(name, n, replica_listen=address(n + 3), join=[address(1)] if n > 1 else [])
        for n, name in enumerate(names, 1)
    ]
    for host in hosts:
        until(lambda: sum(member.has_store for member in host.members()) == 3)
    anvil = hosts[0]
    anvil.replicas.create("main", names)
    until(lambda: anvil.replicas.list()[0].state == "healthy")
    anvil.replicas.promote("main", "birch")  # The log then has more than one term.
    until(lambda: anvil.replicas.list()[0].state == "healthy")
    fill_and_die(anvil)


def tasks():
    os.environ["HEADRACE_NODE"] = address(1)
    import typed_tasks

    worker = [sys.executable, "-m", "headrace", "worker", "typed_tasks:app", "--processes=1"]
    with open_node("tasks") as node:
        node.queues["default"].set(keep=CENTURY, keep_failed=CENTURY)
        with subprocess.Popen([*worker, "--leaf", "--log-level=error"]) as process:
            try:
                typed_tasks.enqueue_all("finished")
                typed_tasks.check_results("finished")
            finally:
                process.terminate()

        # Only the first steps run, so the parents, the error handler and the failure hook wait.
        typed_tasks.enqueue_all("begun")
        for task in (typed_tasks.sweep, typed_tasks.half, typed_tasks.refuse):
            consumer = node.consume(task.topic, task.run_job)
            until(
                lambda: all(one.finished or one.parts for one in node.jobs.find(topic=task.topic))
            )
            consumer.stop()
        until(lambda: node.jobs.count(topic="typed.hook", state="QUEUED"))
        typed_tasks.enqueue_all("waiting")
    with contextlib.closing(sqlite3.connect("tasks.db")) as db, db:
        outbox.create(db)
        typed_tasks.enqueue_all("rows", db=db)


def use_authority(folder):
    os.environ["XDG_CONFIG_HOME"] = os.path.abspath(folder)
    os.mkdir(folder)
    return lambda name, *more: command("keygen", name, "--output", f"{folder}/{name}.cred", *more)


def credentials():
    keygen = use_authority("keys")
    keygen("gate", "--cluster", "farm")
    keygen("worker", "--role", "worker", "--topic", "sensor")
    keygen("sensor", "--role", "client", "--topic", "sensor")
    keygen("stolen")
    with earlier.daemon("gate", "--cluster", "farm", "--credential", "keys/gate.cred"):
        with headrace.connect(address(1), credential="keys/sensor.cred") as sensor:
            sensor.jobs.add("sensor.read", id="ab" * 16)
            sensor.publish("sensor.hall", {"celsius": 21.5}, durable=True, retain=True)
        command("revoke", "stolen")
    passphrase = pathlib.Path("keys/passphrase")
    passphrase.touch(0o600)
    passphrase.write_text("a passphrase for the test\n")
    command("authority", "protect", "--new-passphrase-file", passphrase)


def replacement():
    keygen = use_authority("replacing")
    keygen("old")
    command("authority", "replace")
    key = json.loads(command("authority", "show", "--json"))["key"]
    command("authority", "trust", key, "--credential", "replacing/old.cred")
    keygen("new")


PARTS = {one.__name__: one for one in (store, replica_set, tasks, credentials, replacement)}


def main(out):
    with tempfile.TemporaryDirectory() as scratch:
        library = f"{scratch}/no_statx.so"
        compiler = ["cc", "-shared", "-fPIC", "-xc", "-", "-o", library]
        subprocess.run(compiler, input=earlier.NO_STATX, text=True, check=True)
        variables = {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
            "HEADRACE_BEACON": "off",
            "XDG_CONFIG_HOME": os.devnull,
            "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONPATH": "/mnt",
            "LD_PRELOAD": library,
        }
        for folder in (HERE, HERE.parent / "0.3.0", pathlib.Path(headrace.__file__).parent):
            ignored = shutil.ignore_patterns("__pycache__")
            shutil.copytree(folder, f"{scratch}/{folder.name}", ignore=ignored)
        setup = 'hostname maker && ip link set lo up && mount --bind "$0" /mnt && cd /mnt/0.4.0'
        apart = ["unshare", "--map-root-user", "--uts", "--net", "--mount"]
        apart += ["sh", "-c", f'{setup} && exec "$@"', scratch]
        for part in PARTS:
            script = [sys.executable, "make_data.py", "--part", part]
            done = subprocess.run([*apart, *script], env=variables, timeout=60)
            assert done.returncode == (-signal.SIGKILL if part in ("store", "replica_set") else 0)
        with tarfile.open(out, "w:gz") as archive:
            for name in "store anvil birch cedar tasks tasks.db keys gate replacing".split():
                archive.add(f"{scratch}/0.4.0/{name}", name, filter=earlier.without_traces)


if __name__ == "__main__":
    assert headrace.__version__ == "0.4.0"
    if sys.argv[1] == "--part":
        PARTS[sys.argv[2]]()
    else:
        main(sys.argv[1])
