"""Rows that wait for their destination, and the relay option order="destination"."""

# ruff: noqa: F811 - a test's argument has the name of the imported fixture

import json
import sqlite3
from contextlib import closing

import headrace
import pytest
from headrace import WorkflowSpec, outbox
from processes import Daemon, run
from relay_site import POSTGRESQL, SQLITE, each, quiet_server  # noqa: F401 - two fixtures
from waiting import wait_for


def write(db, *jobs, **options):
    for topic, n in jobs:
        outbox.add(db, topic, {"n": n}, **options)
    db.commit()


def with_a_full_queue(shop, **options):
    """Returns a relay that has added the jobs 1 and 3, and delays job 2."""
    shop.create()
    relay, db = shop.relay(order="destination", **options), shop.session()
    relay.node.queues["reports"].set(topics="report.>", max_length=1)
    relay.node.queues["mails"].set(topics="mail")
    relay.node.settings.set("$task.sum", {"topic": "sum", "options": {"queue": "reports"}})
    write(db, ("report.a", 1), ("report.b", 2), ("work", 3))
    relay.has(1, 3)
    return relay, db


@pytest.mark.ci
def test_a_full_queue_delays_its_own_rows_and_the_queues_that_share_a_workflow(each):
    @each(POSTGRESQL + SQLITE)
    def _(shop):
        relay, db = with_a_full_queue(shop, batch=3)
        write(db, ("work", 4), queue="reports")
        write(db, ("sum", 5), ("mail", 6))
        part = WorkflowSpec({"topic": "report.c", "params": {"n": 8}})
        outbox.add_workflow(db, WorkflowSpec({"topic": "mail", "params": {"n": 7}}, [part]))
        outbox.publish(db, "paid")
        write(db, ("mail", 9), ("work", 10))
        relay.has(1, 3, 6, 10)
        wait_for(lambda: len(shop.states()) == 5)
        relay.says("the rows for queue reports are delayed")
        relay.node.queues["reports"].set(max_length=100)
        relay.has(1, 3, 6, 10, 2, 4, 5, 7, 8, 9)
        shop.drained()


@pytest.mark.ci
def test_a_late_commit_is_not_overtaken_while_a_queue_is_full(each):
    @each(["psycopg"])
    def _(shop):
        (relay, older), younger = with_a_full_queue(shop), shop.session()
        older.execute("SELECT pg_current_xact_id()")
        outbox.add(younger, "work", {"n": 4})
        write(older, ("work", 5))
        relay.says("is still open")
        write(younger, ("work", 6))
        relay.has(1, 3, 4, 5, 6)


@pytest.mark.ci
def test_status_names_the_delayed_destination_while_other_rows_flow(each):
    @each(["daemon-sqlite"])
    def _(shop):
        relay, db = with_a_full_queue(shop)

        def stalls():
            write(db, ("work", 0))
            done = run(
                "status", "--json", "--max-wait=1s", "--node", relay.node.endpoint, code=None
            )
            found = json.loads(done.stdout)["troubles"]
            return [one["message"] for one in found if one["code"] == "relay.stalled"]

        (message,) = wait_for(stalls, interval=1)
        assert "rows for queue reports are delayed" in message
        relay.node.queues["reports"].set(max_length=100)
        wait_for(lambda: not stalls(), interval=0.5)


@pytest.mark.slow
def test_retried_rows_and_rerouted_topics_pass_a_full_queue(each):
    @each(SQLITE)
    def _(shop):
        relay, db = with_a_full_queue(shop, batch=2)
        write(db, *[("report.b", 0)] * 4, ("report.small", 6))
        shop.sql("""INSERT INTO headrace_outbox (state, kind, topic, params)
                    VALUES ('DEAD', 'job', 'work', '{"n": 5}')""")
        write(db, ("work", 4))
        relay.has(1, 3, 4)
        shop.sql("UPDATE headrace_outbox SET state = 'PENDING'")
        relay.has(1, 3, 4, 5)
        relay.node.queues["small"].set(topics="report.small")
        relay.has(1, 3, 4, 5, 6)
        write(db, ("sum", 8), ("work", 7))
        relay.has(1, 3, 4, 5, 6, 7)
        relay.node.settings.set("$task.sum", {"topic": "sum", "options": {"queue": "small"}})
        relay.has(1, 3, 4, 5, 6, 7, 8)


def test_rows_wait_in_order_for_their_queue_and_delay_no_other_row(each):
    @each(SQLITE, ["table", "destination"])
    def _(shop, order):
        shop.create()
        relay, db = shop.relay(order=order, batch=2), shop.session()
        relay.node.queues["mails"].set()
        write(db, ("work", 0), queue="misspelt")
        write(db, ("work", 1), ("work", 2), ("work", 3), queue="late")
        write(db, ("work", 4))
        write(db, ("work", 5), queue="mails")
        relay.has(4, 5)
        relay.says("there is no queue 'misspelt'")
        relay.node.queues["late"].set()
        write(db, ("work", 6), queue="late")
        relay.has(4, 5, 1, 2, 3, 6)
        wait_for(lambda: shop.states() == ["PENDING"])
        shop.sql("UPDATE headrace_outbox SET state = 'DEAD'")
        write(db, ("work", 7))
        relay.has(4, 5, 1, 2, 3, 6, 7)


def test_a_job_by_topic_waits_behind_a_job_of_its_topic_that_has_a_key(each):
    @each(SQLITE, ["table", "destination"])
    def _(shop, order):
        shop.create()
        relay, db = shop.relay(order=order, batch=2), shop.session()
        write(db, ("work", 0))
        write(db, ("work", 1), queue="late", key="ada")
        write(db, ("work", 2), ("other", 3))
        write(db, ("work", 4), queue="late", key="ada")
        relay.has(0, 3)
        relay.node.queues["late"].set()
        relay.has(0, 3, 1, 2, 4)


def test_once_relays_the_other_destinations_before_it_raises(each):
    @each(SQLITE)
    def _(shop):
        shop.create()
        db = shop.session()
        outbox.publish(db, "unwanted")
        outbox.publish(db, "kept", retain=True)
        write(db, ("work", 1))
        with headrace.Node(data=shop.folder / "node") as node:
            with pytest.raises(headrace.NotFound, match="rows for events"):
                outbox.Relay(node, shop.url, order="destination", no_destination="wait").once()
            assert (node.jobs.count(), shop.states()) == (1, ["PENDING"] * 2)
            with pytest.raises(headrace.Invalid, match="order: give table or destination"):
                node.relay(shop.url, order="queue")


@pytest.mark.ci
def test_the_relay_of_a_new_node_obeys_the_limits_of_the_cluster(tmp_path):
    file = tmp_path / "shop.db"
    with closing(sqlite3.connect(file)) as db, headrace.Node(data=tmp_path / "old") as node:
        node.queues["reports"].set(topics="report", max_length=1)
        outbox.create(db)
        write(db, ("report", 1), ("report", 2), ("work", 3))
        relay = "--database", f"sqlite:///{file}", "--database-order", "destination"

        def pending():
            rows = db.execute("SELECT topic FROM headrace_outbox WHERE state = 'PENDING'")
            return [topic for (topic,) in rows]

        with Daemon("--data", tmp_path / "new", "--join", node.endpoint, *relay):
            wait_for(lambda: "work" not in pending())
            assert pending() == ["report"]
