"""The relay beside an application: poolers, triggers, grants and order.

Each case runs with the daemon's relay and with Python's, side by side.
"""

from __future__ import annotations

import importlib
import itertools
import json
import logging
import sqlite3
import threading
import time
import traceback
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

import headrace
import pgbouncer
import postgres
import pytest
from conftest import wait_for
from headrace import outbox
from test_cli import BIN, Daemon
from test_database import add, examples

psycopg = pytest.importorskip("psycopg")
pytest.importorskip("psycopg2")

POSTGRESQL = ["psycopg", "psycopg2", *(["daemon-libpq"] if BIN else [])]
SQLITE = ["sqlite3", *(["daemon-sqlite"] if BIN else [])]
with_pooler = pytest.mark.skipif(pgbouncer.PROGRAM is None, reason=pgbouncer.MISSING)


class Relay(ExitStack):
    """A running relay in the given form, with a node of its own."""

    def __init__(self, form, folder, url, *, store=True, owner=None, **options):
        super().__init__()
        self.lines, name = [], uuid.uuid4().hex
        data, join = folder / name if store else None, [owner.endpoint] if owner else []
        with ExitStack() as stack:
            if form.startswith("daemon"):
                self._start_daemon(stack, folder / f"{name}.toml", data, url, options)
            else:
                handler = logging.Handler(logging.WARNING)
                handler.addFilter(lambda record: name in record.getMessage())
                handler.emit = lambda record: self.lines.append(record.getMessage())
                logging.getLogger("headrace").addHandler(handler)
                stack.callback(logging.getLogger("headrace").removeHandler, handler)
                self.node = stack.enter_context(headrace.Node(name=name, data=data, join=join))
                source = url if form == "url" else lambda: connect(form, url)
                self.relay = self.node.relay(source, **options)
                self.stop = self._stop_thread
            self.push(stack.pop_all())

    def _start_daemon(self, stack, file, data, url, options):
        assert data, "a daemon always has a store"
        arguments = ["--data", str(data)]
        if options:
            pairs = {"database": url, **options}.items()
            keys = [f"{key.replace('_', '-')} = {json.dumps(value)}" for key, value in pairs]
            file.write_text("\n".join(["[[relay]]", *keys]))
        arguments += ["--config", str(file)] if options else ["--database", url]
        self.daemon = stack.enter_context(Daemon(*arguments))
        lines = (line.decode() for line in self.daemon.process.stderr)
        reader = threading.Thread(target=lambda: [self.lines.append(line) for line in lines])
        reader.start()
        stack.callback(reader.join, 30)
        stack.callback(self.daemon.process.kill)
        self.node = stack.enter_context(headrace.Node(join=[self.daemon.endpoint]))
        self.node.wait_ready(20)
        self.stop = self._stop_daemon

    def _stop_thread(self):
        self.relay.stop()
        assert not self.relay.is_running

    def _stop_daemon(self):
        self.daemon.process.terminate()
        assert self.daemon.process.wait(30) == 0

    def jobs(self):
        return [job.params["n"] for job in self.node.jobs.find(limit=1000)]

    def has(self, *numbers):
        """Waits for exactly these jobs, in this order."""
        wait_for(lambda: len(self.jobs()) >= len(numbers))
        assert self.jobs() == list(numbers)

    def said(self, words):
        return any(words in line for line in self.lines)

    def says(self, words):
        """The manual promises about five seconds. The rest is for a loaded machine."""
        wait_for(lambda: self.said(words))


def connect(form, url):
    if url.startswith("sqlite:"):
        return sqlite3.connect(f"file:{url.removeprefix('sqlite:')}?mode=rw", uri=True, timeout=30)
    return importlib.import_module(form).connect(url)


