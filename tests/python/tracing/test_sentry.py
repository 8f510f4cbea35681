"""The real SDK reports the failed jobs of a worker to a server on loopback."""

import pytest
from collectors import DEADLINE, Errors
from traced_app import fail_later, hang, misbehave, wait
from traced_site import traced_worker


def reports(errors, worker):
    """Stops the worker, which sends its remaining events. Returns the events about jobs."""
    assert worker.stop() == 0
    events = errors.events()
    codes = {event.get("extra", {}).get("headrace_code") for event in events}
    assert not codes & {"job.failed_permanently", "job.handler_failed"}
    return [event for event in events if event.get("logger") != "headrace"]


def exception_of(event):
    return event["exception"]["values"][-1]


def test_a_failed_job_is_reported_once_with_its_own_scope(tmp_path):
    with (
        Errors() as errors,
        traced_worker(tmp_path, errors.environment | {"OBSERVE": "sentry"}) as worker,
    ):
        misbehave.enqueue("raise", "hand_back", "retry").result(DEADLINE)
        failed = misbehave.enqueue("raise", "raise", "raise")
        kinds = {
            failed.id: "ValueError",
            misbehave.enqueue("give_up").id: "GiveUp",
            misbehave.enqueue("cancel").id: "Cancel",
            wait.using(time_limit=0.1).enqueue().id: "CancelledError",
        }
        names = {fail_later.enqueue(name).id: name for name in "abc"}
        logged = misbehave.enqueue("log")
        unfit = misbehave.app.client.jobs.add("shop.look", {"unknown": 1})
        ids = [*kinds, *names, logged.id, unfit.id]
        for id in ids:
            errors.wait(id)
        events = reports(errors, worker)
        assert sorted(event["tags"]["headrace.job_id"] for event in events) == sorted(ids)

        assert {id: exception_of(errors.wait(id))["type"] for id in kinds} == kinds
        assert {id: errors.wait(id)["tags"]["name"] for id in names} == names
        assert {exception_of(errors.wait(id))["type"] for id in names} == {"KeyError"}
        assert errors.wait(logged.id)["logentry"]["message"] == "the task's own error"
        assert "unknown" in errors.wait(unfit.id)["message"]
        event = errors.wait(failed.id)
        assert event["tags"] == {
            "headrace.task": "shop.misbehave",
            "headrace.job_id": failed.id,
            "headrace.attempt": "3",
            "site": "north",
        }
        assert event["transaction"] == "shop.misbehave"
        assert exception_of(event)["stacktrace"]["frames"][-1]["function"] == "misbehave"
        assert exception_of(event)["mechanism"]["handled"] is False
        crumbs = [crumb["message"] for crumb in event["breadcrumbs"]["values"]]
        assert crumbs == [f"run 3 of {failed.id}"]


@pytest.mark.ci
def test_the_parent_process_reports_a_kill_and_a_crash(tmp_path):
    with (
        Errors() as errors,
        traced_worker(tmp_path, errors.environment | {"OBSERVE": "sentry"}, "--drain=0") as worker,
    ):
        killed = errors.wait(hang.using(time_limit=0.2).enqueue().id)
        assert "time limit" in killed["message"] and killed["tags"]["headrace.task"] == "shop.hang"
        assert "in hang" in killed["contexts"]["headrace"]["error"]
        crashed = errors.wait(misbehave.enqueue("crash").id)
        assert crashed["message"].startswith("shop.misbehave has failed permanently")
        assert reports(errors, worker) == [killed, crashed]
