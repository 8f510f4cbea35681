"""Workflows of tasks. Most cases run on a real node and with the fixture, which must agree."""

from __future__ import annotations

import asyncio
import sqlite3
from collections.abc import AsyncIterable, Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import aiosqlite
import headrace
import headrace.aio
import pytest
from headrace import JobFailed, Workflow, gather
from headrace.testing import AppTester
from task_support import working
from waiting import wait_for

app = headrace.App("flow")
other_app = headrace.App("other")
calls = []
broken = set()


@dataclass
class Price:
    amount: Decimal


@app.task(max_attempts=1)
def price(n: int) -> Price:
    calls.append(n)
    if n in broken:
        raise ValueError(f"no price for {n}")
    return Price(Decimal(n))


@app.task
def text(value: str) -> str:
    return value


@app.task
def total(prices: list[Price], extra: int = 0) -> Decimal:
    assert type(prices) is list
    return sum((each.amount for each in prices), Decimal(extra))


@app.task
def label(amount: Decimal, /, *, unit: str) -> str:
    return f"{amount!r} {unit}"


@app.task
def shown(values: list[object]) -> list[str]:
    return [repr(value) for value in values]


@app.task
def states(prices: list[Price | JobFailed]) -> list[str]:
    return [f"{each.state} {each}" if isinstance(each, JobFailed) else "ok" for each in prices]


@app.task
def paged(prices: Iterable[Price]) -> list[str]:
    return [type(prices).__name__, str(sum(each.amount for each in prices))]


@app.task
async def apaged(prices: AsyncIterable[Price]) -> list[str]:
    return [type(prices).__name__, str(sum([each.amount async for each in prices]))]


@app.task
async def aunpaged(prices: Iterable[Price]) -> list[str]:
    return [type(prices).__name__, str(sum(each.amount for each in prices))]


@app.task
def count_up(low: int, high: int) -> Workflow[Price] | Price:
    if high - low == 1:
        return Price(Decimal(low))
    middle = (low + high) // 2
    return gather(count_up.bind(low, middle), count_up.bind(middle, high)).then(add)


@app.task
async def add(prices: list[Price]) -> Workflow[Price]:
    return price.bind(int(sum(each.amount for each in prices)))


@app.task
def alarm(failure: JobFailed, to: str) -> None:
    calls.append((to, failure.id, failure.state))


@app.task
def start(n: int) -> str:
    return priced(n).then(total).enqueue().id


@app.task
def unfinished() -> Workflow[Price]:
    return priced(1)


@app.task
def untyped(amount):
    return {"amount": amount}


@app.task(key="{tenant}", key_until="done", max_attempts=1)
def load(tenant: str, n: int, part_key: str | None = None) -> Workflow[Price]:
    return price.using(key=part_key, delay=0.05).bind(n).then(price.bind(n + 1))


@app.task
def slow() -> Workflow[Decimal]:
    return gather([price.using(delay=600).bind(1)]).then(total)


@other_app.task
def foreign() -> Price:
    return Price(Decimal(5))


def priced(count, **options):
    return gather((price.bind(n) for n in range(count)), **options)


@pytest.fixture(autouse=True)
def _forget_calls():
    calls.clear()
    broken.clear()


@pytest.fixture
def real(node):
    with working(app, node, 4), working(other_app, node):
        yield node


@pytest.fixture(params=["node", "fixture"])
def settle(request):
    """Runs the test in both ways. The value runs the jobs that nobody waits for."""
    if request.param == "node":
        request.getfixturevalue("real")
        yield lambda: None
    else:
        with AppTester() as tester:
            yield tester.run_all


@pytest.mark.parametrize(("count", "expected"), [(0, 10), (1, 10), (4, 16)])
def test_each_task_receives_the_result_of_the_step_before(settle, count, expected):
    workflow = priced(count).then(total, extra=10).then(label, unit="EUR")
    assert workflow.enqueue().result(20) == f"Decimal('{expected}') EUR"
    assert priced(count).then(total, 10).enqueue().result(20) == Decimal(expected)


def test_a_bound_task_waits_and_receives_nothing(settle):
    assert priced(2).then(price.bind(7)).then(price.bind(8)).enqueue().result(20).amount == 8
    assert calls[2:] == [7, 8]


def test_each_result_has_the_type_that_its_own_task_declares(settle):
    parts = text.bind("1"), priced(2).then(total), price.bind(1), text.bind("2")
    expected = ["'1'", "Decimal('1')", "Price(amount=Decimal('1'))", "'2'"]
    assert gather(*parts).then(shown).enqueue().result(20) == expected


