"""headrace.outbox and its relay, against SQLite and a real PostgreSQL."""

from __future__ import annotations

import json
import sqlite3
import subprocess
import sys
import threading
from contextlib import closing
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import headrace
import postgres
import pytest
from commands import complaint
from databases import Database, only
from headrace import outbox
from outbox_support import add, examples, jobs_at
from processes import ANY_PORT, Daemon, run, run_script
from waiting import wait_for

# --- The manual.


def test_order_and_invoice_are_one_commit(tmp_path: Path) -> None:
    command = [sys.executable, "-c", examples("python")[0]]
    done = subprocess.run(
        command, capture_output=True, text=True, timeout=60, cwd=tmp_path, check=False
    )
    assert (done.stdout, done.stderr) == ("invoice for order 17\n", "")


@only("sqlite3")
def test_the_manuals_trigger_works(db: Database, node: headrace.Node) -> None:
    db.sql("CREATE TABLE orders (number, total)")
    db.sql(examples("sql")[0])
    db.sql("INSERT INTO orders VALUES (17, 250)")
    events: list[headrace.Event] = []
    node.register("order.paid", events.append, durable="billing")
    assert outbox.Relay(node, db.connect).once() == 2
    assert [(job.params, job.priority) for job in node.jobs.find()] == [({"order": 17}, 7)]
    wait_for(lambda: events)
    assert events[0].params == {"order": 17}


def test_the_manuals_consumers_work_on_the_nodes_threads(
    db: Database, node: headrace.Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    db.sql("CREATE TABLE ledger (number int)")
    monkeypatch.chdir(tmp_path)
    Path("books.db").symlink_to("shop.db")
    names = {db.driver: sys.modules[db.driver], "url": db.url, "outbox": outbox, "closing": closing}
    consumers = [code for code in examples("python") if "def book(" in code]
    [consumer] = [code for code in consumers if f"{db.driver}.connect(" in code]
    exec(consumer, names)
    booked = []
    node.register("order", lambda e: booked.extend(map(names["book"], [e, e])), durable="billing")
    for order in range(3):
        node.publish("order.paid", {"order": order}, durable=True, require=1)
    wait_for(lambda: len(booked) == 6)
    if "books" in names:
        names["books"].close()
    assert db.sql("SELECT * FROM ledger ORDER BY 1") == [(0,), (1,), (2,)]


# --- Writing.


@only("sqlite3", "psycopg", "psycopg2")
def test_what_commits_arrives_whole_and_nothing_else(db: Database, node: headrace.Node) -> None:
    events: list[headrace.Event] = []
    node.register("order", events.append, durable="billing")
    params = {"text": "ä?%s\0'", "large": 2**64 - 1, "half": 0.5, "in": {"list": [None, True]}}
    later = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=1)
    with node.relay(db.connect):
        outbox.publish(db.own, "order.lost")
        db.own.rollback()
        event = outbox.publish(db.own, "order.paid", params, b"\0\xff", headers={"by": "me"})
        job = outbox.add(db.own, "invoice", priority=9, key="k", not_before=later, tags={"t"})
        db.own.commit()
        wait_for(lambda: events and db.states() == [])
    [got] = events
    assert (got.id, got.topic, got.params, got.payload) == (event, "order.paid", params, b"\0\xff")
    assert got.headers["by"] == "me"
    info = node.jobs.get(job)
    assert (info.state, info.priority, info.key, list(info.tags)) == ("DELAYED", 9, "k", ["t"])


@only("sqlite3")
def test_what_no_node_would_take_is_refused_to_the_writer(db: Database) -> None:
    wrong: list[tuple[dict[str, Any], str]] = [
        ({"topic": "a..b"}, "topic"),
        ({"params": {"at": {1, 2}}}, "params.at"),
        ({"params": {"at": datetime(2030, 1, 1)}}, "params.at"),
        ({"params": {1: 2}}, "params"),
        ({"payload": bytes((16 << 20) + 1)}, "payload"),
        ({"id": "17"}, "id"),
        ({"priority": 10}, "priority"),
        ({"delay": -1}, "delay"),
        ({"not_before": datetime(2030, 1, 1)}, "not_before"),
        ({"colour": "red"}, "colour"),
        ({"level": "memory"}, "level"),
        ({"table": 'x"; DROP TABLE orders; --'}, "table"),
        ({"table": "t" * 49}, "table"),
        ({"connection": "shop.db"}, "connection"),
    ]
    for given, named in wrong:
        with pytest.raises(headrace.Invalid, match=named):
            outbox.add(**{"connection": db.own, "topic": "work", **given})
    assert db.states() == []


