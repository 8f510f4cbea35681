"""Daemons that host a replica set. A daemon keeps its endpoint and its data when it restarts."""

import contextlib
import json
import shutil
import uuid
from pathlib import Path

import credentials
import pytest
from processes import Daemon, reserved_endpoint, run
from waiting import wait_for

DEADLINE = 90


class Host:
    """A machine with a daemon. `process` is the daemon's latest run."""

    def __init__(self, cluster, name, arguments):
        self.cluster = cluster
        self.name = name
        self.arguments = arguments
        self.endpoint = reserved_endpoint()
        self.data = cluster.folder / name
        self.process = None

    @property
    def running(self):
        return self.process is not None and self.process.running

    def start(self, *arguments):
        """Starts the daemon with the other hosts as its seeds, and waits until it listens."""
        assert not self.running
        options = [
            "--json",
            "--name",
            self.name,
            "--data",
            self.data,
            "--cluster",
            self.cluster.name,
        ]
        options += [f"--join={host.endpoint}" for host in self.cluster.hosts if host is not self]
        options += [*self.arguments, *arguments]
        self.process = Daemon(*options, listen=self.endpoint, env=self.cluster.environment)
        self.cluster.cleanup.enter_context(self.process)
        self.cluster.cleanup.callback(self.process.close)

    def kill(self, wipe=False):
        """Ends the daemon with SIGKILL. With `wipe`, its data directory is lost as well."""
        self.process.kill()
        if wipe:
            shutil.rmtree(self.data)

    def stop(self):
        assert self.process.stop(timeout=DEADLINE) == 0, self.process.report()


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
        self.credential = (
            credentials.keygen(self.home, "tester", cluster=self.name) if secure else None
        )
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

        wait_for(lambda: all(map(knows_all, running)), DEADLINE, "the daemons to meet", 0.1)

    def run(self, *arguments, at=None, code=0):
        """Runs a command at the host `at`, by default at the first running one.

        The command must exit with `code`, unless that is None.
        """
        env = self.environment | {"HEADRACE_NODE": at.endpoint if at else self._any_endpoint()}
        return run(*arguments, code=code, env=env, cwd=self.folder, timeout=DEADLINE)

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

        return wait_for(matching, DEADLINE, lambda: f"a change of {self.info(name, at)}", 0.1)

    def wait_healthy(self, name="main", at=None):
        return self.wait(lambda info: info["state"] == "healthy", name, at)

    def primary(self, name="main", other_than=None, at=None):
        """Waits until the set has a primary other than that host, and returns the primary."""
        refused = (None, other_than and other_than.name)
        return self[self.wait(lambda info: info["primary"] not in refused, name, at)["primary"]]

    def _any_endpoint(self):
        return (self.endpoints or [self.hosts[0].endpoint])[0]


@pytest.fixture
def cluster(tmp_path):
    """The daemons a, b and c, which host no set yet."""
    with Cluster(tmp_path) as started:
        started.start("a", "b", "c")
        yield started
