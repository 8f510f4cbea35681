"""Runs the programs of an example in a copy of its folder."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import headrace
import pytest
from processes import Process, children_of, reserved_endpoint
from waiting import wait_for

EXAMPLES = Path(__file__).parents[3] / "examples"
DEADLINE = 120


class Example:
    def __init__(self, folder, cleanup):
        self.folder = folder
        self._cleanup = cleanup
        endpoint = reserved_endpoint()
        self.environment = os.environ | {"HEADRACE_NODE": endpoint, "HOME": str(folder)}
        self.client = cleanup.enter_context(headrace.connect(endpoint))

    def copy(self, name):
        for file in (EXAMPLES / name).glob("*.py"):
            shutil.copy(file, self.folder)

    def start(self, *arguments):
        """Starts Python with these arguments. All its output goes to `stdout`."""
        options = {"cwd": self.folder, "env": self.environment, "stderr": subprocess.STDOUT}
        process = Process([sys.executable, *arguments], timeout=DEADLINE, **options)
        return self._cleanup.enter_context(process)

    def run(self, *arguments):
        """Runs Python to its end, and returns the exit code and the output."""
        program = self.start(*arguments)
        return program.wait(), program.stdout.text()

    def start_worker(self, *arguments):
        worker = self.start(*arguments, "--data=data")
        worker.stdout.wait_for_match("the worker is ready")
        return worker

    @contextlib.contextmanager
    def killing_a_process_of(self, worker):
        """Kills a process of the worker while it holds a job that the block has enqueued.

        The process is frozen during the block, so it cannot finish a job before the kill.
        """
        child = children_of(worker.pid)[0]
        os.kill(child, signal.SIGSTOP)
        yield
        # On a very slow machine, the owner gives the process up before it has dispatched a job.
        wait_for(lambda: self._has_active_job() or self._has_lost_a_member(), DEADLINE)
        os.kill(child, signal.SIGKILL)

    def _has_active_job(self):
        return bool(self.client.jobs.find(state="ACTIVE"))

    def _has_lost_a_member(self):
        return any(member.state == "dead" for member in self.client.members())


@pytest.fixture
def example(tmp_path):
    with contextlib.ExitStack() as cleanup:
        yield Example(tmp_path, cleanup)
