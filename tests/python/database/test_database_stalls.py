"""A relay continues, or makes the one bad row DEAD, or names the cause in its log."""

from __future__ import annotations

import locale
import os
import shutil
import signal
import subprocess
import sys
import time
from contextlib import closing

import headrace
import pgbouncer
import pytest
from headrace import outbox
from outbox_support import add
from relay_site import POSTGRESQL, SQLITE, each, quiet_server, with_pooler  # noqa: F401 - two fixtures
from waiting import wait_for

# ruff: noqa: F811 - a test's argument has the name of the imported fixture


@pytest.mark.ci
def test_a_standby_takes_over_from_a_node_that_cannot_store(each):
    @each(["psycopg", "psycopg2", "sqlite3"], ["no store", "owner gone"])  # a daemon has a store
    def _(shop, cause):
        shop.create()
        if cause == "no store":
            first = shop.relay(store=False, lease=1)
        else:
            with headrace.Node(data=shop.folder / "owner") as owner:
                first = shop.relay(store=False, owner=owner, lease=1)
                shop.add(0)
                shop.drained()
        shop.add(1, 2)
        first.says("rows wait")
        shop.relay(lease=1).has(1, 2)


@pytest.mark.ci
def test_a_standby_takes_over_from_a_node_whose_queue_is_full(each):
    @each(POSTGRESQL + SQLITE)
    def _(shop):
        shop.create()
        first = shop.relay(lease=1)
        first.node.queues["narrow"].set(topics=["work"], max_length=1)
        first.node.jobs.add("work", {"n": 0})
        shop.add(1, 2)
        first.says("max_length")
        shop.relay(lease=1).has(1, 2)


@pytest.mark.ci
def test_a_relay_keeps_its_lease_while_a_row_waits_for_a_queue(each):
    @each(SQLITE)
    def _(shop):
        shop.create()
        first, db = shop.relay(lease=2), shop.session()
        outbox.add(db, "work", {"n": 0}, queue="late")
        db.commit()
        first.says("there is no queue 'late'")
        standby = shop.relay(lease=2)
        for n in range(1, 4):
            time.sleep(2)
            shop.add(n)
            wait_for(lambda: len(first.jobs() + standby.jobs()) == n)  # noqa: B023 - called at once
        assert first.jobs() == [1, 2, 3]


# --- SQLite is restored from a backup.

BACKUP_API = """import sqlite3, sys
source, target = sqlite3.connect(sys.argv[1]), sqlite3.connect(sys.argv[2], timeout=30)
source.backup(target)
target.close()"""
SLOW_COPY = """import sys, time
data = open(sys.argv[1], "rb").read()
with open(sys.argv[2], "wb", buffering=0) as target:
    for start in range(0, len(data), 16384):
        time.sleep(0.2)
        target.write(data[start : start + 16384])"""
COPY = {
    "rename": ["mv"],
    "copy": ["cp"],
    "slow copy": [sys.executable, "-c", SLOW_COPY],  # as from a download or an archive
    "backup API": [sys.executable, "-c", BACKUP_API],
}


