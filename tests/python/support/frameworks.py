"""What applications pass to headrace.outbox: connections behind one interface, and parameters."""

from __future__ import annotations

import asyncio
import importlib
import inspect
import math
import sqlite3
import struct
import warnings
from contextlib import AsyncExitStack, asynccontextmanager, closing
from datetime import datetime, timedelta, timezone
from urllib.parse import parse_qsl, urlsplit

import pytest
from databases import case
from headrace import Ext, outbox

need = pytest.importorskip
SYNC_DRIVERS = ["pysqlite", "psycopg", "psycopg2"]
ASYNC_DRIVERS = ["aiosqlite", "psycopg_async", "asyncpg"]


def through(**kinds):
    """Takes the kinds of object for each driver, as frameworks.linked() knows them."""
    cases = [
        case("sqlite3" if "sqlite" in driver else "psycopg", driver, kind)
        for driver, names in kinds.items()
        for kind in names.split()
    ]
    return pytest.mark.parametrize(("db", "driver", "kind"), cases, indirect=["db"])


async def settled(answer):
    return await answer if inspect.isawaitable(answer) else answer


def settings_of(db):
    """Of a PostgreSQL database, as psycopg takes them."""
    url = urlsplit(db.url)
    who = {"user": url.username, "password": url.password, "dbname": url.path[1:]}
    return {**who, **dict(parse_qsl(url.query))}


def asyncpg_settings(db):
    settings = settings_of(db)
    path = {"search_path": settings.pop("options").partition("=")[2]}
    return {"database": settings.pop("dbname"), "server_settings": path, **settings}


def engine_of(db, driver, **options):
    need("sqlalchemy")
    if driver != "pysqlite":
        need(driver.removesuffix("_async"))
    make = need("sqlalchemy").create_engine
    if driver in ASYNC_DRIVERS:
        make = need("sqlalchemy.ext.asyncio").create_async_engine
    if db.driver == "sqlite3":
        return make(f"sqlite+{driver}:///{db.url.removeprefix('sqlite:')}", **options)
    settings = asyncpg_settings(db) if driver == "asyncpg" else settings_of(db)
    return make(f"postgresql+{driver}://", connect_args=settings, **options)


class Link:
    """`link.add(...)` is outbox.add(link.given, ...) or outbox.aadd(), and is always awaitable."""

    def __init__(self, given, awaitable, block=None):
        self.given, self.prefix, self.block = given, "a" * awaitable, block

    def __getattr__(self, name):
        function = getattr(outbox, self.prefix + name)
        return lambda *values, **options: settled(function(self.given, *values, **options))

    @asynccontextmanager
    async def transaction(self, keep=True):
        """The object's own `block`, or else its commit() or rollback()."""
        if self.block is None:
            yield
            await settled(self.given.commit() if keep else self.given.rollback())
            return
        try:
            async with AsyncExitStack() as stack:
                await enter(stack, self.block())
                yield
                if not keep:
                    raise InterruptedError
        except InterruptedError:
            pass


async def enter(stack, manager):
    if hasattr(manager, "__aenter__"):
        return await stack.enter_async_context(manager)
    return stack.enter_context(manager)


async def of_sqlalchemy(stack, db, driver, kind, autocommit):
    engine = engine_of(db, driver, **({"isolation_level": "AUTOCOMMIT"} if autocommit else {}))
    stack.push_async_callback(lambda: settled(engine.dispose()))
    awaitable = driver in ASYNC_DRIVERS
    if kind == "Connection":
        return Link(await enter(stack, engine.connect()), awaitable)
    if awaitable:
        module = need("sqlalchemy.ext.asyncio")
        maker = module.async_sessionmaker(engine)
        scoped = module.async_scoped_session(maker, asyncio.current_task)
    else:
        maker = need("sqlalchemy.orm").sessionmaker(engine)
        scoped = need("sqlalchemy.orm").scoped_session(maker)
    given = scoped if kind == "scoped_session" else maker()
    stack.push_async_callback(lambda: settled(given.close()))
    return Link(given, awaitable, given.begin if kind == "Session.begin" else None)


def as_dict(cursor, row):
    return dict(zip((column[0] for column in cursor.description), row, strict=True))


async def of_async_driver(stack, db, driver, kind, autocommit):
    if driver == "asyncpg":
        if kind == "pool":
            pool = need("asyncpg").create_pool(min_size=1, max_size=1, **asyncpg_settings(db))
            given = await enter(stack, (await enter(stack, pool)).acquire())
        else:
            given = await need("asyncpg").connect(**asyncpg_settings(db))
            stack.push_async_callback(given.close)
        return Link(given, True, given.transaction)
    if driver == "aiosqlite":
        level = None if autocommit else ""
        file = db.url.removeprefix("sqlite:")
        given = await enter(stack, need("aiosqlite").connect(file, isolation_level=level))
        given.row_factory = as_dict if kind == "dicts" else None
        return Link(given, True)
    given = await need("psycopg").AsyncConnection.connect(db.url, autocommit=autocommit)
    stack.push_async_callback(given.close)
    if kind == "dicts":
        given.row_factory = need("psycopg.rows").dict_row
    if kind == "pipeline":
        await enter(stack, given.pipeline())
    return Link(given, True, given.transaction if kind == "transaction" else None)