def test_an_id_is_new_once_for_each_consumer(db: Database) -> None:
    assert outbox.first_time(db.own, "a", "billing")
    db.own.rollback()
    asked = [("a", "billing"), ("a", "billing"), ("a", "stock"), ("b", "stock")]
    assert [outbox.first_time(db.own, *one) for one in asked] == [True, False, True, True]
    db.sql("UPDATE headrace_outbox_processed SET at = '2001-01-01 00:00:00' WHERE id = 'a'")
    assert outbox.purge(db.own) == 2
    assert db.sql("SELECT id FROM headrace_outbox_processed") == [("b",)]


def test_a_relay_makes_its_tables_whatever_their_name(db: Database, node: headrace.Node) -> None:
    table = "order" if db.driver == "sqlite3" else "public." + "t" * 48
    relay = outbox.Relay(node, db.connect, table=table)
    assert relay.once() == 0
    outbox.create(db.own, table=table)  # which changes nothing
    outbox.add(db.own, "work", {"n": 1}, table=table)
    db.own.commit()
    assert relay.once() == 1


# --- What cannot be handed on.


@pytest.mark.slow
def test_a_bad_row_is_dead_and_holds_up_nothing(db: Database, node: headrace.Node) -> None:
    sqlite = db.driver == "sqlite3"
    large = "zeroblob(20000000)" if sqlite else "convert_to(repeat('x', 20000000), 'UTF8')"
    taken = node.jobs.add("work", {"n": -1}).id
    bad = [
        ("topic = 'a..b'", "topic"),
        ("topic = '$sys.a'", "$sys"),
        ("params = '{'", "params"),
        ("params = '[1]'", "object"),
        ("kind = 'letter'", "kind"),
        ("id = 'x'", "id"),
        (f"id = '{taken}'", f"the id {taken} belongs to a job"),  # Released programs read this.
        ("""options = '{"queue": "no name"}'""", "queue"),
        ("""kind = 'event', options = '{"require": 1}'""", "require is 1"),
        (f"payload = {large}", "bytes"),
        *([("params = CAST(x'7b22ff' AS TEXT)", "params")] if sqlite else []),
    ]
    for n, (change, _) in enumerate(bad):
        id = outbox.add(db.own, "work", {"n": 99})
        db.sql(f"UPDATE headrace_outbox SET {change} WHERE id = '{id}'")
        add(db.own, n)
    relay = outbox.Relay(node, db.connect, batch=5)
    assert relay.once() == len(bad)
    assert jobs_at(node) == list(range(-1, len(bad)))
    dead = db.sql("SELECT state, error FROM headrace_outbox ORDER BY seq")
    for (state, error), (_, named) in zip(dead, bad, strict=True):
        assert state == "DEAD" and named in error

    db.sql("UPDATE headrace_outbox SET topic = 'work', state = 'PENDING' WHERE topic = 'a..b'")
    assert relay.once() == 1


def test_rows_wait_in_order_for_a_full_queue(
    db: Database, node: headrace.Node, caplog: pytest.LogCaptureFixture
) -> None:
    node.queues["narrow"].set(topics=["work"], max_length=3)
    add(db.own, *range(8))
    with node.relay(db.connect, batch=2):
        wait_for(lambda: "max_length" in caplog.text)
        assert (jobs_at(node), db.states()) == ([0, 1, 2], ["PENDING"] * 5)
        node.queues["narrow"].set(max_length=8)
        wait_for(lambda: db.states() == [])
    assert jobs_at(node) == list(range(8))


@only("sqlite3")
def test_a_node_that_can_store_nothing_costs_no_row(db: Database) -> None:
    add(db.own, 1)
    with headrace.Node() as node:
        relay = outbox.Relay(node, db.connect)
        with pytest.raises(headrace.NoStore):
            relay.once()
    for call in relay.once, relay.start:
        with pytest.raises(headrace.Closed):
            call()
    assert db.states() == ["PENDING"]


@only("psycopg", "psycopg2")
def test_a_relay_outlasts_a_crash_of_the_server(
    db: Database, server: postgres.Server, node: headrace.Node, caplog: pytest.LogCaptureFixture
) -> None:
    with node.relay(db.connect, lease=1):
        add(db.own, 1)
        wait_for(lambda: jobs_at(node))
        server.stop()
        try:
            wait_for(lambda: "rows wait, and the relay will retry: the database" in caplog.text)
        finally:
            server.start()
        with closing(db.connect()) as again:
            add(again, 2)
        wait_for(lambda: len(jobs_at(node)) > 1)
    assert jobs_at(node) == [1, 2]


