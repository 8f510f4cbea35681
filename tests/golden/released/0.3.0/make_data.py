"""Shows how data.tar.gz was made, and what is in it.

    make_data.py OUT.tar.gz      with the Python package and the program of release 0.3.0

| In the archive        | What it is                                                           |
|-----------------------|----------------------------------------------------------------------|
| store                 | The data directory of a node that was killed at work                 |
| anvil, birch, cedar   | The three hosts of the replica set `main`, killed together at work   |
| tasks                 | The data directory of a daemon, with the jobs of typed_tasks.py      |
| shop.db, tasks.db     | SQLite databases with outbox rows                                    |
| keys                  | An authority and its credentials, made only for this archive         |
| gate                  | The data directory of a secure daemon that has received a revocation |

The archive says nothing about the machine that made it. The nodes run under a host name and on a
network of their own, and statx() fails for them. A store therefore does not record its inode or the
machine's ID, and an unpacked replica counts as the original. Otherwise the replica would count as a
restored copy, which never votes.
"""

import contextlib
import datetime
import json
import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
import threading
import time

import headrace
from headrace import outbox

PROGRAM = pathlib.Path(sys.executable).with_name("headrace")
HERE = pathlib.Path(__file__).resolve().parent
LATER = datetime.datetime(2999, 1, 1, tzinfo=datetime.timezone.utc)
MOMENT = datetime.datetime(2024, 2, 29, 12, 0, 0, 5, tzinfo=datetime.timezone.utc)
CENTURY = 100 * 365 * 86400
NO_STATX = "#include <errno.h>\nint statx() { errno = ENOSYS; return -1; }"
LEFT_OUT = ("ballast", "holder", "LOG", "LOG.old")  # A reserve of space, a process ID and paths.


def address(number):
    """A store remembers its peers, and dials them later. No test listens at these addresses."""
    return f"tcp://127.0.3.{number}:1030"


def until(condition):
    while not condition():
        time.sleep(0.01)


def command(*arguments):
    return subprocess.run([PROGRAM, *arguments], check=True, stdout=subprocess.PIPE).stdout


