"""Runs the program `headrace` under any user ID, and on machines that are network namespaces."""

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import credentials
import pytest
from conftest import wait_for

DEADLINE = 60
LOOPBACK = ("--listen", "tcp://127.0.0.1:*")

needs_program = pytest.mark.skipif(
    "HEADRACE_BIN" not in os.environ, reason="HEADRACE_BIN names no folder of programs"
)
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as other users")


class Running:
    """A daemon or a worker. Its standard error goes to a file."""

    def __init__(self, process, log):
        self.process = process
        self.log = log.read_text
        self.endpoint = None

    def wait_for_log(self, text):
        wait_for(lambda: self.process.poll() is not None or text in self.log(), DEADLINE)
        assert text in self.log()

    def end(self):
        """Stops the program, and returns the lines of its log."""
        self.process.terminate()
        try:
            self.process.wait(DEADLINE)
        finally:
            self.process.kill()
        return self.log().splitlines()


class Machine:
    """Runs commands. The keyword `user` is a numeric ID, and `env` adds variables."""

    def __init__(self, folder, cleanup, namespace=None):
        self.folder = folder
        self.cleanup = cleanup
        self.enter = ["nsenter", f"--net=/proc/{namespace}/ns/net"] if namespace else []

    def home(self, user=None):
        """The home of a user. All machines of a test share their homes."""
        home = self.folder / f"home-{user or 'own'}"
        home.mkdir(mode=0o700, exist_ok=True)
        if user:
            os.chown(home, user, user)
        return home

    def keygen(self, name, **rights):
        """Issues a credential from an authority whose default credential no program here sees."""
        return credentials.keygen(self.folder / "authority", name, **rights)

    def pair(self):
        """Gives the user of the test a default credential."""
        credentials.keygen(self.home(), "spare")

    def _popen_options(self, arguments, user=None, env=None, open_files=None):
        command = [self.folder / "headrace", *arguments]
        if open_files:
            command = ["prlimit", f"--nofile={open_files}:{open_files}", *command]
        if user:
            command = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", *command]
        environment = credentials.environment(self.home(user))
        environment.pop("HEADRACE_NODE", None)
        return {
            "args": [*self.enter, *command],
            "env": environment | {name: str(value) for name, value in (env or {}).items()},
            "cwd": self.home(user),
            "stdin": subprocess.DEVNULL,
            "text": True,
        }

    def run(self, *arguments, code=0, **options):
        """Runs a command, which must exit with `code` unless that is None."""
        done = subprocess.run(
            **self._popen_options(arguments, **options),
            capture_output=True,
            timeout=DEADLINE,
            check=False,
        )
        assert code in (None, done.returncode), done.stdout + done.stderr
        return done

    def start(self, name, *arguments, **options):
        log = self.folder / f"{name}.log"
        with log.open("w") as errors:
            process = subprocess.Popen(
                **self._popen_options(arguments, **options),
                stdout=subprocess.PIPE,
                stderr=errors,
            )
        running = Running(self.cleanup.enter_context(process), log)
        self.cleanup.callback(process.kill)
        return running

    def daemon(self, name, *arguments, **options):
        daemon = self.start(
            name, "node", "--json", "--name", name, "--data", name, *arguments, **options
        )
        ready = daemon.process.stdout.readline()
        assert ready, daemon.log()
        daemon.endpoint = json.loads(ready)["listen"]
        return daemon

    def worker(self, name, *arguments, command=("true",), **options):
        """Starts `job run` for the topic `name`, and waits until the worker has joined."""
        worker = self.start(
            name, "job", "run", name, "--name", name, *arguments, "--", *command, **options
        )
        worker.wait_for_log(f"runs the jobs at {name}")
        return worker

    def members(self, *arguments, **options):
        """The rows of `headrace members`, by name."""
        rows = json.loads(self.run("members", "--json", *arguments, **options).stdout)
        return {row["name"]: row for row in rows}

    def runs_a_job(self, topic, *arguments, **options):
        """Adds a job, and fails unless the job succeeds."""
        self.run("job", "add", topic, f"--wait={DEADLINE - 10}", *arguments, **options)


@pytest.fixture
def machine():
    """This machine. Other users may be unable to read the build tree, so it has its own program."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as cleanup:
        os.chmod(folder, 0o755)
        os.chmod(shutil.copy(credentials.PROGRAM, folder), 0o755)
        yield Machine(Path(folder), cleanup)


def new_namespace(cleanup):
    """Returns the ID of a process that holds a new network namespace until the test ends."""
    holder = subprocess.Popen(
        ["unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec cat"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    )
    if not cleanup.enter_context(holder).stdout.readline():
        pytest.skip("this test cannot create a network namespace")
    return holder.pid


@pytest.fixture
def lan(machine):
    """Two machines on a private network, 10.93.0.1 and 10.93.0.2, on which port 7420 is free."""
    first, second = (new_namespace(machine.cleanup) for _ in range(2))
    machines = [Machine(machine.folder, machine.cleanup, one) for one in (first, second)]
    cable = f"ip link add eth0 type veth peer name eth0 netns {second}"
    subprocess.run([*machines[0].enter, *cable.split()], check=True)
    for number, one in enumerate(machines, 1):
        script = f"ip address add 10.93.0.{number}/24 dev eth0 && ip link set eth0 up"
        subprocess.run([*one.enter, "sh", "-c", script], check=True)

    def has_link(one):
        return b"state UP" in subprocess.check_output([*one.enter, "ip", "link", "show", "eth0"])

    wait_for(lambda: all(map(has_link, machines)))
    return machines