class Shop(ExitStack):
    """An application and its database, which create() makes."""

    def __init__(self, form, folder, server):
        super().__init__()
        self.form, self.folder, self.server, self.relays = form, folder, server, []
        self.sqlite, self.name = form in SQLITE, f"shop_{uuid.uuid4().hex}"
        self.url = f"sqlite:{folder}/shop.db"
        if not self.sqlite:
            self.url = f"{server.url()}&options=-csearch_path%3D{self.name}"
        folder.mkdir()

    def new_database(self, name, options):
        self.admin(f"CREATE DATABASE {name} {options}")
        self.callback(self.admin, f"DROP DATABASE {name} WITH (FORCE)")
        return self.server.url().replace("/postgres?", f"/{name}?")

    def admin(self, statement):
        with psycopg.connect(self.server.url(), autocommit=True) as connection:
            connection.execute(statement)

    def create(self, *, database=None, tables=True, journal="WAL", **options):
        """In PostgreSQL a schema, or a whole database if `database` gives its options."""
        if self.sqlite:
            (self.folder / "shop.db").touch()
            self.sql(f"PRAGMA journal_mode = {journal}")
        elif database is None:
            self.admin(f"CREATE SCHEMA {self.name}")
            self.admin(f"GRANT USAGE ON SCHEMA {self.name} TO PUBLIC")
            self.callback(self.admin, f"DROP SCHEMA {self.name} CASCADE")
        else:
            self.url = self.new_database(self.name, database)
        if tables:
            with closing(self.connect()) as connection:
                outbox.create(connection, **options)
                connection.commit()

    def connect(self, url=None):
        return connect(
            "psycopg", url or self.url + ("" if self.sqlite else "&client_encoding=UTF8")
        )

    def session(self, url=None):
        """A connection that stays open until the case ends."""
        return self.enter_context(closing(self.connect(url)))

    def sql(self, *statements):
        """Runs the statements in one transaction, and returns the rows of the last."""
        with closing(self.connect()) as connection:
            for statement in statements:
                cursor = connection.execute(statement)
                rows = cursor.fetchall() if cursor.description else []
            connection.commit()
        return rows

    def add(self, *numbers):
        with closing(self.connect()) as connection:
            add(connection, *numbers)

    def states(self):
        return [state for (state,) in self.sql("SELECT state FROM headrace_outbox ORDER BY seq")]

    def drained(self):
        wait_for(lambda: "PENDING" not in self.states())

    def relay(self, url=None, **options):
        self.relays.append(Relay(self.form, self.folder, url or self.url, **options))
        return self.enter_context(self.relays[-1])

    def role(self, role):
        """Makes a role with the manual's grants for `role`. Returns its name and URL."""
        name = f"{role}_{self.name}"
        self.admin(f"CREATE ROLE {name} LOGIN PASSWORD '{postgres.PASSWORD}'")
        [block] = [block for block in examples("sql") if block.startswith("GRANT")]
        lines = [line for line in block.splitlines() if f"TO {role};" in line]
        self.sql(*[line.replace(f"TO {role};", f"TO {name};") for line in lines])
        return name, self.url.replace("//shop:", f"//{name}:")


@pytest.fixture(scope="module")
def quiet_server():
    if postgres.PROGRAMS is None:
        pytest.skip(postgres.MISSING)
    settings = "fsync=off", "autovacuum=off", "max_prepared_transactions=10", "max_connections=200"
    with postgres.Server(*settings) as started:
        yield started


@pytest.fixture
def each(request, tmp_path):
    """each(forms, *choices) is a decorator that runs case(shop, *chosen) for all combinations."""

    def run(forms, *choices):
        server = request.getfixturevalue("quiet_server") if forms != SQLITE else None
        cases = list(itertools.product(forms, *choices))

        def one(case, number):
            form, *chosen = cases[number]
            shop = Shop(form, tmp_path / str(number), server)
            try:
                with shop:
                    case(shop, *chosen)
            except Exception:
                logs = [relay.lines for relay in shop.relays]
                return f"{cases[number]} failed\n{traceback.format_exc()}logs: {logs}\n\n"
            return ""

        def decorate(case):
            with ThreadPoolExecutor(len(cases)) as pool:
                failures = "".join(pool.map(one, itertools.repeat(case), range(len(cases))))
            if failures:
                pytest.fail(failures, pytrace=False)

        return decorate

    return run


# --- Behind a pooler.

SESSION = """SELECT pg_backend_pid(),
    (SELECT array_agg(name || '=' || setting ORDER BY name) FROM pg_settings),
    ARRAY(SELECT pg_listening_channels()), ARRAY(SELECT name FROM pg_prepared_statements),
    ARRAY(SELECT objid FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid())"""


