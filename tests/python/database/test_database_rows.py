"""What becomes of a row of the database outbox: its values, its options, and its traces."""

from __future__ import annotations

import array
import asyncio
import collections
import decimal
import enum
import math
import queue
import random
import time
import types
import uuid
from datetime import date, datetime, timedelta, timezone

import headrace
import numpy as np
import pytest
from databases import only
from frameworks import LATER, linked, some_params
from headrace import Ext, outbox
from processes import Daemon, run
from waiting import wait_for

UTC = timezone.utc
REFUSED = "refused"


def relay_once(db, node, **options):
    db.own.commit()
    return outbox.Relay(node, db.connect, **options).once()


def both_ways(db, node, cases):
    """Adds each case directly and through the table. Returns pairs of ids, or of REFUSED."""

    def tried(add, case):
        try:
            return add(**case)
        except (headrace.Invalid, TypeError):
            return REFUSED

    def direct(**case):
        return node.jobs.add("work.direct", **case).id

    def written(**case):
        return outbox.add(db.own, "work.written", **case)

    pairs = [(tried(direct, case), tried(written, case)) for case in cases]
    relay_once(db, node)
    assert db.sql("SELECT state, error FROM headrace_outbox") == []
    return pairs


def differences(cases, pairs, describe):
    seen = [[id if id == REFUSED else describe(id) for id in pair] for pair in pairs]
    return [
        f"{ascii(case)[:150]}: directly {ascii(a)[:150]}, by the outbox {ascii(b)[:150]}"
        for case, (a, b) in zip(cases, seen, strict=True)
        if a != b
    ]


def handlers_get_the_same(db, node, all_params):
    got, cases = {}, [{"params": params} for params in all_params]
    pairs = both_ways(db, node, cases)
    node.consume("work.>", lambda job: got.update({job.id: repr(job.params)}))
    wait_for(lambda: len(got) == sum(id != REFUSED for pair in pairs for id in pair))
    found = differences(cases, pairs, got.get)
    assert not found, "\n".join(found)
    return [direct != REFUSED for direct, _ in pairs]


# --- Values.


@pytest.mark.slow
def test_a_handler_gets_the_same_random_parameters_as_from_jobs_add(db, node):
    dice = random.Random(1)
    assert all(handlers_get_the_same(db, node, [some_params(dice, 3) for _ in range(400)]))


@only("sqlite3")
def test_unusual_values_are_taken_or_refused_as_by_jobs_add(db, node):
    class Moment(datetime):
        def isoformat(self, *_):
            return "for people"

    ring = []
    ring.append(ring)
    east, west = timezone(timedelta(hours=14)), timezone(timedelta(hours=-12))
    values = [2**64, -(2**63) - 1, "\ud800", {"\ud800": 1}, {1: 2}, {b"a": 1}, {1}, range(2), ring]
    values += [date(2030, 1, 1), datetime(2030, 1, 1), timedelta(1), decimal.Decimal(1), 1j]
    values += [uuid.UUID(int=1), array.array("i", [1]), memoryview(array.array("i", [1]))]
    values += [memoryview(b"abcd")[::2], types.MappingProxyType({"a": 1}), collections.deque([1])]
    values += [collections.OrderedDict(b=1, a=2), collections.namedtuple("Point", "x")(1)]
    values += [enum.IntEnum("Size", "S").S, enum.Enum("Colour", {"R": "r"}, type=str).R]
    values += [datetime.min.replace(tzinfo=zone) for zone in (UTC, west)]
    values += [datetime.max.replace(tzinfo=zone) for zone in (UTC, east)]
    values += [np.int64(1), np.float32("inf"), np.bool_(True), np.complex64(1)]
    values += [Moment(2030, 1, 1, tzinfo=UTC), Ext(-128, b"x"), Ext(127, b"")]
    all_params = [{"v": value, **typed} for value in values for typed in ({}, {"t": b""})]
    handlers_get_the_same(db, node, [*all_params, types.MappingProxyType({"a": 1}), [], [1], ""])


@pytest.mark.slow
def test_depth_and_size_have_the_limits_of_jobs_add(db, node):
    def nested(leaf, depth):
        return leaf if depth == 0 else {"$a": nested(leaf, depth - 1)}

    for leaf in 1, b"x", [], LATER:
        deep = [nested(leaf, depth) for depth in range(28, 35)]
        assert len({direct == REFUSED for direct, _ in limits_agree(db, node, deep)}) == 2
    for unit in "x", "\0", b"x":
        large = [{"v": unit * (2**20 - spare)} for spare in (8, 7)]
        assert [direct == REFUSED for direct, _ in limits_agree(db, node, large)] == [False, True]


