"""Tasks that are enqueued with db=."""

import asyncio
import time
from contextlib import closing
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import headrace
import pytest
import sqlalchemy.orm
from databases import only
from processes import closed_port
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from task_support import working
from waiting import wait_for


def double(price: Decimal) -> Decimal:
    return 2 * price


@pytest.fixture
def app(node):
    with closing(headrace.App("shop", node=node.endpoint)) as made:
        yield made


def test_a_job_commits_with_the_transaction_and_needs_no_node(db):
    app = headrace.App("shop", node=f"tcp://127.0.0.1:{closed_port()}")
    task = app.task(double).using(db=db.own)
    task.enqueue(Decimal(1))
    db.own.rollback()
    jobs = task.enqueue_many([(Decimal(2),), (Decimal(3),)])
    assert db.states() == ["PENDING"] * 2
    for job in jobs[0], app.job(jobs[1].id, db=db.own):
        assert job.info().to_dict()["state"] == "PENDING"
    assert not app._clients


@only("sqlite3")
def test_a_handle_waits_for_the_relay(app, node, db):
    engine = sqlalchemy.create_engine(db.url.replace("sqlite:", "sqlite:///"))
    with sqlalchemy.orm.Session(engine) as session:
        job = app.task(double, priority=8).using(db=session).enqueue(Decimal(2))
        session.commit()
        with pytest.raises(headrace.Timeout, match="run a relay"):
            job.result(0.01)
        with working(app, node), node.relay(db.url):
            assert job.result(30) == Decimal(4)
        assert app.job(job.id, db=session).info().state == "SUCCEEDED"
    assert node.jobs.get(job.id).priority == 8
    engine.dispose()


@only("sqlite3")
def test_an_async_session_enqueues_and_looks_up(app, node, db):
    task = app.task(double)

    async def main():
        engine = create_async_engine(db.url.replace("sqlite:", "sqlite+aiosqlite:///"))
        async with AsyncSession(engine) as session:
            with pytest.raises(headrace.Invalid, match=r"use `await aenqueue\(\)`"):
                task.using(db=session).enqueue(Decimal(1))
            with pytest.raises(headrace.Invalid, match="would block the loop"):
                await task.using(db=db.own).aenqueue(Decimal(1))
            job = await task.using(db=session).aenqueue(Decimal(2))
            await session.commit()
            assert (await app.job(job.id, db=session).ainfo()).state == "PENDING"
            with working(app, node), node.relay(db.url):
                assert await job.aresult(30) == Decimal(4)
        await engine.dispose()

    asyncio.run(main())


@only("sqlite3")
def test_a_wait_ends_if_the_job_can_never_arrive(app, db):
    task = app.task(double).using(db=db.own)
    rolled_back = task.enqueue(Decimal(1))
    db.own.rollback()
    dead = task.enqueue(Decimal(1))
    db.sql("UPDATE headrace_outbox SET state = 'DEAD', error = 'no such queue'")
    with pytest.raises(headrace.NotFound):
        rolled_back.result(30)
    with pytest.raises(headrace.JobFailed, match="no such queue"):
        dead.result(30)
    assert (dead.info().state, dead.info().error, dead.info().done) == (
        "DEAD",
        "no such queue",
        True,
    )


@only("sqlite3")
def test_the_handle_of_a_duplicate_follows_the_earlier_job(app, node, db):
    task = app.task(double).using(unique="17", unique_for="1h")
    first = task.enqueue(Decimal(1))
    second = task.using(db=db.own).enqueue(Decimal(5))
    db.own.commit()
    with working(app, node), node.relay(db.url):
        assert second.result(30) == Decimal(2)
    assert second.info().id == first.id


@only("sqlite3")
def test_the_handle_of_a_duplicate_changes_and_stops_the_earlier_job(app, node, db):
    task = app.task(double).using(unique="17")
    first = task.enqueue(Decimal(1))
    changer, stopper = task.using(db=db.own).enqueue_many([(Decimal(1),)] * 2)
    db.own.commit()
    with pytest.raises(headrace.NotFound):
        stopper.stop()
    with node.relay(db.url):
        wait_for(lambda: db.sql("SELECT state FROM headrace_outbox") == [("DUPLICATE",)] * 2)
    assert changer.change(priority=9) and stopper.stop()
    info = node.jobs.get(first.id)
    assert (info.priority, info.state) == (9, "STOPPED")