@with_pooler
def test_behind_a_pooler_rows_flow_and_the_applications_session_stays_as_it_was(each):
    @each(POSTGRESQL, ["no table", "table", "table with trigger"])
    def _(shop, found):
        shop.create(tables=found != "no table", notify="trigger" in found)
        url = shop.enter_context(pgbouncer.pooler(shop.server, shop.name))
        app = shop.session(f"{url}&application_name=shop")
        app.autocommit, app.prepare_threshold = True, None
        app.execute("DO $$ BEGIN END $$")  # PL/pgSQL adds its settings when it is loaded
        before = app.execute(SESSION).fetchone()
        relay = shop.relay(url, lease=1, keep_sent=60)
        wait_for(lambda: shop.sql("SELECT to_regclass('headrace_outbox')") != [(None,)])
        for n in range(8):  # psycopg prepares a statement that it has run five times
            add(app, n)
            relay.has(*range(n + 1))
            assert app.execute(SESSION).fetchone() == before
        shop.drained()
        relay.stop()
        assert app.execute(SESSION).fetchone() == before
        assert not relay.said("rows wait")


# --- The trigger.

TRIGGERS = "SELECT count(*) FROM pg_trigger WHERE tgrelid = 'headrace_outbox'::regclass"
RELEASE_0_2 = """
CREATE TABLE headrace_outbox_lease (
  one integer PRIMARY KEY, holder text NOT NULL, beat bigint NOT NULL, millis bigint NOT NULL);
CREATE TABLE headrace_outbox_processed (
  id text NOT NULL, consumer text NOT NULL DEFAULT '', at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (id, consumer));
CREATE TABLE headrace_outbox (
  seq bigint GENERATED ALWAYS AS IDENTITY,
  xid xid8 NOT NULL DEFAULT pg_current_xact_id(),
  state text COLLATE "C" NOT NULL DEFAULT 'PENDING',
  id text NOT NULL DEFAULT replace(gen_random_uuid()::text, '-', ''),
  kind text NOT NULL DEFAULT 'event',
  topic text NOT NULL, params text, options text, payload bytea,
  created timestamptz NOT NULL DEFAULT now(), marked timestamptz, error text,
  PRIMARY KEY (state, seq));
CREATE FUNCTION headrace_outbox_notify() RETURNS trigger LANGUAGE plpgsql
  AS $$ BEGIN PERFORM pg_notify(TG_TABLE_NAME, ''); RETURN NULL; END $$;
CREATE TRIGGER notify AFTER INSERT ON headrace_outbox EXECUTE FUNCTION headrace_outbox_notify();
"""


def test_a_prepared_transaction_holds_later_rows_and_is_named_in_the_log(each):
    @each(POSTGRESQL, ["made by the application", "made by the relay"])
    def _(shop, made):
        shop.create(tables="application" in made)
        relay = shop.relay()
        wait_for(lambda: shop.sql("SELECT to_regclass('headrace_outbox')") != [(None,)])
        assert shop.sql(TRIGGERS) == [(0,)]
        app = shop.session()
        prepared = f"SELECT 1 FROM pg_prepared_xacts WHERE gid = '{shop.name}'"
        app.tpc_begin(shop.name)
        outbox.add(app, "work", {"n": 0})
        app.tpc_prepare()
        shop.callback(lambda: app.tpc_rollback() if shop.sql(prepared) else None)
        shop.add(1)
        relay.says("prepared transaction")
        assert relay.jobs() == []
        app.tpc_commit()
        relay.has(0, 1)


def test_notify_adds_the_trigger_once_to_a_table_that_is_in_use(each):
    @each(POSTGRESQL)
    def _(shop):
        shop.create()
        relay, app, listener = shop.relay(), shop.session(), shop.session()
        listener.autocommit = True
        listener.execute("LISTEN headrace_outbox")
        heard = []
        listener.add_notify_handler(heard.append)
        shop.add(0)
        relay.has(0)
        for notify in True, True, False:
            outbox.create(app, notify=notify)
            app.commit()
            assert shop.sql(TRIGGERS) == [(1,)]
        shop.add(1)
        wait_for(lambda: listener.execute("SELECT") and heard)
        relay.has(0, 1)


def test_a_table_of_release_0_2_works_before_and_after_its_trigger_is_dropped(each):
    @each(POSTGRESQL)
    def _(shop):
        shop.create(tables=False)
        shop.sql(RELEASE_0_2)
        relay = shop.relay()
        shop.add(0)
        relay.has(0)
        shop.sql(*[block for block in examples("sql") if block.startswith("DROP FUNCTION")])
        app = shop.session()
        outbox.create(app)
        add(app, 1)
        relay.has(0, 1)
        assert shop.sql(TRIGGERS) == [(0,)]
        assert not relay.said("rows wait")


