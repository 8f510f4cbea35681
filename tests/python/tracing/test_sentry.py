"""The real SDK reports the failed jobs of a worker to a server on loopback."""

import re
from importlib.metadata import version

import pytest
from collectors import DEADLINE, Errors, Traces
from opentelemetry.instrumentation.bootstrap_gen import default_instrumentations
from traced_app import fail_later, hang, misbehave, order_and_fail, wait
from traced_site import AUTOMATIC, traced_worker

TRACE = "5f2c81d07a9e4b36a1c8e03d94b7f652"
REQUEST = {"sentry-trace": f"{TRACE}-3e9a60c4d1b8f275-1"}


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
        killed = errors.wait(hang.using(time_limit=0.2, headers=REQUEST).enqueue().id)
        assert killed["contexts"]["trace"]["trace_id"] == TRACE
        assert "time limit" in killed["message"] and killed["tags"]["headrace.task"] == "shop.hang"
        assert "in hang" in killed["contexts"]["headrace"]["error"]
        crashed = errors.wait(misbehave.enqueue("crash").id)
        assert crashed["message"].startswith("shop.misbehave has failed permanently")
        assert reports(errors, worker) == [killed, crashed]


@pytest.mark.parametrize("has_spans", ["", "yes"])
def test_a_failure_belongs_to_its_attempt_in_the_trace_of_the_request(tmp_path, has_spans):
    variables = {"OBSERVE": "sentry", "SENTRY_TRACES": has_spans}
    with Errors() as errors, traced_worker(tmp_path, errors.environment | variables) as worker:
        order = order_and_fail.using(headers=REQUEST).enqueue()
        ids = order.result(DEADLINE)
        contexts = [errors.wait(id)["contexts"]["trace"] for id in ids]
        assert [context["trace_id"] for context in contexts] == [TRACE, TRACE]
        assert errors.wait(misbehave.enqueue("cancel").id)["contexts"]["trace"]["trace_id"] != TRACE
        assert worker.stop() == 0
        if has_spans:
            (parent,), attempts = errors.spans(order.id), errors.spans(ids[0])
            assert [span["status"] for span in attempts] == ["ok", "error", "error"]
            assert {span["parent_span_id"] for span in attempts} == {parent["span_id"]}
            last = [errors.spans(id)[-1]["span_id"] for id in ids]
            assert [context["span_id"] for context in contexts] == last


@pytest.mark.slow
def test_under_all_default_instrumentations_a_failure_is_printed_and_in_its_span(tmp_path):
    assert all(version(re.split("[ =<>~]", name)[0]) for name in default_instrumentations)
    with Errors() as errors, Traces() as traces:
        variables = errors.environment | traces.environment | {"OBSERVE": "sentry"}
        with traced_worker(tmp_path, variables, command=AUTOMATIC) as worker:
            for job, count in (
                (misbehave.enqueue("raise", "give_up"), 2),
                (fail_later.enqueue("a"), 1),
            ):
                span = traces.attempts(job, count)[-1]
                context = errors.wait(job.id)["contexts"]["trace"]
                assert (context["trace_id"], context["span_id"]) == (span.trace, span.id)
            assert worker.stop() == 0
            for text in "the worker is ready", "has failed permanently: KeyError", "run 2 of":
                assert worker.log().count(text) == 1
