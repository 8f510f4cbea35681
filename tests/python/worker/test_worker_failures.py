"""What an error tracker receives when a job fails permanently."""

import json
import time
from contextlib import closing
from types import SimpleNamespace

import headrace
import pytest
from headrace._worker import outcomes
from waiting import wait_for
from worker_site import DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

APP = {"app": "failing_app:app"}


def errors_of(site, job):
    file = site.folder / "errors"
    entries = map(json.loads, file.read_text().splitlines() if file.exists() else [])
    return [entry for entry in entries if job.id in entry["text"]]


def only_error(site, job):
    with pytest.raises(headrace.JobFailed):
        job.result(DEADLINE)
    topic = job.info().topic
    wait_for(lambda: errors_of(site, job), DEADLINE)
    (entry,) = errors_of(site, job)
    assert entry["code"] == "job.failed_permanently"
    assert f"job {job.id} at {topic} " in entry["text"]
    return entry["text"]


def test_only_the_last_attempt_is_an_error(site):
    _, client = site.back_end(**APP)
    client.queues["default"].set(backoff="1ms")
    text = only_error(site, client.jobs.add("site.third_time_last"))
    assert 'raise ValueError("no good")' in text
    assert (site.folder / "last").read_text().split() == ["False", "False", "True"]


def test_failures_that_spare_the_process_are_errors(site):
    _, client = site.back_end(**APP)
    add = client.jobs.add
    cases = {
        "Cancel: no such part": add("site.part", {"does": "cancel"}, max_attempts=5),
        "was refused": add("site.follow_up_in", {"queue": "missing"}),
        "colour": add("site.part", {"does": "raise", "colour": "red"}),
        "await asyncio.sleep(3600)": add("site.async_part", time_limit=0.1),
        "soft time limit": add("site.run_until_stopped", soft_time_limit=0.1, max_attempts=1),
    }
    for expected, job in cases.items():
        assert expected in only_error(site, job)


def test_a_time_limit_that_passes_while_the_loop_is_blocked_is_an_error(site):
    _, client = site.back_end(**APP)
    client.jobs.add("site.block_loop", {"name": "blocker"})
    site.started("blocker")
    job = client.jobs.add("site.async_part", time_limit=0.1)
    time.sleep(0.5)  # Only the worker's node knows when the limit has passed.
    site.release("blocker")
    assert "time limit" in only_error(site, job)


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", [{}, pytest.param({"key": "k"}, marks=pytest.mark.long)], ids=["plain", "ordered"]
)
def test_a_time_limit_is_an_error_with_the_stack_of_the_task(site, options):
    _, client = site.back_end(**APP)
    job = client.jobs.add("site.part", {"does": "hold_gil"}, time_limit=1, **options)
    text = only_error(site, job)
    assert "time limit of 1s" in text
    assert " in hang_with_gil\n" in text
    assert " in _serve\n" not in text


@pytest.mark.slow
def test_a_crash_is_an_error_with_the_stack_of_the_task(site):
    _, client = site.back_end(**APP)
    client.queues["default"].set(max_crashes=2)
    text = only_error(site, client.jobs.add("site.part", {"does": "segfault"}))
    assert "the process ended 2 times" in text
    assert " in part\n" in text


def test_an_outcome_that_the_owner_never_tells_is_logged(monkeypatch, caplog):
    def refuse(id):
        raise headrace.Unreachable("the owner is offline")

    monkeypatch.setattr(outcomes, "_ASK_FOR", 0)
    node = SimpleNamespace(jobs=SimpleNamespace(get=refuse))
    with closing(outcomes.Outcomes(node, headrace.App("site"), drain=0)) as following:
        following.follow(outcomes.Run("1" * 32, "site.part", 1, "2" * 32))
        wait_for(lambda: "the owner is offline" in caplog.text)
    assert [record.headrace_code for record in caplog.records] == ["worker.outcome_unknown"]


@pytest.mark.parametrize("error", [headrace.Unreachable, headrace.Closed])
def test_an_outcome_that_is_unknown_at_the_shutdown_is_logged(caplog, error):
    def refuse(id):
        raise error("no answer")

    watcher, node = outcomes.RunWatcher(), SimpleNamespace(jobs=SimpleNamespace(get=refuse))
    watcher.watch(node, outcomes.Run("1" * 32, "site.part", 1, "2" * 32), print)
    watcher.close(patience=0.2)
    assert [record.headrace_code for record in caplog.records] == ["worker.outcome_unknown"]


def test_a_shutdown_waits_while_slow_reports_make_progress():
    reported = []

    def report(info):
        time.sleep(0.1)
        reported.append(info)

    watcher, node = outcomes.RunWatcher(), SimpleNamespace(jobs=SimpleNamespace(get=lambda _: None))
    for _ in range(15):
        watcher.watch(node, outcomes.Run("1" * 32, "site.part", 1, "2" * 32), report)
    watcher.close(patience=1)
    assert len(reported) == 15
