"""What a handler can do with its job."""

from __future__ import annotations

import time
from concurrent.futures import Future
from datetime import datetime, timedelta, timezone

import headrace
import pytest
from job_support import DEADLINE, Gate, add, ending, queue_of, results, settle
from waiting import wait_for


@pytest.fixture(params=["at the owner", "elsewhere"])
def worker(request):
    if request.param == "elsewhere":
        return request.getfixturevalue("pair")[1]
    return request.getfixturevalue("node")


def ran(node, handler, **options):
    """A job of that handler, when it has ended."""
    node.consume("work.a", handler)
    job = node.jobs.add("work.a", **{"max_attempts": 1, **options})
    ending(job)
    return job.info()


def refused(call, *arguments, **options):
    try:
        call(*arguments, **options)
    except (headrace.Invalid, headrace.Full):
        return True
    return False


def test_the_next_attempt_comes_when_retry_says_and_sees_what_went_before(worker):
    queue_of(worker, backoff="10m")

    def handler(job):
        if job.last_error is None:
            job.keep("page", 399)
            job.keep("page", job.kept["page"] + 1)
            raise headrace.Retry("paper jam", after=0.1)
        return job.attempt, job.deliveries, job.added, job.kept, "paper jam" in job.last_error

    info = ran(worker, handler, max_attempts=2)
    assert info.result == [2, 2, info.added, {"page": 400}, True]
    assert info.started - info.added >= timedelta(seconds=0.099)


@pytest.mark.parametrize("size", [2**17, 2**21])
def test_a_large_checkpoint_is_told_its_own_limit(worker, size):
    info = ran(worker, lambda job: job.keep("rows", bytes(size)), max_attempts=1)
    assert "the limit is 65536; store the data elsewhere and keep a reference" in info.error


@pytest.mark.parametrize(("raised", "state"), [("GiveUp", "GIVEN_UP"), ("Cancel", "ERROR")])
def test_a_handler_ends_its_job_though_attempts_are_left(worker, raised, state):
    def handler(job):
        raise getattr(headrace, raised)("no such book")

    info = ran(worker, handler, max_attempts="unlimited")
    assert (info.state, info.attempt) == (state, 1)
    assert "no such book" in info.error


def test_handing_back_costs_no_attempt_and_is_no_crash(worker):
    attempts = []

    def handler(job):
        attempts.append(job.attempt)
        if len(attempts) < 5:
            raise headrace.HandBack

    info = ran(worker, handler)
    assert (info.state, info.errors, info.crashes, attempts) == ("SUCCEEDED", [], 0, [1] * 5)


def test_progress_and_log_are_shown_while_the_job_runs(worker):
    gate = Gate()

    @worker.consumer("a")
    def _(job):
        for step in range(1, 11):
            time.sleep(0.005)
            job.progress(step, of=100_000)
        job.log(42)
        gate(job)

    job = worker.jobs.add("a")
    wait_for(lambda: job.info().log == ["42"])
    for info in (job.info(), *worker.jobs.find()):
        assert (info.progress.done, info.progress.total, info.log) == (10, 100_000, ["42"])
        assert info.progress.eta > datetime.now(timezone.utc) + timedelta(seconds=300)


@pytest.mark.parametrize("lines", [100, 101, 5000])
def test_the_log_has_the_newest_hundred_lines_of_all_attempts(worker, lines):
    def handler(job):
        for n in range(60) if job.attempt == 1 else range(60, lines):
            job.log(n)
        raise headrace.Retry(after=0)

    info = ran(worker, handler, max_attempts=2)
    assert (info.log, info.log_dropped) == ([str(n) for n in range(lines)][-100:], lines - 100)


def test_a_line_of_the_log_is_cut_to_500_bytes_between_characters(node):
    lines = ["x" * 500, "x" * 501, "€" * 167]
    log = ran(node, lambda job: [job.log(line) for line in lines]).log
    assert log[0] == lines[0]
    for line, cut in zip(lines, log, strict=True):
        assert len(cut.encode()) <= 500
        assert cut[:50] == line[:50] and "\ufffd" not in cut


def test_a_job_keeps_64_kib_in_all(worker):
    most = (64 << 10) - 6  # as msgpack: a map, a name of one letter, the head of the bytes

    def handler(job):
        tried = [("a", most), ("a", most), ("a", most + 1), ("b", 1)]
        told = [refused(job.keep, name, bytes(size)) for name, size in tried]
        return told, job.kept == {"a": bytes(most)}

    assert ran(worker, handler).result == [[False, False, True, True], True]


def test_notes_and_the_time_of_the_next_attempt_outlast_a_restart(tmp_path):
    def handler(job):
        job.keep("page", 400)
        job.log("jam")
        raise headrace.Retry(after=3600)

    with headrace.Node(data=tmp_path) as node:
        node.consume("a", handler)
        job = node.jobs.add("a")
        wait_for(lambda: job.info().state == "DELAYED")
        before = job.info()
    with headrace.Node(data=tmp_path) as node:
        info = node.jobs.get(before.id)
    assert (info.state, info.kept, info.log) == ("DELAYED", {"page": 400}, ["jam"])
    assert abs(info.not_before - before.not_before) < timedelta(seconds=1)


