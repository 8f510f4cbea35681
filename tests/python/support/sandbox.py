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
from processes import DEADLINE, PROGRAM, Daemon, Process, Program, as_user, run, run_command
from waiting import wait_for

LOOPBACK = ("--listen", "tcp://127.0.0.1:*")

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as other users")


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

    def _options(self, user=None, env=None, open_files=None, program=None):
        prefix = [*self.enter, *(as_user(user) if user else ())]
        if open_files:
            prefix += ["prlimit", f"--nofile={open_files}:{open_files}"]
        return {
            "program": program or self.folder / "headrace",
            "prefix": prefix,
            "env": credentials.environment(self.home(user)) | (env or {}),
            "cwd": self.home(user),
            "stdin": subprocess.DEVNULL,
        }

    def _kill_at_the_end(self, program):
        self.cleanup.enter_context(program)
        self.cleanup.callback(program.close)
        return program

    def run(self, *arguments, code=0, **options):
        """Runs a command, which must exit with `code` unless that is None."""
        return run(*arguments, code=code, **self._options(**options))

    def start(self, name, *arguments, **options):
        return self._kill_at_the_end(Program(*arguments, name=name, **self._options(**options)))

    def daemon(self, name, *arguments, **options):
        arguments = "--json", "--name", name, "--data", name, *arguments
        daemon = Daemon(*arguments, listen=None, name=name, **self._options(**options))
        return self._kill_at_the_end(daemon)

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

    def admits(self, endpoint, user):
        """Whether the user can make a call. A refusal must name the flag that admits a user."""
        done = self.run("members", "--node", endpoint, user=user, code=None)
        assert done.returncode == 0 or (done.returncode == 1 and "--allow-user" in done.stderr)
        return done.returncode == 0

    def runs_a_job(self, topic, *arguments, **options):
        """Adds a job, and fails unless the job succeeds."""
        self.run("job", "add", topic, f"--wait={DEADLINE - 10}", *arguments, **options)


@contextlib.contextmanager
def this_machine():
    """This machine. Other users may be unable to read the build tree, so it has its own program."""
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as cleanup:
        os.chmod(folder, 0o755)
        os.chmod(shutil.copy(PROGRAM, folder), 0o755)
        yield Machine(Path(folder), cleanup)


@pytest.fixture
def machine():
    with this_machine() as one:
        yield one


def new_namespace(cleanup):
    """Returns the ID of a process that holds a new network namespace until the test ends."""
    holder = cleanup.enter_context(
        Process(["unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec cat"])
    )
    wait_for(lambda: holder.stdout.lines() or not holder.running, DEADLINE)
    if not holder.running:
        pytest.skip("this test cannot create a network namespace")
    return holder.pid


def two_machines(machine):
    """Two machines on a private network, 10.93.0.1 and 10.93.0.2, on which port 7420 is free."""
    first, second = (new_namespace(machine.cleanup) for _ in range(2))
    machines = [Machine(machine.folder, machine.cleanup, one) for one in (first, second)]
    cable = f"ip link add eth0 type veth peer name eth0 netns {second}"
    run_command(cable.split(), prefix=machines[0].enter)
    for number, one in enumerate(machines, 1):
        script = f"ip address add 10.93.0.{number}/24 dev eth0 && ip link set eth0 up"
        run_command(["sh", "-c", script], prefix=one.enter)

    def has_link(one):
        return "state UP" in run_command(["ip", "link", "show", "eth0"], prefix=one.enter).stdout

    wait_for(lambda: all(map(has_link, machines)))
    return machines


@pytest.fixture
def lan(machine):
    return two_machines(machine)
