"""Events within a node and between two."""

from __future__ import annotations

import queue
import sys
import threading
from datetime import datetime, timedelta, timezone
from typing import Any

import pytest

import headrace
from processes import run_script
from waiting import wait_for

Pair = tuple[headrace.Node, headrace.Node]


def test_an_event_crosses_between_nodes_whole(pair: Pair) -> None:
    owner, joined = pair
    seen: list[headrace.Event] = []
    joined.register("weather.us", seen.append)
    wait_for(lambda: owner.match_count("weather.us") == 1)
    published = owner.publish("weather.us", {"wind": 3}, b"\0storm")
    wait_for(lambda: seen)
    event = seen[0]
    assert (event.topic, event.params, event.payload) == ("weather.us", {"wind": 3}, b"\0storm")
    assert (event.node, event.id) == (owner.id, published.id)
    assert (published.destinations, published.dropped) == (1, 0)
    assert abs(event.time - datetime.now(timezone.utc)) < timedelta(minutes=1)
    assert event.seq >= 1


@pytest.mark.slow
def test_small_events_that_wait_keep_no_large_buffers() -> None:
    done = run_script(
        """
        import os, time
        import headrace
        def memory():
            with open("/proc/self/statm") as statm:
                return int(statm.read().split()[1]) * 4096
        owner = headrace.Node()
        joined = headrace.Node(join=owner.endpoint)
        joined.register("t", lambda event: time.sleep(600))
        owner.wait_listener("t", timeout=20)
        before = memory()
        for _ in range(6000):
            while owner.try_publish("t", {"n": 1}).dropped:
                pass
            time.sleep(0.0002)  # one at a time, as a sensor does it
        print((memory() - before) >> 20, flush=True)
        os._exit(0)
        """
    )
    assert int(done.stdout) < 30, done.stderr  # MiB; each in 8 KiB would be 47


def test_headers_stand_beside_the_parameters_and_in_selectors(pair: Pair) -> None:
    owner, joined = pair
    seen: list[headrace.Event] = []
    joined.register("t", seen.append, where="$header.kind = 'x'")
    wait_for(lambda: owner.match_count("t") == 1)
    assert owner.publish("t").destinations == 0
    owner.publish("t", {"n": 1}, headers={"kind": "x", "trace": "t1"})
    owner.try_publish("t", headers={"kind": "x"})
    wait_for(lambda: len(seen) == 2)
    assert seen[0].headers == {"kind": "x", "trace": "t1"} and seen[0].params == {"n": 1}
    assert seen[1].headers == {"kind": "x"}
    with pytest.raises(headrace.Invalid, match="headers"):
        owner.publish("t", headers={"n": 1})  # type: ignore[dict-item]


def test_the_last_events_come_first_to_who_asks_for_them(pair: Pair) -> None:
    owner, joined = pair
    owner.publish("room.a", {"n": 1}, retain=True)
    owner.publish("room.a", {"n": 2}, retain=True)
    owner.publish("room.b", {"n": 3}, retain=True)
    owner.publish("room.b", retain=True)
    joined.try_publish("room.c", {"n": 4}, retain=True)
    seen: list[int] = []
    joined.register("room.*", lambda event: seen.append(event.params["n"]), latest=True)
    wait_for(lambda: sorted(seen) == [2, 4])
    owner.publish("room.a", {"n": 5})
    wait_for(lambda: len(seen) == 3)
    assert seen[-1] == 5


def test_events_of_one_publisher_arrive_in_order(pair: Pair) -> None:
    owner, joined = pair
    seen: list[int] = []
    joined.register("count", lambda event: seen.append(event.params["n"]))
    wait_for(lambda: owner.match_count("count") == 1)
    for number in range(2000):
        assert owner.publish("count", {"n": number}, timeout=20).dropped == 0
    wait_for(lambda: len(seen) == 2000)
    assert seen == list(range(2000))


def test_an_event_without_parameters_has_an_empty_dict_of_its_own(node: headrace.Node) -> None:
    seen: list[headrace.Event] = []
    node.register("t", seen.append)
    node.publish("t")
    node.publish("t")
    wait_for(lambda: len(seen) == 2)
    seen[0].params["mine"] = 1
    assert seen[0].params == {"mine": 1} and seen[1].params == {} and seen[1].payload == b""


def test_a_sink_gets_what_a_more_specific_topic_took(node: headrace.Node) -> None:
    seen: dict[str, int] = {"leaf": 0, "plain": 0, "sink": 0}

    def count(name: str) -> Any:
        def seen_one(event: headrace.Event) -> None:
            seen[name] += 1

        return seen_one

    node.register("a.b", count("leaf"))
    node.register("a", count("plain"))
    node.register("*", count("sink"), sink=True)
    node.publish("a.b")
    node.publish("a.c")
    wait_for(lambda: seen == {"leaf": 1, "plain": 1, "sink": 2})


