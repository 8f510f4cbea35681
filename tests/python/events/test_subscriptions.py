"""Plain subscriptions: everything at a topic and below, and nothing is taken from anybody."""

from __future__ import annotations

import threading

import headrace
import pytest
from waiting import wait_for

Pair = tuple[headrace.Node, headrace.Node]


def test_who_subscribes_takes_nothing_from_a_registration_above(node: headrace.Node) -> None:
    alarms: list[str] = []
    looked: list[str] = []
    node.on("sensor")(lambda event: alarms.append(event.topic))
    node.subscribe("sensor.hall", lambda event: looked.append(event.topic))
    assert node.publish("sensor.hall").destinations == 1
    wait_for(lambda: alarms == looked == ["sensor.hall"])


def test_events_can_be_taken_one_by_one(pair: Pair) -> None:
    owner, joined = pair
    events = joined.subscribe("a", where="n > 1", queue=3)
    owner.wait_listener("a.b")
    for number in range(4):
        owner.publish("a.b", {"n": number}, b"payload")
    first = next(events)
    assert (first.topic, first.params, first.payload) == ("a.b", {"n": 2}, b"payload")
    second = events.next(timeout=20)
    assert second is not None and second.params == {"n": 3} and second.seq == first.seq + 1
    assert events.next(timeout=0) is None
    assert events.dropped == 0


def test_what_is_not_taken_in_time_is_lost_and_counted(node: headrace.Node) -> None:
    events = node.subscribe("t", queue=2, overflow="oldest")
    for number in range(5):
        node.publish("t", {"n": number})
    wait_for(lambda: events.dropped == 3)
    events.close()
    assert [event.params["n"] for event in events] == [3, 4]


@pytest.mark.parametrize("end", ["subscription", "node"])
def test_a_loop_over_events_ends_with_its_subscription_or_node(end: str) -> None:
    node = headrace.Node()
    events = node.subscribe("t")
    node.publish("t")
    seen: list[str] = []
    thread = threading.Thread(target=lambda: seen.extend(event.topic for event in events))
    thread.start()
    wait_for(lambda: seen == ["t"])
    if end == "subscription":
        events.close()
    else:
        node.close()
    thread.join(timeout=20)
    assert not thread.is_alive()
    assert seen == ["t"]
    with pytest.raises(headrace.Closed):
        events.next()
    node.close()


def test_wildcards_of_other_systems_are_refused_with_ours(node: headrace.Node) -> None:
    for topic in ("sensor.#", "+.hall", "#"):
        with pytest.raises(headrace.Invalid, match="`>`"):
            node.subscribe(topic)
    assert not node.registrations()
