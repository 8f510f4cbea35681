"""The routes that show what nodes count: /api/history, /api/cluster and /api/topics.

tests/unit/peer/activity_test.cc covers what takes an hour or several periods.
"""

# ruff: noqa: F811 - the tests take the imported fixture `machine`

import threading

import headrace
import pytest
from consoles import Server, await_report
from processes import DEADLINE
from sandbox import LOOPBACK, machine  # noqa: F401
from waiting import first_that, wait_for

COUNTERS = ("succeeded", "failed", "retried", "published", "delivered", "dropped")


def console(machine, node, **options):
    return machine.cleanup.enter_context(Server(node, **options))


def sums(history):
    return {name: sum(filter(None, history[name])) for name in COUNTERS}


def totals(topics):
    return {row["topic"]: tuple(row["totals"].values()) for row in topics["topics"]}


def give_up(job):
    raise headrace.GiveUp("broken")


def test_the_history_covers_the_time_before_the_console_started(machine, pair):
    owner, worker = pair
    worker.consume("good", lambda job: None)
    worker.consume("bad", give_up)
    worker.consume("flaky", lambda job: 1 / (job.attempt - 1))
    owner.queues["quick"].set(topics=["flaky"], backoff="1ms")
    owner.jobs.add_many([{"topic": "good"}] * 7 + [{"topic": "bad"}] * 2 + [{"topic": "flaky"}])
    stopped, *_ = owner.jobs.add_many([{"topic": "unconsumed"}] * 5)
    owner.jobs.stop(stopped.id)
    owner.jobs.add("later", delay=3600)
    for _ in range(3):
        worker.publish("unheard")
    wait_for(lambda: owner.jobs.count(state="SUCCEEDED") == 8, DEADLINE)

    routes = console(machine, worker.endpoint)
    expected = dict(zip(COUNTERS, (8, 2, 1, 3, 0, 0), strict=True))
    for query, points in (({}, 60), ({"step": 10}, 360)):
        history = routes.wait(
            "history", lambda h: sums(h) == expected and not h["missing"], **query
        )
        assert {len(history[name]) for name in (*COUNTERS, "waiting", "running")} == {points}
        assert (history["waiting"][-1], history["running"][-1]) == (4, 0)
        assert history["succeeded"][0] is None
        assert [node["name"] for node in history["partial"]] == ["owner"]

    status, message = routes.refusal("/api/history?step=7")
    assert (status, "10, 30, 60 or 300" in message) == (400, True)


def test_the_cluster_has_links_and_windows(machine, pair, tmp_path):
    owner, worker = pair
    release = threading.Event()
    worker.consume("slow", lambda job: release.wait(), parallel=2, hwm=5, lwm=3)
    worker.consume("quick", lambda job: None)
    worker.subscribe("tick", lambda event: None)
    routes = console(machine, owner.endpoint)
    with headrace.Node(name="bank", data=tmp_path / "bank", join=[owner.endpoint]) as bank:
        bank.register("paid", lambda event: None, durable="ledger")
        bank.queues["far"].set(topics=["far"], scope="cluster")

        def during_traffic():
            owner.publish("tick")
            owner.publish("paid", durable=True)
            owner.jobs.add_many([{"topic": "quick"}, {"topic": "far"}])
            return routes.get("cluster")

        def flows(cluster):
            kinds = ("events", "durable_events", "jobs", "moved_jobs")
            links = cluster["links"]
            return {(one["from"], one["to"], kind) for one in links for kind in kinds if one[kind]}

        def windows(cluster):
            nodes = (node for node in cluster["nodes"] if node["id"] == worker.id)
            consumers = (one for node in nodes for one in node["consumers"] or ())
            keys = ("topics", "slots", "held", "running", "lwm", "hwm")
            return [tuple(one[key] for key in keys) for one in consumers]

        expected = {
            (owner.id, worker.id, "events"),
            (owner.id, worker.id, "jobs"),
            (owner.id, bank.id, "durable_events"),
            (owner.id, bank.id, "moved_jobs"),
        }
        try:
            owner.jobs.add_many([{"topic": "slow"}] * 9)
            cluster = first_that(
                lambda c: flows(c) == expected and ("slow", 2, 5, 2, 3, 5) in windows(c),
                during_traffic,
            )
        finally:
            release.set()
    assert cluster["node"] == owner.id
    assert [(node["name"], node["has_store"]) for node in cluster["nodes"]] == [
        ("bank", True),
        ("joined", False),
        ("owner", True),
    ]


