"""headrace.outbox with the objects that applications have: SQLAlchemy, Django, async drivers."""

from __future__ import annotations

import asyncio
import re
import sqlite3
import subprocess
import textwrap
import threading
import time
import traceback
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import headrace
import postgres
import pytest
from databases import only
from frameworks import (
    SYNC_DRIVERS,
    asyncpg_settings,
    engine_of,
    linked,
    need,
    through,
    use_every_function,
)
from headrace import outbox
from outbox_support import MANUAL, add, examples, jobs_at
from processes import run, run_script
from waiting import wait_for


def in_django(db, code, *arguments, options="{}"):
    need("django")
    start = f"""
        import sys, warnings, databases, frameworks, headrace, pytest
        from headrace import outbox
        db = databases.Database(*sys.argv[1:3])
        django = frameworks.start_django(db, **{options})
        from django.db import connection, transaction
        warnings.simplefilter("error", RuntimeWarning)
        """
    done = run_script(textwrap.dedent(start) + textwrap.dedent(code), db.driver, db.url, *arguments)
    assert done.returncode == 0, done.stderr


# --- Writing.

OF_SQLALCHEMY = "Connection Session Session.begin scoped_session"


@through(
    pysqlite=f"{OF_SQLALCHEMY} traced with Row scalars",
    psycopg=f"{OF_SQLALCHEMY} traced dicts scalars ClientCursor RawCursor pipeline",
    psycopg2=f"{OF_SQLALCHEMY} traced RealDictCursor NamedTupleCursor",
    aiosqlite=f"{OF_SQLALCHEMY} plain dicts",
    psycopg_async=f"{OF_SQLALCHEMY} plain dicts pipeline",
    asyncpg=f"{OF_SQLALCHEMY} plain pool",
)
def test_the_objects_own_commit_and_rollback_cover_every_function(db, driver, kind, node):
    async def main():
        async with linked(db, driver, kind) as link:
            await use_every_function(link, db, node)

    asyncio.run(main())


@pytest.mark.slow
def test_djangos_atomic_covers_every_function_and_first_time_is_refused_outside_it(db, tmp_path):
    code = """
        link = frameworks.Link(connection, False, transaction.atomic)
        with headrace.Node(data=sys.argv[3]) as node, pytest.raises(StopIteration):
            frameworks.use_every_function(link, db, node).send(None)  # Django refuses a loop
        assert any("INSERT" in query["sql"] for query in connection.queries)
        with transaction.atomic():
            kept = outbox.add(django.connections["default"], "work")
            with transaction.atomic():
                outbox.add(connection, "work")
                transaction.set_rollback(True)
        assert db.sql("SELECT id FROM headrace_outbox") == [(kept,)]
        with pytest.raises(headrace.Invalid, match="atomic"):
            outbox.first_time(connection, "b")
        """
    in_django(db, code, tmp_path / "node")


@through(
    pysqlite="Connection Session plain traced",
    psycopg="Connection Session plain traced",
    psycopg2="Connection Session plain",
    aiosqlite="Session plain",
    psycopg_async="Connection plain",
    asyncpg="Session plain pool",
)
def test_first_time_is_refused_in_autocommit_mode(db, driver, kind):
    async def main():
        async with linked(db, driver, kind, autocommit=True) as link:
            with pytest.raises(headrace.Invalid, match="autocommit.*Open a transaction"):
                await link.first_time("a")
            assert db.sql("SELECT id FROM headrace_outbox_processed") == []

    asyncio.run(main())


@through(
    pysqlite="plain",
    aiosqlite="plain",
    psycopg="transaction",
    psycopg2="with",
    psycopg_async="transaction",
)
def test_first_time_works_in_a_transaction_on_an_autocommit_connection(db, driver, kind):
    async def main():
        async with linked(db, driver, kind, autocommit=True) as link, link.transaction(keep=False):
            if driver == "aiosqlite":
                await link.given.execute("BEGIN")
            elif driver == "pysqlite":
                link.given.execute("BEGIN")
            assert await link.first_time("a")

    asyncio.run(main())
    assert db.sql("SELECT id FROM headrace_outbox_processed") == []


