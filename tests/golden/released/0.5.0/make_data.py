"""Shows how data.tar.gz was made, and what is in it.

    PYTHONPATH=build/released/0.5.0 python make_data.py OUT.tar.gz

| In the archive      | What it is                                                                 |
|---------------------|----------------------------------------------------------------------------|
| store               | The data directory of a node that was killed at work                       |
| anvil, birch, cedar | The three hosts of the replica set `main`, killed together at work         |
| depot, mill         | An owner that was killed with stored stops, and the owner that lacks them  |
| giver, heir         | An owner that has gone on after a hand-over, and its successor             |
| leaver              | The data directory of a daemon in the cluster `farm`, with `last-start`    |
| tasks               | A data directory with the jobs of typed_tasks.py and the record of a relay |
| tasks.db            | An SQLite database whose outbox rows have the new options                  |
| gate                | The data directory of a secure daemon, with jobs from the gateway          |
| keys                | An authority, its credentials, the gateway's tokens and a metrics token    |
| paired              | The configuration folder of a paired worker, with saved endpoints          |
| state               | The state directory of a leaf, which remembers the store `leaver`          |

The store and the replica set have all the work of ../0.4.0/make_data.py, a tag index, a queue with
`target_wait`, a schedule with a deadline, and these jobs:

| Job    | Its state                                                                               |
|--------|-----------------------------------------------------------------------------------------|
| c0..c0 | Has succeeded with a dict in its own order, before the replica set was created          |
| c1..c1 | A root whose deadline is in the year 2999                                               |
| c2..c2 | A root whose deadline passes after the kill                                             |
| c3..c3 | A root that its deadline has stopped                                                    |
| c4..c4 | Has returned a workflow, and holds its key with `key_until="done"`. c5..c5 is next      |
| c6..c6 | Waits with `on_failure="stop"`. No part has failed yet                                  |
| c7..c7 | Has failed, and `on_failure="stop"` has stopped its other part                          |
| c8..c8 | The root of a workflow that is held back until the year 2999                            |
| c9..c9 | Was stopped while its part was running. That part was still running at the kill         |

The parts with the topic `grain` are at `mill`, which was offline when `depot` got these changes:

| Root   | What has happened at `depot`                                                            |
|--------|-----------------------------------------------------------------------------------------|
| d1..d1 | The root was stopped                                                                    |
| d2..d2 | The workflow was stopped by its tag                                                     |
| d3..d3 | A part has failed under `on_failure="stop"`                                             |
| d4..d4 | Nothing                                                                                 |
| d5..d5 | The workflow was added. Its part waits until `mill` has accepted the root               |
| d6..d6 | Like d5..d5, but `mill` already has the same job                                        |

The nodes run apart from their machine, as ../0.4.0/make_data.py explains. Their clock starts on
1 March 2024, so a deadline of that day has passed whenever a test runs. Tokens do not expire.
"""

import contextlib
import faulthandler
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
import urllib.request

import headrace
from headrace import outbox

HERE = pathlib.Path(__file__).resolve().parent
of_0_4 = types.SimpleNamespace(**runpy.run_path(str(HERE.parent / "0.4.0/make_data.py")))
of_0_3 = of_0_4.earlier
CENTURY, LATER, address, until = of_0_3.CENTURY, of_0_3.LATER, of_0_3.address, of_0_3.until
command, daemon, running, open_node = (
    of_0_3.command,
    of_0_3.daemon,
    of_0_3.running,
    of_0_4.open_node,
)
PROGRAM = command.__globals__["PROGRAM"] = "/mnt/program"