def test_topics_count_each_copy_and_list_the_registrations(machine, pair):
    owner, worker = pair
    release = threading.Event()
    owner.subscribe("sensor", lambda event: None)
    owner.subscribe("sensor.*", lambda event: None, where="n < 2")
    owner.subscribe("stuck", lambda event: release.wait(), queue=1, overflow="oldest")
    owner.register("order", lambda event: None, durable="ledger")
    for topic in ("sensor.hall", "stuck"):
        worker.wait_listener(topic, timeout=DEADLINE)
    try:
        for n in range(5):
            owner.publish("sensor.hall", {"n": n}, timeout=None)
            worker.publish("stuck", timeout=None)
        owner.publish("order.paid", durable=True)
        owner.publish("order.viewed")
        worker.publish("unheard")
        expected = {
            "order.paid": (1, 1, 0),
            "order.viewed": (1, 1, 0),
            "sensor.hall": (5, 7, 0),
            "unheard": (1, 0, 0),
        }

        def is_complete(topics):
            counted = totals(topics)
            published, delivered, dropped = counted.pop("stuck", (0, 0, 0))
            stuck = published == delivered + dropped == 5 and dropped >= 3
            return stuck and counted == expected and topics["durable_registrations"]

        routes = console(machine, worker.endpoint)
        topics = routes.wait("topics", is_complete)
    finally:
        release.set()
    assert topics["others"] is None
    assert [(one["topic"], one["node_name"], one["where"]) for one in topics["registrations"]] == [
        ("sensor", "owner", ""),
        ("sensor.*", "owner", "n < 2"),
        ("stuck", "owner", ""),
    ]
    assert [(one["name"], one["topic"]) for one in topics["durable_registrations"]] == [
        ("ledger", "order")
    ]
    # A rate covers only the last seconds.
    first_that(
        lambda t: any(row["topic"] == "unheard" and row["published"] > 0 for row in t["topics"]),
        lambda: (worker.publish("unheard"), routes.get("topics"))[1],
    )


@pytest.mark.parametrize(
    ("where", "listed"), [(None, 256), (f"a = '{'x' * 8000}'", 32)], ids=["rows", "bytes"]
)
def test_many_topics_and_registrations_are_cut_off(machine, node, where, listed):
    for number in range(257):
        node.subscribe(f"other.{number}", lambda event: None, where=where)
    # The table fills at once, because a full table drops the topics that were silent for 10 s.
    for number in range(257):
        node.publish(f"user.{number}")
    topics = console(machine, node.endpoint).wait(
        "topics", lambda t: t["others"] and not t["missing"]
    )
    assert len(topics["topics"]) == 256
    assert topics["others"]["totals"]["published"] == 1
    assert len(topics["registrations"]) == listed
    assert topics["unlisted_registrations"] == 257 - listed


def reasons(answer):
    return {node["name"]: node["reason"] for node in answer["missing"]}


@pytest.mark.slow
def test_a_frozen_or_dead_owner_is_named_as_missing(machine, node):
    anvil = machine.daemon("anvil", *LOOPBACK, "--join", node.endpoint)
    routes = console(machine, node.endpoint, timeout="500ms")
    routes.wait("history", lambda history: len(history["partial"]) == 2)
    await_report(node, "anvil", unfinished=0)
    anvil.pause()
    routes.wait("history", lambda history: "anvil" in reasons(history))
    anvil.kill()
    for route in ("history", "topics", "cluster"):
        routes.wait(route, lambda answer: reasons(answer) == {"anvil": "offline"})
    consumers = {"alone": [], "anvil": None}
    routes.wait("cluster", lambda c: {n["name"]: n["consumers"] for n in c["nodes"]} == consumers)