@through(pysqlite="Connection", psycopg="Connection", psycopg2="Connection")
@pytest.mark.parametrize("looks_first", [False, True])
def test_a_row_through_sqlalchemys_raw_connection_is_committed(db, driver, kind, looks_first, node):
    async def main():
        async with linked(db, driver, kind) as link:
            if looks_first:
                with pytest.raises(headrace.NotFound):
                    outbox.lookup(link.given.connection, node, uuid.uuid4().hex)
            outbox.add(link.given.connection, "work")
            link.given.commit()

    asyncio.run(main())
    assert db.states() == ["PENDING"]


@only("psycopg")
def test_a_wrong_object_is_named_with_what_to_pass(db):
    async def refused(given, sync="expected .*Session", awaited="expected .*AsyncSession"):
        name = type(given).__name__
        if sync:
            with pytest.raises(headrace.Invalid, match=f"(?=.*{name}).*{sync}"):
                outbox.add(given, "work")
        if awaited:
            with pytest.raises(headrace.Invalid, match=f"(?=.*{name}).*{awaited}"):
                await outbox.aadd(given, "work")

    async def main():
        engine = engine_of(db, "psycopg")
        maker = need("sqlalchemy.orm").sessionmaker(engine)
        for given in None, db.url, engine, engine.pool, maker, engine_of(db, "asyncpg"):
            await refused(given)
        with db.own.cursor() as cursor:
            await refused(cursor)
        async with need("asyncpg").create_pool(min_size=0, **asyncpg_settings(db)) as pool:
            await refused(pool)
        for driver in "psycopg", "psycopg_async", "asyncpg":
            for kind in "plain", "Connection", "Session", "scoped_session":
                async with linked(db, driver, kind) as link:
                    if link.prefix:
                        await refused(link.given, sync=r"outbox\.aadd", awaited=None)
                    else:
                        await refused(link.given, sync=None, awaited=r"outbox\.add")

    asyncio.run(main())
    assert db.states() == []


def test_the_outbox_imports_no_database_library():
    done = run_script("import sys, headrace.outbox; print(*sys.modules)")
    loaded = {name.partition(".")[0] for name in done.stdout.split()}
    libraries = "sqlalchemy django psycopg psycopg2 asyncpg aiosqlite opentelemetry wrapt greenlet"
    assert "headrace" in loaded and not loaded & set(libraries.split())


# --- What a relay is given.


def relays(node, source, connection):
    id = outbox.add(connection, "work")
    connection.commit()
    with node.relay(source):
        assert node.jobs.handle(id, timeout=10).id == id


