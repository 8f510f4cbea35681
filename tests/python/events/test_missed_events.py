"""Missed events are counted, and cause a warning unless the program has asked to lose events."""

import asyncio
import sys
import textwrap
import threading
import time

import headrace
import pytest
from expectations import coded
from headrace import aio
from processes import Process
from waiting import wait_for

CODE = "event.buffer_overflow"
PAYLOAD = bytes(200_000)
OPTIONS = [({}, 1), ({"queue": 4}, 0), ({"overflow": "oldest"}, 0)]


@pytest.mark.parametrize(("options", "warnings"), OPTIONS)
def test_an_unread_subscription_warns_once_unless_it_has_options(node, caplog, options, warnings):
    subscription = node.subscribe("frame", **options)

    def has_dropped():
        for _ in range(20):
            node.publish("frame", payload=PAYLOAD)
        return subscription.dropped > 30 and len(coded(caplog, CODE)) >= warnings

    wait_for(has_dropped)
    node.close()
    assert len(coded(caplog, CODE)) == warnings
    assert all("at frame has lost" in message for message in coded(caplog, CODE))


@pytest.mark.parametrize(("options", "warnings"), OPTIONS)
def test_a_slow_callback_warns_once_unless_it_has_options(pair, caplog, options, warnings):
    publisher, subscriber = pair
    may_hurry = threading.Event()
    subscriber.subscribe("frame", lambda _: may_hurry.wait(0.05), **options)
    publisher.wait_listener("frame")

    def has_dropped():
        for _ in range(20):
            publisher.try_publish("frame", payload=PAYLOAD)
        return subscriber.registrations()[0].dropped > 30 and len(coded(caplog, CODE)) >= warnings

    wait_for(has_dropped)
    may_hurry.set()
    subscriber.close()
    assert len(coded(caplog, CODE)) == warnings


COUNTER = """
import sys, headrace
is_client, endpoint, where = sys.argv[1] == "client", sys.argv[2], sys.argv[3] or None
host = headrace.connect(endpoint) if is_client else headrace.Node(join=endpoint)
events, received = host.subscribe("frame", where=where), 0
print("ready", flush=True)
while received + events.dropped < 200:
    received += events.next(0.1) is not None
print(received, events.dropped, flush=True)
"""


@pytest.mark.parametrize(
    ("kind", "where", "pause"),
    [
        ("node", "", 0),
        ("node", "wanted", 0),
        ("client", "", 0),
        pytest.param("node", "wanted", 30, marks=pytest.mark.slow),
        pytest.param("client", "wanted", 30, marks=pytest.mark.slow),
    ],
)
def test_a_paused_subscriber_counts_each_event_that_it_has_missed(node, kind, where, pause):
    with Process([sys.executable, "-c", COUNTER, kind, node.endpoint, where]) as subscriber:
        assert subscriber.line() == "ready"
        node.wait_listener("frame", 20)
        subscriber.pause()
        if pause:
            wait_for(lambda: node.match_count("frame") == 0, 2 * pause)
        for number in range(400 if where else 200):
            node.try_publish("frame", {"wanted": number % 2 == 0}, PAYLOAD)
        subscriber.resume()
        received, dropped = map(int, subscriber.line(60).split())
    assert received + dropped == 200
    assert dropped > 0 or kind == "client"


def test_a_filter_function_does_not_hide_the_misses_of_its_selector(node):
    code = """
        import sys, time, headrace
        host, seen = headrace.Node(join=sys.argv[1]), []
        host.register("frame", seen.append, where="wanted", evaluate=lambda event: True)
        everything = host.subscribe("frame")
        print("ready", flush=True)
        while everything.next(30).params["number"] < 299:
            pass
        print("warm", flush=True)
        while len(seen) + host.registrations()[0].dropped < 200:
            time.sleep(0.05)
        print("counted", flush=True)
    """
    with Process([sys.executable, "-c", textwrap.dedent(code), node.endpoint]) as subscriber:
        assert subscriber.line() == "ready"
        wait_for(lambda: node.publish("frame", {"wanted": False, "number": 0}).destinations)
        for number in range(300):
            node.publish("frame", {"wanted": False, "number": number})
        assert subscriber.line() == "warm"
        subscriber.pause()
        for _ in range(200):
            node.try_publish("frame", {"wanted": True}, PAYLOAD)
        subscriber.resume()
        assert subscriber.line(60) == "counted"