# --- Order, repeats, the lease.


@only("psycopg")
@pytest.mark.parametrize(("end", "relayed"), [("commit", [0, 1, 2]), ("rollback", [0, 2])])
def test_no_row_passes_an_older_transaction(
    db: Database, node: headrace.Node, end: str, relayed: list[int]
) -> None:
    with closing(db.connect()) as elsewhere, closing(db.connect()) as older:
        elsewhere.execute("CREATE TABLE unrelated (n int)")  # open to the end
        add(db.own, 0)
        outbox.add(older, "work", {"n": 1})
        add(db.own, 2)
        assert outbox.Relay(node, db.connect).once() == 1
        with node.relay(db.connect):
            getattr(older, end)()
            wait_for(lambda: db.states() == [])
    assert jobs_at(node) == relayed


def test_a_lost_mark_stores_nothing_twice(db: Database, node: headrace.Node) -> None:
    events: list[headrace.Event] = []
    node.register("order", events.append, durable="billing")
    outbox.publish(db.own, "order.first")
    add(db.own, 1)
    relay = outbox.Relay(node, db.connect, keep_sent=3600, batch=1)
    assert relay.once() == 2
    assert db.states() == ["SENT"] * 2
    outbox.publish(db.own, "order.last")
    db.sql("UPDATE headrace_outbox SET state = 'PENDING'")
    assert relay.once() == 3
    wait_for(lambda: len(events) > 1)
    assert ([event.topic for event in events], jobs_at(node)) == (
        ["order.first", "order.last"],
        [1],
    )

    db.sql("UPDATE headrace_outbox SET marked = '2001-01-01 00:00:00' WHERE kind = 'event'")
    assert relay.once() == 0
    assert db.sql("SELECT kind FROM headrace_outbox") == [("job",)]


