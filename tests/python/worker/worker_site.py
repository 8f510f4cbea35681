"""Starts workers in a folder of their own, and reads the marks of worker_app.py."""

import contextlib
import json
import os
import select
import subprocess
import sys
from pathlib import Path

import headrace
import pytest
from conftest import wait_for

DEADLINE = 90
LOOPBACK = ("--listen", "tcp://127.0.0.1:*")
COMMAND = (sys.executable, "-m", "headrace", "worker")


def is_running(pid):
    """An orphan that nobody has reaped yet does not count."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class Worker:
    def __init__(self, process, log):
        self.process = process
        self.log = log.read_text
        self.ready = None

    def wait_ready(self):
        assert select.select([self.process.stdout], [], [], DEADLINE)[0], self.log()
        line = self.process.stdout.readline()
        assert line, self.log()
        self.ready = json.loads(line)

    def wait_for_log(self, text):
        wait_for(lambda: text in self.log() or self.process.poll() is not None, DEADLINE)
        assert text in self.log()

    def exit_code(self):
        return self.process.wait(DEADLINE)


class Site:
    def __init__(self, folder, cleanup):
        self.folder = folder
        self._cleanup = cleanup
        self._workers = 0

    def _options(self, env):
        environment = {name: text for name, text in os.environ.items() if name != "HEADRACE_NODE"}
        environment["PYTHONPATH"] = str(Path(__file__).parent)
        return {"cwd": self.folder, "env": environment | (env or {}), "text": True}

    def run(self, *arguments, command=COMMAND, env=None):
        """Runs a worker that exits by itself."""
        return subprocess.run(
            [*command, *arguments],
            **self._options(env),
            capture_output=True,
            timeout=DEADLINE,
            check=False,
        )

    def start(self, *arguments, app="worker_app:app", command=COMMAND, env=None):
        """Starts a worker with one process, unless the arguments ask for more."""
        self._workers += 1
        log = self.folder / f"worker-{self._workers}.log"
        with log.open("w") as errors:
            process = subprocess.Popen(
                [*command, app, "--json", "--processes=1", *arguments],
                **self._options(env),
                stdout=subprocess.PIPE,
                stderr=errors,
                start_new_session=True,
            )
        self._cleanup.enter_context(process)
        self._cleanup.callback(lambda: (process.kill(), print(log.read_text())))
        worker = Worker(process, log)
        worker.wait_ready()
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
