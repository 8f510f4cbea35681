"""Workers and owners in processes of their own that are killed, stand still, come and go.

Handlers write the beginning and the end of each run into a file, which Headrace knows nothing of.
"""

import collections
import os
import random
import signal
import sys
import time

import headrace
import pytest
from harness import Programs
from processes import Process, reserved_endpoint
from waiting import wait_for

DEADLINE = 90

# Says where it is, and runs jobs until its input ends. A job's result names its run.
NODE = """
import ctypes, itertools, os, sys, time, headrace
ledger = os.open("ledger", os.O_WRONLY | os.O_APPEND)
numbers = itertools.count()

def until(name):
    while not os.path.exists(name):
        time.sleep(0.005)

def die():
    os.kill(os.getpid(), 9)

def handler(job):
    run = f"{os.getpid()}.{next(numbers)}"
    def note(what):
        os.write(ledger, f"\\n{what} {job.id} {run};".encode())
    note("began")
    if "do" in job.params:
        exec(job.params["do"])
    note("ended")
    return run

with headrace.Node(**eval(sys.argv[1])) as node:
    print(node.endpoint, flush=True)
    if consumer := eval(sys.argv[2]):
        node.consume("work.>", handler, **consumer)
    sys.stdin.read()
"""


class Member:
    """A node that can be started again with the same options."""

    def __init__(self, cluster, consumer, **options):
        self.cluster, self.consumer, self.options = cluster, consumer, options
        self.start()

    def start(self):
        command = [sys.executable, "-c", NODE, repr(self.options), repr(self.consumer)]
        name = f"the node with {self.options}"
        self.process = self.cluster.keep(Process(command, name=name, cwd=self.cluster.folder))
        self.endpoint = self.process.line()

    def kill(self):
        assert self.process.kill() == -signal.SIGKILL

    def leave(self):
        self.process.stdin.close()
        assert self.process.wait(DEADLINE) == 0

    def made(self, run):
        return run.startswith(f"{self.process.pid}.")


class Cluster(Programs):
    def __init__(self, folder):
        super().__init__(folder)
        (folder / "ledger").touch()
        self.ledger = self.enter_context((folder / "ledger").open())
        self.read, self.rest = [], ""

    def here(self):
        """The owner, in this process."""
        return headrace.Node(data=self.folder / "owner")

    def owner(self, **consumer):
        return Member(self, consumer, data="owner", listen=reserved_endpoint())

    def worker(self, owner, parallel=1, **consumer):
        return Member(self, {"parallel": parallel, **consumer}, join=owner.endpoint)

    def notes(self):
        """What, job and run of each; without those that a kill has cut."""
        whole, end, self.rest = (self.rest + self.ledger.read()).rpartition(";")
        self.read += [line[:-1].split() for line in (whole + end).split("\n") if line[-1:] == ";"]
        return self.read

    def runs(self, what):
        return [run for noted, _, run in self.notes() if noted == what]


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path) as opened:
        yield opened


@pytest.fixture
def node(cluster):
    with cluster.here() as owner:
        owner.queues["default"].set(lease="1s")
        yield owner


def joined(owner):
    node = headrace.Node(join=owner.endpoint)
    node.wait_ready(DEADLINE)
    return node


def add(node, count, do="", topic="work.a", **options):
    spec = dict(topic=topic, params={"do": do} if do else {}, **options)
    return [job.id for job in node.jobs.add_many([spec] * count)]


def at_rest(node):
    """All jobs by their ids, when they have ended."""
    wait_for(
        lambda: (now := node.queues.info()).queued + now.delayed + now.active == 0 and not now.away,
        DEADLINE,
    )
    jobs, cursor = [], None
    while True:
        page = node.jobs.find(limit=5000, after=cursor, timeout=DEADLINE)
        jobs += page
        if not (cursor := page.cursor):
            break
    assert len({job.id for job in jobs}) == len(jobs)
    return {job.id: job for job in jobs}


def check_successes(cluster, added, jobs):
    """Each has the result of one of its runs that came to an end, and has paid nothing."""
    ended = {(job, run) for what, job, run in cluster.notes() if what == "ended"}
    assert not set(added) ^ set(jobs)
    for job in jobs.values():
        assert (job.state, job.errors, job.crashes) == ("SUCCEEDED", [], 0)
        assert (job.id, job.result) in ended


