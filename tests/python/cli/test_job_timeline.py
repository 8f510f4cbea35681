"""The record of a job's deliveries in Python, in JSON and in `headrace job show`."""

from __future__ import annotations

import re
import threading

import headrace
from commands import ask, at, in_terminal, say
from waiting import wait_for

PATIENCE = 60


def deliveries(info):
    return [(one.worker, one.outcome, one.error, one.counted) for one in info.delivery_log]


def timeline(node, job_id):
    """The steps of `job show`, without their times and durations."""
    steps = say(node, "job show", job_id).stdout.split("\n\n")[1].splitlines()
    return [re.sub(r" after \w+", "", step.split(maxsplit=1)[1]) for step in steps]


def fails_once(job):
    if job.attempt == 1:
        raise headrace.Retry("licence\x1b busy", after=0)


def test_the_deliveries_outlast_the_worker_and_a_restart_of_the_owner(tmp_path):
    with headrace.Node(data=tmp_path, name="anvil") as owner:
        tags = {"headrace.host": "cedar"}
        with headrace.Node(name="render", tags=tags, join=[owner.endpoint]) as worker:
            worker.consume("render", fails_once)
            job = owner.jobs.add("render")
            job.result(PATIENCE)
        unstarted = owner.jobs.add("other").id
    with headrace.Node(data=tmp_path, name="anvil") as owner:
        info = owner.jobs.get(job.id)
        assert deliveries(info) == [
            ("cedar/render", "failed", "licence\x1b busy", True),
            ("cedar/render", "succeeded", None, False),
        ]
        failed, succeeded = info.delivery_log
        assert isinstance(failed, headrace.JobDelivery)
        assert (succeeded.started, succeeded.ended) == (info.started, info.finished)
        assert info.to_dict()["delivery_log"] == [vars(failed), vars(succeeded)]
        assert [found.delivery_log for found in owner.jobs.find()] == [[], []]

        shown = ask(owner, "job show", job.id)
        assert shown["delivery_log_dropped"] == 0
        assert shown["delivery_log"][1] == {
            "node": shown["consumer"],
            "worker": "cedar/render",
            "started": shown["started"],
            "ended": shown["finished"],
            "outcome": "succeeded",
            "error": None,
            "counted": False,
        }
        assert timeline(owner, job.id) == [
            "added at anvil",
            "sent to cedar/render",
            r"attempt 1 failed: licence\x1b busy",
            "sent to cedar/render",
            "succeeded",
        ]
        assert timeline(owner, unstarted) == ["added at anvil"]
        piped = say(owner, "job show", job.id).stdout
        assert re.search("^consumer +cedar/render$", piped, re.MULTILINE)
        assert "attempt failed" in piped
        screen = in_terminal("job", "show", job.id, *at(owner), columns=80)
        assert not any(line.startswith("attempt failed") for line in screen)


def test_a_shutdown_and_a_stop_end_a_delivery_without_counting_an_attempt(tmp_path):
    running = threading.Semaphore(0)

    def until_stopped(job):
        running.release()
        wait_for(lambda: job.stopping, PATIENCE)
        raise headrace.HandBack

    with headrace.Node(data=tmp_path, name="anvil") as owner:
        job = owner.jobs.add("render")
        with headrace.Node(name="birch", join=[owner.endpoint]) as worker:
            worker.consume("render", until_stopped)
            assert running.acquire(timeout=PATIENCE)
            assert deliveries(job.info()) == [("birch", "active", None, False)]
            assert job.info().delivery_log[0].ended is None
            worker.close(drain=PATIENCE)
        owner.consume("render", until_stopped)
        assert running.acquire(timeout=PATIENCE)
        owner.jobs.stop(job.id)
        wait_for(lambda: job.info().state == "STOPPED", PATIENCE)
        assert timeline(owner, job.id)[1:] == [
            "sent to birch",
            "returned (no attempt counted): the worker interrupted the run",
            "sent to anvil",
            "stopped (no attempt counted)",
            "finished as STOPPED",
        ]


def test_the_timeline_numbers_the_attempts_after_older_deliveries_were_dropped(node):
    def fails(job):
        raise headrace.Retry(f"error {job.attempt}", after=0)

    node.consume("render", fails)
    job = node.jobs.add("render", max_attempts=22, level="memory")
    wait_for(lambda: job.info().state == "GIVEN_UP", PATIENCE)
    assert (len(job.info().delivery_log), job.info().delivery_log_dropped) == (20, 2)
    steps = timeline(node, job.id)
    assert (steps[1], steps[3]) == ("2 earlier deliveries", "attempt 3 failed: error 3")
    assert steps[-2:] == ["attempt 22 failed: error 22", "finished as GIVEN_UP"]