def restore(shop, journal, how, logs):
    """The backup has 300 orders and the PENDING row 0. The file has changed much since."""

    def run(*command):  # closing a file in this process would drop SQLite's locks on it
        subprocess.run(command, cwd=shop.folder, check=True, timeout=60)

    shop.create(journal=journal)
    shop.sql(
        "CREATE TABLE orders AS WITH RECURSIVE up(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM up "
        "WHERE n < 300) SELECT n, 'backed up' AS note, zeroblob(100) AS more FROM up"
    )
    shop.add(0)
    run(*COPY["backup API"], "shop.db", "backup.db")
    shop.sql("DELETE FROM headrace_outbox")
    relay = shop.relay(lease=1)
    if journal == "WAL":  # so that all later changes stay in the log
        wait_for((shop.folder / "shop.db-wal").exists)
    shop.add(1)
    relay.has(1)
    shop.drained()
    shop.sql("UPDATE orders SET note = 'later', more = zeroblob(300) WHERE n % 2")

    if logs == "kept, after a quiet time":  # the relay empties the log then
        file, log = shop.folder / "shop.db", shop.folder / "shop.db-wal"
        wait_for(lambda: file.stat().st_mtime > log.stat().st_mtime)
        wait_for(lambda: shop.sql("PRAGMA wal_checkpoint")[0][0] == 0)  # busy until it has ended
    remove = "rm", "-f", "shop.db-wal", "shop.db-shm"
    if logs in ("removed before", "removed long before"):
        run(*remove)
    if logs == "removed with the file":
        run(*remove, "shop.db")
    if logs == "removed long before":
        time.sleep(1)  # as between two commands that are typed
    run(*COPY[how], "backup.db", "shop.db")
    if logs == "removed after":
        run(*remove)
    if logs == "kept":
        wait_for(lambda: relay.said("shop.db-wal") or 0 in relay.jobs())
        if 0 not in relay.jobs():
            run(*remove)  # as the log says
    relay.has(1, 0)
    shop.add(2)
    relay.has(1, 0, 2)
    shop.drained()
    relay.stop()
    assert shop.sql("PRAGMA integrity_check") == [("ok",)]
    assert shop.sql("SELECT note, count(*) FROM orders GROUP BY note") == [("backed up", 300)]


@pytest.mark.slow
def test_a_relay_follows_a_restore_of_a_file_with_a_rollback_journal(each):
    each(SQLITE, ["DELETE"], COPY, ["kept"])(restore)


@pytest.mark.slow
def test_a_relay_follows_a_restore_that_first_removes_all_three_files(each):
    each(SQLITE, ["WAL"], COPY, ["removed with the file"])(restore)


@pytest.mark.parametrize("how", ["rename", "copy"])
def test_a_relay_follows_a_restore_that_removes_the_write_ahead_log(each, how):
    each(SQLITE, ["WAL"], [how], ["removed before", "removed long before", "removed after"])(
        restore
    )


def test_a_relay_follows_the_removal_of_the_index_of_the_write_ahead_log(each):
    """A restore removes the log and then its index, and a relay can reconnect in between."""

    @each(SQLITE)
    def _(shop):
        shop.create(journal="WAL")
        relay = shop.relay()
        shop.add(0)
        relay.has(0)
        shop.drained()
        (shop.folder / "shop.db-shm").unlink()
        wait_for(lambda: relay.said("replaced or removed"))
        shop.add(1)
        relay.has(0, 1)


@pytest.mark.parametrize("how", ["rename", "copy", "backup API"])
def test_a_restore_that_leaves_the_write_ahead_log_is_followed_or_logged(each, how):
    each(SQLITE, ["WAL"], [how], ["kept"])(restore)


def test_a_backup_may_be_copied_over_a_file_that_has_been_quiet(each):
    each(SQLITE, ["WAL"], ["copy"], ["kept, after a quiet time"])(restore)


# --- Where the table is, and who sees it.


@pytest.mark.ci
def test_a_table_in_the_applications_own_schema_is_relayed_or_named(each):
    @each(POSTGRESQL, ["relay first", "application first"], ["app", "app,public"])
    def _(shop, first, path):
        shop.create(database="", tables=False)
        shop.sql("CREATE SCHEMA app")
        public = "SELECT to_regclass('public.headrace_outbox') IS NOT NULL"
        if first == "relay first":
            relay = shop.relay()
            wait_for(lambda: shop.sql(public) == [(True,)])
        app = shop.session(f"{shop.url}&options=-csearch_path%3D{path}")
        outbox.create(app)
        add(app, 0)
        if first == "application first":
            relay = shop.relay()
        wait_for(lambda: relay.jobs() or relay.said('table="app.headrace_outbox"'), 12)
        assert shop.sql(public) == [(first == "relay first",)]
        if not relay.jobs():
            shop.relay(table="app.headrace_outbox").has(0)