def test_an_idle_relay_and_its_standby_write_nothing(each):
    forms = POSTGRESQL + SQLITE
    together = threading.Barrier(len(forms), timeout=30)  # transaction ids are the server's

    @each(forms)
    def _(shop):
        shop.create()
        shop.add(0)
        shop.relay(lease=1, keep_sent=600).has(0)
        shop.relay(lease=1)
        shop.drained()
        app = shop.session()
        if not shop.sqlite:
            app.autocommit = True
        ask = "PRAGMA data_version" if shop.sqlite else "SELECT pg_current_snapshot()::text"
        last, since = None, 0.0

        def quiet_for_two_leases():
            nonlocal last, since
            asked, version = time.monotonic(), app.execute(ask).fetchall()
            if version != last:
                last, since = version, time.monotonic()
            return asked - since >= 2

        together.wait()
        wait_for(quiet_for_two_leases)  # The lease may be renewed just after the mark.
        together.wait()


# --- Grants and order.


def test_the_manuals_grants_are_sufficient(each):
    @each(POSTGRESQL, [0, 1])
    def _(shop, keep_sent):
        shop.create()
        writer, consumer = (shop.session(shop.role(role)[1]) for role in ("writer", "consumer"))
        outbox.create(writer)  # as an application does at each start
        ids = [outbox.add(writer, "work", {"n": n}, unique="one") for n in range(2)]
        writer.execute("INSERT INTO headrace_outbox (topic) VALUES ('a..b')")
        writer.commit()
        relay = shop.relay(shop.role("relay")[1], keep_sent=keep_sent)
        wait_for(lambda: shop.states() == ["DUPLICATE", "DEAD"])
        assert outbox.lookup(writer, relay.node, ids[1]).duplicate_of == ids[0]
        assert [outbox.first_time(consumer, "a") for _ in range(2)] == [True, False]
        consumer.commit()
        assert outbox.purge(consumer, 0) == 1
        relay.stop()
        assert shop.sql("SELECT holder FROM headrace_outbox_lease") == [("",)]
        assert not relay.said("rows wait")


def test_a_missing_grant_is_logged_and_rows_flow_once_it_is_given(each):
    grants = ["SELECT ON headrace_outbox", "DELETE ON headrace_outbox"]

    @each(POSTGRESQL, [*grants, "UPDATE ON headrace_outbox_lease"])
    def _(shop, grant):
        shop.create()
        role, url = shop.role("relay")
        shop.sql(f"REVOKE {grant} FROM {role}")
        shop.add(0)
        relay = shop.relay(url, lease=2)
        relay.says(f"permission denied for table {grant.split()[-1]}")
        shop.sql(f"GRANT {grant} TO {role}")
        shop.add(1)
        shop.drained()
        relay.has(0, 1)


def test_rows_follow_the_order_of_writing_and_a_late_commit_is_not_missed(each):
    @each(POSTGRESQL, [2, 1000])
    def _(shop, batch):
        shop.create()
        older, late = shop.session(), shop.session()
        for connection in older, late:
            connection.execute("SELECT pg_current_xact_id()")
        shop.add(0, 1, 2)
        add(older, 3, 4)  # its transaction id is the smaller one
        relay = shop.relay(batch=batch)
        relay.has(*range(5))
        with late.transaction():  # a savepoint
            outbox.add(late, "work", {"n": 5})
        shop.add(6)
        time.sleep(0.3)  # several polls
        assert relay.jobs() == list(range(5))
        late.commit()
        relay.has(*range(7))


def test_writers_that_lock_an_entity_first_keep_its_rows_in_order(each):
    @each(POSTGRESQL)
    def _(shop):
        shop.create()
        shop.sql("CREATE TABLE account AS SELECT -1 AS n")
        relay = shop.relay(batch=7)

        def write(app):
            for turn in range(25):
                app.execute("SELECT pg_current_xact_id()")  # not in the order of the lock
                [(n,)] = app.execute("UPDATE account SET n = n + 1 RETURNING n")
                outbox.add(app, "work", {"n": n})
                app.commit() if turn % 5 else app.rollback()

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(write, [shop.session() for _ in range(4)]))
        relay.has(*range(80))
