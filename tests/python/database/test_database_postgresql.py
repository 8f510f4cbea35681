"""The relay beside an application: poolers, triggers, grants and order.

Each case runs with the daemon's relay and with Python's, side by side.
"""

# ruff: noqa: F811 - Tests name the imported fixtures as parameters.

from __future__ import annotations

import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pgbouncer
import pytest
from headrace import outbox
from outbox_support import add, examples
from relay_site import POSTGRESQL, SQLITE, each, quiet_server, with_pooler  # noqa: F401 - fixtures
from waiting import wait_for

pytestmark = pytest.mark.ci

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


@pytest.mark.regular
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
