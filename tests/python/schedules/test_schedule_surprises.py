"""Schedules do what their declarers expect, or say why not."""

from __future__ import annotations

import contextlib
import queue
import signal
import threading
from datetime import datetime, timedelta, timezone

import headrace
import pytest
from commands import say, with_file
from expectations import coded
from processes import Daemon
from schedule_support import NEVER_SOON, names, rows, table
from waiting import first_that, wait_for


@pytest.mark.slow
def test_a_running_instance_restores_its_times_when_an_old_one_has_ended(pair, caplog):
    owner, new = pair
    new.schedules.set("report", "daily 05:00", job="report")
    with headrace.Node(name="old", join=[owner.endpoint]) as old:
        assert old.schedules.set("report", "daily 03:00", job="report").when == ["daily 03:00"]
    wait_for(lambda: owner.schedules["report"].info().when == ["daily 05:00"])
    wait_for(lambda: "schedule report is changed back" in caplog.text)


def test_a_schedule_leaves_a_shared_file_while_its_first_daemon_is_down(tmp_path):
    options = with_file(tmp_path, table("gone") + table("stays"))
    with contextlib.ExitStack() as stack:
        with Daemon(*options) as first:
            own = "--data", str(tmp_path / "second"), "--join", first.endpoint
            second = stack.enter_context(Daemon(*options[:2], *own))
            assert names(second) == ["gone", "stays"]
        with_file(tmp_path, table("stays"))
        second.send_signal(signal.SIGHUP)
        wait_for(lambda: names(second) == ["stays"])


def test_an_interval_that_begins_now_fires_at_once(node):
    runs, now = queue.Queue(), datetime.now(timezone.utc) - timedelta(milliseconds=20)
    node.schedule("every 1h", name="soon", first=now)(lambda job: runs.put(job.params["$due"]))
    assert runs.get(timeout=20) == now


@pytest.mark.slow
def test_an_orphan_without_catch_up_leaves_no_job_for_the_return_of_its_program(node):
    with headrace.Node(join=[node.endpoint]) as program:
        program.schedule("every 1s", name="tick", catch_up="none", overlap="allow")(lambda job: 0)
    wait_for(lambda: node.jobs.count(state=["EXPIRED"]))


def test_weekday_numbers_from_quartz_are_refused_and_names_are_shown(node):
    # The 1st of January 2096 is a Sunday. In UTC these times are a day earlier.
    options = ["--job", "work", "--tz", "Pacific/Auckland", "--first", "2096-01-01"]
    with pytest.raises(headrace.Invalid, match="Quartz"):
        node.schedules.set("a", "0 0 9 ? * 2-6", job="work")
    assert say(node, "schedule set a", "0 0 9 ? * mon-fri", *options).stderr == ""
    days = [time.split()[1] for time in rows(say(node, "schedule show a").stdout)["next"]]
    assert days[:6] == ["Mon", "Tue", "Wed", "Thu", "Fri", "Mon"]


def test_the_outcome_beside_the_last_time_is_that_of_the_last_job(node):
    def listed():
        return say(node, "schedule list").stdout

    node.schedules.set("nightly", NEVER_SOON, job="backup")
    worker = node.consume("backup", lambda job: None)
    node.schedules["nightly"].run().result(20)
    assert "SUCCEEDED" in listed()
    worker.stop()
    node.schedules["nightly"].run()
    assert "unfinished" in listed() and "SUCCEEDED" not in listed()
    shown = rows(say(node, "schedule show nightly").stdout)
    assert shown["outcome"] == ["unfinished"] and "SUCCEEDED" in shown["earlier run"][0]


def test_runs_do_not_overlap_when_their_own_unique_key_is_free_again(node):
    started, end = queue.Queue(), threading.Event()

    def handle(job):
        if job.topic == "sync":
            started.put(job.id)
            end.wait(60)

    node.consume(["sync", "other"], handle, parallel=3)
    node.schedules.set("sync", NEVER_SOON, job="sync", unique="all", unique_until="started")
    try:
        first = node.schedules["sync"].run()
        assert started.get(timeout=60) == first.id
        second = first_that(lambda job: not job.existed, node.schedules["sync"].run)
        node.jobs.add("other").result(60)
        assert second.info().state == "QUEUED"
    finally:
        end.set()
    second.result(60)


def test_a_schedule_whose_times_have_passed_is_refused_unless_it_has_fired(node):
    now = datetime.now(timezone.utc)
    node.schedules.set("once", now, job="report", first=now)
    wait_for(lambda: node.jobs.count(topic="report"))
    assert node.schedules.set("once", now, job="report").state == "finished"
    for name in "past", "once":
        with pytest.raises(headrace.Invalid, match="would never fire"):
            node.schedules.set(name, "at 2021-01-01 09:00", job="report")
    assert list(node.schedules) == ["once"]


def test_overlapping_runs_without_parallel_cause_a_warning(node, caplog):
    node.schedule(NEVER_SOON, name="plain")(print)
    node.schedule(NEVER_SOON, name="chosen", overlap="allow", parallel=1)(print)
    node.schedule(NEVER_SOON, name="forgotten", overlap="allow")(print)
    [message] = coded(caplog, "schedule.overlap_needs_parallel")
    assert "schedule forgotten" in message


def test_a_unique_window_that_reaches_the_next_time_causes_a_warning(node, caplog):
    cases = {"equal": ("1h", 0), "shorter": ("50m", 0), "jittered": ("50m", "20m")}
    for name, (window, jitter) in cases.items():
        node.schedules.set(
            name, "every 1h", job=name, unique="one", unique_for=window, jitter=jitter
        )
    warned = [text.split()[1] for text in coded(caplog, "schedule.unique_for_too_long")]
    assert warned == ["equal", "jittered"]