@pytest.mark.ci
def test_row_level_security_is_named_and_the_manuals_policy_cures_it(each):
    policies = ["FOR INSERT WITH CHECK (true)", "FOR SELECT USING (true)"]

    @each(POSTGRESQL, policies, ["from the start", "later"])
    def _(shop, policy, when):
        shop.create()
        role, url = shop.role("relay")
        secure = "ALTER TABLE headrace_outbox ENABLE ROW LEVEL SECURITY"
        shop.sql(f"CREATE POLICY narrow ON headrace_outbox {policy}")
        if when == "from the start":
            shop.sql(secure)
        relay = shop.relay(url, lease=2)
        shop.add(0)
        if when == "later":
            shop.drained()
            shop.sql(secure)
        shop.add(1)
        relay.says("row-level security")
        if "SELECT" in policy:
            relay.says("had no effect")
        shop.sql(f"CREATE POLICY relay ON headrace_outbox FOR ALL TO {role} USING (true)")
        shop.add(2)
        shop.drained()
        relay.has(0, 1, 2)


# --- Encodings and locales.


@pytest.mark.ci
def test_text_arrives_in_any_encoding_and_only_a_bad_row_is_dead(each):
    encodings = [  # of the server, of the relay's client, good text, and bytes that are no text
        ("SQL_ASCII", "SQL_ASCII", "ä€", b"\xff"),
        ("SQL_ASCII", "UTF8", "ä€", b"\xff"),
        ("WIN1252", "WIN1252", "ä€", b"\x81"),
        ("WIN1252", "UTF8", "ä€", b"\x81"),
        ("LATIN1", "LATIN1", "äÿ", None),
        ("UTF8", "LATIN1", "ä€日", None),
    ]

    @each(POSTGRESQL, encodings)
    def _(shop, encoding):
        server, client, text, bad = encoding
        shop.create(database=f"TEMPLATE template0 ENCODING '{server}'")
        insert = "INSERT INTO headrace_outbox (kind, topic, params) VALUES ('job', {}, {})".format
        shop.add(0)
        shop.sql(insert(f"'{text}..'", "NULL"))  # the error quotes this topic
        if bad:
            value = f"convert_from('\\x{bad.hex()}', '{server}')"
            shop.sql(insert("'work'", f"""'{{"a": "' || {value} || '"}}'"""), insert(value, "NULL"))
        shop.sql(insert("'work'", f"""'{{"n": "{text}"}}'"""))
        with closing(shop.connect()) as app:
            add(app, text)
        relay = shop.relay(f"{shop.url}&client_encoding={client}")
        relay.has(0, text, text)
        shop.drained()
        dead = shop.sql("SELECT state, error <> '' FROM headrace_outbox")
        assert dead == [("DEAD", True)] * (3 if bad else 1)


@pytest.fixture
def decimal_comma(tmp_path, monkeypatch):
    """For this process and for the daemons that it starts."""
    if shutil.which("localedef") is None:
        pytest.skip("localedef is not installed")
    source, charmap = tmp_path / "source", tmp_path / "ascii"
    source.write_text(
        'LC_NUMERIC\ndecimal_point ","\nthousands_sep "."\ngrouping 3\nEND LC_NUMERIC\n'
    )
    characters = "".join(f"<U{c:04X}> /x{c:02x}\n" for c in range(128))
    charmap.write_text(
        f"<code_set_name> ASCII\n<escape_char> /\nCHARMAP\n{characters}END CHARMAP\n"
    )
    command = ["localedef", "-c", "-i", source, "-f", charmap, tmp_path / "comma"]
    subprocess.run(command, capture_output=True, check=False)  # it warns of the other categories
    monkeypatch.setenv("LOCPATH", str(tmp_path))
    monkeypatch.setenv("LC_NUMERIC", "comma")
    before = locale.setlocale(locale.LC_NUMERIC)
    locale.setlocale(locale.LC_NUMERIC, "comma")
    assert locale.str(0.5) == "0,5"
    yield
    locale.setlocale(locale.LC_NUMERIC, before)


