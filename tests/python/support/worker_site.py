"""Starts workers in a folder of their own, and reads the marks of worker/worker_app.py."""

import contextlib
import json
import os
import sys
from pathlib import Path

import headrace
import pytest
from processes import Process, run_command
from waiting import wait_for

DEADLINE = 90
LOOPBACK = ("--listen", "tcp://127.0.0.1:*")
COMMAND = (sys.executable, "-m", "headrace", "worker")
# With HEADRACE_TEST_LEAVES=1, the tests of workers start their workers as leaves. A case about
# members passes `leaf=()`.
LEAF = ("--leaf",) if os.environ.get("HEADRACE_TEST_LEAVES") else ()


class Site:
    def __init__(self, folder, cleanup):
        self.folder = folder
        self._cleanup = cleanup

    def _options(self, env):
        environment = os.environ | (env or {})
        if environment.get("PYTHONPATH") == os.environ.get("PYTHONPATH"):  # The test has set none.
            environment["PYTHONPATH"] = Path(__file__).parents[1] / "worker"
        return {"cwd": self.folder, "env": environment, "timeout": DEADLINE}

    def run(self, *arguments, command=COMMAND, env=None, leaf=LEAF):
        """Runs a worker that exits by itself."""
        return run_command([*command, *arguments, *leaf], code=None, **self._options(env))

    def launch(
        self, *arguments, app="worker_app:app", command=COMMAND, env=None, leaf=LEAF, **popen
    ):
        """Starts a worker with one process, unless the arguments ask for more."""
        command = [*command, app, "--json", "--processes=1", *leaf, *arguments]
        return self._cleanup.enter_context(Process(command, **self._options(env), **popen))

    def start(self, *arguments, **options):
        """Launches a worker, and waits until the worker is ready."""
        worker = self.launch(*arguments, **options)
        worker.ready = json.loads(worker.line())
        return worker

    def back_end(self, *arguments, **options):
        """Starts a worker with a store. Returns the worker and a client of it."""
        worker = self.start("--data=data", *LOOPBACK, *arguments, **options)
        return worker, self._cleanup.enter_context(headrace.connect(worker.ready["listen"]))

    def marks(self, name):
        file = self.folder / name
        return [int(line) for line in file.read_text().split()] if file.exists() else []

    def started(self, name, times=1):
        """Waits until a mark has been left this often, and returns that process ID."""
        wait_for(lambda: len(self.marks(name)) >= times, DEADLINE)
        return self.marks(name)[times - 1]

    def release(self, name):
        (self.folder / f"{name}.release").touch()


@pytest.fixture
def site(tmp_path):
    with contextlib.ExitStack() as cleanup:
        yield Site(tmp_path, cleanup)
