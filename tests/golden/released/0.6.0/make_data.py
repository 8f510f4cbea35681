"""Shows how data.tar.gz was made, and what is in it.

    python make_data.py OUT.tar.gz PROGRAM    with the package and the program of release 0.6.0

| In the archive      | What it is                                                                 |
|---------------------|----------------------------------------------------------------------------|
| store               | The data directory of a node that was killed at work                       |
| anvil, birch, cedar | The three hosts of the replica set `main`, killed together at work         |
| yew                 | The host of a new set, killed while the set has it in `awaited-hosts`      |
| oak                 | The host of a new set, killed with a `$debt` record and its jobs under way |
| giver, heir         | A retiring owner and its successor, killed in a transfer of results        |
| backup              | A backup on which no node has started, with the job f3..f3                 |
| tasks               | A data directory with the jobs of typed_tasks.py and the record of a relay |
| tasks.db            | An SQLite database with outbox rows of the same tasks                      |
| gate, keys, paired  | As in ../0.5.0/make_data.py. The gateway's jobs have digests and a label   |

The store and the replica set have all the work of ../0.5.0/make_data.py, and these jobs:

| Job    | Its state                                                                               |
|--------|-----------------------------------------------------------------------------------------|
| e1..e1 | Has succeeded, and keeps the unique key `done` with `unique_after="success"`            |
| e2..e2 | Is queued, and holds the unique key `open` with `unique_after="success"`                |
| e3..e3 | Has missed its deadline                                                                 |

`yew` and `oak` have five jobs with one ordering key, and the job e4..e4 with the unique key `once`.
`giver` has finished e5..e5 with a small result and e6..e6 with a large one, and has not run e4..e4.

The nodes run apart from their machine and on an early clock, as ../0.5.0/make_data.py explains.
"""

import faulthandler
import os
import pathlib
import runpy
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
import types

import headrace

HERE = pathlib.Path(__file__).resolve().parent
of_0_5 = types.SimpleNamespace(**runpy.run_path(str(HERE.parent / "0.5.0/make_data.py")))
of_0_3 = of_0_5.of_0_3
address, command, open_node, until = of_0_5.address, of_0_5.command, of_0_5.open_node, of_0_5.until

# Kills the process when it is about to write the text $DIE_AT to a file below $DIE_IN.
DEADLY_WRITE = """
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
ssize_t write(int file, const void* bytes, size_t size) {
  const char* text = getenv("DIE_AT");
  if (text && memmem(bytes, size, text, strlen(text))) {
    char link[64], path[256] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, getenv("DIE_IN")))
      kill(getpid(), SIGKILL);
  }
  return syscall(SYS_write, file, bytes, size);
}
"""


def die_before_writing(text, folder):
    os.environ["DIE_IN"] = os.path.abspath(folder)
    os.environ["DIE_AT"] = text


def fill_and_die(node):
    window = {"unique_for": of_0_3.CENTURY, "unique_after": "success"}
    consumer = node.consume("sweep", lambda job: "swept")
    node.jobs.add("sweep", id="e1" * 16, unique="done", **window).result(20)
    consumer.stop()
    node.jobs.add("sweep", id="e2" * 16, unique="open", **window)
    late = node.jobs.add("late", id="e3" * 16, deadline="1ms")
    until(lambda: late.info().state == "STOPPED")
    of_0_5.fill_and_die(node)


of_0_5.store.__globals__["fill_and_die"] = fill_and_die


def join_a_set(name, text, folder):
    node = open_node(name, replica_listen=address(4))
    node.jobs.add_many({"topic": "earlier", "params": {"n": n}, "key": "ada"} for n in range(5))
    node.jobs.add("sync", id="e4" * 16, unique="once")
    die_before_writing(text, folder)
    node.replicas.create("main", [name])


def undeclared_host():
    join_a_set("yew", "$debt.", "yew")


def owing_host():
    join_a_set("oak", "earlier", "oak/replica")


def retirement():
    with open_node("heir", 2), open_node("giver", join=address(2)) as giver:
        giver.wait_ready(20)
        consumer = giver.consume("count", lambda job: "result" * job.params["times"])
        giver.jobs.add("count", {"times": 1}, id="e5" * 16).result(20)
        giver.jobs.add("count", {"times": 1000}, id="e6" * 16).result(20)
        consumer.stop()
        giver.jobs.add("sync", id="e4" * 16, unique="once")
        die_before_writing("resultresult", "heir")
        giver.hand_over("heir", retire=True)


def backup():
    with of_0_5.daemon("saved"):
        command("job", "add", "saved", "--id", "f3" * 16)
        command("store", "backup", "backup", "--data", "saved")


KILLED = (of_0_5.store, of_0_5.replica_set, undeclared_host, owing_host, retirement)
PARTS = {one.__name__: one for one in (*KILLED, backup, of_0_5.tasks, of_0_5.gateway)}
CONTENTS = "store anvil birch cedar yew oak giver heir backup tasks tasks.db gate keys paired"


def main(out, program):
    with tempfile.TemporaryDirectory() as scratch:
        compiler = ["cc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-xc", "-"]
        compiler += ["-o", f"{scratch}/apart.so", f"-DSHIFT={int(time.time()) - of_0_5.START}"]
        source = of_0_3.NO_STATX + of_0_5.EARLY_CLOCK + DEADLY_WRITE
        subprocess.run(compiler, input=source, text=True, check=True)
        variables = {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
            "HEADRACE_BEACON": "off",
            "XDG_CONFIG_HOME": os.devnull,
            "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONPATH": "/mnt",
            "LD_PRELOAD": f"{scratch}/apart.so",
        }
        package = pathlib.Path(headrace.__file__).parent
        for folder in (*(HERE.parent / f"0.{minor}.0" for minor in (3, 4, 5, 6)), package):
            ignored = shutil.ignore_patterns("__pycache__")
            shutil.copytree(folder, f"{scratch}/{folder.name}", ignore=ignored)
        shutil.copy(program, f"{scratch}/program")
        assert b"0.6.0" in subprocess.check_output([f"{scratch}/program", "--version"])
        setup = 'hostname maker && ip link set lo up && mount --bind "$0" /mnt && cd /mnt/0.6.0'
        apart = ["unshare", "--map-root-user", "--uts", "--net", "--mount", "--pid"]
        apart += ["--kill-child", "--mount-proc"]
        apart += ["sh", "-c", f'{setup} && "$@"; exit $?', scratch]
        for name, part in PARTS.items():
            script = [sys.executable, "make_data.py", "--part", name]
            done = subprocess.run([*apart, *script], env=variables, timeout=120)
            assert done.returncode == (128 + signal.SIGKILL if part in KILLED else 0), name
        with tarfile.open(out, "w:gz") as archive:
            for name in CONTENTS.split():
                archive.add(f"{scratch}/0.6.0/{name}", name, filter=of_0_3.without_traces)


if __name__ == "__main__":
    assert headrace.__version__ == "0.6.0"
    if sys.argv[1] == "--part":
        faulthandler.dump_traceback_later(100, exit=True)  # Shows a wait that never ends.
        PARTS[sys.argv[2]]()
    else:
        main(*sys.argv[1:])
