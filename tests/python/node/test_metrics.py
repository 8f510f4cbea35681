"""Any node reports the counters and gauges of any member."""

from __future__ import annotations

import json
import sqlite3
from contextlib import closing
from pathlib import Path

import headrace
import pytest
from commands import complaint
from headrace import outbox
from processes import Daemon, run
from waiting import wait_for

Pair = tuple[headrace.Node, headrace.Node]


def values(node: headrace.Node, member: str | None = None) -> dict[str, int]:
    metrics = node.metrics(member, timeout=30)
    return {name.removeprefix("headrace_"): metric.value for name, metric in metrics.items()}


def knows(node: headrace.Node, count: int) -> None:
    wait_for(lambda: len(node.members()) == count)


def test_a_metric_has_a_name_a_kind_and_a_sentence(node: headrace.Node) -> None:
    metrics = node.metrics(timeout=30)
    assert list(metrics) == sorted(metrics)
    assert metrics["headrace_members_alive"] == headrace.Metric(
        "headrace_members_alive", "gauge", 1, "Members that are alive, including this node."
    )
    assert metrics["headrace_jobs_succeeded_total"].kind == "counter"


def test_jobs_are_counted_by_their_outcome(node: headrace.Node) -> None:
    for topic in ("work.good", "work.good", "work.bad", "work.again", "idle"):
        node.jobs.add(topic)
    assert values(node)["jobs_queued"] == 5

    @node.consumer("work.*")
    def work(job: headrace.RunningJob) -> None:
        if job.topic == "work.bad":
            raise headrace.GiveUp("no")
        if job.topic == "work.again" and job.attempt == 1:
            raise headrace.Retry(after=0)

    wait_for(lambda: values(node)["jobs_unfinished"] == 1)
    expected = {
        "jobs_queued": 1,
        "jobs_active": 0,
        "jobs_succeeded_total": 3,
        "jobs_unsuccessful_total": 1,
        "jobs_retried_total": 1,
        "consumers": 1,
    }
    now = values(node)
    assert {name: now[name] for name in expected} == expected


def test_a_synced_add_shows_in_the_metrics_of_the_store(node: headrace.Node) -> None:
    before = values(node)
    node.jobs.add("work", payload=b"x" * 10_000)
    after = values(node)
    assert after["store_syncs_total"] > before["store_syncs_total"]
    assert after["store_written_bytes_total"] >= before["store_written_bytes_total"] + 10_000
    assert 0 < after["store_disk_free_bytes"] <= after["store_disk_size_bytes"]


def test_durable_events_are_counted(node: headrace.Node) -> None:
    node.register("order", lambda _: None, durable="billing")
    node.publish("order.paid", durable=True)
    node.publish("nobody.wants", durable=True, require=0)
    wait_for(lambda: values(node)["durable_events_handled_total"] == 1)
    wait_for(lambda: values(node)["durable_events_unwanted_total"] == 1)
    assert values(node)["durable_registrations"] == 1


def test_the_number_of_metrics_does_not_grow_with_topics(node: headrace.Node) -> None:
    before = values(node).keys()
    for number in range(20):
        node.jobs.add(f"topic{number}", level="memory")
    assert values(node).keys() == before


def test_nodes_with_and_without_a_store_read_each_other(pair: Pair) -> None:
    owner, joined = pair
    knows(owner, 2)
    joined.jobs.add("work")
    assert values(joined, "owner")["jobs_queued"] == 1
    assert values(joined, owner.id)["jobs_queued"] == 1
    assert "jobs_queued" not in values(joined)
    assert values(owner, "joined").keys() == values(joined).keys()


def test_an_unknown_or_ambiguous_name_is_refused(pair: Pair) -> None:
    owner, joined = pair
    with pytest.raises(headrace.NotFound, match="no member has the name or ID 'nobody'"):
        values(owner, "nobody")
    with headrace.Node(name="joined", join=owner.endpoint):
        knows(owner, 3)
        with pytest.raises(headrace.Invalid, match="several nodes have the name 'joined'"):
            values(owner, "joined")
        assert "members_alive" in values(owner, joined.id)


def test_a_member_that_has_left_is_unreachable(pair: Pair) -> None:
    owner, joined = pair
    knows(owner, 2)
    joined.close()
    wait_for(lambda: values(owner)["members_left"] + values(owner)["members_dead"] == 1, 60)
    with pytest.raises(headrace.Unreachable, match="node joined is offline"):
        values(owner, "joined")


def test_the_counters_of_a_relay_outlive_it(node: headrace.Node, tmp_path: Path) -> None:
    path = tmp_path / "shop.db"
    with closing(sqlite3.connect(path)) as connection:
        outbox.create(connection)
        for rows in (1, 2):
            outbox.add(connection, "work")
            connection.commit()
            assert outbox.Relay(node, lambda: sqlite3.connect(path)).once() == 1
            assert values(node)["relay_rows_sent_total"] == rows


def test_the_command_prints_the_metrics_of_any_member(pair: Pair) -> None:
    owner, joined = pair
    owner.jobs.add("work")
    through = ["--node", joined.endpoint]
    heading, *table = (row.split() for row in run("metrics", "owner", *through).stdout.splitlines())
    assert heading == ["NAME", "KIND", "VALUE"]
    assert ["headrace_jobs_queued", "gauge", "1"] in table
    own = json.loads(run("metrics", "--json", *through).stdout)
    assert [row["name"] for row in own] == list(joined.metrics(timeout=30))
    assert "no member has the name" in complaint("metrics", "nobody", *through, code=1)
    assert "at most one NODE" in complaint("metrics", "owner", "joined", *through, code=2)


def test_a_daemon_still_counts_the_actions_of_a_removed_registration(tmp_path: Path) -> None:
    with Daemon("--data", str(tmp_path / "data")) as daemon:
        at = ["--node", daemon.endpoint]

        def succeeded() -> int:
            rows = json.loads(run("metrics", "--json", *at).stdout)
            return {row["name"]: row["value"] for row in rows}["headrace_actions_succeeded_total"]

        run("register", "add", "sensor", "null", *at)
        run("pub", "sensor.hall", *at)
        wait_for(lambda: succeeded() == 1)
        run("register", "remove", "1", *at)
        assert succeeded() == 1