def limits_agree(db, node, all_params):
    cases = [{"params": params} for params in all_params]
    pairs = both_ways(db, node, cases)
    assert differences(cases, pairs, lambda id: node.jobs.get(id).params) == []
    return pairs


@pytest.mark.slow
def test_the_largest_payload_arrives_whole(db, node):
    payload = random.Random(1).randbytes(16 << 20)
    id = outbox.add(db.own, "work", {"v": b"x" * 1_000_000}, memoryview(payload))
    assert relay_once(db, node) == 1
    assert node.jobs.payload(id) == payload


# --- Options.

SPANS = [3600, 7200.5, timedelta(days=2), None]
OPTIONS = {
    "priority": [0, 4, 9, None],
    "max_attempts": [1, 1000, "unlimited", None],
    "queue": ["other", None],
    "key": ["k", "ä:$", None],
    "delay": SPANS,
    "not_before": [LATER, LATER.astimezone(UTC), None],
    "expires": [timedelta(days=30), 1e6, LATER + timedelta(1), None],
    "unique_until": ["done", "started", None],
    "unique_for": SPANS,
    "time_limit": SPANS,
    "soft_time_limit": [60, timedelta(minutes=1), None],
    "title": ["", "Für 100%", None],
    "tags": [[], ["b", "a"], ("a",), {"a"}, {"a": 1}.keys(), None],
}


def options_agree(db, node, cases):
    def describe(id):
        job = node.jobs.get(id)
        names = ["state", "queue", "priority", "max_attempts", "key", "unique", "title", "tags"]
        times = [
            at if at is None or at.year > 2090 else round((at - job.added) / timedelta(minutes=10))
            for at in (job.not_before, job.expires)
        ]
        return [getattr(job, name) for name in names] + times

    found = differences(cases, both_ways(db, node, cases), describe)
    assert not found, "\n".join(found)


def test_random_options_make_the_same_job_as_in_jobs_add(db, node):
    node.queues["other"].set(priority=2, max_attempts=3)
    dice, cases = random.Random(2), []
    for n in range(200):
        names = dice.sample(sorted(OPTIONS), dice.randrange(6))
        cases.append({name: dice.choice(OPTIONS[name]) for name in names})
        cases[-1]["unique"] = dice.choice([f"u{n}", f"u{n}", None])
    options_agree(db, node, cases)


@only("sqlite3")
def test_unusual_options_are_taken_or_refused_as_by_jobs_add(db, node):
    unusual = {
        "priority": [-1, 10, True, 5.0, 5.5, "5"],
        "max_attempts": [0, 1001, math.inf, "Unlimited", "3"],
        "key": ["", 17, b"k", "k" * 5000, uuid.UUID(int=1)],
        "delay": [0, -1, 1e12, math.inf, math.nan, decimal.Decimal(3600), LATER],
        "not_before": [datetime(2100, 1, 1), date(2100, 1, 1), 3600],
        "expires": [-1, math.inf, datetime(2100, 1, 1)],
        "time_limit": [1e-5, timedelta(microseconds=1), math.inf, timedelta.max, True],
        "unique": ["", 17],
        "title": [17, "t" * 5000, "\ud800"],
        "tags": ["tag", b"tag", [1], [""], ["a", "a"], {"a": "b"}, list(map(str, range(99)))],
        "level": ["os", "tape", None],
        "id": ["", 17, "0" * 32],
        "typed": [True],
    }
    options_agree(db, node, [{name: one} for name, values in unusual.items() for one in values])


@only("sqlite3")
def test_limits_and_unique_keys_from_a_row_take_effect(db, node):
    def handler(job):
        if job.params["waits"]:
            wait_for(lambda: job.stopping)
            job.mark_complete()

    node.consume("work", handler)
    soft = outbox.add(db.own, "work", {"waits": True}, soft_time_limit=0.05, max_attempts=1)
    hard = outbox.add(db.own, "work", {"waits": True}, time_limit=0.05, max_attempts=1)
    held = outbox.add(db.own, "work", {"waits": False}, unique="u", unique_for=3600)
    relay_once(db, node)
    expected = ["SUCCEEDED", "GIVEN_UP", "SUCCEEDED"]
    wait_for(lambda: [node.jobs.get(id).state for id in (soft, hard, held)] == expected)
    assert node.jobs.add("work", unique="u").id == held