def of_driver(stack, db, driver, kind, autocommit):
    if driver == "pysqlite":
        given = db.connect()
        given.isolation_level = None if autocommit else ""
        shapes = {"dicts": as_dict, "Row": sqlite3.Row, "scalars": lambda _, row: row[0]}
        given.row_factory = shapes.get(kind)
    else:
        given = need(driver).connect(db.url)
        given.autocommit = autocommit
    stack.enter_context(closing(given))
    if driver == "psycopg":
        rows, psycopg = need("psycopg.rows"), need("psycopg")
        shapes = {"dicts": rows.dict_row, "scalars": rows.scalar_row}
        given.row_factory = shapes.get(kind, rows.tuple_row)
        if kind.endswith("Cursor"):
            given.cursor_factory = getattr(psycopg, kind)
        if kind == "pipeline":
            stack.enter_context(given.pipeline())
    elif kind.endswith("Cursor"):
        given.cursor_factory = getattr(need("psycopg2.extras"), kind)
    if kind == "traced":
        with warnings.catch_warnings():  # what OpenTelemetry says about its own dependencies
            warnings.simplefilter("ignore", DeprecationWarning)
            dbapi = need("opentelemetry.instrumentation.dbapi")
        bare, given = given, dbapi.instrument_connection(__name__, given, driver)
        assert given is not bare
    blocks = {"transaction": lambda: given.transaction(), "with": lambda: given}  # noqa: PLW0108
    return Link(given, False, blocks.get(kind))


@asynccontextmanager
async def linked(db, driver, kind, autocommit=False):
    async with AsyncExitStack() as stack:
        if kind in ("Connection", "Session", "Session.begin", "scoped_session"):
            yield await of_sqlalchemy(stack, db, driver, kind, autocommit)
        elif driver in ASYNC_DRIVERS:
            yield await of_async_driver(stack, db, driver, kind, autocommit)
        else:
            yield of_driver(stack, db, driver, kind, autocommit)


def start_django(db, **options):
    """Changes global state, so call it in a process of its own. Returns django.db."""
    if db.driver == "sqlite3":
        database = {"ENGINE": "django.db.backends.sqlite3", "NAME": db.url.removeprefix("sqlite:")}
    else:
        database = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}
        options.update(settings_of(db))
    settings = importlib.import_module("django.conf").settings
    settings.configure(DEBUG=True, DATABASES={"default": {**database, "OPTIONS": options}})
    importlib.import_module("django").setup()
    return importlib.import_module("django.db")


async def use_every_function(link, db, node):
    """Each function is alone in its transaction, so no other statement opens that for it."""
    params = {"text": "100% :name ? $1 \\ '", "bytes": b"\0\xff"}

    def count(table):
        return db.sql(f"SELECT count(*) FROM {table}")[0][0]

    async with link.transaction():
        await link.create(table="other")
    assert count("other") == count("other_processed") == 0
    async with link.transaction(keep=False):
        await link.add("work")
        await link.create()
    assert db.states() == []

    for keep in False, True:
        async with link.transaction(keep):
            job = await link.add("work", params, b"\0%s\xff", priority=7)
            assert (await link.lookup(node, job)).state == "PENDING"
            assert count("headrace_outbox") == 0
        assert count("headrace_outbox") == keep
        async with link.transaction(keep):
            await link.publish("order.paid", table="other")
        assert count("other") == keep
        async with link.transaction(keep):
            assert [await link.first_time("a?%", ":c") for _ in range(2)] == [True, False]
        assert count("headrace_outbox_processed") == keep
    db.sql("UPDATE headrace_outbox_processed SET at = '2001-01-01 00:00:00'")
    for keep in False, True:
        async with link.transaction(keep):
            assert await link.purge() == 1
        assert count("headrace_outbox_processed") == (not keep)

    assert outbox.Relay(node, db.connect).once() == 1
    async with link.transaction():
        found = await link.lookup(node, job)
    assert (found.state, found.job.params, found.job.priority) == ("QUEUED", params, 7)
    assert node.jobs.payload(job) == b"\0%s\xff"


# --- Random parameters.

LATER = datetime(2100, 1, 2, 3, 4, 5, 678901, timezone(timedelta(hours=5, minutes=30)))
KEYS = ["", "a", "ä", "$", "$$", "$bytes", "$$bytes", "$time", "$float", "$ext", "typed", "\0", "#"]
EDGES = [None, True, False, 0, -(2**63), 2**63, 2**64 - 1, 0.0, -0.0, 1.0, 1e22, 5e-324, 2.0**64]
EDGES += [math.nan, math.inf, -math.inf, "", "nan", "\0\x7f\u2028😀\\\"'%s", b"", LATER]


def some_value(dice, depth):
    kind = dice.randrange(10 if depth else 7)
    if kind < 3:
        return dice.choice(EDGES)
    if kind == 3:
        return struct.unpack("d", dice.randbytes(8))[0]
    if kind == 4:
        return dice.choice([bytes, bytearray, memoryview])(dice.randbytes(dice.randrange(9)))
    if kind == 5:
        return Ext(dice.randrange(128), dice.randbytes(dice.randrange(9)))
    if kind == 6:
        zone = timezone(timedelta(seconds=dice.randrange(-1400, 1400) * dice.choice([1, 60])))
        return datetime(1970, 1, 1, tzinfo=zone) + timedelta(seconds=dice.uniform(-4e9, 4e9))
    if kind == 7:
        return dice.choice([list, tuple])(some_params(dice, depth - 1).values())
    return some_params(dice, depth - 1)


def some_params(dice, depth):
    return {key: some_value(dice, depth) for key in dice.sample(KEYS, dice.randrange(4))}
