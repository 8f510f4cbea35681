"""Jobs on their way between processes that are killed: to a home, through a move, to an heir.

What was acknowledged is noted in plain files, and what ran in a list of this process; Headrace
knows of neither. HEADRACE_ROUNDS: how many kills in each test; every third is of both ends.
HEADRACE_SEED: when.
"""

import collections
import contextlib
import os
import time

import headrace
import pytest
from harness import Programs, Scripted, seeded
from waiting import wait_for

DEADLINE = 90
ROUNDS = int(os.environ.get("HEADRACE_ROUNDS", "2"))

# Says where it is, then does what it is told, line by line.
NODE = """
import os, sys, threading, headrace
folder, options = sys.argv[1], eval(sys.argv[2])
try:
    node = headrace.Node(**options)
except headrace.Error as error:
    print(repr(str(error)), flush=True)
    sys.exit()
ledger = os.open(f"{folder}/{node.name}.acked", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
ending, flowing = threading.Event(), None

def add(count, size):
    jobs = node.jobs.add_many([dict(topic="work.a", payload=b"x" * size)] * count, timeout=90)
    for job in jobs:
        os.write(ledger, b"%63s\\n" % job.id.encode())  # never across two pages

def flow():
    def run():
        while not ending.wait(0.02):
            add(2, 100)
    global flowing
    flowing = threading.Thread(target=run)
    flowing.start()

def ebb():
    ending.set()
    flowing.join()

print(repr(node.endpoint), flush=True)
for line in sys.stdin:
    print(repr(eval(line)), flush=True)
"""


class Owner(Scripted):
    """`endpoint` is the error instead, if its node does not open."""

    def __init__(self, folder, name, join):
        options = {"name": name, "data": str(folder / name), "join": join}
        super().__init__(NODE, folder, name, options)

    def count(self):
        return self.ask("int(node.jobs.count(state='QUEUED'))")