@pytest.mark.regular
def test_a_storm_of_kills_over_owner_and_workers_loses_none_of_50000_jobs(cluster):
    owner = cluster.owner()
    with joined(owner) as node:
        node.queues["default"].set(lease="1s", max_attempts=1, max_crashes=20)
    workers = [cluster.worker(owner, parallel=2) for _ in range(3)]
    added, told = [], {}
    for victims in [[0], [3], [1], [2, 3], [0, 1, 2], [3], [1], [0, 1, 2, 3], [2], [3]]:
        with headrace.Node(join=owner.endpoint) as node:  # wait_ready() would wait for the killed
            before = len(cluster.notes())
            added += add(node, 5000, "time.sleep(0.0002)")
            wait_for(lambda before=before: len(cluster.notes()) > before + 4000, DEADLINE)
            for job in node.jobs.find("SUCCEEDED", newest=True, timeout=DEADLINE):
                told.setdefault(job.id, job.result)
            killed = [[*workers, owner][n] for n in victims]
            for process in killed:
                process.kill()
            for process in reversed(killed):
                process.start()
    with joined(owner) as node:
        jobs = at_rest(node)
    check_successes(cluster, added, jobs)
    assert told and {job: jobs[job].result for job in told} == told
    assert any(job.deliveries > 1 for job in jobs.values()), "no kill has hit a job"
    print(f"{len(jobs)} jobs, {len(cluster.runs('began'))} runs")


@pytest.mark.parametrize("key", [None, "ordered"])
def test_the_completion_of_a_worker_that_stood_still_past_its_lease_is_refused(cluster, node, key):
    late = cluster.worker(node)
    (job,) = add(node, 1, "job.add('child', {'run': run}); until(run)", key=key, max_attempts=1)
    wait_for(cluster.notes, DEADLINE)
    late.process.pause()
    cluster.worker(node)
    wait_for(lambda: len(cluster.runs("began")) == 2, DEADLINE)
    first, second = cluster.runs("began")
    (cluster.folder / first).touch()
    late.process.resume()
    assert late.made(node.jobs.add("work.next").result(DEADLINE))
    assert first in cluster.runs("ended")
    assert node.jobs.get(job).state == "ACTIVE"
    (cluster.folder / second).touch()
    assert node.jobs.handle(job).result(DEADLINE) == second
    assert [child.params for child in node.jobs.find(topic="child")] == [{"run": second}]


def test_a_handler_under_a_limit_is_told_to_stop_when_its_owner_stands_still(cluster):
    with cluster.here() as node:
        node.queues["default"].set(lease="1s", concurrency=1)
        waits = "while job.deliveries == 1 and not job.stopping: time.sleep(0.01)"
        added = add(node, 1, f"{waits}\njob.mark_complete()")
    owner = cluster.owner()
    cluster.worker(owner)
    wait_for(cluster.notes, DEADLINE)
    owner.process.pause()
    wait_for(lambda: cluster.runs("ended"), DEADLINE)
    owner.process.resume()
    with joined(owner) as node:
        check_successes(cluster, added, at_rest(node))


@pytest.mark.parametrize("fault", ["kill the owner", "kill a worker", "pause a worker"])
def test_quick_jobs_keep_their_order_and_their_limit_through_a_fault(cluster, fault):
    with cluster.here() as node:
        node.queues["default"].set(lease="1s", concurrency=3)
        jobs = node.jobs.add_many([{"topic": "work.a", "key": str(n % 40)} for n in range(6000)])
        number = {job.id: n for n, job in enumerate(jobs)}
    owner = cluster.owner()
    workers = [cluster.worker(owner, parallel=4) for _ in range(2)]
    wait_for(lambda: len(cluster.notes()) > 2000, DEADLINE)
    (busy,) = (worker for worker in workers if worker.made(cluster.read[-1][2]))
    before = len(cluster.notes())
    if fault == "pause a worker":
        busy.process.pause()
        wait_for(lambda: len({job for _, job, _ in cluster.notes()}) == len(number), DEADLINE)
        busy.process.resume()
    else:
        victim = owner if fault == "kill the owner" else busy
        victim.kill()
        victim.start()
    with joined(owner) as node:
        check_successes(cluster, number, at_rest(node))
    for worker in workers:
        worker.leave()

    # A run that had begun when its process was paused may write its note late.
    latest, running, late = {}, set(), 0
    for index, (what, job, run) in enumerate(cluster.notes()):
        if what == "ended":
            running.discard(run)
            continue
        key, n = number[job] % 40, number[job]
        if n < latest.get(key, 0):
            late += 1
        latest[key] = max(n, latest.get(key, 0))
        running.add(run)
        if index < before or fault == "kill the owner":
            assert len(running) <= 3
    assert late <= (3 if fault == "pause a worker" else 0)


def test_a_handler_that_holds_the_gil_for_three_leases_runs_once(cluster, node):
    for _ in range(2):
        cluster.worker(node, parallel=2)
    job = node.jobs.add("work.a", {"do": "ctypes.PyDLL(None).usleep(3_200_000)"})
    assert [job.result(DEADLINE)] == cluster.runs("began")
    assert job.info().deliveries == 1


