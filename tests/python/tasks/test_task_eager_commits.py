"""Eager mode runs a job with db= after its commit, and logs what it cannot do."""

import asyncio
import sqlite3
import uuid
from contextlib import closing, suppress

import headrace
import pytest
import sqlalchemy as sa
from sqlalchemy import orm
from sqlalchemy.ext import asyncio as sa_asyncio

INSERT = sa.text("INSERT INTO orders VALUES (:id)")


class Shop:
    """The task notes each order, and whether a connection of its own sees that order."""

    def __init__(self, file):
        self.file, self.seen = file, []
        self.app = headrace.App(f"shop{uuid.uuid4().hex}", eager=True)
        self.engine = sa.create_engine(f"sqlite:///{file}")
        with self.engine.begin() as db:
            db.exec_driver_sql("CREATE TABLE orders (id INTEGER PRIMARY KEY)")

        @self.app.task
        def invoice(order: int) -> None:
            with closing(sqlite3.connect(file)) as db:
                rows = db.execute("SELECT 1 FROM orders WHERE id = ?", [order]).fetchall()
            self.seen.append((order, bool(rows)))

        self.invoice = invoice

    def order(self, db, id):
        db.execute(INSERT, {"id": id})
        return self.invoice.using(db=db).enqueue(id)


@pytest.fixture
def shop(tmp_path):
    shop = Shop(tmp_path / "shop.db")
    yield shop
    shop.engine.dispose()


@pytest.fixture(params=["session", "scoped", "connection"])
def db(request, shop):
    make = orm.sessionmaker(shop.engine)
    ways = {"session": make, "scoped": orm.scoped_session(make), "connection": shop.engine.connect}
    with closing(ways[request.param] if request.param == "scoped" else ways[request.param]()) as db:
        yield db


def logged(caplog, code):
    return [one.getMessage() for one in caplog.records if getattr(one, "headrace_code", "") == code]


def test_a_job_runs_after_the_commit_and_never_after_a_rollback(shop, db, caplog):
    job = shop.order(db, 1)
    assert job.info().state == "PENDING"
    db.commit()
    assert (shop.seen, job.info().state) == ([(1, True)], "SUCCEEDED")
    job = shop.order(db, 2)
    db.rollback()
    with db.begin():
        shop.order(db, 3)
    shop.order(db, 4)
    db.close()
    assert shop.seen == [(1, True), (3, True)]
    with pytest.raises(headrace.Invalid, match="never after a rollback"):
        job.result()
    assert not caplog.records


def test_a_job_follows_its_savepoint(shop, db):
    db.execute(INSERT, {"id": 0})
    with suppress(KeyError), db.begin_nested():
        with db.begin_nested():
            shop.order(db, 1)
        raise KeyError
    shop.order(db, 2)
    with db.begin_nested():
        shop.order(db, 3)
        with suppress(KeyError), db.begin_nested():
            shop.order(db, 4)
            raise KeyError
    assert shop.seen == []
    db.commit()
    assert shop.seen == [(2, True), (3, True)]


def test_a_failed_commit_runs_no_job(shop, db):
    db.execute(sa.text("PRAGMA foreign_keys = ON"))
    db.execute(sa.text("CREATE TABLE lines (id REFERENCES orders DEFERRABLE INITIALLY DEFERRED)"))
    shop.order(db, 1)
    db.execute(sa.text("INSERT INTO lines VALUES (7)"))
    with pytest.raises(sa.exc.IntegrityError):
        db.commit()
    db.rollback()
    shop.order(db, 7)
    db.commit()
    assert shop.seen == [(7, True)]


def test_a_task_can_use_the_session_of_its_caller(shop, db):
    @shop.app.task
    def reorder() -> None:
        shop.order(db, 1)
        db.commit()

    with db.begin():
        reorder.using(db=db).enqueue()
    assert shop.seen == [(1, True)]


def test_a_refused_job_does_not_fail_the_commit(shop, db, caplog):
    for order in 1, 2:
        shop.invoice.using(db=db, id=shop.app.name[4:]).enqueue(order)
    shop.order(db, 3)
    db.commit()
    assert shop.seen == [(1, False), (3, True)]
    assert "give each job its own id" in logged(caplog, "task.eager_failed")[0]