def test_the_parents_annotation_applies_to_an_untyped_or_unknown_task(settle):
    assert gather(untyped.bind("2.5"), foreign.bind()).then(total).enqueue().result(20) == 7.5
    with pytest.raises(JobFailed, match=r"total\(\): part 1: result.amount: .*Decimal"):
        gather(price.bind(1), untyped.bind([])).then(total).enqueue().result(20)


def test_an_iterable_is_read_in_pages_unless_that_would_block_a_loop(settle):
    assert priced(4).then(paged).enqueue().result(20) == ["Results", "6"]
    assert priced(4).then(apaged).enqueue().result(20) == ["Results", "6"]
    assert priced(4).then(aunpaged).enqueue().result(20) == ["list", "6"]
    assert apaged.enqueue([Price(Decimal(2))]).result(20)[1] == "2"


def test_10000_parts(real):
    assert priced(10_000).then(paged).enqueue().result(100) == ["Results", str(10_000 * 9_999 // 2)]


def test_a_parent_that_runs_anyway_receives_the_failures(settle):
    broken.add(1)
    job = priced(3, on_failure="run").then(states).enqueue()
    settle()
    first, second, third = job.result(20)
    assert (first, third) == ("ok", "ok")
    assert second.startswith("GIVEN_UP job ") and "no price for 1" in second


def test_a_failure_runs_the_error_handler_and_a_retry_repeats_only_what_failed(settle):
    broken.add(1)
    job = priced(3).then(total).then(label, unit="EUR").on_error(alarm, to="me").enqueue()
    with pytest.raises(JobFailed, match="no price for 1") as failure:
        job.result(20)
    assert failure.value.state == "ERROR"
    settle()
    wait_for(lambda: len(calls) == 4)
    assert calls[3] == ("me", job.id, "ERROR")

    broken.clear()
    assert app.job(app.client.jobs.retry(job.id).id).result(20) == "Decimal('3') EUR"
    settle()
    assert calls[4:] == [1]


def test_a_parent_that_has_succeeded_cannot_be_retried_and_has_run_no_error_handler(settle):
    job = priced(1).then(total).on_error(alarm, "me").enqueue()
    job.result(20)
    settle()
    wait_for(lambda: app.client.jobs.count(topic="flow.alarm") == 0)
    assert calls == [0]
    with pytest.raises(headrace.Invalid):
        app.client.jobs.retry(job.id)


def test_stopping_the_root_stops_the_workflow(settle):
    job = gather(price.using(delay=600).bind(n) for n in range(3)).then(total).enqueue()
    info = app.client.jobs.get(job.id)
    assert (info.state, info.workflow, info.parts.total) == ("DELAYED", job.id, 3)
    assert app.client.jobs.stop(job.id)
    assert app.client.jobs.count(tag=f"workflow:{job.id}", state="STOPPED") == 4


def counted(job):
    return {state: count for state, count in job.workflow_counts().items() if count}


def test_a_handle_counts_and_retries_the_whole_workflow(settle):
    broken.add(1)
    job = priced(3).then(total).then(label, unit="EUR").enqueue()
    assert job.latest().id == job.id
    for run in job.latest, job.retry:
        with pytest.raises(JobFailed):
            run().result(20)
        assert counted(job) == {"SUCCEEDED": 2, "GIVEN_UP": 1, "ERROR": 2}

    async def retry():
        copy = await job.aretry()
        assert await copy == "Decimal('3') EUR" and (await job.alatest()).id == copy.id
        return await job.aworkflow_counts()

    broken.clear()
    counts = asyncio.run(retry())
    assert (counts["SUCCEEDED"], counts.finished, counts.total, counts.away) == (5, 5, 5, [])
    assert job.info().state == "ERROR"
    assert app.client.jobs.handle(job.id).latest().info().state == "SUCCEEDED"
    assert price.enqueue(0).workflow_counts().total == 1


def test_the_first_handle_stops_a_retry(settle):
    job = priced(2).then(total).enqueue(delay=600)
    assert job.stop()
    copy = job.retry()
    assert job.retry().id == copy.id and job.workflow_counts().finished == 0
    assert job.stop()
    assert (copy.info().state, counted(job), calls) == ("STOPPED", {"STOPPED": 3}, [])


def test_the_first_failure_stops_the_other_parts(settle):
    broken.add(0)
    later = price.using(delay=600).bind(1).then(price.bind(2))
    job = gather(price.bind(0), later, on_failure="stop").then(total).enqueue()
    with pytest.raises(JobFailed, match="no price for 0"):
        job.result(20)
    wait_for(lambda: counted(job) == {"GIVEN_UP": 1, "STOPPED": 2, "ERROR": 1})
    errors = {one.error for one in app.client.jobs.find(state="STOPPED")}
    assert (errors, calls) == ({"another part of its workflow did not succeed"}, [0])


def test_a_deadline_stops_a_workflow_and_runs_its_error_handler(real):
    added = slow.bind().then(label, unit="EUR").on_error(alarm, "me").enqueue(deadline=1)
    for job in added, slow.using(deadline=1).enqueue():
        with pytest.raises(JobFailed, match="deadline of its workflow"):
            job.result(20)
        wait_for(lambda job=job: list(counted(job)) == ["STOPPED"])
    wait_for(lambda: calls == [("me", added.id, "STOPPED")])


def test_a_task_holds_its_key_until_its_workflow_is_done(real):
    for job in [load.enqueue("ada", n) for n in (0, 2, 4)]:
        job.result(20)
    assert calls == [0, 1, 2, 3, 4, 5]


def test_a_part_cannot_have_the_key_that_its_task_holds(settle):
    with pytest.raises(JobFailed, match="key"):
        load.enqueue("ada", 0, part_key="ada").result(20)
    assert calls == []


@pytest.mark.parametrize("way", ["direct", "outbox"])
@pytest.mark.parametrize("option", ["delay", "not_before"])
def test_enqueue_holds_back_every_job_but_the_error_handler(real, tmp_path, way, option):
    now, hour = datetime.now(timezone.utc), timedelta(hours=1)
    starts = {}, {"delay": 1}, {"not_before": now}, {"delay": "2h"}, {"not_before": now + 3 * hour}
    parts = gather((price.using(**start).bind(0) for start in starts), on_failure="stop")
    db = sqlite3.connect(tmp_path / "app.db")
    headrace.outbox.create(db)
    workflow = parts.then(total).on_error(alarm, "me").using(db=db if way == "outbox" else None)
    job = workflow.enqueue(deadline="9h", **{option: hour if option == "delay" else now + hour})
    db.commit()
    db.close()
    headrace.outbox.Relay(real, f"sqlite:{tmp_path / 'app.db'}").once()
    found = real.jobs.find(topic="flow.price")
    assert [round((one.not_before - now) / hour) for one in found] == [1, 1, 1, 2, 3]
    assert round((real.jobs.get(found[0].id).deadline - now) / hour) == 9
    assert counted(job) == {"DELAYED": 6}
    real.jobs.stop(found[0].id)
    wait_for(lambda: calls == [("me", job.id, "ERROR")])


def test_using_delays_every_job_of_a_workflow(headrace_app):
    priced(1).then(total).using(delay=5).enqueue()
    priced(1).then(total).using(delay=5).enqueue(delay=7)
    assert [job.options.get("delay") for job in headrace_app.jobs] == [5, 7, 5, 7]


def test_the_plain_async_handle_counts_and_retries(node):
    async def main():
        async with headrace.aio.connect(node.endpoint) as client:
            part = headrace.WorkflowSpec({"topic": "b"})
            late = headrace.WorkflowSpec({"topic": "a"}, [part], delay=600)
            job = await client.jobs.add_workflow(
                headrace.WorkflowSpec({"topic": "r"}, [late, part])
            )
            await job.stop()
            assert (await job.retry()).id == (await job.latest()).id != job.id
            return await job.workflow_counts()

    counts = asyncio.run(main())
    assert (counts["DELAYED"], counts["QUEUED"], counts.total) == (3, 1, 4)


def test_an_offline_owner_costs_the_parent_no_attempt(headrace_app, monkeypatch):
    errors = [headrace.Unreachable("offline"), headrace.Timeout("slow")]
    read = headrace.PartReader.__iter__

    def flaky(reader):
        if errors:
            raise errors.pop()
        return read(reader)

    monkeypatch.setattr(headrace.PartReader, "__iter__", flaky)
    assert priced(3).then(total).using(max_attempts=1).enqueue().result() == 3
    assert errors == []


def test_a_task_returns_a_workflow_or_a_value(settle):
    assert count_up.enqueue(0, 7).result(20) == Price(Decimal(21))
    broken.add(21)
    with pytest.raises(JobFailed, match="no price for 21"):
        count_up.enqueue(0, 7).result(20)
    with pytest.raises(JobFailed, match="without calling its then"):
        unfinished.enqueue().result(20)


def test_a_task_enqueues_a_workflow(settle):
    assert app.job(start.enqueue(4).result(20)).result(20) == Decimal(6)


def test_async_code_enqueues_a_workflow(settle):
    async def main():
        return await (await priced(4).then(add).aenqueue())

    assert asyncio.run(main()) == Price(Decimal(6))


def test_options_apply_to_the_last_job(settle):
    workflow = price.using(delay=600, priority=1).bind(1).then(shown).using(unique="a", priority=8)
    first, again = workflow.enqueue(), workflow.enqueue()
    assert (again.id, again.existed) == (first.id, True)
    priorities = {job.topic: job.priority for job in app.client.jobs.find()}
    assert priorities == {"flow.price": 1, "flow.shown": 8}


def test_a_workflow_commits_with_a_transaction(real, tmp_path):
    db = sqlite3.connect(tmp_path / "app.db")
    headrace.outbox.create(db)
    db.commit()
    priced(5).then(total).using(db=db).enqueue()
    db.rollback()
    job = priced(3).then(total).using(db=db).then(label, unit="EUR").enqueue()
    db.commit()
    assert job.info().state == "PENDING"
    with real.relay(f"sqlite:{tmp_path / 'app.db'}"):
        assert job.result(20) == "Decimal('3') EUR"
    assert sorted(calls) == [0, 1, 2]
    db.close()


def test_a_workflow_commits_with_an_async_transaction(real, tmp_path):
    async def main():
        async with aiosqlite.connect(tmp_path / "app.db") as db:
            await headrace.outbox.acreate(db)
            workflow = priced(3).then(total).on_error(alarm, "me").using(db=db)
            with pytest.raises(headrace.Invalid, match="aenqueue"):
                workflow.enqueue()
            job = await workflow.aenqueue()
            await db.commit()
            with real.relay(f"sqlite:{tmp_path / 'app.db'}"), pytest.raises(JobFailed):
                await job.aresult(20)
            return job.id

    broken.add(1)
    id = asyncio.run(main())
    wait_for(lambda: ("me", id, "ERROR") in calls)


def test_the_fixture_lists_the_jobs_and_follows_a_rollback(headrace_app):
    db = sqlite3.connect(":memory:")
    priced(5).then(total).using(db=db).enqueue()
    db.rollback()
    priced(2).then(total, 3).enqueue()
    assert [(job.state, job.arguments) for job in headrace_app.jobs] == [
        ("QUEUED", {"n": 0}),
        ("QUEUED", {"n": 1}),
        ("DELAYED", {"extra": 3}),
    ]
    broken.add(0)
    with pytest.raises(ValueError, match="no price for 0"):
        headrace_app.run_all()
    assert [job.state for job in headrace_app.run_all()] == ["SUCCEEDED"]
    assert (headrace_app.jobs, calls) == ([], [0, 1])
    db.close()


def long_chain():
    workflow = text.bind("a")
    for _ in range(5000):
        workflow = workflow.then(text)
    workflow.enqueue()


@pytest.mark.parametrize(
    ("mistake", "kind", "message"),
    [
        (lambda: price.bind("1"), headrace.Invalid, "n: expected int"),
        (lambda: priced(1).then(label), TypeError, "missing the argument 'unit'"),
        (lambda: priced(1).then(total, prices=[]), TypeError, "multiple values"),
        (lambda: priced(1).then(unfinished), TypeError, "no positional parameter"),
        (lambda: priced(1).then(len), TypeError, "expected a task"),
        (lambda: priced(1).then(price.bind(1), 2), TypeError, "no arguments after"),
        (lambda: priced(1).then(priced(0).then(total)), headrace.Invalid, "takes one task"),
        (lambda: priced(1).enqueue(), AttributeError, "first call then"),
        (lambda: gather(price), TypeError, "pass task.bind"),
        (lambda: gather([priced(1)]), TypeError, "call its then"),
        (lambda: priced(1, on_failure="skip"), headrace.Invalid, "on_failure"),
        (lambda: price.using(now=True).bind(1), headrace.Invalid, "the whole workflow"),
        (lambda: gather(price.bind(1).using(db=1)), headrace.Invalid, "the whole workflow"),
        (lambda: price.bind(1).on_error(shown).on_error(shown), headrace.Invalid, "only one"),
        (lambda: price.bind(1).using(unique="a").then(shown).enqueue(), headrace.Invalid, "last"),
        (lambda: text.bind("x" * (17 << 20)), headrace.Invalid, "send its location"),
        (lambda: alarm.enqueue(JobFailed(), "me"), headrace.Invalid, "only on_error"),
        (lambda: price.bind(1).enqueue(delay=9, deadline=5), headrace.Invalid, "deadline would"),
        (lambda: price.bind(1).enqueue(delay="soon"), headrace.Invalid, "delay"),
        (long_chain, headrace.Invalid, "1000 levels"),
    ],
)
def test_a_mistake_is_reported_where_it_is_made(headrace_app, mistake, kind, message):
    with pytest.raises(kind, match=message):
        mistake()
    assert headrace_app.jobs == []
