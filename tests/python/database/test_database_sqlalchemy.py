"""The outbox in SQLAlchemy's metadata, and in a Session with several binds."""

import asyncio

import headrace
import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata, produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations
from databases import only
from frameworks import engine_of
from headrace import outbox
from headrace.sqlalchemy import outbox_tables
from sqlalchemy import orm
from sqlalchemy.dialects import postgresql
from sqlalchemy.ext.asyncio import AsyncSession


@pytest.fixture
def engine(db):
    made = engine_of(db, "pysqlite" if db.driver == "sqlite3" else "psycopg")
    yield made
    made.dispose()


@pytest.fixture
def other():
    made = sa.create_engine("sqlite://")
    yield made
    made.dispose()


def context_of(connection):
    options = {"compare_type": True, "compare_server_default": True}
    return MigrationContext.configure(connection, opts=options)


NAMING = {"pk": "pk_%(table_name)s", "uq": "uq_%(table_name)s_%(column_0_name)s"}


@pytest.mark.parametrize("naming", [None, NAMING])
def test_alembic_proposes_nothing_for_the_tables_of_create(engine, naming):
    metadata = sa.MetaData(naming_convention=naming)
    with engine.connect() as connection:
        proposed = {change[0] for change in compare_metadata(context_of(connection), metadata)}
        assert proposed == {"remove_table"}
        outbox_tables(metadata, engine.dialect.name)
        assert compare_metadata(context_of(connection), metadata) == []


def test_a_relay_works_with_the_tables_that_a_generated_migration_creates(db, engine, node):
    metadata = sa.MetaData()
    outbox_tables(metadata, engine.dialect.name)
    outbox_tables(metadata, engine.dialect.name, table="other")
    with engine.begin() as connection:
        context = context_of(connection)
        code = render_python_code(produce_migrations(context, metadata).upgrade_ops)
        names = {"op": Operations(context), "sa": sa, "headrace": headrace}
        exec(f"if True:\n    {code}", names | {"postgresql": postgresql})
        assert compare_metadata(context_of(connection), metadata) == []
        job = outbox.add(connection, "work", {"order": 17}, table="other")
        assert [outbox.first_time(connection, job, table="other") for _ in "ab"] == [True, False]
    db.sql("INSERT INTO other (kind, topic) VALUES ('job', 'work')")
    assert outbox.Relay(node, db.connect, table="other").once() == 2
    assert node.jobs.get(job).params == {"order": 17}


def test_a_wrong_dialect_or_name_is_refused():
    for dialect, table in ("mysql", "outbox"), ("sqlite", "Out Box"):
        with pytest.raises(headrace.Invalid):
            outbox_tables(sa.MetaData(), dialect, table=table)


def new_base():
    class Base(orm.DeclarativeBase):
        pass

    return Base


@pytest.mark.parametrize("bound", ["one engine", "table", "base", "scoped"])
def test_a_session_with_binds_writes_to_the_database_of_the_outbox(db, engine, other, bound):
    shop, reports = new_base(), new_base()
    binds = {shop: engine, reports: engine}
    if bound != "one engine":
        rows, _, _ = outbox_tables(shop.metadata, engine.dialect.name)
        binds = {reports: other, rows if bound == "table" else shop: engine}
    maker = orm.sessionmaker(binds=binds)
    session = orm.scoped_session(maker) if bound == "scoped" else maker()
    for finish, states in (session.rollback, []), (session.commit, ["PENDING"]):
        outbox.add(session, "work")
        finish()
        assert db.states() == states
    session.close()


def test_an_async_session_with_binds_is_accepted(db):
    async def main():
        engine = engine_of(db, "aiosqlite" if db.driver == "sqlite3" else "asyncpg")
        async with AsyncSession(binds={new_base(): engine}) as session, session.begin():
            await outbox.aadd(session, "work")
        await engine.dispose()

    asyncio.run(main())
    assert db.states() == ["PENDING"]


def test_a_session_that_leaves_the_database_open_says_what_to_pass(engine, other):
    session = orm.Session(binds={new_base(): engine, new_base(): other})
    with pytest.raises(headrace.Invalid, match="binds several databases.*bind_arguments"):
        outbox.add(session, "work")


@only("psycopg")
@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_eager_mode_runs_only_the_jobs_that_postgresql_commits(db, driver):
    ran, engine = [], engine_of(db, driver)

    @headrace.App("shop", eager=True).task
    def task(number: int) -> None:
        ran.append(number)

    with orm.Session(engine) as session:
        task.using(db=session).enqueue(1)
        with session.begin_nested() as savepoint:
            task.using(db=session).enqueue(2)
            savepoint.rollback()
        task.using(db=session).enqueue(3)
        session.commit()
        task.using(db=session).enqueue(4)
        with pytest.raises(sa.exc.DataError):
            session.connection().exec_driver_sql("SELECT 1 / 0")
        session.commit()  # PostgreSQL rolls the failed transaction back, and reports no error.
    engine.dispose()
    assert ran == [1, 3]