def test_a_job_whose_attempt_is_over_keeps_and_adds_nothing(worker):
    jobs = []
    ran(worker, jobs.append)
    with pytest.raises(headrace.Closed):
        jobs[0].keep("late", 1)
    with pytest.raises(headrace.Closed):
        jobs[0].add("late")


def test_only_what_the_successful_attempt_added_is_there(worker):
    ends = [headrace.Retry(after=0), headrace.HandBack()]

    def handler(job):
        child = job.add("child", {"left": len(ends)}, b"load", tags=["t"], delay=3600)
        if ends:
            raise ends.pop()
        return child, int(worker.jobs.count(topic="child"))

    info = ran(worker, handler, max_attempts=2)
    (child,) = worker.jobs.find(topic="child")
    assert info.result == [child.id, 0]
    assert (child.params, child.tags, child.state) == ({"left": 0}, ["t"], "DELAYED")
    assert (child.added_by, worker.jobs.payload(child.id)) == (worker.id, b"load")


def test_a_job_that_was_stopped_adds_nothing(worker):
    info = ran(worker, lambda job: (job.add("child"), worker.jobs.stop(job.id)))
    assert (info.state, worker.jobs.count(topic="child")) == ("STOPPED", 0)
    assert info.error == "it was stopped, but its handler had done its work"


def test_a_handler_adds_to_a_queue_that_is_full_and_drains_but_heeds_unique_keys(worker):
    queue = queue_of(worker, "next", max_length=1)
    worker.jobs.add("next.a", unique="u")
    queue.set(draining=True)
    info = ran(worker, lambda job: [job.add("next.a", unique=key) for key in "uvvw"])
    assert info.state == "SUCCEEDED"
    assert [job.unique for job in worker.jobs.find(queue="next")] == ["u", "v", "w"]


@pytest.mark.ci
def test_a_handler_adds_100_000_jobs_and_no_more(worker):
    info = ran(worker, lambda job: [n for n in range(100_001) if refused(job.add, "child")])
    assert (info.result, worker.jobs.count(topic="child")) == ([100_000], 100_000)


@pytest.mark.slow
def test_a_handler_adds_32_mib_and_no_more(pair):
    sizes = [16 << 20, 16 << 20, (16 << 20) - 1024]
    info = ran(pair[1], lambda job: [refused(job.add, "child", payload=bytes(n)) for n in sizes])
    assert info.result == [False, True, False]
    assert [job.payload_bytes for job in pair[0].jobs.find(topic="child")] == sizes[::2]


def test_a_future_holds_the_slot_and_its_end_is_that_of_the_attempt(worker):
    begun = []
    worker.consume("work.a", lambda job: begun.append((job, Future())) or begun[-1][1])
    jobs = add(worker, 4, max_attempts=1)

    def turn(n):
        wait_for(lambda: len(begun) > n)
        settle(worker)
        assert len(begun) == n + 1
        return begun[n]

    job, future = turn(0)
    assert job.keep("from", "another thread", DEADLINE)
    future.set_result(job.add("child"))
    turn(1)[1].set_exception(KeyError("lost"))
    turn(2)[1].set_exception(headrace.Cancel("never"))
    turn(3)[1].cancel()
    assert [ending(job) for job in jobs] == ["SUCCEEDED", "GIVEN_UP", "ERROR", "GIVEN_UP"]
    assert worker.jobs.get(jobs[0].result()).topic == "child"
    assert "lost" in jobs[1].info().error


def test_a_future_that_is_done_already_gives_its_result(node):
    future = Future()
    future.set_result(7)
    assert ran(node, lambda job: future).result == 7


def test_at_the_soft_limit_breaking_off_is_a_failure_and_returning_a_success(worker):
    queue_of(worker, soft_time_limit="50ms", backoff="1ms")

    def handler(job):
        wait_for(lambda: job.stopping)
        if job.attempt == 1:
            raise headrace.HandBack
        return job.last_error

    assert "time limit" in ran(worker, handler, max_attempts=2).result


def test_at_the_hard_limit_the_attempt_has_failed_and_its_slot_stays_taken(worker):
    gate = Gate(heeds=False)
    info = ran(worker, lambda job: job.add("child") and gate(job), time_limit=1.5)
    assert (info.state, "time limit" in info.error) == ("GIVEN_UP", True)
    behind = add(worker, 1)
    settle(worker)
    assert [job.stopping for job in gate.began] == [True]
    gate.let()
    results(behind)
    assert (worker.jobs.get(info.id).state, worker.jobs.count(topic="child")) == ("GIVEN_UP", 1)


def test_after_the_hard_limit_the_job_goes_on_elsewhere(pair):
    owner, worker = pair
    queue_of(owner, time_limit="200ms", backoff="1ms")
    gate = Gate(heeds=False)
    worker.consume("work.a", gate)
    job = owner.jobs.add("work.a")
    wait_for(lambda: job.info().errors)
    owner.consume("work.a", lambda job: "elsewhere")
    assert job.result(DEADLINE) == "elsewhere"
    gate.let()


def test_a_time_limit_does_not_count_the_wait_for_a_slot(pair):
    pair[1].consume("a", lambda job: time.sleep(job.params["takes"]), hwm=4)
    pair[0].jobs.add("a", {"takes": 0.7})
    assert (
        ending(pair[0].jobs.add("a", {"takes": 0}, time_limit=0.5, max_attempts=1)) == "SUCCEEDED"
    )
