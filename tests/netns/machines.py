"""Machines for the security tests, and what must hold of the jobs and events between them.

A machine is a network namespace with its own host name and its own home folder.
"""

import collections
import json
import os
import shutil
import time

from network import HERE, Network  # This import also makes the harness importable.

# isort: split
from harness import Actor, Programs, check_outcomes, jobs_at
from processes import Program, run
from resident import TOPIC
from waiting import wait_for

ROUNDS = int(os.environ.get("HEADRACE_ROUNDS", "1"))
PATIENCE = 60  # Seconds that a test waits for any one condition.
LOCAL = "tcp://127.0.0.1:7420"
JOBS = f"{TOPIC}.job"
UNSET = ("HEADRACE_BEACON", "HEADRACE_CREDENTIAL", "HEADRACE_MIGRATE", "HEADRACE_NODE")


def say(text):
    print("  " + text, flush=True)


def end(*programs):
    for program in programs:
        assert program.stop(timeout=PATIENCE) == 0, f"{program.name}: code {program.returncode}"


class Resident(Actor):
    """The program resident.py or producer.py. `events` holds its output by kind."""

    def wait_log(self, code, word=""):
        def logged():
            return [e for e in self.events["log"] if e["code"] == code and word in e["text"]]

        return self.wait_until(logged, f"the log {code} with {word!r}", interval=0.02)[0]["text"]

    def wait_all(self, kind, field, names, since):
        def missing():
            return set(names) - {e[field] for e in self.events[kind] if e["at"] > since}

        self.wait_until(
            lambda: not missing(), lambda: f"a new {kind} from {missing()}", interval=0.02
        )

    def wait_results(self, workers, since):
        """Waits until each worker has finished a job that this program added after `since`."""
        self.wait_all("outcome", "worker", workers, since)

    def wait_events(self, senders, since):
        """Waits for an event that each sender has published after `since`."""
        self.wait_all("received", "sender", senders, since)