def test_decorators_return_the_function_and_last_as_long_as_the_node(node: headrace.Node) -> None:
    seen: list[str] = []

    @node.on("t")
    def one(event: headrace.Event) -> None:
        seen.append("one")

    @node.on("t", sink=True)
    def two(event: headrace.Event) -> None:
        seen.append("two")

    assert one.__name__ == "one" and two.__name__ == "two"
    del one, two
    node.publish("t")
    wait_for(lambda: sorted(seen) == ["one", "two"])


def test_unregister_ends_the_callbacks_and_is_true_once(node: headrace.Node) -> None:
    seen: list[headrace.Event] = []
    registration = node.register("t", seen.append)
    other = node.register("u", seen.append)
    assert registration.id != other.id
    assert node.match_count("t") == 1
    assert registration.unregister() is True
    assert registration.unregister() is False
    assert node.match_count("t") == 0
    assert node.publish("t").destinations == 0
    node.publish("u")
    wait_for(lambda: seen)
    assert [event.topic for event in seen] == ["u"]


def test_unregister_waits_for_the_callback_that_runs(node: headrace.Node) -> None:
    entered, leave, left = threading.Event(), threading.Event(), threading.Event()

    def callback(event: headrace.Event) -> None:
        entered.set()
        leave.wait(20)
        left.set()

    registration = node.register("t", callback)
    node.publish("t")
    assert entered.wait(20)
    results: list[tuple[bool, bool]] = []
    waiter = threading.Thread(
        target=lambda: results.append((registration.unregister(), left.is_set()))
    )
    waiter.start()
    leave.set()
    waiter.join(20)
    assert results == [(True, True)]


def test_a_callback_may_unregister_itself(node: headrace.Node) -> None:
    results: list[bool] = []
    registration: headrace.Registration

    def callback(event: headrace.Event) -> None:
        results.append(registration.unregister())

    registration = node.register("t", callback)
    node.publish("t")
    wait_for(lambda: results)
    assert results == [True]


