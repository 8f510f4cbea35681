"""Jobs that a worker fetches ahead override neither priorities nor rates; hand-backs pause."""

import threading
import time
from datetime import timedelta

import headrace
import pytest
from waiting import wait_for


def test_a_worker_returns_its_surplus_and_runs_an_urgent_job_next(pair):
    owner, worker = pair
    gate, begun = threading.Event(), []

    def handler(job):
        if job.topic != "work.quick":
            begun.append(job.topic)
            gate.wait(60)

    worker.consume("work.>", handler)
    try:
        owner.jobs.add_many([{"topic": "work.quick"}] * 200)[-1].result(20)
        owner.jobs.add_many([{"topic": "work.slow", "priority": 1}] * 300)
        wait_for(lambda: begun and owner.jobs.count(state="ACTIVE") == 1)
        urgent = owner.jobs.add("work.urgent", priority=9)
    finally:
        gate.set()
    urgent.result(20)
    assert begun.index("work.urgent") == 1


def test_an_urgent_job_passes_the_jobs_in_a_fixed_window(pair):
    owner, worker = pair
    gate, begun = threading.Event(), []
    worker.consume("work.>", lambda job: begun.append(job.topic) or gate.wait(60), hwm=50)
    try:
        owner.jobs.add_many([{"topic": "work.slow", "priority": 1}] * 100)
        wait_for(lambda: begun and owner.jobs.count(state="ACTIVE") == 50)
        urgent = owner.jobs.add("work.urgent", priority=9)
        wait_for(lambda: urgent.info().state == "ACTIVE")
    finally:
        gate.set()
    urgent.result(20)
    assert begun.index("work.urgent") <= 2


@pytest.mark.slow
def test_a_rate_holds_when_busy_slots_come_free_together(pair):
    owner, worker = pair
    owner.queues["rated"].set(topics="work.rated", rate="5/s")
    gate, blocked, starts = threading.Event(), [], []

    def handler(job):
        if job.topic == "work.rated":
            starts.append(time.monotonic())
        else:
            blocked.append(job.id)
            gate.wait(60)

    worker.consume("work.>", handler, parallel=6, hwm=20)
    try:
        owner.jobs.add_many([{"topic": "work.blocks"}] * 6)
        wait_for(lambda: len(blocked) == 6)
        owner.jobs.add_many([{"topic": "work.rated"}] * 6)
        wait_for(lambda: owner.jobs.count(state="ACTIVE") == 12)
        released = time.monotonic()
    finally:
        gate.set()
    wait_for(lambda: len(starts) == 6)
    # Load on the machine can only delay a start.
    assert all(start - released >= 0.18 * n for n, start in enumerate(starts))


@pytest.mark.parametrize("after", [0.4, timedelta(milliseconds=400)])
def test_a_hand_back_with_a_time_delays_the_job_and_costs_no_attempt(node, after):
    runs = []

    def handler(job):
        runs.append(time.monotonic())
        if len(runs) == 1:
            raise headrace.HandBack("the printer is busy", after=after)
        return job.attempt

    node.consume("work", handler)
    assert node.jobs.add("work", max_attempts=1).result(20) == 1
    assert runs[1] - runs[0] >= 0.39


def test_repeated_hand_backs_pause_longer_each_time(node):
    runs = []

    def handler(job):
        runs.append(time.monotonic())
        if len(runs) <= 4:
            raise headrace.HandBack

    node.consume("work", handler)
    node.jobs.add("work", max_attempts=1).result(20)
    assert runs[4] - runs[3] >= 0.39
    assert runs[4] - runs[0] >= 0.69


def test_a_hand_back_with_no_valid_time_is_a_failed_attempt_that_says_so(node):
    def handler(job):
        raise headrace.HandBack(after="soon")

    node.consume("work", handler)
    job = node.jobs.add("work", max_attempts=1)
    wait_for(lambda: job.info().state == "GIVEN_UP")
    assert "HandBack: after" in job.info().error