class Machine:
    def __init__(self, site, number):
        self.site, self.number, self.name = site, number, f"m{number}"
        self.address = site.network.address(number)
        self.endpoint = site.network.endpoint(number)
        self.home = site.folder / self.name
        self.home.mkdir()
        self.credential = self.home / "config" / "headrace" / "credential"
        self.data = self.home / "data"
        self.variables = {"HOME": self.home, "XDG_CONFIG_HOME": self.home / "config"}
        self.variables["STATE_DIRECTORY"] = self.home / ".local/state"

    def prefix(self, **variables):
        """The words that run a command on this machine, with further environment variables."""
        variables = {**self.variables, **variables}
        return (
            *self.site.network.prefix(self.number),
            *("unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', self.name),
            "env",
            *(f"--unset={name}" for name in UNSET),
            *(f"{name}={value}" for name, value in variables.items()),
        )

    def run(self, *arguments, **variables):
        """Runs a command that must succeed, and returns its output."""
        return run(*arguments, prefix=self.prefix(**variables)).stdout

    def attempt(self, *arguments, **variables):
        return run(*arguments, prefix=self.prefix(**variables), code=None)

    def refused(self, *arguments, **variables):
        """Runs a command that must fail, and returns its error message."""
        done = self.attempt(*arguments, **variables)
        assert done.returncode > 0, f"{arguments}: code {done.returncode}: {done.stdout}"
        return done.stderr

    def start(self, name, *arguments):
        """Starts a command in the background."""
        return self.site.keep(Program(*arguments, prefix=self.prefix(), name=name))

    def daemon(self, *flags):
        name = f"{self.name}-daemon"
        daemon = self.start(name, "node", "--json", "--data", str(self.data), "--lan", *flags)
        daemon.id = json.loads(daemon.line(PATIENCE))["id"]
        return daemon

    def resident(self, options, work=(), add=(), events=False, name=None, **variables):
        """Starts resident.py with `headrace.Node(lan=True, **options)`."""
        arguments = [json.dumps({"lan": True, **options})]
        arguments += [f"--work={topic}" for topic in work] + [f"--add={topic}" for topic in add]
        arguments += ["--events"] if events else []
        prefix = self.prefix(**variables)
        script = HERE / "resident.py"
        return self.site.keep(Resident(name or self.name, *arguments, script=script, prefix=prefix))

    def producer(self, endpoints, topic, **variables):
        """Starts producer.py, which is a client of these endpoints."""
        arguments = [*(f"--node={endpoint}" for endpoint in endpoints), f"--add={topic}"]
        options = {"script": HERE / "producer.py", "prefix": self.prefix(**variables)}
        return self.site.keep(Resident(f"{self.name}-client", *arguments, **options))

    def pair(self, newcomer, offer=(), answer=()):
        """Types the two pairing commands, and returns the arguments of the second one.

        `offer` and `answer` hold further options for the first and for the second command.
        """
        waiting = self.start(f"pair-{newcomer.name}", "pair", *offer)
        line = waiting.stdout.line_with("headrace pair ")
        arguments = ["pair", *line.rpartition("headrace pair ")[2].split()]
        newcomer.run(*arguments, *(option for option in answer if option not in arguments))
        assert waiting.wait(PATIENCE) == 0, waiting.log()
        return arguments

    def members(self):
        """The live members by ID, as the node at this machine's port 7420 sees them."""
        rows = json.loads(self.run("members", "--json"))
        return {row["id"]: row for row in rows if row["state"] == "alive"}

    def wait_members(self, programs):
        """Waits until exactly these programs are the live members, and returns the members."""
        expected, seen = {program.id: program.name for program in programs}, {}

        def complete():
            seen.clear()
            seen.update(self.members())
            return seen.keys() == expected.keys()

        def difference():
            wrong = [expected.get(node) or seen[node]["name"] for node in expected.keys() ^ seen]
            return f"{self.name} is wrong about {wrong}"

        wait_for(complete, PATIENCE, difference, interval=0.1)
        return seen

    def wait_troubles(self, *codes):
        """Waits until `headrace status` reports exactly these troubles, and returns its report."""
        status = {}

        def reported():
            done = self.attempt("status", "--json")
            status.update(json.loads(done.stdout))
            found = {trouble["code"] for trouble in status.get("troubles", ())}
            return found == set(codes) and done.returncode == (1 if codes else 0)

        wait_for(reported, PATIENCE, lambda: f"the troubles {codes}: {status}", interval=0.2)
        return status

    def jobs(self):
        return jobs_at(LOCAL, f"{JOBS}.>", self.prefix())


class Site(Programs):
    """The machines of one test. All their programs end with the test."""

    def __init__(self, folder, network):
        super().__init__(folder)
        self.network = network
        self.callback(network.close)
        self.machines = [Machine(self, number) for number in network.nodes]

    def residents(self):
        """Every Resident that has run, including those that have ended."""
        return [program for program in self.all if isinstance(program, Resident)]

    def pair_all(self):
        for newcomer in self.machines[1:]:
            self.machines[0].pair(newcomer)

    def check_jobs(self, owners):
        """Stops the producers. Each job must then have one outcome, from the contents sent."""
        residents = self.residents()
        producers = [each for each in residents if each.running and each.events["acked"]]
        for producer in producers:
            producer.tell("stop")
        for producer in producers:
            producer.wait_event("done", PATIENCE)
        sent = {e["job"]: e["digest"] for each in residents for e in each.events["acked"]}
        told = {e["job"]: e["run"] for each in residents for e in each.events["outcome"]}
        jobs = {}

        def finished():
            jobs.clear()
            for owner in owners:
                jobs.update(owner.jobs())
            ended = {e["run"] for each in residents for e in each.events["end"]}
            return all(row["result"] and row["result"]["run"] in ended for row in jobs.values())

        def states():
            return f"jobs: {collections.Counter(row['state'] for row in jobs.values())}"

        wait_for(finished, PATIENCE, states, interval=0.2)
        say(check_outcomes(sent, told, jobs, residents))
        assert jobs.keys() == sent.keys(), f"nobody has added {jobs.keys() - sent.keys()}"
        for job, row in jobs.items():
            assert row["result"]["digest"] == sent[job], f"{job} ran with altered contents"
        return jobs

    def check_events(self):
        """Each received event must be a published one, in order and without a repeat."""
        residents = self.residents()
        received = {each: list(each.events["received"]) for each in residents}

        def unknown():
            published = {e["digest"] for each in residents for e in each.events["published"]}
            return [
                e for events in received.values() for e in events if e["digest"] not in published
            ]

        # The line of a publisher may still be in its pipe.
        wait_for(lambda: not unknown(), PATIENCE, lambda: f"altered events: {unknown()[:3]}")
        for receiver, events in received.items():
            last = collections.defaultdict(float)
            for event in events:
                assert event["at"] > last[event["sender"]], f"{receiver.name} got {event} again"
                last[event["sender"]] = event["at"]
        say(f"{sum(map(len, received.values()))} events arrived unaltered, in order and once")


def now():
    """A moment to compare with the field `at` of events. All namespaces share this clock."""
    return time.monotonic()


def on_machines(check, make_network=Network):
    """Turns `check(site)` into a check of the harness. Each round gets new machines."""

    def repeat(folder):
        for _ in range(ROUNDS):
            shutil.rmtree(folder)
            folder.mkdir()
            with Site(folder, make_network(folder)) as site:
                check(site)

    return repeat