def test_a_table_stays_with_its_relay_until_that_stops(
    db: Database, node: headrace.Node, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("INFO", "headrace")
    node.queues["narrow"].set(topics=["work"], max_length=1)
    add(db.own, 1, 2)
    with headrace.Node(data=tmp_path / "other") as other:
        with node.relay(db.connect, lease=3600):
            wait_for(lambda: "max_length" in caplog.text)
            other.relay(db.connect, lease=0.2)
            wait_for(lambda: f"stands by while node {node.id} relays" in caplog.text)
        wait_for(lambda: db.states() == [])
        assert (jobs_at(node), jobs_at(other)) == ([1], [2])


def test_the_lease_of_a_relay_that_is_gone_runs_out(db: Database, node: headrace.Node) -> None:
    db.sql("INSERT INTO headrace_outbox_lease VALUES (1, 'gone', 7, 200)")
    add(db.own, 1)
    assert outbox.Relay(node, db.connect).once() == 1


@only("psycopg", "psycopg2")
def test_a_commit_notifies_the_relay(db: Database) -> None:
    outbox.create(db.own, notify=True)
    db.own.commit()
    with closing(headrace._sql.drivers.Driver(db.connect)) as driver:
        driver.run(f"LISTEN {outbox.TABLE}", [])
        assert not driver.notified(0)
        add(db.own, 1)
        wait_for(lambda: driver.notified(50))
        assert not driver.notified(0)


# --- Its life.


@only("sqlite3")
def test_a_relay_starts_once_and_ends_with_its_node(db: Database, tmp_path: Path) -> None:
    def threads() -> int:
        return sum(thread.name == "hr-relay" for thread in threading.enumerate())

    with headrace.Node(data=tmp_path / "node") as node:
        relay = node.relay(db.connect).start()
        assert threads() == 1
        relay.stop()
        assert not relay.is_running
        relay.start()
        add(db.own, 1)
        wait_for(lambda: jobs_at(node))
    assert (relay.is_running, threads()) == (False, 0)
    assert db.sql("SELECT holder FROM headrace_outbox_lease") == [("",)]


@only("sqlite3")
def test_a_program_ends_although_its_relay_runs(db: Database, tmp_path: Path) -> None:
    add(db.own, 1)
    script = """
        import sqlite3, sys, threading, headrace
        node, done = headrace.Node(data=sys.argv[1]), threading.Event()
        node.consume("work", lambda job: done.set())
        node.relay(lambda: sqlite3.connect(sys.argv[2]))
        assert done.wait(30)
        """
    done = run_script(script, tmp_path / "node", tmp_path / "shop.db")
    assert (done.returncode, done.stderr, db.states()) == (0, "", [])


def test_what_is_wrong_with_a_relay_is_told(node: headrace.Node) -> None:
    def interrupted() -> None:
        raise KeyboardInterrupt

    with closing(sqlite3.connect(":memory:")) as made, pytest.raises(headrace.Invalid):
        node.relay(made)
    for options in {"batch": 0}, {"batch": 10_001}, {"lease": 0.1}, {"table": "A"}:
        with pytest.raises(headrace.Invalid, match=next(iter(options))):
            node.relay(interrupted, **options)
    with pytest.raises(headrace.Store, match="the database: ZeroDivisionError"):
        outbox.Relay(node, lambda: 1 / 0).once()
    with pytest.raises(KeyboardInterrupt):
        outbox.Relay(node, interrupted).once()


# --- In the daemon.


def refusal(*arguments: str) -> str:
    return complaint("node", "--listen", ANY_PORT, *arguments, code=2)


def test_a_daemon_relays(db: Database, tmp_path: Path) -> None:
    config = tmp_path / "node.toml"
    config.write_text(f'[[relay]]\ndatabase = "{db.url}"\ntable = "more"\nkeep-sent = 3600\n')
    config.chmod(0o600)  # The URL may hold a password.
    arguments = "--data", str(tmp_path / "data"), "--config", str(config), "--database", db.url
    with Daemon(*arguments) as daemon, headrace.Node(join=[daemon.endpoint]) as node:
        assert postgres.PASSWORD not in daemon.stderr.line_with("the tables were not there")
        ids = [
            outbox.add(db.own, "work", {"ä": 1}, b"\0\xff", table=t) for t in (outbox.TABLE, "more")
        ]
        db.own.commit()
        wait_for(lambda: db.states() == [] and db.sql("SELECT state FROM more") == [("SENT",)])
        node.consume("work", lambda job: [job.params, job.payload])
        assert [node.jobs.handle(id).result(30) for id in ids] == [[{"ä": 1}, b"\0\xff"]] * 2
        assert daemon.stop() == 0


def test_a_daemon_waits_for_a_file_and_does_not_make_it(tmp_path: Path) -> None:
    file = tmp_path / "later.db"
    with Daemon("--data", str(tmp_path / "data"), "--database", f"sqlite:{file}") as daemon:
        assert str(file) in daemon.stderr.line_with("rows wait")
        assert not file.exists()
        file.touch()
        daemon.stderr.line_with("has resumed")


@pytest.mark.ci
def test_a_daemon_shows_no_password(server: postgres.Server, tmp_path: Path) -> None:
    data = "--data", str(tmp_path)
    with Daemon(*data, "--database", server.url(password="sesame")) as daemon:
        assert "sesame" not in daemon.stderr.line_with("authentication failed")
    for url in [server.url(password=p) for p in ("x@sesame", "x/sesame", "%sesame")] + ["sesame"]:
        assert "sesame" not in refusal(*data, "--database", url)


def test_a_wrong_relay_in_the_file_is_named_by_its_line(tmp_path: Path) -> None:
    config = tmp_path / "node.toml"
    good = '[[relay]]\ndatabase = "sqlite:none"\n'
    for text, named in [
        ("relay = 1", ":1: 'relay'"),
        ("[[relay]]", ":1: a relay needs a database"),
        (good + "batch = 0", ":3: batch"),
        (good + 'table = "a b"', ":3: table"),
        (good + "colour = 1", ":3: unknown key"),
    ]:
        config.write_text(text)
        assert named in refusal("--data", str(tmp_path), "--config", str(config))


@pytest.mark.ci
def test_the_bench_measures_postgresql(server: postgres.Server, tmp_path: Path) -> None:
    small = "--count", "50", "--rounds", "1", "--singles", "3", "--dir", str(tmp_path), "--json"
    short = "--idle", "0.1", "--writers", "3", "--write-seconds", "0.3"
    done = run("bench", "relay", "--postgresql", server.url(), *small, *short)
    report = json.loads(done.stdout)
    assert all(
        report[f"postgresql_{name}"] > 0 for name in ("ratio", "writers_ratio", "after_idle_ms")
    )
    assert postgres.PASSWORD not in done.stdout