def add_poison(node):
    innocents = add(node, 2, "time.sleep(0.1)", max_attempts=1)
    (poison,) = add(node, 1, "time.sleep(0.02); die()")
    return poison, innocents + add(node, 98, "time.sleep(0.01)", max_attempts=1)


def outlive_poison(process):
    for _ in range(2 + 3):  # until its probation, and `max_crashes`
        assert process.process.wait(DEADLINE) == -signal.SIGKILL
        process.start()


def check_poison(cluster, node, poison, innocents):
    jobs = at_rest(node)
    job = jobs.pop(poison)
    assert (job.state, job.crashes) == ("GIVEN_UP", 3)
    assert "crash" in job.error
    check_successes(cluster, innocents, jobs)


def test_a_job_that_kills_its_workers_is_given_up_and_those_beside_it_pay_nothing(cluster, node):
    jobs = add_poison(node)
    outlive_poison(cluster.worker(node, parallel=4, hwm=128))
    check_poison(cluster, node, *jobs)


def test_a_job_that_kills_its_own_owner_is_given_up_too(cluster):
    with cluster.here() as node:
        jobs = add_poison(node)
    owner = cluster.owner(parallel=4, hwm=128)
    outlive_poison(owner)
    with joined(owner) as node:
        check_poison(cluster, node, *jobs)


def test_jobs_whose_owner_and_worker_are_killed_together_do_not_wait_out_their_lease(cluster):
    with cluster.here() as node:
        node.queues["default"].set(lease="10m")
        added = add(node, 20, "until('go')", max_attempts=1)
    owner = cluster.owner()
    worker = cluster.worker(owner, parallel=4)
    wait_for(lambda: len(cluster.notes()) == 4, DEADLINE)
    owner.kill()
    worker.kill()
    (cluster.folder / "go").touch()
    with cluster.here() as node:
        cluster.worker(node)
        check_successes(cluster, added, at_rest(node))


PAGES = """
for page in range(job.kept.get("page", 0), 10):
    note(page)
    assert job.keep("page", page + 1, timeout=60)
    if page == 4:
        job.add("work.never")
        die()
"""


@pytest.mark.parametrize("killed", ["worker", "owner"])
def test_a_job_goes_on_from_what_it_kept_just_before_a_kill(cluster, killed):
    with cluster.here() as node:
        node.queues["default"].set(lease="1s")
        added = add(node, 1, PAGES)
    owner = cluster.owner(parallel=1) if killed == "owner" else cluster.owner()
    runner = owner if killed == "owner" else cluster.worker(owner)
    assert runner.process.wait(DEADLINE) == -signal.SIGKILL
    runner.start()
    with joined(owner) as node:
        check_successes(cluster, added, at_rest(node))
    assert [int(what) for what, _, _ in cluster.notes() if what.isdigit()] == list(range(10))


def test_while_workers_come_and_go_each_job_runs_once_within_its_order_and_bound(cluster, node):
    """A soak test, for $HEADRACE_CHAOS_SECONDS."""
    topics = {"ordered": 2, "round_robin": 8, "unordered": 8}
    bounds = {"ordered": 1, "round_robin": 3, "unordered": 5}
    for kind in topics:  # with the usual lease: nobody is killed, so none may run out
        limit = None if kind == "ordered" else bounds[kind]
        node.queues[kind].set(topics=f"work.{kind}.*", type=kind, concurrency=limit)
    chance, kinds, changes = random.Random(14), {}, 0
    workers = [cluster.worker(node, parallel=4)]
    end = time.monotonic() + float(os.environ.get("HEADRACE_CHAOS_SECONDS", "6"))
    while time.monotonic() < end:
        for kind, count in topics.items():
            for n in range(count):
                added = add(node, 10, "time.sleep(0.002)", f"work.{kind}.t{n}")
                kinds.update(dict.fromkeys(added, kind))
        if workers:
            wait_for(lambda: len(cluster.notes()) >= 2 * (len(kinds) - 150), DEADLINE)
        if chance.randrange(4) < len(workers):
            workers.pop(chance.randrange(len(workers))).leave()
        else:
            workers.append(cluster.worker(node, parallel=4))
        changes += 1
    cluster.worker(node, parallel=4)
    check_successes(cluster, kinds, at_rest(node))

    began = [job for what, job, _ in cluster.notes() if what == "began"]
    assert [job for job, runs in collections.Counter(began).items() if runs > 1] == []
    in_order = [job for job in kinds if kinds[job] == "ordered"]
    assert [job for job in began if kinds[job] == "ordered"] == in_order
    running = collections.Counter()
    for what, job, _ in cluster.notes():
        running[kinds[job]] += 1 if what == "began" else -1
        assert running[kinds[job]] <= bounds[kinds[job]]
    print(f"{len(kinds)} jobs, {len(began)} runs, {changes} workers came or went")