def test_a_subscriber_gets_the_same_event_as_from_publish(db, node):
    dice, events = random.Random(3), queue.Queue()
    node.register("order", events.put, durable="billing")
    for n in range(30):
        values = "order.paid", some_params(dice, 3), dice.randbytes(n)
        options = {"headers": {"$n": f"ä{n}"}, "retain": n % 2 == 1, "require": n % 3 // 2}
        options.update(durable=True, level="os")
        node.publish(*values, **options)
        id = outbox.publish(db.own, *values, **options, id=f"{n + 1:032X}")
        relay_once(db, node)
        direct, written = events.get(timeout=20), events.get(timeout=20)
        assert written.id == id
        for name in "topic", "params", "payload", "headers":
            assert repr(getattr(written, name)) == repr(getattr(direct, name))


def test_typed_values_written_in_sql_arrive_as_the_manual_says(db, node):
    params = """{"b": {"$bytes": "AP8="}, "t": {"$time": "2030-01-01T01:00:00+01:00"},
        "f": {"$float": "-inf"}, "e": {"$ext": 5, "$bytes": "AA=="}, "$$own": 1}"""
    for text in params, '{"$own": 1}', '{"b": {"$bytes": "?"}}', '{"$bytes": ""}':
        db.sql(
            "INSERT INTO headrace_outbox (kind, topic, params, options) "
            f"""VALUES ('job', 'work', '{text}', '{{"typed": true}}')"""
        )
    assert (relay_once(db, node), db.states()) == (1, ["DEAD"] * 3)
    [job] = node.jobs.find()
    moment, ext = datetime(2030, 1, 1, tzinfo=UTC), Ext(5, b"\0")
    assert job.params == {"b": b"\0\xff", "t": moment, "f": -math.inf, "e": ext, "$own": 1}


# --- Finding a job.


@pytest.mark.parametrize("keep_sent", [0, 3600])
def test_lookup_follows_a_job_through_its_states(db, pair, keep_sent):
    owner, web = pair
    first, second = (outbox.add(db.own, "work", unique="u") for _ in range(2))
    dead = outbox.add(db.own, "work")
    db.sql(f"UPDATE headrace_outbox SET topic = 'none..x' WHERE id = '{dead}'")
    dashed = str(uuid.uuid4()).upper()
    outbox.add(db.own, "work", id=dashed, delay=3600)
    event = outbox.publish(db.own, "order.paid")

    def lookup(id):
        return outbox.lookup(db.own, web, id)

    assert {lookup(id).state for id in (first, second, dead, dashed)} == {"PENDING"}
    with owner.relay(db.connect, keep_sent=keep_sent):
        db.own.commit()
        wait_for(lambda: "PENDING" not in db.states())
    assert [lookup(id).state for id in (first, dashed)] == ["QUEUED", "DELAYED"]
    found = lookup(second)
    assert (found.state, found.duplicate_of, found.job.id) == ("DUPLICATE", first, first)
    assert lookup(dead).state == "DEAD" and "none" in lookup(dead).error
    for id in event, uuid.uuid4().hex:
        with pytest.raises(headrace.NotFound):
            lookup(id)
    for id in "", "17", None, "g" * 32:
        with pytest.raises(headrace.Invalid, match="id"):
            lookup(id)

    owner.consume("work", lambda _: 17)
    assert web.jobs.handle(first).result(20) == 17
    assert (lookup(first).state, lookup(second).job.result) == ("SUCCEEDED", 17)
    outbox.add(db.own, "late", id=dead, delay=3600)
    assert lookup(dead).state == "PENDING"


@pytest.mark.slow
@only("sqlite3")
def test_lookup_finds_a_job_that_was_added_again_after_its_row_died(db, node):
    id = outbox.add(db.own, "work")
    db.sql("UPDATE headrace_outbox SET topic = 'a..b'")
    with node.relay(db.connect):
        db.own.commit()
        wait_for(lambda: db.states() == ["DEAD"])
    outbox.add(db.own, "work", id=id)
    assert relay_once(db, node) == 1
    assert outbox.lookup(db.own, node, id).state == node.jobs.get(id).state


@pytest.mark.slow
def test_no_fresh_id_is_unknown_beside_a_running_relay(db, pair):
    owner, web = pair

    async def main():
        async with linked(
            db, "aiosqlite" if db.driver == "sqlite3" else "asyncpg", "plain"
        ) as link:
            ids = []
            for _ in range(150):
                async with link.transaction():
                    ids.append(await link.add("work"))
                for id in ids[-6:]:
                    await link.lookup(web, id)
                    outbox.lookup(db.own, owner, id)
            return ids

    owner.consume("work", lambda _: None)
    with owner.relay(db.url, batch=10):
        ids = asyncio.run(main())
        wait_for(lambda: {outbox.lookup(db.own, web, id).state for id in ids} == {"SUCCEEDED"})


@only("sqlite3")
def test_a_handle_waits_for_its_job_only_if_it_has_a_timeout(db, pair):
    owner, _ = pair
    owner.consume("work", lambda _: 17)
    for asker in pair:
        id = outbox.add(db.own, "work")
        db.own.commit()
        with pytest.raises(headrace.NotFound):
            asker.jobs.handle(id).result(20)
        began = time.monotonic()
        with pytest.raises(headrace.NotFound):
            asker.jobs.handle(id, timeout=timedelta(seconds=0.2))
        assert time.monotonic() - began >= 0.19
        with owner.relay(db.url):
            assert asker.jobs.handle(id, timeout=20).result(20) == 17


# --- Events that nobody wants.


def test_an_event_without_a_subscriber_is_kept_and_delays_no_job(db, node):
    events = []
    ids = [outbox.publish(db.own, topic) for topic in ("order.new", "order.paid", "order.new")]
    outbox.publish(db.own, "order.seen", require=0)
    outbox.add(db.own, "after")
    assert relay_once(db, node) == 5
    assert (db.states(), node.jobs.count()) == ([], 1)
    wait_for(lambda: node.outbox.info().no_destination == 1)
    node.register("order", lambda event: events.append(event.id), durable="billing")
    wait_for(lambda: events == ids)


def test_a_live_subscriber_does_not_stand_in_for_the_durable_one_of_a_row(db, node):
    node.register("order", lambda _: None)
    outbox.publish(db.own, "order.paid")
    relay_once(db, node)
    wait_for(lambda: node.outbox.info().unmatched == 1)


def test_a_relay_can_drop_the_events_without_a_subscriber(db, node):
    outbox.publish(db.own, "order.paid")
    relay_once(db, node, no_destination="drop")
    wait_for(lambda: node.outbox.info().no_destination == 1)
    assert (db.states(), node.outbox.info().unmatched) == ([], 0)


@pytest.mark.slow
def test_rows_can_wait_in_order_for_their_subscriber(db, node, caplog):
    events = []
    outbox.add(db.own, "before")
    ids = [outbox.publish(db.own, "order.paid") for _ in range(3)]
    outbox.add(db.own, "after")
    db.own.commit()
    with node.relay(db.url, no_destination="wait"):
        wait_for(lambda: "no durable registration wants the event" in caplog.text)
        wait_for(lambda: db.states() == ["PENDING"] * 4)
        assert [job.topic for job in node.jobs.find()] == ["before"]
        node.register("order", lambda event: events.append(event.id), durable="billing")
        wait_for(lambda: db.states() == [] and len(events) == 3)
    assert (events, node.outbox.info().no_destination) == (ids, 0)


@pytest.mark.slow
def test_an_unwanted_event_can_become_dead_and_be_sent_later(db, node):
    events = []
    node.register("order", events.append, durable="large", where="total > 100")
    unwanted = outbox.publish(db.own, "stock.low")
    ids = [outbox.publish(db.own, "order.paid", {"total": total}) for total in (1, 500)]
    outbox.publish(db.own, "price", {"of": 1}, retain=True)
    assert relay_once(db, node, no_destination="dead") == 3
    [(id, state, error)] = db.sql("SELECT id, state, error FROM headrace_outbox")
    assert (id, state) == (unwanted, "DEAD") and "stock.low" in error
    node.register("stock", events.append, durable="buying")
    db.sql("UPDATE headrace_outbox SET state = 'PENDING'")
    assert relay_once(db, node, no_destination="dead") == 1
    wait_for(lambda: sorted(event.id for event in events) == sorted([unwanted, ids[1]]))
    with pytest.raises(headrace.Invalid, match="no_destination"):
        node.relay(db.url, no_destination="hold")


@pytest.mark.slow
def test_the_daemons_file_says_what_becomes_of_unwanted_events(db, tmp_path):
    def states(table):
        return db.sql(f"SELECT state FROM to_{table}")

    config, events = tmp_path / "node.toml", []
    with config.open("w") as file:
        for way in "drop", "wait", "dead":
            outbox.create(db.own, table=f"to_{way}")
            outbox.publish(db.own, f"order.{way}", table=f"to_{way}")
            file.write(f'[[relay]]\ndatabase = "{db.url}"\ntable = "to_{way}"\n')
            file.write(f'no-destination = "{way}"\n')
    config.chmod(0o600)  # The URL may hold a password.
    db.own.commit()
    with Daemon("--data", str(tmp_path / "data"), "--config", str(config)) as daemon:
        assert "order.wait" in daemon.stderr.line_with("Start its subscriber")
        wait_for(lambda: (states("drop"), states("dead")) == ([], [("DEAD",)]))
        assert states("wait") == [("PENDING",)]
        with headrace.Node(join=[daemon.endpoint], data=tmp_path / "late") as node:
            node.register("order", lambda event: events.append(event.topic), durable="billing")
            wait_for(lambda: events and states("wait") == [])
    assert events == ["order.wait"]


# --- One id for two events.


@pytest.mark.parametrize("how", ["in one batch", "in two", "after a restart", "without a store"])
def test_a_different_event_under_a_used_id_is_dead_and_a_repeat_is_not(db, tmp_path, how):
    id, topics = uuid.uuid4().hex, []

    def opened():
        node = headrace.Node(name="owner", data=tmp_path / "owner")
        node.register("order", lambda event: topics.append(event.topic), durable="billing")
        return node

    def relay(owner):
        if how != "without a store":
            return relay_once(db, owner)
        with headrace.Node(join=[owner.endpoint], owner=owner.endpoint) as node:
            node.wait_ready(20)
            return relay_once(db, node)

    outbox.publish(db.own, "order.made", {"a": 1, "b": 2}, b"x", id=id)
    if how == "after a restart":
        with opened() as owner:
            relay(owner)
            wait_for(lambda: topics)
    with opened() as owner:
        if how != "in one batch":
            relay(owner)
        outbox.publish(db.own, "order.paid", {"a": 1, "b": 2}, b"x", id=id)
        outbox.publish(db.own, "order.made", {"b": 2, "a": 1}, b"x", id=str(uuid.UUID(id)))
        outbox.publish(db.own, "order.made", {"a": 1, "b": 3}, b"x", id=id)
        outbox.publish(db.own, "order.made", {"a": 1, "b": 2}, b"y", id=id)
        outbox.publish(db.own, "order.last")
        relay(owner)
        wait_for(lambda: "order.last" in topics)
    assert topics == ["order.made", "order.last"]
    left = db.sql("SELECT topic, state, error FROM headrace_outbox ORDER BY seq")
    assert [row[:2] for row in left] == [("order.paid", "DEAD")] + [("order.made", "DEAD")] * 2
    assert all(id in error for _, _, error in left)


@only("sqlite3")
@pytest.mark.parametrize("batch", [1, 1000])
@pytest.mark.parametrize("other", [{"topic": "other"}, {"params": {"n": 2}}, {"payload": b"yy"}])
def test_a_different_job_under_a_used_id_is_dead(db, node, batch, other):
    job = {"topic": "work", "params": {"n": 1}, "payload": b"x", "id": uuid.uuid4().hex}
    for one in job, {**job, **other}, job:
        outbox.add(db.own, **one)
    relay_once(db, node, batch=batch)
    assert (db.states(), len(node.jobs.find())) == (["DEAD"], 1)


def test_a_duplicate_row_is_erased_after_a_day(db, node):
    ids = [outbox.add(db.own, "work", unique="once") for _ in range(3)]
    assert relay_once(db, node) == 3
    for id, hours in (ids[1], 25), (ids[2], 23):
        marked = (datetime.now(UTC) - timedelta(hours=hours)).isoformat(" ")
        db.sql(f"UPDATE headrace_outbox SET marked = '{marked}' WHERE id = '{id}'")
    relay_once(db, node)
    assert db.sql("SELECT id, state FROM headrace_outbox") == [(ids[2], "DUPLICATE")]


@only("sqlite3")
def test_a_relay_reports_a_repeated_event_and_keeps_the_unmatched_ones(db, node, caplog):
    caplog.set_level("INFO", "headrace")
    node.register("order", lambda event: None, durable="billing")
    id = node.publish("order.paid", durable=True, require=1).id
    outbox.publish(db.own, "order.paid", id=id)
    for _ in range(3):
        outbox.publish(db.own, "unwanted")
    assert relay_once(db, node) == 4
    assert "1 event (at 'order.paid') had been stored within the last ten minutes" in caplog.text
    assert node.outbox.info().unmatched_topics == {"unwanted": 3}


@pytest.mark.slow
def test_a_different_event_that_is_published_under_a_used_id_is_refused(node):
    node.register("order", lambda event: None, durable="billing")
    id = uuid.uuid4().hex
    node.publish("order.made", durable=True, require=1, id=id)
    again = "--durable", "--id", id, "--node", node.endpoint
    assert run("pub", "order.made", *again).stderr == ""
    assert "belongs to an event with" in run("pub", "order.paid", *again, code=2).stderr