START = 1_709_251_200
EARLY_CLOCK = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* now) {
  const int result = syscall(SYS_clock_gettime, clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec -= SHIFT;
  return result;
}
"""


def job(topic, *parts, id=None, on_failure="fail", not_before=None, **options):
    spec = {"topic": topic, **options} | ({"id": id * 16} if id else {})
    return headrace.WorkflowSpec(spec, parts, on_failure=on_failure, not_before=not_before)


def fail(running):
    raise headrace.Cancel("the saw is blunt")


def die():
    os.kill(os.getpid(), signal.SIGKILL)


def add_early_job(node):
    consumer = node.consume("early", lambda job: {"z": 1, "a": 2})
    node.jobs.add("early", id="c0" * 16).result(20)
    consumer.stop()


def add_tagged_jobs(node):
    """The store indexes these jobs after its next opening."""
    node.jobs.add_many({"topic": "tagged", "tags": [f"t{n % 3}", f"own{n}"]} for n in range(300))
    node.jobs.add_workflow(job("bundle", job("plank"), job("plank"), id="c1", deadline=LATER))


def wait_for_tag_index(node, *folders):
    assert node.jobs.count(tag="t0") == 100
    for folder in folders:
        logs = pathlib.Path(folder, "db")
        until(lambda: any(b"\x09G\0\0\0" in log.read_bytes() for log in logs.glob("*.log")))


def fill_and_die(node):
    add = node.jobs.add_workflow
    node.queues["urgent"].set(topics="urgent", target_wait="90s")
    node.schedules.set(
        "zulu", LATER, job="urgent", key="k", key_until="done", deadline="1h", keep=True
    )

    add(job("bundle", job("plank"), id="c2", deadline="1h"))
    root = add(job("bundle", job("plank"), id="c3", deadline="1ms"))
    until(lambda: root.workflow_counts()["STOPPED"] == 2)

    consumer = node.consume("account", lambda running: job("bundle", job("plank")))
    root = node.jobs.add("account", id="c4" * 16, key="ada", key_until="done")
    until(lambda: root.info().parts)
    consumer.stop()
    node.jobs.add("account", id="c5" * 16, key="ada")

    consumer = node.consume("saw", fail)
    root = add(job("bundle", job("saw"), job("unserved"), id="c7", on_failure="stop"))
    until(lambda: root.info().state == "ERROR")
    consumer.stop()
    add(job("bundle", job("saw"), job("unserved"), id="c6", on_failure="stop"))
    add(job("bundle", job("plank"), id="c8", not_before=LATER))

    begun = threading.Event()
    node.consume("sand", lambda running: begun.set() or time.sleep(600))
    root = add(job("bundle", job("sand"), id="c9"))
    begun.wait()
    root.stop()
    of_0_4.fill_and_die(node)


def store():
    with open_node("store") as node:
        add_early_job(node)
        add_tagged_jobs(node)
    node = open_node("store")
    wait_for_tag_index(node, "store")
    fill_and_die(node)


def replica_set():
    names = ("anvil", "birch", "cedar")
    hosts = [
        open_node(name, n, replica_listen=address(n + 3), join=[address(1)] if n > 1 else [])
        for n, name in enumerate(names, 1)
    ]
    for host in hosts:
        until(lambda: sum(member.has_store for member in host.members()) == 3)
    anvil = hosts[0]
    add_early_job(anvil)
    anvil.replicas.create("main", names)

    def promote(name):
        until(lambda: anvil.replicas.list()[0].state == "healthy")
        anvil.replicas.promote("main", name)
        until(
            lambda: (
                [(one.state, one.primary) for one in anvil.replicas.list()] == [("healthy", name)]
            )
        )

    promote("cedar")
    add_tagged_jobs(anvil)
    promote("birch")  # The new primary opens the store again.
    wait_for_tag_index(anvil, *(f"{name}/replica" for name in names))
    fill_and_die(anvil)


def stored_stops():
    depot = open_node("depot")
    add = depot.jobs.add_workflow
    with open_node("mill", 2, join=address(1)) as mill:
        mill.queues["grain"].set(topics="grain", scope="cluster")
        until(lambda: depot.settings.items("$home."))
        for id in ("d1", "d2", "d4"):
            add(job("flour", job("grain", params={"root": id}), id=id))
        add(
            job(
                "flour", job("grain", params={"root": "d3"}), job("saw"), id="d3", on_failure="stop"
            )
        )
        mill.jobs.add("grain", {"root": "d6"}, id="d6" * 16)
        until(
            lambda: (mill.jobs.count(), depot.jobs.count(topic="grain", state="QUEUED")) == (5, 0)
        )

    with contextlib.suppress(headrace.Unreachable):
        depot.jobs.stop("d1" * 16)
    assert depot.jobs.stop(tag="workflow:" + "d2" * 16).away
    consumer = depot.consume("saw", fail)
    until(lambda: depot.jobs.count(topic="saw", state="ERROR"))
    consumer.stop()
    for id in ("d5", "d6"):
        add(job("grain", job("seed", params={"root": id}), id=id, params={"root": id}))
    assert depot.metrics()["headrace_workflow_facts"].value == 3

    # A job that overtakes a refused add leaves a row about its caller.
    depot.queues["narrow"].set(topics="narrow", max_length=1)
    client = headrace.connect(address(1))
    client.jobs.add("narrow")
    refused = client.jobs.submit("narrow", key="k", unique="second")
    later = client.jobs.submit("wide", key="k", unique="third")
    assert isinstance(refused.exception(20), headrace.Full) and later.result(20)
    die()


def hand_over():
    with open_node("heir", 2) as heir:
        with open_node("giver", join=address(2)) as giver:
            giver.wait_ready(20)
            giver.jobs.add("line.first", id="e1" * 16, key="ada")
            assert giver.hand_over("heir") == 1
        giver = open_node("giver", join=address(2))
        giver.jobs.add("line.second", id="e2" * 16, key="ada")
        until(lambda: heir.settings.items("$wait.") == giver.settings.items("$wait.") != [])
        die()


def leaf_and_daemon():
    os.environ["STATE_DIRECTORY"] = os.path.abspath("state")
    farm = "--cluster", "farm"
    seed = "node", "--name", "seed", "--data", "seed", "--listen", address(2), "--join", address(1)
    with daemon("leaver", *farm), running(*seed, *farm) as process:
        assert process.stdout.readline()
        with running("job", "run", "sweep", "--leaf", "--node", address(2), "--", "true"):
            command("job", "add", "sweep", "--wait", "20s")
            until(lambda: any(pathlib.Path("state").glob("headrace-stores/*[0-9]")))
        command("job", "add", "left", "--id", "f1" * 16)


def tasks():
    os.environ["HEADRACE_NODE"] = address(1)
    import typed_tasks

    worker = [sys.executable, "-m", "headrace", "worker", "typed_tasks:app", "--processes=1"]
    with contextlib.closing(sqlite3.connect("tasks.db")) as db:
        outbox.create(db)
        with open_node("tasks") as node:
            node.queues["default"].set(keep=CENTURY, keep_failed=CENTURY)
            node.relay("sqlite:tasks.db", order="destination")
            until(lambda: node.settings.items("$relay."))
            with subprocess.Popen([*worker, "--leaf", "--log-level=error"]) as process:
                try:
                    typed_tasks.enqueue_all("finished")
                    typed_tasks.check_results("finished")
                finally:
                    process.terminate()
            typed_tasks.enqueue_all("waiting")
        with db:
            typed_tasks.enqueue_all("rows", db=db)


def use_gateway(secrets):
    def post(token, route, body, **headers):
        headers["Authorization"] = f"Bearer {secrets[token]}"
        url = f"http://127.0.0.1:8420/v1/{route}"
        return urllib.request.urlopen(
            urllib.request.Request(url, json.dumps(body).encode(), headers)
        )

    once = {"Idempotency-Key": "reading-17"}
    post("sensor", "jobs", {"topic": "sensor.read", "params": {"raw": {"$bytes": "AP8="}}}, **once)
    root = {"topic": "sensor.sum", "name": "sum"}
    post("sensor", "workflows", [root, {"topic": "sensor.part", "parent": "sum"}], **once)

    # The worker never reports, so the gateway counts a loss in the job's checkpoint.
    post("sensor", "jobs", {"topic": "sensor.lost", "id": "f2" * 16})
    with post("reader", "work", {"topics": ["sensor.lost"]}) as stream:
        assert b'"job"' in stream.read()


def pair():
    offer = "pair", "--json", "--address=127.0.3.1", "--role=worker", "--topic=sensor", "--name=hut"
    with subprocess.Popen([PROGRAM, *offer], stdout=subprocess.PIPE) as inviter:
        code = json.loads(inviter.stdout.readline())["code"]
        variables = os.environ | {"XDG_CONFIG_HOME": os.path.abspath("paired")}
        del variables["HEADRACE_NODE"]
        subprocess.run([PROGRAM, "pair", "127.0.3.1", code], env=variables, check=True)
    assert inviter.returncode == 0


def gateway():
    keygen, secrets = of_0_4.use_authority("keys"), {}
    keygen("gate")
    tokens = {"sensor": ("client",), "reader": ("worker", "--tag", "os=windows")}
    for name, (role, *options) in tokens.items():
        keygen(name, "--role", role, "--topic", "sensor")
        token = "gateway", "token", name, "--json", "--credential", f"{name}.cred", *options
        made = json.loads(subprocess.check_output([PROGRAM, *token], cwd="keys"))
        secrets[name] = made["secret"]
        with open("keys/tokens.toml", "a") as file:
            file.write(made["entry"].replace(os.path.abspath("keys") + "/", ""))
    pathlib.Path("keys/secrets.json").write_text(json.dumps(secrets))

    with daemon("gate", "--credential", "keys/gate.cred"):
        with running("gateway", "--tokens", "keys/tokens.toml", "--json") as process:
            assert process.stdout.readline()
            use_gateway(secrets)
            with headrace.connect(address(1)) as client:
                until(lambda: client.jobs.get("f2" * 16).state == "QUEUED")
        with running("console", "--json", "--metrics-token-file", "keys/metrics.token") as process:
            assert process.stdout.readline()
        evaluator = "evaluator=above", 'evaluator-params={"limit": 40}'
        command("register", "add", "heat", "job", "to=cool", *evaluator)
        command("schedule", "set", "once", "2999-01-01T00:00:00Z", "--job", "sensor.check")
        pair()


KILLED = (store, replica_set, stored_stops, hand_over)
PARTS = {one.__name__: one for one in (*KILLED, leaf_and_daemon, tasks, gateway)}
CONTENTS = (
    "store anvil birch cedar depot mill giver heir leaver tasks tasks.db gate keys paired state"
)


def main(out):
    with tempfile.TemporaryDirectory() as scratch:
        compiler = ["cc", "-shared", "-fPIC", "-xc", "-", "-o", f"{scratch}/apart.so"]
        compiler.append(f"-DSHIFT={int(time.time()) - START}")
        subprocess.run(compiler, input=of_0_3.NO_STATX + EARLY_CLOCK, text=True, check=True)
        variables = {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
            "HEADRACE_BEACON": "off",
            "XDG_CONFIG_HOME": os.devnull,
            "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONPATH": "/mnt",
            "LD_PRELOAD": f"{scratch}/apart.so",
        }
        package = pathlib.Path(headrace.__file__).parent
        for folder in (HERE, HERE.parent / "0.4.0", HERE.parent / "0.3.0", package):
            ignored = shutil.ignore_patterns("__pycache__")
            shutil.copytree(folder, f"{scratch}/{folder.name}", ignore=ignored)
        shutil.copy(package.parent / "bin/headrace", f"{scratch}/program")
        assert b"0.5.0" in subprocess.check_output([f"{scratch}/program", "--version"])
        setup = 'hostname maker && ip link set lo up && mount --bind "$0" /mnt && cd /mnt/0.5.0'
        apart = ["unshare", "--map-root-user", "--uts", "--net", "--mount", "--pid"]
        apart += ["--kill-child", "--mount-proc"]
        apart += ["sh", "-c", f'{setup} && "$@"; exit $?', scratch]
        for name, part in PARTS.items():
            script = [sys.executable, "make_data.py", "--part", name]
            done = subprocess.run([*apart, *script], env=variables, timeout=120)
            assert done.returncode == (128 + signal.SIGKILL if part in KILLED else 0), name
        with tarfile.open(out, "w:gz") as archive:
            for name in CONTENTS.split():
                archive.add(f"{scratch}/0.5.0/{name}", name, filter=of_0_3.without_traces)


if __name__ == "__main__":
    assert headrace.__version__ == "0.5.0"
    if sys.argv[1] == "--part":
        faulthandler.dump_traceback_later(40, exit=True)  # Shows a wait that never ends.
        PARTS[sys.argv[2]]()
    else:
        main(sys.argv[1])
