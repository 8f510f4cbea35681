"""Runs the programs of examples/gateway.

The handlers in handlers/ write a line to a journal every 20 ms, and take these parameters:

    ticks   The number of lines. Crew.release() ends the job earlier.
    act     "spin" computes between the lines. "fail" and "crash" act after the last line.
    size    The result is a string of this length. Without it, the result has `echo` and the
            length of the payload.
"""

import atexit
import contextlib
import functools
import os
import shutil
import tempfile
import uuid
from collections import namedtuple
from pathlib import Path

import pytest
from processes import DEADLINE, Process, run_command
from waiting import wait_for

EXAMPLE = Path(__file__).resolve().parents[3] / "examples/gateway"
HANDLERS = {"node": "handler.mjs", "go": "worker/handler.go", "java": "Handler.java"}
UNTIL_RELEASED = 1_000_000

each_language = pytest.mark.parametrize(
    "language",
    [pytest.param(x, marks=pytest.mark.ci if x == "node" else pytest.mark.long) for x in HANDLERS],
)
Tick = namedtuple("Tick", "job delivery pid")


@functools.cache
def build(language, with_test_handler):
    """Returns the commands of the worker and of the producer."""
    if not shutil.which(language):
        pytest.skip(f"{language} is not installed")
    folder = Path(tempfile.mkdtemp(prefix="headrace_example_"))
    atexit.register(shutil.rmtree, folder)
    shutil.copytree(EXAMPLE / language, folder, dirs_exist_ok=True)
    if with_test_handler:
        handler = folder / HANDLERS[language]
        shutil.copy(Path(__file__).with_name("handlers") / handler.name, handler)
    names, built = ("worker", "producer"), folder / "build"
    if language == "go":
        run_command(["go", "build", "-o", f"{built}/", "./..."], cwd=folder, timeout=600)
        return [[built / name] for name in names]
    if language == "java":
        run_command(["javac", "-d", built, *folder.glob("*.java")], timeout=600)
        return [["java", "-cp", built, name.title()] for name in names]
    return [["node", folder / f"{name}.mjs"] for name in names]


def variables(caller, **more):
    return os.environ | {"GATEWAY": caller.url, "TOKEN": caller.secret} | more


class Crew(contextlib.ExitStack):
    """The workers of one test, with a topic and a journal of their own."""

    def __init__(self, caller, folder):
        super().__init__()
        self.caller = caller
        self.topic = f"crew{uuid.uuid4().hex}"
        self.journal = folder / "journal"
        self.journal.touch()

    def start(self, language, url=None, parallel=1, **more):
        more |= {"GATEWAY": url or self.caller.url, "PARALLEL": parallel}
        env = variables(self.caller, TOPIC=self.topic, JOURNAL=self.journal, **more)
        worker = self.enter_context(Process(build(language, True)[0], env=env))
        worker.stdout.line_with("waiting for jobs")
        return worker

    def add(self, params=None, **options):
        params = {"ticks": 1, "echo": None} | (params or {})
        return self.caller.add(self.topic, params=params, **options)

    def begin(self, params=None, **options):
        """Adds a job that runs until release(), and waits for its start."""
        job = self.add({"ticks": UNTIL_RELEASED} | (params or {}), **options)
        wait_for(lambda: self.runs(job), DEADLINE, "the start of the job")
        return job

    def release(self, job):
        Path(f"{self.journal}.{job}").touch()

    def result(self, job):
        """Waits for the job's success, which must come from its first run."""
        shown = self.caller.job(job, wait=60)
        assert (shown["state"], len(self.runs(job))) == ("SUCCEEDED", 1), str(shown)[:2000]
        assert not shown["log"], "the gateway has lost the worker"
        return shown["result"]

    def ticks(self):
        return [Tick(*line.split()) for line in self.journal.read_text().split("\n")[:-1]]

    def runs(self, job):
        return {tick for tick in self.ticks() if tick.job == job}


def overlaps(ticks):
    """The runs that have written a line after a later run had begun."""
    places, found = {}, set()
    for tick in ticks:
        if places.setdefault(tick, len(places)) < len(places) - 1:
            found.add(tick)
    return found
