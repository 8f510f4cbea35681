"""Schedules from Python: node.schedules and @node.schedule."""

from __future__ import annotations

import functools
import gc
import queue
import subprocess
import sys
import time
import weakref
from datetime import datetime, timedelta, timezone
from zoneinfo import ZoneInfo

import headrace
import pytest
from waiting import wait_for

BERLIN = ZoneInfo("Europe/Berlin")
FAR = datetime(2096, 1, 1, tzinfo=timezone.utc)
NEVER_SOON = "at 2096-01-01 00:00"


def consumed(node):
    """The topics that have a consumer."""
    return {one.topics for one in node.queues["default"].info().consumers}


def test_the_next_times_are_aware_and_in_the_zone_of_the_schedule(node):
    # Summer time begins there on the last Sunday of March: in 2096 the 25th.
    first = datetime(2096, 3, 23, tzinfo=BERLIN)
    info = node.schedules.set("nightly", "0 3 * * *", tz=BERLIN, first=first, job="report.make")
    assert info.next == [datetime(2096, 3, 23, 3, tzinfo=BERLIN) + timedelta(n) for n in range(12)]
    assert [time.utcoffset() for time in info.next[1:3]] == [timedelta(hours=n) for n in (1, 2)]
    assert node.schedules["nightly"].next == info.next
    assert (info.tz, info.first, info.state) == ("Europe/Berlin", first, "active")
    assert (info.declarer.kind, info.declarer.node, info.orphan) == ("program", node.id, False)


def test_when_is_a_text_a_datetime_a_timedelta_or_a_list_of_these(node):
    once = datetime(2096, 1, 1, 2, 15, 1, 250_000, tzinfo=BERLIN)
    when = [timedelta(minutes=90), once, "daily 02:00"]
    info = node.schedules.set("a", when, first=FAR, last=FAR + timedelta(hours=3), job="a")
    assert info.next == [FAR, once, *(FAR + timedelta(hours=n) for n in (1.5, 2, 3))]
    assert node.schedules.set("a", once, job="a", tz=timezone.utc).next == [once]
    assert list(node.schedules) == ["a"]


def test_a_schedule_tells_what_it_was_given(node):
    job = dict(priority=4, max_attempts="unlimited", key="k", title="Emma", tags=["x"], expires=60)
    job |= dict(delay=5, unique="u", unique_until="started")
    own = dict(catch_up="all", overlap="queue", jitter=1.5, failover=False)
    node.schedules.set(
        "a", NEVER_SOON, job=("work", {"n": 1}), payload=b"load", keep=True, **job, **own
    )
    [info] = node.schedules.list()
    assert info.job == {"topic": "work", "params": {"n": 1}, "payload_bytes": 4, **job}
    assert {name: getattr(info, name) for name in own} == own
    assert (info.event, info.last_firing, info.declarer.kind) == (None, None, "person")
    made = node.schedules["a"].run().info()
    assert (made.topic, made.title, made.key, made.params["n"]) == ("work", "Emma", "k", 1)
    assert set(made.tags) == {"x", "schedule:a"}
    assert node.jobs.payload(made.id) == b"load"


def test_what_is_wrong_is_refused_with_the_form_that_is_wanted(node):
    naive = datetime(2096, 1, 1)
    for given, named in [
        (dict(when=naive), "naive"),
        (dict(when=300), "timedelta"),
        (dict(when=timedelta(0)), "more than 0"),
        (dict(when=[]), "when"),
        (dict(when="0 0 30 2 *"), "0 0 30 2"),
        (dict(first=naive), "naive"),
        (dict(tz="Europe/Atlantis"), "Atlantis"),
        (dict(tz=timezone(timedelta(hours=1))), "ZoneInfo"),
        (dict(catch_up="some"), "some"),
        (dict(failover="no"), "True or False"),
        (dict(job=None), "either"),
        (dict(event="b"), "either"),
        (dict(job={"topic": "a"}), r"\(topic, params\)"),
        (dict(job="a..b"), "a..b"),
        (dict(retain=True), "retain"),
        (dict(expires=FAR), "time"),
        (dict(job=None, event="b", priority=1), "priority"),
    ]:
        with pytest.raises(headrace.Invalid, match=named):
            node.schedules.set("a", **{"when": "@daily", "job": "a", **given})
    with pytest.raises(TypeError, match="not_before"):
        node.schedules.set("a", "@daily", job="a", not_before=FAR)
    assert node.schedules.list() == []


def test_a_node_without_a_store_suspends_runs_resumes_and_removes(pair):
    owner, joined = pair
    joined.schedules.set("a", NEVER_SOON, job="work")
    wait_for(lambda: "a" in owner.schedules)
    schedule = joined.schedules["a"]
    assert schedule.suspend().state == "suspended"
    job, again = schedule.run(), schedule.run()
    assert (job.existed, again.existed, again.id) == (False, True, job.id)
    owner.consume("work", lambda job: job.params["$schedule"])
    assert job.result(20) == "a"
    wait_for(lambda: schedule.info().outcome)
    assert (schedule.info().outcome.job, schedule.info().outcome.state) == (job.id, "SUCCEEDED")
    assert schedule.resume().state == "active"
    schedule.remove()
    assert "a" not in joined.schedules and 5 not in joined.schedules
    for use in schedule.info, schedule.run, schedule.suspend, schedule.remove:
        with pytest.raises(headrace.NotFound):
            use()