@only("sqlite3")
def test_a_relay_takes_each_spelling_of_a_sqlite_url(db, node, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    file = tmp_path / "shop.db"
    for url in f"sqlite:{file}", "sqlite:shop.db", "sqlite:///shop.db", f"sqlite:///{file}":
        relays(node, url, db.own)
    for url in f"sqlite://{file}", f"sqlite+aiosqlite:///{file}", "sqlite+pysqlite:///./shop.db":
        relays(node, url, db.own)
    with pytest.raises(headrace.Store, match=r"none\.db"):
        outbox.Relay(node, "sqlite:none.db").once()
    assert not (tmp_path / "none.db").exists()
    for url in "sqlite://", "sqlite:///:memory:", "shop.db", "":
        with pytest.raises(headrace.Invalid, match="sqlite:FILE"):
            node.relay(url)


@only("psycopg")
def test_a_relay_takes_each_spelling_of_a_postgresql_url(db, node):
    for scheme in "postgres", "postgresql", "postgresql+psycopg2", "postgresql+asyncpg":
        relays(node, db.url.replace("postgresql", scheme, 1), db.own)


@only("psycopg")
def test_a_relay_takes_sqlalchemys_url_object(db, node):
    relays(node, need("sqlalchemy").make_url(db.url), db.own)


@through(pysqlite="engine raw", psycopg="engine raw", psycopg2="engine raw", aiosqlite="engine")
def test_a_relay_leaves_an_engines_only_connection_to_the_application(db, driver, kind, node):
    engine = engine_of(db, driver, pool_size=1, max_overflow=0, pool_timeout=10)
    with node.relay(engine if kind == "engine" else engine.raw_connection):
        add(db.own, 1)
        wait_for(lambda: db.states() == [])
        if driver in SYNC_DRIVERS:
            with engine.connect() as connection:
                outbox.add(connection, "work", {"n": 99})
                connection.rollback()
                add(connection, 2)
            wait_for(lambda: db.states() == [])
            engine.dispose()
    assert jobs_at(node) == ([1, 2] if driver in SYNC_DRIVERS else [1])


@only("psycopg")
@pytest.mark.parametrize(
    ("driver", "password", "query"),
    [
        ("asyncpg", "p@ss/w:rd%?#+", {"ssl": "disable", "prepared_statement_cache_size": "0"}),
        ("asyncpg", "open sesame", {}),
        ("psycopg_async", "sesame", {"options": "-c statement_timeout=60000"}),
    ],
)
def test_a_relay_connects_wherever_its_async_engine_does(db, server, node, driver, password, query):
    [(role,)] = db.sql("SELECT current_schema()")  # the role finds the schema of its name
    db.sql(f"CREATE ROLE {role} LOGIN SUPERUSER PASSWORD '{password}'")
    query = {"host": str(server.folder), **query}
    url = need("sqlalchemy").URL.create(
        f"postgresql+{driver}", role, password, database="postgres", query=query
    )
    engine = need("sqlalchemy.ext.asyncio").create_async_engine(url)

    async def main():
        async with engine.begin() as connection:
            await outbox.aadd(connection, "work")
        await engine.dispose()

    asyncio.run(main())
    assert outbox.Relay(node, engine).once() == 1


@only("sqlite3", "psycopg", "psycopg2")
def test_a_pool_gets_its_connection_back_unchanged(db, node):
    returned = []

    class Borrowed:
        def __getattr__(self, name):
            return getattr(own, name)

        def close(self):
            returned.append(self)

    def condition():
        names = "autocommit isolation_level row_factory text_factory notifies prepare_threshold"
        asked = ["SELECT name, setting FROM pg_settings", "SELECT pg_listening_channels()"]
        if db.driver == "sqlite3":
            asked = ["PRAGMA busy_timeout", "PRAGMA synchronous"]
        return [getattr(own, name, None) for name in names.split()], [db.sql(s) for s in asked]

    own = db.own
    outbox.create(own, notify=db.driver != "sqlite3")
    add(own, 1)
    before = condition()
    with node.relay(Borrowed):
        wait_for(lambda: jobs_at(node))
    assert len(returned) == 1 and condition() == before
    outbox.add(own, "work")
    own.rollback()
    assert db.states() == []


@pytest.mark.ci
def test_no_message_of_a_relay_shows_the_password(server, node, caplog):
    caplog.set_level("DEBUG", "headrace")
    odd = "sesame", "x@sesame", "x/sesame", "%sesame", "x sesame", "x?sesame", "%ffsesame"
    sources = [server.url(password) for password in odd]
    wrong = server.url("sesame")
    sources += [wrong + "&colour=red", wrong + "&red", "my" + wrong, wrong.encode()]
    sources += [f"host={server.folder} password=sesame", wrong.replace("//", "/", 1)]
    sources.append(need("sqlalchemy").create_engine(wrong.replace(":", "+psycopg:", 1)))
    asynchronous = wrong.replace(":", "+psycopg_async:", 1)
    sources.append(need("sqlalchemy.ext.asyncio").create_async_engine(asynchronous))
    for source in sources:
        with pytest.raises((headrace.Invalid, headrace.Store)) as caught:
            outbox.Relay(node, source).once()
        assert "sesame" not in "".join(traceback.format_exception(caught.value))
    with node.relay(wrong) as relay:
        wait_for(lambda: "authentication failed" in caplog.text)
    assert "sesame" not in caplog.text + repr(relay) + repr(vars(relay))


# --- Creating the tables.


def tables_work(db, node, table):
    id = outbox.add(db.own, "work", table=table)
    assert outbox.first_time(db.own, id, table=table)
    assert db.sql(f"SELECT * FROM {table}_lease") == []
    assert outbox.Relay(node, db.connect, table=table).once() == 1
    assert outbox.lookup(db.own, node, id, table=table).state == "QUEUED"


def dialect_of(db):
    return "sqlite" if db.driver == "sqlite3" else "postgresql"


def test_the_printed_schema_is_a_script_that_makes_working_tables(db, node):
    command = ["outbox", "schema", "--dialect", dialect_of(db), "--table", "printed"]
    if db.driver == "sqlite3":
        db.own.executescript(run(*command).stdout)
    else:
        psql = [postgres.PROGRAMS.with_name("psql"), "-Xq", "-v", "ON_ERROR_STOP=1", db.url]
        script = run(*command, "--notify").stdout
        subprocess.run(psql, input=script, text=True, check=True, timeout=60)
    tables_work(db, node, "printed")


@pytest.mark.slow
def test_the_schema_works_in_migrations_of_sqlalchemy_and_django(db, node):
    text, notify = need("sqlalchemy").text, db.driver != "sqlite3"
    engine = engine_of(db, "psycopg2" if notify else "pysqlite")
    with engine.begin() as connection:
        for statement in outbox.schema(dialect_of(db), table="by_text", notify=notify):
            connection.execute(text(statement))
    engine.dispose()
    code = """
        from django.db.migrations import RunSQL
        def schema(table):
            return outbox.schema(connection.vendor, table=table, notify=db.driver != "sqlite3")
        for sql in schema("by_list"), ";\\n".join(schema("by_script")):
            with connection.schema_editor() as editor:
                RunSQL(sql).database_forwards("shop", editor, None, None)
        """
    in_django(db, code)
    for table in "by_text", "by_list", "by_script":
        tables_work(db, node, table)


@pytest.mark.parametrize("notify", [False, True])
def test_create_waits_for_no_transaction_if_the_tables_exist(db, notify):
    outbox.create(db.own, notify=notify)
    db.own.commit()
    with closing(db.connect()) as busy:
        outbox.create(busy, notify=notify)
        outbox.first_time(busy, outbox.add(busy, "work"))
        db.sql("PRAGMA busy_timeout = 0" if db.driver == "sqlite3" else "SET lock_timeout = 1")
        outbox.create(db.own, notify=notify)


@pytest.mark.parametrize("notify", [False, True])
def test_programs_that_start_together_all_create_the_tables(db, node, notify):
    together = threading.Barrier(5, timeout=30)

    def start(table):
        with closing(db.connect()) as connection:
            together.wait()
            outbox.create(connection, table=table, notify=notify)
            connection.commit()

    with ThreadPoolExecutor(5) as pool:
        for table in "first", "second", "third":
            list(pool.map(start, [table] * 5))
    tables_work(db, node, "third")


# --- SQLite's one writer.


@only("sqlite3")
def test_the_manuals_recipe_makes_sqlalchemy_begin_immediate(db, node):
    engine = engine_of(db, "pysqlite")
    [recipe] = [code for code in examples("python") if "listens_for" in code]
    exec(recipe, {"sqlalchemy": need("sqlalchemy"), "engine": engine})
    db.sql("PRAGMA busy_timeout = 0")
    for opened in engine.connect, need("sqlalchemy.orm").sessionmaker(engine):
        with opened() as given:
            given.execute(need("sqlalchemy").text("SELECT 1"))
            with pytest.raises(sqlite3.OperationalError, match="locked"):
                db.sql("BEGIN IMMEDIATE")
            given.rollback()
            assert outbox.first_time(given, "a")
            given.rollback()
    with node.relay(engine), engine.connect() as connection:
        for n in range(20):
            connection.exec_driver_sql("SELECT count(*) FROM headrace_outbox").all()
            add(connection, n)
        wait_for(lambda: db.states() == [])
    engine.dispose()
    assert jobs_at(node) == list(range(20))


@pytest.mark.slow
@only("sqlite3")
def test_the_manuals_recipe_makes_django_begin_immediate(db):
    code = """
        db.sql("PRAGMA busy_timeout = 0")
        with transaction.atomic():
            with pytest.raises(Exception, match="locked"):
                db.sql("BEGIN IMMEDIATE")
            assert outbox.first_time(connection, outbox.add(connection, "work"))
        assert db.states() == ["PENDING"]
        """
    in_django(db, code, options=re.search(r'`"OPTIONS": (\{.*?\})`', MANUAL)[1])


@pytest.mark.slow
@only("sqlite3")
def test_a_sqlite_relay_commits_about_once_a_second_while_rows_trickle(db, node):
    """Only a commit of the relay can fail a transaction that reads and then writes."""
    commits, version, began = 0, db.sql("PRAGMA data_version"), time.monotonic()
    with node.relay(db.url):
        for _ in range(60):
            id = outbox.add(db.own, "work")
            db.own.commit()
            node.jobs.handle(id, timeout=30)
            before, version = version, db.sql("PRAGMA data_version")
            commits += before != version
        assert commits <= 3 + 1.5 * (time.monotonic() - began)