@pytest.mark.ci
def test_a_decimal_comma_changes_no_number(each, quiet_server, decimal_comma):
    @each(POSTGRESQL + SQLITE)
    def _(shop):
        shop.create()
        app, numbers = shop.session(), [0.5, -1234.25, 1.5e-7, 1234567]
        outbox.add(app, "work", {"n": numbers}, delay=1000.5, time_limit=2.5)
        app.commit()
        shop.sql(
            "INSERT INTO headrace_outbox (kind, topic, params, options) VALUES "
            """('job', 'work', '{"n": 2.75}', '{"delay": 1.0005e3, "time_limit": 2.5}')"""
        )
        relay = shop.relay(lease=1.5, keep_sent=0.5)
        relay.has(numbers, 2.75)
        for job in relay.node.jobs.find():
            assert (job.not_before - job.added).total_seconds() == pytest.approx(1000.5, abs=0.4)
        wait_for(lambda: shop.states() == [])
        assert outbox.first_time(app, "a")
        assert outbox.purge(app, 100.5) == 0
        app.commit()
        assert not relay.said("rows wait")


# --- Transaction ids and the sequence.


@pytest.mark.ci
def test_rows_with_another_servers_transaction_ids_pass_an_open_writer(each):
    @each(POSTGRESQL)
    def _(shop):
        shop.create()
        shop.add(0, 1, 2)
        restored = "ARRAY['900000', '3000000000', '9000000000']"  # the last is of a later epoch
        shop.sql(f"UPDATE headrace_outbox SET xid = ({restored})[seq]::xid8")
        writer = shop.session()
        outbox.add(writer, "work", {"n": 3})
        shop.add(4)
        relay = shop.relay()
        relay.has(0, 1, 2)
        writer.commit()
        relay.has(*range(5))
        shop.drained()


@pytest.mark.ci
def test_a_writer_in_another_database_from_the_same_template_delays_nothing(each):
    @each(POSTGRESQL)
    def _(shop):
        shop.create(database="")
        twin = shop.new_database(f"{shop.name}_twin", f"TEMPLATE {shop.name}")
        outbox.add(shop.session(twin), "work", {"n": -1})
        shop.add(0)
        shop.relay().has(0)


def restart_sequence(shop):
    if shop.sqlite:
        return "DELETE FROM sqlite_sequence"
    return "ALTER TABLE headrace_outbox ALTER seq RESTART"


@pytest.mark.ci
def test_a_sequence_that_starts_again_meets_old_rows_without_a_loss(each):
    @each(POSTGRESQL + SQLITE, [0, 600])
    def _(shop, keep_sent):
        shop.create()
        relay = shop.relay(None if shop.sqlite else shop.role("relay")[1], keep_sent=keep_sent)
        app = shop.session()
        for turn in range(3):  # each turn gives the same numbers the same fates
            ids = [outbox.add(app, "work", {"n": turn}, unique=f"u{turn}") for _ in range(2)]
            for _ in range(2):
                app.execute("INSERT INTO headrace_outbox (topic) VALUES ('a..b')")
            app.commit()
            relay.has(*range(turn + 1))
            shop.drained()
            assert shop.states().count("DEAD") == 2 * (turn + 1)
            assert outbox.lookup(app, relay.node, ids[1]).duplicate_of == ids[0]
            app.commit()
            shop.sql(restart_sequence(shop))
        assert not relay.said("rows wait")


@pytest.mark.ci
def test_a_sequence_that_starts_again_between_a_read_and_its_mark_loses_no_row(each):
    @each(POSTGRESQL + SQLITE, [0, 600])
    def _(shop, keep_sent):
        shop.create()
        shop.add(0, 1)
        app, mark = shop.session(), "UPDATE" if keep_sent else "DELETE"
        if shop.sqlite:  # where a lock would keep the relay from its lease, too
            refuse = "BEGIN SELECT raise(ABORT, 'not yet'); END"
            shop.sql(f"CREATE TRIGGER hold BEFORE {mark} ON headrace_outbox {refuse}")
        else:
            app.execute("LOCK headrace_outbox IN SHARE MODE")
        relay = shop.relay(keep_sent=keep_sent)
        relay.has(0, 1)
        if shop.sqlite:
            app.execute("BEGIN IMMEDIATE")
            app.execute("DROP TRIGGER hold")
        app.execute("DELETE FROM headrace_outbox")
        app.execute(restart_sequence(shop))
        add(app, 2, 3, 4)
        relay.has(*range(5))
        shop.drained()


# --- Statements that hang.