@only("sqlite3")
def test_an_app_can_name_its_table(db):
    headrace.outbox.create(db.own, table="shop_outbox")
    app = headrace.App("shop", table="shop_outbox")
    job = app.task(double).using(db=db.own).enqueue(Decimal(1))
    assert db.sql("SELECT topic FROM shop_outbox") == [("shop.double",)]
    assert job.info().state == "PENDING"


def test_a_missing_outbox_table_is_explained(db):
    task = headrace.App("shop", table="not_created").task(double)
    with pytest.raises(headrace.Invalid, match=r"no outbox table not_created; .*outbox\.create"):
        task.using(db=db.own).enqueue(Decimal(1))


@only("sqlite3")
def test_a_job_that_no_relay_picks_up_says_what_is_missing(app, node, db, caplog, monkeypatch):
    monkeypatch.setattr("headrace._tasks.outbox._WARN_AFTER", 0.01)
    job = app.task(double).using(db=db.own).enqueue(Decimal(1))
    db.own.commit()
    assert "headrace worker --database URL" in job.info().why
    with pytest.raises(headrace.Timeout):
        job.result(0.5)
    [record] = (each for each in caplog.records if each.headrace_code == "task.not_relayed")
    assert job.id in record.message and "headrace worker --database URL" in record.message


@only("sqlite3")
@pytest.mark.parametrize("route", ["node", "outbox", "running job"])
def test_a_large_argument_is_not_told_to_use_a_payload(app, node, db, route):
    large = (Decimal("1" * (17 << 20)),)
    task = app.task(double).using(db=db.own if route == "outbox" else None)

    @app.task(max_attempts=1)
    def enqueue() -> None:
        message = r"arguments of .*double: price: more than .* send its location, as in [^;]*md$"
        for call in lambda: task.enqueue(*large), lambda: task.enqueue_many([large]):
            with pytest.raises(headrace.Invalid, match=message):
                call()
        for make in lambda: task.aenqueue(*large), lambda: task.aenqueue_many([large]):
            with pytest.raises(headrace.Invalid, match=message):
                asyncio.run(make())

    if route == "running job":
        with working(app, node):
            enqueue.enqueue().result(30)
    else:
        enqueue()


@only("sqlite3")
def test_durations_count_from_the_enqueue_and_not_from_the_relay(app, node, db):
    plain = app.task(double)
    task, one = plain.using(db=db.own), Decimal(1)
    jobs = [task.using(**{name: 0.01}).enqueue(one) for name in ("expires", "deadline")]
    workflow = plain.bind(one).then(plain).using(db=db.own)
    jobs.append(workflow.enqueue(deadline=0.01))
    delayed = [task.using(delay="1h").enqueue(one), workflow.enqueue(delay="1h")]
    due = datetime.now(timezone.utc) + timedelta(hours=1)
    db.own.commit()
    time.sleep(0.02)
    with working(app, node), node.relay(db.url):
        wait_for(lambda: db.states() == [] and all(job.info().done for job in jobs))
    assert [job.info().state for job in jobs] == ["EXPIRED", "STOPPED", "STOPPED"]
    starts = [job.not_before for job in node.jobs.find(state="DELAYED") if job.not_before]
    assert len(starts) >= len(delayed) and max(starts) <= due


@only("sqlite3")
def test_a_row_is_refused_only_if_an_add_is_refused(app, db):
    plain, one = app.task(double), Decimal(1)
    workflow = plain.using(expires=5).bind(one).then(plain).using(db=db.own)
    with pytest.raises(headrace.Invalid, match="before its delay"):
        plain.using(db=db.own, delay=9, expires=5).enqueue(one)
    with pytest.raises(headrace.Invalid, match="before its delay"):
        workflow.enqueue(delay=9)
    far = datetime(2096, 1, 1, tzinfo=timezone.utc)
    with pytest.raises(headrace.Invalid, match="not both"):
        workflow.enqueue(delay=1, not_before=far)
    plain.using(db=db.own, not_before=far, deadline=5).enqueue(one)
    workflow.enqueue(not_before=far, deadline=5)


def test_a_duplicate_of_a_job_whose_result_is_gone_names_the_cause(app, node):
    node.queues["brief"].set(keep_count=1)
    task = app.task(double, queue="brief", unique="{price}", unique_for="1h")
    with working(app, node):
        for price in range(3):
            task.enqueue(Decimal(price)).result(30)
    wait_for(lambda: node.jobs.count(queue="brief") < 3)
    duplicate = task.enqueue(Decimal(0))
    for call in duplicate.result, duplicate.info:
        with pytest.raises(headrace.NotFound, match="keep to at least unique_for"):
            call(30)