def test_what_a_callback_raises_is_reported_and_the_next_event_comes(
    node: headrace.Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    reported: list[Any] = []
    monkeypatch.setattr(sys, "unraisablehook", reported.append)
    seen: list[int] = []

    @node.on("t")
    def callback(event: headrace.Event) -> None:
        if event.params["n"] == 1:
            raise LookupError("nothing there")
        seen.append(event.params["n"])

    node.publish("t", {"n": 1})
    node.publish("t", {"n": 2})
    wait_for(lambda: seen == [2])
    assert len(reported) == 1
    assert isinstance(reported[0].exc_value, LookupError)
    assert reported[0].exc_traceback is not None
    assert reported[0].object is callback


def test_an_event_stands_after_its_callback(node: headrace.Node) -> None:
    seen: list[headrace.Event] = []
    node.register("t", seen.append)
    for number in range(500):
        node.publish("t", {"n": number}, b"x" * number, timeout=20)
    wait_for(lambda: len(seen) == 500)
    assert all(event.payload == b"x" * number for number, event in enumerate(seen))
    assert all(event.params == {"n": number} for number, event in enumerate(seen))
    with pytest.raises(AttributeError):
        setattr(seen[0], "topic", "other")


def test_a_callback_may_publish(node: headrace.Node) -> None:
    seen: list[str] = []
    node.register("first", lambda event: node.publish("second", payload=event.payload))
    node.register("second", lambda event: seen.append(event.payload.decode()))
    node.publish("first", payload=b"on")
    wait_for(lambda: seen == ["on"])


def test_without_anyone_who_wants_it_an_event_goes_nowhere(node: headrace.Node) -> None:
    for publish in (node.publish, node.try_publish):
        published = publish("nobody")
        assert (published.destinations, published.dropped) == (0, 0)
        assert len(published.id) == 32


def test_only_headrace_publishes_to_its_own_topics(node: headrace.Node) -> None:
    with pytest.raises(headrace.Forbidden, match="sys"):
        node.publish("$sys.mine")


def test_a_node_tells_its_program_what_becomes_of_other_nodes(node: headrace.Node) -> None:
    seen: list[tuple[str, dict[str, Any]]] = []
    node.register("$sys.member.>", lambda event: seen.append((event.topic, event.params)))

    def params(what: str, name: str) -> list[dict[str, Any]]:
        return [p for t, p in list(seen) if t == f"$sys.member.{what}" and p["name"] == name]

    with headrace.Node(name="guest", join=[node.endpoint]) as guest:
        wait_for(lambda: params("alive", "guest"))
        guest.register("guest.listens", print)
        wait_for(lambda: params("advert", "guest"))
        row = next(member for member in node.members() if member.name == "guest")
        assert params("alive", "guest") == [
            {"node": guest.id, "name": "guest", "state": "alive", "incarnation": row.incarnation}
        ]
        assert row.advert_version > 0
        wait_for(lambda: any(member.round_trip for member in node.members()))
        assert abs(row.since - datetime.now(timezone.utc)) < timedelta(minutes=1)
    wait_for(lambda: params("left", "guest"))


@pytest.mark.parametrize("fn", [None, "text", 5])
def test_a_callback_must_be_callable(node: headrace.Node, fn: Any) -> None:
    with pytest.raises(headrace.Invalid, match="fn"):
        node.register("t", fn)
    with pytest.raises(headrace.Invalid, match="fn"):
        node.consume("t", fn)


def test_what_would_never_be_called_is_refused(node: headrace.Node) -> None:
    async def later(_: object) -> None: ...

    for register in node.register, node.consume:
        with pytest.raises(headrace.Invalid, match="async"):
            register("t", later)  # type: ignore[arg-type]
    for bare in node.on, node.consumer:  # @node.on, without a topic
        with pytest.raises(headrace.Invalid, match="expected str, found function"):
            bare(lambda _: None)  # type: ignore[arg-type]
    assert node.registrations() == []


def test_a_registration_acts_on_what_its_evaluator_says(pair: Pair) -> None:
    owner, joined = pair
    seen: dict[str, list[int]] = {"where": [], "code": [], "others": [], "first": []}

    def into(name: str) -> Any:
        return lambda event: seen[name].append(event.params["n"])

    joined.register("count", into("where"), where="n BETWEEN 3 AND 5")
    joined.register("count", into("code"), evaluate=lambda event: event.params["n"] % 4 == 0)
    joined.register("count", into("others"), where="n BETWEEN 3 AND 5", phase=False)
    joined.register("count", into("first"), count=2)
    wait_for(lambda: owner.match_count("count") == 1)
    for number in range(1, 9):
        assert owner.publish("count", {"n": number}).destinations == 1
    wait_for(lambda: sum(map(len, seen.values())) >= 12)
    assert seen == {"where": [3, 4, 5], "code": [4, 8], "others": [1, 2, 6, 7, 8], "first": [1, 2]}


def test_a_condition_that_is_none_says_where(node: headrace.Node) -> None:
    with pytest.raises(headrace.Invalid, match="column 4"):
        node.register("t", print, where="n >")
    with pytest.raises(headrace.Invalid, match="group"):
        node.on("t", count=3, group="g")(print)
    assert node.match_count("t") == 0


def test_a_group_shares_its_events(pair: Pair) -> None:
    owner, joined = pair
    seen: list[int] = []
    for node in pair:
        node.register("work", lambda event: seen.append(event.params["n"]), group="workers")
    wait_for(lambda: owner.match_count("work") == 2)
    for number in range(100):
        assert owner.publish("work", {"n": number}).destinations == 1
    wait_for(lambda: len(seen) == 100)
    assert sorted(seen) == list(range(100))


def test_a_slow_function_misses_what_its_overflow_says(node: headrace.Node) -> None:
    held = threading.Event()
    seen: dict[str, list[int]] = {"oldest": [], "latest": []}

    def into(name: str) -> Any:
        def see(event: headrace.Event) -> None:
            seen[name].append(event.params["n"])
            assert held.wait(30)

        return see

    node.register("t.*", into("oldest"), overflow="oldest", queue=2)
    node.on("t.*", overflow="latest")(into("latest"))
    assert node.publish("t.a", {"n": 0}).dropped == 0
    wait_for(lambda: seen == {"oldest": [0], "latest": [0]})
    for number, topic in enumerate(["t.a", "t.b", "t.a"], start=1):
        assert node.publish(topic, {"n": number}).dropped == 0
    held.set()
    wait_for(lambda: seen == {"oldest": [0, 2, 3], "latest": [0, 3, 2]})
    told = {info.overflow: (info.topic, info.queue, info.dropped) for info in node.registrations()}
    assert told == {"oldest": ("t.*", 2, 1), "latest": ("t.*", None, 1)}
    with pytest.raises(headrace.Invalid, match="invalid overflow 'some': use newest"):
        node.register("t", print, overflow="some")  # type: ignore[arg-type]


def test_waiting_for_a_listener_ends_when_there_is_one(pair: Pair) -> None:
    owner, joined = pair
    with pytest.raises(headrace.Timeout):
        owner.wait_listener("sensor.hall", timeout=0)
    heard: queue.SimpleQueue[headrace.Event] = queue.SimpleQueue()
    joined.register("sensor", heard.put)
    owner.wait_listener("sensor.hall", timeout=20)
    owner.publish("sensor.hall", {"celsius": 21.5})
    assert heard.get(timeout=20).params == {"celsius": 21.5}


@pytest.mark.slow
@pytest.mark.parametrize("far", [False, True])
def test_who_never_drops_waits_for_a_function_that_stands_still(pair: Pair, far: bool) -> None:
    publisher, other = pair
    seen: list[int] = []
    go = threading.Event()
    node = other if far else publisher
    node.register("t", lambda event: (go.wait(20), seen.append(event.seq)))
    wait_for(lambda: publisher.match_count("t") == 1)
    threading.Timer(1.5, go.set).start()
    events = 400  # of 60 kB: more than may wait
    for _ in range(events):
        assert publisher.publish("t", payload=bytes(60_000), timeout=None).dropped == 0
    wait_for(lambda: len(seen) == events)