@contextlib.contextmanager
def running(*arguments):
    with subprocess.Popen([PROGRAM, *arguments], stdout=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.terminate()
    assert process.returncode == 0


@contextlib.contextmanager
def daemon(name, *options):
    with running("node", "--name", name, "--data", name, "--listen", address(1), *options) as one:
        assert one.stdout.readline()
        os.environ["HEADRACE_NODE"] = address(1)
        yield


def fill(node):
    """Adds the work that both the store and the replica set hold."""
    node.queues["ledger"].set(topics="ledger.>", type="ordered", max_attempts=3)
    node.queues["images"].set(topics="image.>", type="keyed", concurrency=2, rate="1000/s")
    node.jobs.add_many([{"topic": "ledger.book", "params": {"n": n}} for n in range(100)])
    node.jobs.add_many(
        [{"topic": "image.resize", "params": {"n": n}, "key": f"camera-{n % 3}"} for n in range(30)]
    )
    node.jobs.add("render.frame", payload=b"p" * 400_000, id="ab" * 16, unique="frame-1")
    node.jobs.add(
        "far.ahead", {"at": MOMENT}, id="ac" * 16, title="Grün", tags=["old"], priority=9,
        not_before=LATER, correlation_id="request-7", time_limit="10m", max_attempts="unlimited",
    )  # fmt: skip

    def end(job):
        if job.topic == "ended.badly":
            raise headrace.GiveUp("the drill is blunt")
        if job.topic == "ended.later":
            job.keep("page", 7)
            raise headrace.Retry("not yet", after=3)
        job.log("drilling")
        job.progress(4, of=4)
        return {"holes": 4}

    consumer = node.consume("ended.*", end)
    node.jobs.add("ended.well", id="cd" * 16).result(20)
    badly = node.jobs.add("ended.badly", id="ce" * 16)
    later = node.jobs.add("ended.later", id="cf" * 16)
    until(lambda: (badly.info().state, later.info().state) == ("GIVEN_UP", "DELAYED"))
    consumer.stop()
    until(lambda: later.info().state == "QUEUED")
    node.jobs.retry(badly.id)

    node.schedules.set(
        "yearly", "0 3 1 1 *", tz="Europe/Berlin", job=("report.make", {"kind": "full"}), keep=True
    )
    node.schedules["yearly"].suspend()
    node.schedules.set("once", LATER, event=("year.begun", {"year": 2999}), keep=True)
    node.settings["colours"] = {"names": ["red", "grün"], "raw": b"\x00\xff"}

    def refuse(event):
        raise ValueError("no such customer")

    billing = headrace.Durable("billing", max_attempts=1, expires=CENTURY)
    registration = node.register("order.>", refuse, durable=billing)
    until(lambda: publish(node, -1, "da" * 16))
    until(lambda: node.outbox.rows("billing"))
    registration.unregister()
    for order in range(20):
        assert publish(node, order, f"{order + 1:032x}")


def publish(node, order, id):
    with contextlib.suppress(headrace.NotFound):
        return node.publish("order.paid", {"order": order}, durable=True, require=1, id=id)


def die_at_work(node):
    begun = threading.Event()
    node.consume("part.polish", lambda job: begun.set() or time.sleep(60))
    node.jobs.add("part.polish", {"grit": 400}, id="ef" * 16)
    begun.wait()
    node.settings["last"] = True  # This write also syncs the start of the job.
    os.kill(os.getpid(), signal.SIGKILL)


def store():
    with daemon("store"):
        command("register", "add", "alarm.>", "job", "to=alarm.handle", "durable=alarms")
    node = headrace.Node(name="store", data="store", listen=address(1), keep_results=CENTURY)
    fill(node)
    die_at_work(node)


def replica_set():
    names = ("anvil", "birch", "cedar")
    hosts = [
        headrace.Node(
            name=name, data=name, listen=address(number), replica_listen=address(number + 3),
            join=[address(1)] if number > 1 else [], keep_results=CENTURY,
        )
        for number, name in enumerate(names, 1)
    ]  # fmt: skip
    for host in hosts:
        until(lambda: sum(member.has_store for member in host.members()) == 3)
    anvil = hosts[0]
    anvil.replicas.create("main", names)
    until(lambda: anvil.replicas.list()[0].state == "healthy")
    anvil.replicas.promote("main", "birch")  # The log then has more than one term.
    until(lambda: anvil.replicas.list()[0].state == "healthy")
    fill(anvil)
    die_at_work(anvil)


def tasks():
    os.environ["HEADRACE_NODE"] = address(1)
    import typed_tasks

    worker = ("worker", "typed_tasks:app", "--processes=1", "--listen=tcp://127.0.3.2:*")
    with daemon("tasks"), running(*worker, "--log-level=warning"):
        typed_tasks.app.client.queues["results"].set(keep=CENTURY)
        typed_tasks.enqueue_all("finished", queue="results")
        typed_tasks.check_results("finished")
    with daemon("tasks"):
        typed_tasks.enqueue_all("waiting")
    with contextlib.closing(sqlite3.connect("tasks.db")) as db, db:
        outbox.create(db)
        typed_tasks.enqueue_all("rows", db=db)


def outbox_rows():
    with contextlib.closing(sqlite3.connect("shop.db")) as db:
        outbox.create(db)
        # A relay leaves its lease and a DEAD row behind.
        db.execute("INSERT INTO headrace_outbox (topic, params) VALUES ('order.paid', 'no JSON')")
        db.commit()
        with headrace.Node(name="relay", data="relay") as node:
            node.relay("sqlite:shop.db")
            until(lambda: db.execute("SELECT 1 FROM headrace_outbox WHERE state = 'DEAD'").fetchall())
        with db:
            db.execute("BEGIN IMMEDIATE")
            for order in range(5):
                outbox.publish(db, "order.paid", {"order": order}, id=f"{order + 1:032x}")
            values = {"$key": 1, "at": MOMENT, "raw": b"\x00\xff", "top": float("inf")}
            outbox.publish(db, "order.noted", values, b"\x01", headers={"by": "grün"}, id="da" * 16)
            outbox.add(
                db, "invoice.make", values, b"\x02", id="ab" * 16, priority=7, key="customer-1",
                unique="invoice-1", title="Grün", tags=["old"], correlation_id="request-7",
                time_limit="10m", max_attempts=3, level="os",
            )  # fmt: skip
            outbox.add(db, "invoice.remind", id="ac" * 16, not_before=LATER)
            db.execute(
                "INSERT INTO headrace_outbox (id, kind, topic, params, options)"
                """ VALUES (?, 'job', 'invoice.print', '{"order": 5}', '{"priority": "8"}')""",
                ("ad" * 16,),
            )
            assert outbox.first_time(db, "ef" * 16, "billing")


def credentials():
    os.environ["XDG_CONFIG_HOME"] = os.path.abspath("keys")
    os.mkdir("keys")

    def keygen(name, *options):
        command("keygen", name, "--output", f"keys/{name}.cred", *options)

    keygen("gate")
    keygen("worker")
    keygen("stolen")
    keygen("sensor", "--role", "client", "--topic", "sensor")
    keygen("viewer", "--role", "viewer")
    with daemon("gate", "--credential", "keys/gate.cred"):
        command("revoke", "stolen")
    keygen("later")  # This credential carries the revocation.
    assert len(json.loads(command("keys", "--json"))) == 7


PARTS = {one.__name__: one for one in (store, replica_set, tasks, outbox_rows, credentials)}


def without_traces(entry):
    entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
    return None if pathlib.Path(entry.name).name in LEFT_OUT else entry


def main(out):
    with tempfile.TemporaryDirectory() as scratch:
        library = f"{scratch}/no_statx.so"
        compiler = ["cc", "-shared", "-fPIC", "-xc", "-", "-o", library]
        subprocess.run(compiler, input=NO_STATX, text=True, check=True)
        variables = {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
            "HEADRACE_BEACON": "off",
            "XDG_CONFIG_HOME": os.devnull,
            "PYTHONDONTWRITEBYTECODE": "1",
            "LD_PRELOAD": library,
        }
        apart = ["unshare", "--map-root-user", "--uts", "--net", "sh", "-c"]
        apart += ['hostname maker && ip link set lo up && exec "$@"', "sh"]
        for name in ("make_data.py", "typed_tasks.py"):
            shutil.copy(HERE / name, scratch)  # A stored error names the file that raised it.
        for part in PARTS:
            script = [sys.executable, "make_data.py", "--part", part]
            done = subprocess.run([*apart, *script], cwd=scratch, env=variables, timeout=120)
            assert done.returncode == (-signal.SIGKILL if part in ("store", "replica_set") else 0)
        with tarfile.open(out, "w:gz") as archive:
            for name in "store anvil birch cedar tasks shop.db tasks.db keys gate".split():
                archive.add(f"{scratch}/{name}", name, filter=without_traces)


if __name__ == "__main__":
    assert headrace.__version__ == "0.3.0"
    if sys.argv[1] == "--part":
        PARTS[sys.argv[2]]()
    else:
        main(sys.argv[1])
