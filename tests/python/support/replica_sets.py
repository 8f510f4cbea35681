"""Daemons that host a replica set. A daemon keeps its endpoint and its data when it restarts."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import time
import uuid
from pathlib import Path

import credentials
import pytest
from processes import PROGRAM, reserved_endpoint

DEADLINE = 90
slow = pytest.mark.skipif("HEADRACE_ROUNDS" not in os.environ, reason="slow; set HEADRACE_ROUNDS")


class Host:
    """One daemon. Its log collects the standard error of all its runs."""

    def __init__(self, cluster, name, arguments):
        self.cluster = cluster
        self.name = name
        self.arguments = arguments
        self.endpoint = reserved_endpoint()
        self.data = cluster.folder / name
        self.process = None

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def log(self):
        return self.data.with_suffix(".log").read_text()

    def start(self, *arguments):
        """Starts the daemon with the other hosts as its seeds, and waits until it listens."""
        assert not self.running
        command = [PROGRAM, "node", "--json", "--name", self.name, "--data", self.data]
        command += ["--cluster", self.cluster.name, "--listen", self.endpoint]
        command += [f"--join={host.endpoint}" for host in self.cluster.hosts if host is not self]
        with self.data.with_suffix(".log").open("a") as log:
            self.process = subprocess.Popen(
                [*command, *self.arguments, *arguments],
                env=self.cluster.environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
            )
        self.cluster.cleanup.enter_context(self.process)
        self.cluster.cleanup.callback(self.process.kill)
        assert self.process.stdout.readline(), self.log()

    def kill(self, wipe=False):
        """Ends the daemon with SIGKILL. With `wipe`, its data directory is lost as well."""
        self.process.kill()
        self.process.wait(DEADLINE)
        if wipe:
            shutil.rmtree(self.data)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(DEADLINE) == 0, self.log()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)


class Cluster:
    """A context manager that kills its daemons at the end. `cluster["a"]` is the host a."""

    def __init__(self, folder: Path, secure=False):
        self.folder = folder
        self.name = f"test-{uuid.uuid4().hex[:12]}"
        self.hosts = []
        self.cleanup = contextlib.ExitStack()
        self.home = folder / "home"
        self.environment = credentials.environment(self.home) | {"HEADRACE_BEACON": "off"}
        self.environment.pop("HEADRACE_NODE", None)
        self.credential = credentials.keygen(self.home, "tester") if secure else None
        if secure:
            self.environment["HEADRACE_CREDENTIAL"] = str(self.credential)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.cleanup.close()

    def __getitem__(self, name):
        return next(host for host in self.hosts if host.name == name)

    @property
    def endpoints(self):
        """The endpoints of the running daemons."""
        return [host.endpoint for host in self.hosts if host.running]

    def start(self, *names, arguments=()):
        """Starts new daemons, and waits until all running daemons know each other."""
        new = [Host(self, name, arguments) for name in names]
        self.hosts += new
        for host in new:
            host.start()
        self.wait_for_members()

    def wait_for_members(self):
        running = [host for host in self.hosts if host.running]

        def knows_all(host):
            rows = self.json("members", at=host)
            # The version arrives with the advert, which also tells a member's security.
            alive = {row["name"] for row in rows if row["state"] == "alive" and row["version"]}
            return alive >= {other.name for other in running}

        self._until(lambda: all(map(knows_all, running)), lambda: "the daemons have not met")

    def run(self, *arguments, at=None, code=0):
        """Runs a command at the host `at`, by default at the first running one.

        The command must exit with `code`, unless that is None.
        """
        done = subprocess.run(
            [PROGRAM, *arguments],
            env=self.environment | {"HEADRACE_NODE": at.endpoint if at else self._any_endpoint()},
            cwd=self.folder,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=2 * DEADLINE,
            check=False,
        )
        assert code in (None, done.returncode), done.stdout + done.stderr
        return done

    def json(self, *arguments, **options):
        return json.loads(self.run(*arguments, "--json", **options).stdout)

    def create(self, *hosts, name="main"):
        """Creates a set on these hosts, by default on all, and returns it once it is healthy."""
        self.run("replicas", "create", name, *(hosts or [host.name for host in self.hosts]))
        return self.wait_healthy(name)

    def info(self, name="main", at=None):
        """The set's object from `headrace replicas list --json`, or None."""
        listed = json.loads(self.run("replicas", "list", "--json", at=at, code=None).stdout or "[]")
        if not isinstance(listed, list):
            return None
        return next((one for one in listed if one["name"] == name), None)

    def wait(self, holds, name="main", at=None):
        """Waits until `holds` is true for the set's object, and returns that object."""

        def matching():
            info = self.info(name, at)
            return info if info and holds(info) else None

        return self._until(matching, lambda: self.info(name, at))

    def wait_healthy(self, name="main", at=None):
        return self.wait(lambda info: info["state"] == "healthy", name, at)

    def primary(self, name="main", other_than=None, at=None):
        """Waits until the set has a primary other than that host, and returns the primary."""
        refused = (None, other_than and other_than.name)
        return self[self.wait(lambda info: info["primary"] not in refused, name, at)["primary"]]

    def _any_endpoint(self):
        return (self.endpoints or [self.hosts[0].endpoint])[0]

    def _until(self, attempt, describe):
        deadline = time.monotonic() + DEADLINE
        while not (found := attempt()):
            assert time.monotonic() < deadline, describe()
            time.sleep(0.1)
        return found


@pytest.fixture
def cluster(tmp_path):
    """The daemons a, b and c, which host no set yet."""
    with Cluster(tmp_path) as started:
        started.start("a", "b", "c")
        yield started
