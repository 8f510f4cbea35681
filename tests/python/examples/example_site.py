"""Runs the programs of an example in a copy of its folder."""

import contextlib
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path

import headrace
import pytest
from conftest import wait_for

EXAMPLES = Path(__file__).parents[3] / "examples"
DEADLINE = 120


def free_port():
    """The port lies below the kernel's own choices, so it stays free while a worker restarts."""
    while True:
        port = random.randrange(20_000, 30_000)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port


class Program:
    def __init__(self, process, log):
        self.process = process
        self.log = log.read_text

    def wait_for_log(self, pattern):
        """Returns the first match of a regular expression in the program's output."""
        wait_for(
            lambda: re.search(pattern, self.log()) or self.process.poll() is not None, DEADLINE
        )
        found = re.search(pattern, self.log())
        assert found, self.log()
        return found

    def children(self):
        found = []
        for stat in Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):  # The process has just ended.
                if int(stat.read_text().rpartition(")")[2].split()[1]) == self.process.pid:
                    found.append(int(stat.parent.name))
        return found

    def kill(self):
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait(DEADLINE)


class Example:
    def __init__(self, folder, cleanup):
        self.folder = folder
        self._cleanup = cleanup
        self._programs = 0
        endpoint = f"tcp://127.0.0.1:{free_port()}"
        self.environment = os.environ | {"HEADRACE_NODE": endpoint, "HOME": str(folder)}
        self.client = cleanup.enter_context(headrace.connect(endpoint))

    def copy(self, name):
        for file in (EXAMPLES / name).glob("*.py"):
            shutil.copy(file, self.folder)

    def start(self, *arguments):
        """Starts Python with these arguments. The output is printed if the test fails."""
        self._programs += 1
        log = self.folder / f"program-{self._programs}.log"
        with log.open("w") as output:
            process = subprocess.Popen(
                [sys.executable, *arguments],
                cwd=self.folder,
                env=self.environment,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        program = Program(process, log)
        self._cleanup.callback(lambda: (program.kill(), print(program.log()[-10_000:])))
        return program

    def run(self, *arguments):
        """Runs Python to its end, and returns the exit code and the output."""
        program = self.start(*arguments)
        return program.process.wait(DEADLINE), program.log()

    def start_worker(self, *arguments):
        worker = self.start(*arguments, "--data=data")
        worker.wait_for_log("the worker is ready")
        return worker

    @contextlib.contextmanager
    def killing_a_process_of(self, worker):
        """Kills a process of the worker while it holds a job that the block has enqueued.

        The process is frozen during the block, so it cannot finish a job before the kill.
        """
        child = worker.children()[0]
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