@pytest.mark.slow
def test_a_new_subscription_does_not_inherit_the_misses_of_a_killed_client(pair):
    publisher, node = pair
    with Process([sys.executable, "-c", COUNTER, "client", node.endpoint, ""]) as first:
        publisher.wait_listener("frame", 20)
        first.kill()
    wait_for(lambda: publisher.match_count("frame") == 0, 60)
    for _ in range(10):
        publisher.publish("frame")
    with headrace.connect(node.endpoint) as client, client.subscribe("frame") as events:
        publisher.wait_listener("frame", 20)
        publisher.publish("frame")
        assert events.next(20) is not None
        assert events.next(2.5) is None  # Two comparisons with the node take place meanwhile.
        assert events.dropped == 0


@pytest.mark.parametrize("overflow", ["newest", "oldest", "latest"])
@pytest.mark.parametrize("is_client", [False, True])
def test_retained_events_that_a_buffer_drops_arrive_later(node, is_client, overflow):
    for room in range(6):
        node.publish(f"state.{room}", {"room": room}, retain=True)
    with headrace.connect(node.endpoint) as client:
        host = client if is_client else node
        events = host.subscribe("state", latest=True, queue=3, overflow=overflow)
        time.sleep(0.2)
        assert sorted(events.next(30).params["room"] for _ in range(6)) == list(range(6))


@pytest.mark.slow
def test_a_paused_client_gets_a_large_retained_set_at_its_own_pace(node):
    for room in range(3000):
        node.publish(f"state.{room}", payload=bytes(60_000), retain=True)
    code = """
        import os, signal, sys, headrace
        rooms = set()
        events = headrace.connect(sys.argv[1]).subscribe("state", latest=True)
        print("ready", flush=True)
        os.kill(os.getpid(), signal.SIGSTOP)
        while len(rooms) < 3000:
            rooms.add(events.next(30).topic)
        print("done", flush=True)
    """
    with Process([sys.executable, "-c", textwrap.dedent(code), node.endpoint]) as client:
        assert client.line() == "ready"
        time.sleep(1)
        assert node.registrations()[0].acted < 1000
        client.resume()
        assert client.line(120) == "done"


def test_a_subscription_that_keeps_up_causes_no_warning(node, caplog):
    subscription = node.subscribe("frame")
    for _ in range(200):
        node.publish("frame", payload=PAYLOAD)
        next(subscription)
    node.close()
    assert not coded(caplog, CODE)


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
@pytest.mark.parametrize("is_async", [False, True])
def test_the_outcome_of_a_job_in_a_durable_callback_warns_once(tmp_path, caplog, is_async):
    class Skip(headrace.GiveUp):
        pass

    attempts = []
    durable = headrace.Durable("billing", max_attempts=2, backoff=0.01)

    def callback(event):
        attempts.append(event.id)
        raise Skip

    async def handler(event):
        callback(event)

    async def main():
        async with aio.Node(data=tmp_path) as node:
            await node.register("order", handler, durable=durable)
            await node.publish_durable("order")
            await asyncio.to_thread(wait_for, lambda: len(attempts) == 2)

    if is_async:
        asyncio.run(main())
    else:
        with headrace.Node(data=tmp_path) as node:
            node.subscribe("order", callback, durable=durable)
            node.publish("order", durable=True)
            wait_for(lambda: len(attempts) == 2)
    [message] = coded(caplog, "durable.outcome_ignored")
    assert "has raised Skip" in message