@pytest.mark.parametrize("kind", ["session", "connection"])
def test_an_async_commit_runs_the_jobs_on_the_callers_loop(shop, kind):
    @shop.app.task
    async def note_loop(_: None) -> None:
        shop.seen.append(asyncio.get_running_loop())

    async def main():
        engine = sa_asyncio.create_async_engine(f"sqlite+aiosqlite:///{shop.file}")
        async with sa_asyncio.AsyncSession(engine) if kind == "session" else engine.connect() as db:
            await shop.invoice.using(db=db).aenqueue(1)
            await db.rollback()
            async with db.begin():
                await db.execute(INSERT, {"id": 2})
                await shop.invoice.bind(2).then(note_loop).using(db=db).aenqueue()
        await engine.dispose()
        return asyncio.get_running_loop()

    loop = asyncio.run(main())
    assert shop.seen == [(2, True), loop]


def test_a_job_in_autocommit_mode_runs_at_once(shop, caplog):
    with shop.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as db:
        shop.order(db, 1)
    with closing(sqlite3.connect(shop.file, isolation_level=None)) as db:
        shop.invoice.using(db=db).enqueue(1)
    assert (shop.seen, caplog.records) == ([(1, True)] * 2, [])


def test_a_drivers_transaction_is_refused(shop):
    for isolation_level, first in ("", "SELECT 1"), ("", "BEGIN"), (None, "BEGIN"):
        with closing(sqlite3.connect(shop.file, isolation_level=isolation_level)) as db:
            db.execute(first)
            with pytest.raises(headrace.Invalid, match=r"commit of sqlite3\.Connection"):
                shop.invoice.using(db=db).enqueue(1)
    assert shop.seen == []


@pytest.mark.parametrize("mode", ["rollback_only", "control_fully", "create_savepoint"])
@pytest.mark.parametrize("session_ends", ["commit", "rollback", "close"])
@pytest.mark.parametrize("connection_ends", ["commit", "rollback"])
def test_a_session_on_a_connection_runs_the_jobs_whose_rows_commit(
    shop, mode, session_ends, connection_ends
):
    with shop.engine.connect() as connection:
        shop.order(connection, 1)
        with orm.Session(connection, join_transaction_mode=mode) as session:
            shop.order(session, 2)
            getattr(session, session_ends)()
        getattr(connection, connection_ends)()
        committed = connection.scalars(sa.text("SELECT id FROM orders ORDER BY id")).all()
    assert shop.seen == [(id, True) for id in committed]


@pytest.mark.filterwarnings("ignore:nested transaction already deassociated")
def test_a_rollback_to_an_outer_savepoint_drops_the_jobs_of_inner_ones(shop):
    with shop.engine.begin() as db:
        shop.order(db, 1)
        outer = db.begin_nested()
        shop.order(db, 2)
        db.begin_nested()
        shop.order(db, 3)
        outer.rollback()
        db.exec_driver_sql("SAVEPOINT by_hand")
        shop.order(db, 4)
        db.exec_driver_sql("ROLLBACK TO by_hand")
    assert shop.seen == [(1, True)]


def test_a_job_runs_if_sqlite_commits_at_the_release_of_a_savepoint(shop, db):
    with db.begin_nested():  # sqlite3 sends no BEGIN before a savepoint.
        shop.order(db, 1)
    db.rollback()
    assert shop.seen == [(1, True)]


def test_each_ignored_option_is_logged_once(shop, caplog):
    @shop.app.task(time_limit=5, backoff=1)
    def begin() -> None:
        shop.invoice.using(delay="1h", time_limit=5).enqueue(1)
        headrace.current_job().publish("begun")

    @shop.app.around_worker
    def connect():
        yield

    begin.enqueue(), begin.enqueue()
    assert [text.partition(" (first")[0] for text in logged(caplog, "task.eager_ignores")] == [
        "eager mode ignores time_limit, backoff, around_worker hooks",
        "eager mode ignores the events of current_job().publish()",
        "eager mode ignores delay",
    ]