class Site(Programs):
    """Owners in processes, by name, and a node in this one that gives orders and runs the jobs."""

    def __init__(self, folder):
        super().__init__(folder)
        self.owners, self.runs = {}, []
        self.node = self.enter_context(headrace.Node(name="witness", data=folder / "witness"))
        self.queue = self.node.queues["work"]
        self.chance = seeded()

    def start(self, name):
        self.owners[name] = self.keep(Owner(self.folder, name, self.node.endpoint))
        return self.owners[name]

    def start_with_queue(self, *names, **options):
        self.queue.set(topics="work.>", type="ordered", **options)
        for owner in [self.start(name) for name in names]:
            self.hears_of_queue(owner)

    def hears_of_queue(self, owner):
        wait_for(lambda: owner.ask("'$queue.work' in node.settings"), DEADLINE, "the queue")

    def kill(self, round, source, destination):
        """One end, the other, or both; they are started again."""
        names = [[source], [destination], [source, destination]][round % 3]
        for name in names:
            self.owners[name].kill()
        return [self.start(name) for name in names]

    def wait_until_on_the_way(self, destination, before, count):
        """Until a part has arrived, and then some more of the next parcel."""
        part = before + self.chance.randrange(count // 2)
        deadline = time.monotonic() + DEADLINE
        while (there := self.owners[destination].count()) <= part:
            assert time.monotonic() < deadline, self.queue.info().why
        for _ in range(self.chance.randrange(4)):
            there = self.owners[destination].count()
        print(f"killed with {there - before} of {count} at {destination}")

    def begin_move(self, to):
        """Until it is on record."""

        def begun():
            with contextlib.suppress(headrace.Timeout, headrace.Unreachable):
                self.queue.move(to, timeout=0.05)
                return True
            return "moves" in self.queue.info().why

        wait_for(begun, DEADLINE, "the move begins")

    def move(self, to):
        def moved():
            with contextlib.suppress(headrace.Unreachable):  # until it has met who has restarted
                self.queue.move(to, timeout=DEADLINE)
                return True

        wait_for(moved, DEADLINE, "the move ends")

    def consume(self):
        def handler(job):
            self.runs.append(job.id)
            return len(self.runs) - 1

        self.node.consume("work.>", handler)

    def acknowledged(self):
        """The ids of each adder, in its order."""
        return [file.read_text().split() for file in sorted(self.folder.glob("*.acked"))]

    def at_rest(self):
        """The jobs of all stores by their ids, when they have ended."""

        def ended():
            now = self.node.queues.info(DEADLINE)
            return now.queued + now.delayed + now.active == 0 and not now.away

        wait_for(ended, 10 * DEADLINE, self.queue.info)
        jobs, cursor = [], None
        while True:
            page = self.node.jobs.find(limit=5000, after=cursor, timeout=DEADLINE, everywhere=True)
            jobs += page
            if not (cursor := page.cursor):
                break
        twice = [job for job, count in collections.Counter(j.id for j in jobs).items() if count > 1]
        assert twice == [], "jobs with two outcomes"
        return {job.id: job for job in jobs}

    def check(self, once):
        """None is lost, each has the outcome of one of its runs, and these are in order."""
        jobs = self.at_rest()
        for job in jobs.values():
            assert (job.state, job.errors, self.runs[job.result]) == ("SUCCEEDED", [], job.id)
        for added in self.acknowledged():
            assert [job for job in added if job not in jobs] == [], "lost jobs"
            outcomes = [jobs[job].result for job in added]
            assert outcomes == sorted(outcomes)
        assert set(self.runs) == set(jobs)
        if once:
            assert len(self.runs) == len(jobs) == sum(map(len, self.acknowledged()))
        print(f"{len(jobs)} jobs, {len(self.runs)} runs")


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as opened:
        yield opened


# So that they are many parcels.
COUNT, SIZE = 300, 100_000


def test_a_backlog_is_moved_once_and_in_order_whichever_end_is_killed(site):
    site.start_with_queue("a", "b", scope="cluster")
    site.move("a")
    source, destination = "a", "b"
    site.owners["a"].ask(f"add({COUNT}, {SIZE})")
    for round in range(ROUNDS):
        site.begin_move(destination)
        site.wait_until_on_the_way(destination, 0, COUNT)
        for owner in site.kill(round, source, destination):
            owner.ask("add(3, 0)")
        site.move(destination)
        wait_for(lambda left=source: not site.owners[left].count(), DEADLINE, "all have left")
        assert site.owners[destination].count() == sum(map(len, site.acknowledged()))
        source, destination = destination, source
    site.consume()
    site.check(once=True)


def test_jobs_that_are_added_and_run_during_moves_and_kills_have_one_outcome_in_order(site):
    site.start_with_queue("a", "b", scope="cluster", lease="1s", max_crashes="unlimited")
    site.move("a")
    site.consume()
    source, destination = "a", "b"
    for owner in site.owners.values():
        owner.ask("flow()")
    for round in range(ROUNDS):
        enough = len(site.runs) + site.chance.randrange(1, 30)
        wait_for(lambda enough=enough: len(site.runs) > enough, DEADLINE, site.queue.info)
        with contextlib.suppress(headrace.Timeout, headrace.Unreachable):
            site.queue.move(destination, timeout=site.chance.uniform(0.001, 0.08))
        for owner in site.kill(round, source, destination):
            owner.ask("flow()")
        site.move(destination)
        source, destination = destination, source
    for owner in site.owners.values():
        owner.ask("ebb()")
    site.check(once=False)


@pytest.mark.parametrize("retire", [False, True])
def test_jobs_are_handed_over_once_and_in_order_whichever_end_is_killed(site, retire):
    site.start_with_queue("heir")
    leave = f"node.hand_over('heir', retire={retire}, drain={DEADLINE})"
    for round in range(ROUNDS):
        name = f"leaver{round}" if retire else "leaver"
        leaver = site.start(name)
        site.hears_of_queue(leaver)
        leaver.ask(f"add({COUNT}, {SIZE})")
        leaver.tell(leave)
        site.wait_until_on_the_way("heir", round * COUNT, COUNT)
        site.kill(round, name, "heir")
        if site.owners[name] is leaver:
            assert leaver.answer() == COUNT
        elif not (retire and "has retired" in site.owners[name].endpoint):
            site.owners[name].ask(leave)
        site.owners[name].kill()  # what it has answered holds without a close
        assert site.owners["heir"].count() == (round + 1) * COUNT
        if retire:
            assert "has retired" in site.start(name).endpoint
    if not retire:
        assert site.start("leaver").count() == 0
    site.consume()
    site.check(once=True)
