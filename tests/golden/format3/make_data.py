"""Shows how data.tar.gz was made, and what is in it.

    make_data.py OUT.tar.gz

The archive has the data directory `store` of a node that was killed while it had workflows, so the
store has format 3. Never replace the archive: tests/python/compatibility/test_format_3.py shows
that later code can read it. As in tests/golden/released/0.3.0/make_data.py, the node runs under a
host name and on a network of its own, so that the archive says nothing about its maker's machine.

| Root   | State of its workflow                                                                  |
|--------|----------------------------------------------------------------------------------------|
| a1..a1 | Waits. Its parts have a small result, have a large result, wait for a part, and failed |
| a2..a2 | Has failed because of one of its two parts. Its error handler has not run yet          |
| a3..a3 | Waits for the copy of a part that has failed and was retried                           |
| a4..a4 | Waits for the workflow that it has returned. Its error handler waits too               |
| a5..a5 | Has all outcomes, and waits for a worker                                               |
| a6..a6 | Has succeeded                                                                          |
"""

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time

import headrace

CENTURY = 100 * 365 * 86400
NO_STATX = "#include <errno.h>\nint statx() { errno = ENOSYS; return -1; }"
LEFT_OUT = ("ballast", "holder", "LOG", "LOG.old")  # A reserve of space, a process ID and paths.


def job(topic, *parts, id=None, value=None, **links):
    spec = {"topic": topic, "params": {"value": value}}
    return headrace.WorkflowSpec(spec | ({"id": id * 16} if id else {}), parts, **links)


def fail(running):
    raise headrace.Cancel("the drill is blunt")


def fill(node):
    def add(workflow, state, finished_parts):
        root = node.jobs.add_workflow(workflow)
        while True:
            info = root.info()
            finished = info.parts and info.parts.succeeded + info.parts.unsuccessful
            if (info.state, finished) == (state, finished_parts):
                return root
            time.sleep(0.01)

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
    node.settings["synced"] = True


def without_traces(entry):
    entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
    return None if pathlib.Path(entry.name).name in LEFT_OUT else entry


def main(out):
    with tempfile.TemporaryDirectory() as scratch:
        library = f"{scratch}/no_statx.so"
        compiler = ["cc", "-shared", "-fPIC", "-xc", "-", "-o", library]
        subprocess.run(compiler, input=NO_STATX, text=True, check=True)
        variables = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LD_PRELOAD": library}
        variables |= {"HEADRACE_BEACON": "off", "XDG_CONFIG_HOME": os.devnull}
        apart = ["unshare", "--map-root-user", "--uts", "--net", "sh", "-c"]
        apart += ['hostname maker && ip link set lo up && exec "$@"', "sh"]
        shutil.copy(__file__, scratch)  # A stored error names the file that raised it.
        script = [sys.executable, "make_data.py", "--fill"]
        done = subprocess.run([*apart, *script], cwd=scratch, env=variables, check=False)
        assert done.returncode == -signal.SIGKILL
        with tarfile.open(out, "w:gz") as archive:
            archive.add(f"{scratch}/store", "store", filter=without_traces)


if __name__ == "__main__":
    if sys.argv[1] == "--fill":
        filled = headrace.Node(name="store", data="store", keep_results=CENTURY)
        fill(filled)
        os.kill(os.getpid(), signal.SIGKILL)
    else:
        main(sys.argv[1])
