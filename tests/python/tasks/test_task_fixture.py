"""What `headrace_app` does at a rollback, and at the calls of `app.client.jobs`."""

import asyncio
import sqlite3
from contextlib import closing
from unittest import mock

import headrace
import pytest
from databases import only
from frameworks import engine_of, linked, need, through
from processes import run_script


@pytest.fixture
def app(headrace_app):
    return headrace.App("shop")


def echo(number: int) -> int:
    return number


def numbers(jobs):
    return [job.params["number"] for job in jobs]


@through(
    pysqlite="Connection Session Session.begin scoped_session with",
    psycopg="Session plain transaction",
    psycopg2="plain",
    aiosqlite="Session plain",
    psycopg_async="plain",
    asyncpg="Session plain",
)
def test_a_rollback_removes_the_job(app, headrace_app, db, driver, kind):
    task = app.task(echo, unique="one")

    async def main():
        async with linked(db, driver, kind) as link:
            for number, keep in enumerate([False, True, False]):
                async with link.transaction(keep):
                    using = task.using(db=link.given, unique=str(number))
                    job = await using.aenqueue(number) if link.prefix else using.enqueue(number)
            assert numbers(await headrace_app.arun_all()) == [1]
            with pytest.raises(headrace.NotFound, match="rolled back"):
                await job.ainfo()

    asyncio.run(main())
    assert db.states() == []


def test_savepoints_and_the_close_of_a_session_count(app, headrace_app, db):
    task = app.task(echo)
    engine = engine_of(db, "pysqlite" if db.driver == "sqlite3" else "psycopg")
    with need("sqlalchemy.orm").Session(engine) as session:
        task.using(db=session).enqueue(1)
        with session.begin_nested() as savepoint:
            task.using(db=session).enqueue(2)
            savepoint.rollback()
        with session.begin_nested():
            task.using(db=session).enqueue(3)
        session.commit()
        task.using(db=session).enqueue(4)
        assert numbers(headrace_app.jobs) == [1, 3, 4]
    assert numbers(headrace_app.jobs) == [1, 3]
    engine.dispose()


@pytest.mark.filterwarnings("ignore:nested transaction already deassociated")
def test_a_rollback_to_an_outer_savepoint_counts(app, headrace_app, db):
    task = app.task(echo)
    engine = engine_of(db, "pysqlite" if db.driver == "sqlite3" else "psycopg")
    with engine.begin() as connection:
        task.using(db=connection).enqueue(1)
        outer = connection.begin_nested()
        task.using(db=connection).enqueue(2)
        connection.begin_nested()
        outer.rollback()
    assert numbers(headrace_app.jobs) == [1]
    engine.dispose()


def test_a_rollback_frees_the_unique_key_and_needs_no_outbox_table(app, headrace_app):
    with closing(sqlite3.connect(":memory:")) as db:
        task = app.task(echo, unique="one").using(db=db)
        task.enqueue(1)
        db.rollback()
        task.enqueue(2)
        db.commit()
    assert numbers(headrace_app.jobs) == [2]


@pytest.mark.parametrize("session", [mock.Mock(), mock.MagicMock()])
def test_a_mock_of_a_session_never_rolls_back(app, headrace_app, session):
    app.task(echo).using(db=session).enqueue(1)
    assert numbers(headrace_app.jobs) == [1]
    assert session.method_calls == []


@pytest.mark.slow
@only("sqlite3")
def test_a_rollback_in_django_removes_the_job(db):
    done = run_script(
        """
        import sys, databases, frameworks, headrace, headrace.testing
        frameworks.start_django(databases.Database(*sys.argv[1:]))
        from django.db import connection, transaction

        def echo(number: int): ...

        task = headrace.App("shop").task(echo).using(db=connection)
        with headrace.testing.AppTester() as tester:
            task.enqueue(1)
            for keep in True, False:
                with transaction.atomic():
                    task.enqueue(2)
                    with transaction.atomic():
                        task.enqueue(3)
                        transaction.set_rollback(True)
                    print([job.params["number"] for job in tester.jobs])
                    transaction.set_rollback(not keep)
            print([job.params["number"] for job in tester.jobs])
        """,
        db.driver,
        db.url,
    )
    assert done.stdout.splitlines() == ["[1, 2]", "[1, 2, 2]", "[1, 2]"], done.stderr


def test_the_client_stops_finds_retries_and_removes_a_collected_job(app, headrace_app):
    job, jobs = app.task(echo, priority=7).enqueue(1), app.client.jobs
    assert jobs.stop(job.id) is True
    assert (headrace_app.run_all(), job.info().state) == ([], "STOPPED")
    with pytest.raises(headrace.JobFailed, match="STOPPED"):
        job.result()
    info = jobs.get(job.id)
    assert (info.state, info.priority, info.params) == ("STOPPED", 7, {"number": 1})
    assert info.to_dict()["state"] == "STOPPED"

    again = jobs.retry(job.id)
    assert (again.result(), jobs.handle(again.id).info().result) == (1, 1)
    assert jobs.stop(again.id) is False
    jobs.remove(again.id)
    with pytest.raises(headrace.NotFound):
        jobs.get(again.id)


def test_filters_match_collected_jobs_beside_the_jobs_of_the_node(app, headrace_app):
    task, jobs = app.task(echo), app.client.jobs
    for number in range(3):
        task.using(tags=["odd"] * (number % 2)).enqueue(number)
    jobs.add("shop.other", {"number": 9})
    assert (jobs.count(), jobs.count(topic="shop.*", where="number > 1")) == (4, 2)
    assert jobs.stop(tag="odd") == 1
    assert numbers(jobs.find("STOPPED")) == [1]
    assert jobs.remove(where="number = 0") == 1
    assert len(jobs.retry(state="STOPPED").ids) == 1
    assert numbers(headrace_app.run_all()) == [2, 1]


def test_a_stop_accepts_kill_after(app, headrace_app):
    task, jobs = app.task(echo), app.client.jobs
    handles = [task.enqueue(number) for number in range(4)]
    with pytest.raises(headrace.Invalid, match="kill_after"):
        handles[0].stop(kill_after="soon")
    assert handles[0].stop(kill_after=1) is True
    assert jobs.stop(handles[1].id, kill_after=1) is True
    assert jobs.handle(handles[2].id).stop(kill_after=1) is True
    assert jobs.stop(topic="*", kill_after=1) == 1
    assert {handle.info().state for handle in handles} == {"STOPPED"}


def test_a_running_job_is_told_to_stop(app, headrace_app):
    @app.task
    def stop_itself() -> None:
        job = headrace.current_job()
        app.client.jobs.stop(job.id)
        assert (job.stopping, job.stop_reason) == (True, "stopped")

    stop_itself.enqueue()
    assert [job.state for job in headrace_app.run_all()] == ["STOPPED"]