def hang(shop, cause):
    """Starts a relay and makes it hang. Returns the relay, and a function that ends the cause."""
    shop.create()
    url = f"{shop.url}&application_name={shop.name}"
    if cause == "exhausted pooler":
        url = shop.enter_context(pgbouncer.pooler(shop.server, shop.name))
    relay = shop.relay(url, lease=1)
    shop.add(0)
    shop.drained()
    if cause == "stopped process":
        [(pid,)] = shop.sql(
            f"SELECT pid FROM pg_stat_activity WHERE application_name = '{shop.name}'"
        )
        # A server process that is stopped while it holds an internal lock would stop all others.
        with closing(shop.connect()) as holder:
            holder.execute("LOCK headrace_outbox")
            waits = f"SELECT 1 FROM pg_stat_activity WHERE pid = {pid} AND wait_event = 'relation'"
            wait_for(lambda: shop.sql(waits))
            os.kill(pid, signal.SIGSTOP)
            shop.callback(os.kill, pid, signal.SIGCONT)
        shop.add(1)
        return relay, lambda: None  # the relay has to give that connection up
    app = shop.session(url)
    if cause == "lock":
        app.execute("LOCK headrace_outbox")
    outbox.add(app, "work", {"n": 1})
    return relay, app.commit


@pytest.mark.ci
@with_pooler
def test_a_statement_that_hangs_is_logged_and_prevents_neither_recovery_nor_a_stop(each):
    @each(POSTGRESQL, ["lock", "stopped process", "exhausted pooler"], ["recover", "stop"])
    def _(shop, cause, then):
        relay, release = hang(shop, cause)
        relay.says("lock timeout" if cause == "lock" else "an answer from the database")
        if then == "recover":
            release()
            relay.has(0, 1)
        else:
            began = time.monotonic()
            relay.stop()
            assert time.monotonic() - began < 6


def test_a_relay_follows_a_symbolic_link_that_is_pointed_at_a_restored_file(each):
    @each(SQLITE)
    def _(shop):
        shop.create()
        shop.add(0)
        subprocess.run([*COPY["backup API"], "shop.db", "backup.db"], cwd=shop.folder, check=True)
        shop.sql("DELETE FROM headrace_outbox")
        link, new = shop.folder / "current.db", shop.folder / "new"
        link.symlink_to("shop.db")
        shop.form = shop.form.replace("sqlite3", "url")
        relay = shop.relay(f"sqlite:{link}")
        shop.add(1)
        relay.has(1)
        new.symlink_to("backup.db")
        new.replace(link)
        relay.has(1, 0)


@pytest.mark.ci
def test_the_manuals_policy_ends_the_warning_about_row_level_security(each):
    @each(POSTGRESQL)
    def _(shop):
        shop.create()
        role, url = shop.role("relay")
        shop.sql("ALTER TABLE headrace_outbox ENABLE ROW LEVEL SECURITY")
        shop.sql(f"CREATE POLICY relay ON headrace_outbox FOR ALL TO {role} USING (true)")
        shop.add(0)
        relay = shop.relay(url)
        relay.has(0)
        assert not relay.said("row-level security")


@pytest.mark.ci
def test_a_relay_creates_no_table_while_a_restore_is_running(each):
    @each([*SQLITE, *POSTGRESQL])
    def _(shop):
        shop.create()
        relay = shop.relay()
        shop.add(0)
        shop.drained()
        shop.sql("ALTER TABLE headrace_outbox RENAME TO restored")
        relay.says("A restore may be running")
        shop.sql("ALTER TABLE restored RENAME TO headrace_outbox")
        shop.add(1)
        relay.has(0, 1)


@pytest.mark.slow
def test_the_checkpoint_of_another_relay_is_not_taken_for_a_restore(each):
    @each(SQLITE)
    def _(shop):
        shop.create()
        relays = shop.relay(), shop.relay()
        shop.add(0)
        shop.drained()
        file, log = shop.folder / "shop.db", shop.folder / "shop.db-wal"
        wait_for(lambda: file.stat().st_mtime > log.stat().st_mtime)
        time.sleep(0.5)  # in which the other relay would warn
        assert not any(relay.said("shop.db-wal") or relay.said("rows wait") for relay in relays)
