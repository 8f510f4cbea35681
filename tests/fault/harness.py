"""What the tests with real processes share: the daemon, programs in Python that add and run jobs,
watched views, and what must hold of jobs at the end.

A test is a function of a script's CHECKS; the script takes its name. Exit code 77: not possible
here, with the reason on stdout.
"""

import ast
import collections
import contextlib
import ctypes
import functools
import json
import os
import pathlib
import random
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "python" / "support"))

from processes import ANY_PORT, Daemon, Process, Program, isolate_environment, run  # noqa: E402

SKIPPED = 77
LIBC = ctypes.CDLL(None)
isolate_environment()


class Skip(Exception):
    """This machine does not allow the test."""


def seeded():
    """Chance by HEADRACE_SEED, or by a seed that is printed."""
    seed = int(os.environ.get("HEADRACE_SEED", random.randrange(1 << 32)))
    print(f"HEADRACE_SEED={seed}")
    return random.Random(seed)


class Programs(contextlib.ExitStack):
    """Kills the processes of a test at its end, and shows their output after a failure."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.all = folder, []

    def keep(self, process):
        for earlier in self.all:
            if not earlier.running:
                earlier.close()  # Hundreds of restarts would use up the descriptors.
        self.all.append(process)
        self.push(functools.partial(Process.__exit__, process))
        return process

    def daemon(self, name, *options, listen=ANY_PORT, prefix=(), data=None, **more):
        options = ("--json", "--name", name, "--data", data or self.folder / f"{name}.data", *options)
        return self.keep(Daemon(*options, listen=listen, prefix=prefix, name=name, **more))


class Refused(Exception):
    """An error of Headrace's in the other process."""


class Scripted(Process):
    """A script that gets the folder and its node's options, says where it is, and then answers each
    expression with a line: the repr() of its value, or `!` and an error."""

    def __init__(self, script, folder, name, options, prefix=()):
        path = folder / f"{options.get('name', name)}.py"  # nodes of one name are of one program
        path.write_text(script)
        super().__init__([sys.executable, path, folder, repr(options)], prefix=prefix, name=name,
                         timeout=90)
        with self.starting():
            self.endpoint = self.answer()

    def answer(self):
        line = self.line()
        if line.startswith("!"):
            raise Refused(line)
        return ast.literal_eval(line)

    def ask(self, expression):
        self.tell(expression)
        return self.answer()

    def do(self, expression):
        self.ask(f"({expression}) is None")


class Actor(Process):
    """actor.py, or a script like it; its lines are events, by kind in `events`."""

    def __init__(self, name, *arguments, script=HERE / "actor.py", prefix=()):
        self.events = collections.defaultdict(list)
        super().__init__([sys.executable, "-B", script, "--name", name, *arguments], prefix=prefix,
                         name=name, on_line=self.took)
        with self.starting():
            self.ready = self.wait_event("ready", 60)
        self.id = self.ready["id"]

    def took(self, line):
        event = json.loads(line)
        self.events[event["event"]].append(event)

    def wait_event(self, kind, timeout):
        def there():
            if not self.running:
                self.close()  # takes its last lines
            return self.events[kind]

        return self.wait_until(there, f"the event {kind}", timeout, interval=0.02)[0]


class View(Program):
    """How one node sees the others: `headrace members --watch`."""

    def __init__(self, name, endpoint, prefix=()):
        self.changes = []  # (seconds since some start, change)
        self.members = {}
        super().__init__("members", "--watch", "--json", "--node", endpoint, prefix=prefix,
                         name=f"view-{name}", on_line=self.took)

    def took(self, line):
        change = json.loads(line)
        self.changes.append((time.monotonic(), change))
        self.members[change["name"]] = dict(change, state="gone") \
            if change["change"] == "forgotten" else change

    def states(self):
        return {name: member["state"] for name, member in self.members.items()}

    def of(self, name, state, since=0.0):
        """When `name` came into that state, for the first time from `since` on; None if never."""
        return next((at for at, change in self.changes if at >= since and change["name"] == name
                     and change["state"] == state and change["change"] in ("found", "state")), None)


def jobs_at(endpoint, topic, prefix=()):
    """All jobs of that topic in a node's store, by id."""
    rows = json.loads(run("job", "list", "--json", "--limit", "10000", "--topic", topic,
                          "--node", endpoint, prefix=prefix).stdout)
    assert len({row["id"] for row in rows}) == len(rows), "an id is listed twice"
    return {row["id"]: row for row in rows}


def check_outcomes(acknowledged, told, jobs, workers):
    """Every acknowledged job has one outcome: of a run that came to its end, and the one that was
    told first. Returns what to tell of them."""
    lost = [job for job in acknowledged if job not in jobs]
    assert not lost, f"{len(lost)} acknowledged jobs are not there any more: {lost[:3]}"
    for job in acknowledged:
        row = jobs[job]
        assert row["state"] == "SUCCEEDED", f"{job} is {row['state']}: {row['error']}"
    ended = {}
    for worker in workers:
        for event in worker.events.get("end", []):
            ended.setdefault(event["job"], set()).add(event["run"])
    for job in acknowledged:
        run = jobs[job]["result"]["run"]
        assert run in ended.get(job, set()), f"{job}: nobody ended the run of its outcome"
        assert told.get(job, run) == run, f"{job}: told as {told[job]}, now {run}"
    runs = sum(len(runs) for runs in ended.values())
    again = sum(jobs[job]["deliveries"] > 1 for job in acknowledged)
    by = collections.Counter(jobs[job]["result"]["worker"] for job in acknowledged)
    return (f"{len(acknowledged)} jobs with one outcome each, by "
            f"{', '.join(f'{name} {count}' for name, count in sorted(by.items()))}; "
            f"{runs} runs ended, {again} jobs were handed out again")


def main(checks):
    """Runs the check that the command line names, in a folder of its own."""
    if len(sys.argv) != 2 or sys.argv[1] not in checks:
        sys.exit(f"usage: {sys.argv[0]} {'|'.join(checks)}")
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="headrace-") as folder:
        # Checks that run at the same time give their stores the same names and addresses.
        os.environ["STATE_DIRECTORY"] = f"{folder}/state"
        try:
            checks[sys.argv[1]](pathlib.Path(folder))
        except Skip as reason:
            print(f"skipped: {reason}")
            sys.exit(SKIPPED)
    print(f"{sys.argv[1]}: {time.monotonic() - began:.1f} s")