def test_a_schedule_makes_a_durable_event(node):
    events = queue.Queue()
    node.register("shift", events.put, durable="plant")
    node.schedules.set("a", NEVER_SOON, event=("shift", {"n": 1}), headers={"h": "x"}, payload=b"p")
    made = node.schedules["a"].run()
    event = events.get(timeout=20)
    assert (event.id, event.params["n"], event.headers, event.payload) == (
        made,
        1,
        {"h": "x"},
        b"p",
    )


def test_prune_ends_what_only_an_earlier_run_has_declared(tmp_path):
    with headrace.Node(name="shop", data=tmp_path) as node:
        for name in "old", "stays":
            node.schedules.set(name, NEVER_SOON, job="a")
        node.schedules.set("kept", NEVER_SOON, job="a", keep=True)
    with headrace.Node(name="shop", data=tmp_path) as node:
        node.schedules.set("stays", NEVER_SOON, job="a")
        assert node.schedules.prune() == ["old"]
        assert list(node.schedules) == ["kept", "stays"]


def test_a_function_runs_at_the_times_of_its_schedule_and_stays_callable(node):
    runs = queue.Queue()

    @node.schedule("* * * * * *", params={"n": 1}, tags=iter(["x"]))
    def tick(job):
        runs.put(job and (job.topic, job.params))
        return "called"

    topic, params = runs.get(timeout=20)
    assert (topic, params["n"], params["$schedule"]) == ("schedule.tick", 1, "tick")
    assert params["$due"].microsecond == 0 and params["$due"] <= datetime.now(timezone.utc)
    assert node.schedules["tick"].info().job["tags"] == ["x"]
    assert tick(None) == "called"


def test_each_function_needs_a_name_of_its_own(node):
    def report(job):
        return 1

    node.schedule(NEVER_SOON)(report)
    for function in report, lambda job: 0, functools.partial(report):
        with pytest.raises(headrace.Invalid, match="name="):
            node.schedule("@daily")(function)
    with pytest.raises(headrace.Invalid, match="found function"):
        node.schedule(report)
    node.schedule(NEVER_SOON, name="report.more")(lambda job: 2)
    assert [one.when for one in node.schedules.list()] == [[NEVER_SOON]] * 2
    assert [node.schedules[name].run().result(20) for name in node.schedules] == [1, 2]

    node.schedules["report"].remove()
    node.schedule(NEVER_SOON, name="report")(lambda job: 3)
    assert [node.schedules["report"].run().result(20) for _ in range(3)] == [3, 3, 3]


def test_a_refused_function_leaves_neither_consumer_nor_schedule(node):
    async def later(job): ...

    for function, when, options in [
        (print, "0 0 30 2 *", {}),
        (later, "@daily", {}),
        (print, "@daily", {"parallel": 0}),
        (print, "@daily", {"timeout": "soon"}),  # which only the last step finds
    ]:
        with pytest.raises(headrace.Invalid):
            node.schedule(when, name="a", **options)(function)
    node.schedule(NEVER_SOON, name="b")(print)
    wait_for(lambda: consumed(node) == {"schedule.b"})
    assert list(node.schedules) == ["b"]
    node.schedule(NEVER_SOON, name="a")(print)


def test_a_closed_node_lets_go_of_its_functions(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        function = weakref.ref(node.schedule(NEVER_SOON, name="a")(lambda job: node.id))
    wait_for(lambda: gc.collect() >= 0 and function() is None)
    with pytest.raises(headrace.Closed):
        node.schedules.list()


def test_a_program_prunes_neither_what_it_has_resumed_nor_what_another_has_left(tmp_path):
    def program(name):
        text = (
            "import headrace, sys\n"
            "with headrace.Node(join=[sys.argv[1]]) as node:\n"
            f"    node.schedules.set('{name}', '@yearly', job='work')\n"
            f"    node.schedules['{name}'].remove()\n"
            f"    node.schedules['{name}'].resume()\n"
            "    print(node.schedules.prune())"
        )
        command = [sys.executable, "-c", text, owner.endpoint]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout

    with headrace.Node(data=tmp_path) as owner:
        assert [program("one"), program("other")] == ["[]\n", "[]\n"]
        assert list(owner.schedules) == ["one", "other"]


@pytest.mark.parametrize("obstacle", ["full", "draining", "missing"])
def test_a_refused_run_fires_once_when_its_queue_accepts_it(node, obstacle):
    queue = node.queues["reports"]
    if obstacle != "missing":
        queue.set(max_length=1)
        node.jobs.add("other", queue="reports") if obstacle == "full" else queue.drain()
    now = datetime.now(timezone.utc)
    node.schedules.set("a", "@every 1d", job="report", queue="reports", first=now)
    wait_for(lambda: "reports" in (node.schedules["a"].info().remark or ""))
    time.sleep(0.1)
    assert node.jobs.count(topic="report") == 0
    queue.set(max_length=2)
    queue.resume()
    wait_for(lambda: node.schedules["a"].info().counts.fired)
    assert (node.jobs.count(topic="report"), node.schedules["a"].info().counts.refused) == (1, 0)


def test_a_missing_queue_is_remarked_on_and_its_own_parameters_are_refused(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        assert "no queue nope" in node.schedules.set("a", "@daily", job="w", queue="nope").remark
        with pytest.raises(headrace.Invalid, match="parameters .due and"):
            node.schedules.set("a", "@daily", job=("w", {"$due": 1}))
