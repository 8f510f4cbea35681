"""A subscriber ends with the current retained values and member states, whatever it has missed."""

import sys
import textwrap

import headrace
import pytest
from processes import Process
from waiting import wait_for


def drain(events):
    return list(iter(lambda: events.next(0.5), None))


@pytest.mark.parametrize("is_client", [False, True])
def test_a_missed_clearing_arrives_later_and_a_late_joiner_gets_none(node, is_client):
    node.publish("state.alarm", {"on": True}, retain=True)
    with headrace.connect(node.endpoint) as client:
        host = client if is_client else node
        events = host.subscribe("state", latest=True, queue=1, overflow="oldest")
        assert events.next(20).params == {"on": True}
        node.publish("state.alarm", retain=True)
        node.publish("state.mode", {"mode": 1}, retain=True)
        wait_for(lambda: events.dropped)
        missing = {"state.alarm": {}, "state.mode": {"mode": 1}}
        while missing:
            event = events.next(30)
            assert event.params == missing.pop(event.topic)
        late = host.subscribe("state", latest=True)
        assert [event.topic for event in (late.next(20), *drain(late))] == ["state.mode"]


@pytest.mark.parametrize("last", [{"speed": 1}, {}])
def test_a_late_joiner_ends_with_the_newest_value_that_clients_have_retained(pair, last):
    for node, params in zip(pair, ({"speed": 0}, last), strict=True):
        with headrace.connect(node.endpoint) as client:
            client.publish("setting", params, retain=True)
    for node in pair:
        with node.subscribe("setting", latest=True) as events:
            for other in pair:  # Each node sends its retained event before this one.
                wait_for(lambda other=other: other.match_count("setting.end") == 1)
                other.publish("setting.end")
            values, ends = [{}], 0
            while ends < 2:
                event = events.next(20)
                ends += event.topic == "setting.end"
                values += [event.params] * (event.topic == "setting")
            assert values[-1] == last
        wait_for(lambda: not any(other.match_count("setting.end") for other in pair))


@pytest.mark.slow
def test_a_client_learns_what_became_of_the_members_during_its_outage(node):
    code = """
        import sys, headrace
        events = headrace.connect(sys.argv[1]).subscribe("$sys.member", where="name = 'camera'")
        print("ready", flush=True)
        print(next(event for event in events if event.params["state"] == "left").topic, flush=True)
    """
    with Process([sys.executable, "-c", textwrap.dedent(code), node.endpoint]) as watcher:
        assert watcher.line() == "ready"
        watcher.pause()
        wait_for(lambda: not node.registrations(), 60)
        with headrace.Node(name="camera", join=node.endpoint):
            wait_for(lambda: len(node.members()) == 2)
        wait_for(lambda: node.members()[1].state == "left")
        watcher.resume()
        assert watcher.line() == "$sys.member.left"


@pytest.mark.slow
def test_the_first_event_of_a_publisher_that_was_believed_dead_arrives(node):
    code = """
        import sys, headrace
        node = headrace.Node(join=sys.argv[1])
        node.wait_listener("frame", 20)
        node.publish("frame", {"number": 0})
        sys.stdin.readline()
        node.publish("frame", {"number": 1})
        sys.stdin.readline()
    """
    with (
        node.subscribe("frame") as events,
        Process([sys.executable, "-c", textwrap.dedent(code), node.endpoint]) as camera,
    ):
        assert events.next(30).params == {"number": 0}
        camera.pause()
        camera.tell("publish")
        wait_for(lambda: node.members()[1].state == "dead", 90)
        camera.resume()
        assert events.next(20).params == {"number": 1}
