"""Builds and runs programs that use the libraries for Node.js, Go and Java.

Each language has the same program in programs/. With the argument `work`, the program is a worker
whose grace period is MILLISECONDS. With `add`, the program adds a job, prints the ID, and waits for
MILLISECONDS. The program then adds a job with the result and its types, and prints that ID. After
an error, the program prints "refused STATUS", "failed STATE" or "late", and the message.
With `keyless`, the program adds a job without an idempotency key within MILLISECONDS, and prints
the ID. An unknown outcome prints "unknown" and the message.

The handler writes a line to a journal every 20 ms, and takes these parameters:

    ticks   The number of lines. Crew.release() ends the job earlier.
    yields  In Node.js, the event loop runs between the lines.
    size    The result is a string of this length. By default, the result has `echo` and the
            length of the payload.
    act     One of these words.

    spin         Reports progress in a busy loop between the lines, instead of blocking.
    notice       Returns "late" at the soft time limit.
    tidy         Saves a checkpoint at a stop.
    describe     Returns the job's input with its types. So does any job with a checkpoint.
    resume       Logs a line, saves `echo` in the checkpoint, and requeues the job.
    number       Returns `echo`, which is the name of a type and a text, as a number of that type.
    follow       Succeeds with a new job for the topic `echo`.
    split, join  Continues with a part for each item of `echo`, and returns the parts' results.
    stray        Node.js only. Begins work that fails in the way `echo`, when the file
                 JOURNAL.stray exists. With `waits`, the handler never returns.
    goexit       Go only. Calls runtime.Goexit().
    quoted       Go only. Unpacks `echo` with the tag option "string", and adds 1 to `id`.
    fail, retry, give_up, cancel, unencodable, crash
"""

import atexit
import contextlib
import functools
import os
import shutil
import tempfile
import time
import uuid
from collections import namedtuple
from pathlib import Path

import pytest
from processes import DEADLINE, Process, run_command
from waiting import wait_for

ROOT = Path(__file__).resolve().parents[3]
EXAMPLE = ROOT / "examples/gateway"
PROGRAMS = Path(__file__).with_name("programs")
LANGUAGES = ("node", "go", "java")
BUILD_OUTPUT = shutil.ignore_patterns("node_modules", "package-lock.json", "target")
UNTIL_RELEASED = 1_000_000

Tick = namedtuple("Tick", "job delivery pid")


def languages(**marks):
    """Runs a test for each language, with the language's mark."""
    cases = [pytest.param(name, marks=marks.get(name, ())) for name in LANGUAGES]
    return pytest.mark.parametrize("language", cases)


each_language = languages()


def require(program):
    """CI, the regular search and the long proofs all fail on this skip."""
    if not shutil.which(program):
        pytest.skip(f"{program} is not installed")


@functools.cache
def build(language, sources=PROGRAMS):
    """Builds a copy of the programs against the library. Returns the folder of the copy."""
    require("javac" if language == "java" else language)
    folder, library = Path(tempfile.mkdtemp(prefix="headrace_")), ROOT / "bindings" / language
    atexit.register(shutil.rmtree, folder)
    shutil.copytree(sources / language, folder, ignore=BUILD_OUTPUT, dirs_exist_ok=True)
    if language == "node":
        (folder / "node_modules").mkdir()  # npm makes the same link, but CI has no npm.
        (folder / "node_modules/headrace").symlink_to(library)
    elif language == "go":
        (folder / "go.mod").unlink(missing_ok=True)
        edit = ["mod", "edit", "-require=headrace@v0.0.0", f"-replace=headrace={library}"]
        for words in ["mod", "init", "program"], edit, ["build", "-o", "build/", "./..."]:
            run_command(["go", *words], cwd=folder, timeout=600)
    else:
        files = [*folder.glob("*.java"), *library.glob("src/**/*.java")]
        run_command(["javac", "-Xlint:all", "-Werror", "-d", folder, *files], timeout=600)
    return folder


def command(language, mode):
    folder = build(language)
    return {
        "node": ["node", folder / "main.mjs", mode],
        "go": [folder / "build/program", mode],
        "java": ["java", "-cp", folder, "Main", mode],
    }[language]


def variables(caller, **more):
    return os.environ | {"GATEWAY": caller.url, "TOKEN": caller.secret} | more


class Crew(contextlib.ExitStack):
    """The programs of one test, with a topic and a journal of their own."""

    def __init__(self, caller, folder):
        super().__init__()
        self.caller = caller
        self.topic = f"crew{uuid.uuid4().hex}"
        self.journal = folder / "journal"
        self.journal.touch()

    def launch(self, language, mode, **more):
        more = {"PARALLEL": 1, "MILLISECONDS": 120_000, "TOPIC": self.topic} | more
        env = variables(self.caller, JOURNAL=self.journal, **more)
        return self.enter_context(Process(command(language, mode), env=env))

    def start(self, language, url=None, parallel=1, **more):
        """Starts a worker, and waits for its stream."""
        more |= {"GATEWAY": url or self.caller.url, "PARALLEL": parallel}
        worker = self.launch(language, "work", **more)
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

    def await_end_of_work(self):
        """Waits until no handler has written a line for 1 s."""

        def has_ended():
            before = self.ticks()
            time.sleep(1)
            return self.ticks() == before

        wait_for(has_ended, DEADLINE, "the end of all runs")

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
