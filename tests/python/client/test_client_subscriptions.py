"""A client has the options of a node's registrations."""

import asyncio
import logging
import time

import headrace
import pytest
from expectations import records
from headrace import aio
from processes import DEADLINE, Daemon
from waiting import wait_for


def test_a_subscription_ends_after_its_count(node):
    with headrace.connect(node.endpoint) as client, client.subscribe("t", count=2) as events:
        for number in range(3):
            client.publish("t", {"n": number})
        assert [event.params["n"] for event in events] == [0, 1]


def test_on_claims_events_from_all_but_sinks_and_subscriptions(node):
    with (
        headrace.connect(node.endpoint) as client,
        client.on("sensor") as rest,
        client.on("sensor", sink=True) as sink,
        client.subscribe("sensor") as watcher,
        client.on("sensor.hall") as hall,
    ):
        for topic in "sensor.hall", "sensor.roof":
            client.publish(topic)
        assert (hall.next(DEADLINE).topic, rest.next(DEADLINE).topic) == (
            "sensor.hall",
            "sensor.roof",
        )
        for events in sink, watcher:
            assert [events.next(DEADLINE).topic for _ in range(2)] == ["sensor.hall", "sensor.roof"]
        with pytest.raises(headrace.Invalid, match=r"iterate over on\(topic\)"):
            client.on("sensor", print)


def test_an_async_client_claims_and_counts_too(node):
    async def topics():
        handled = asyncio.Queue()
        async with aio.connect(node.endpoint) as client, client.on("sensor", count=1) as rest:
            await client.on("sensor.hall", handled.put)
            for topic in "sensor.hall", "sensor.roof", "sensor.door":
                await client.publish(topic)
            return (await handled.get()).topic, [event.topic async for event in rest]

    assert asyncio.run(topics()) == ("sensor.hall", ["sensor.roof"])


def test_a_client_is_warned_of_an_evaluator_that_nobody_offers(node, caplog):
    def own_warnings():
        node.publish("heat")
        return [one for one in records(caplog, logging.WARNING) if "subscription to 'heat'" in one]

    with headrace.connect(node.endpoint) as client, client.subscribe("heat", evaluate="typo"):
        wait_for(own_warnings)
        client.members()
        (warning,) = own_warnings()
    assert "evaluator typo is not offered" in warning


@pytest.mark.ci
def test_a_subscription_survives_a_pause_after_which_the_node_has_forgotten_it(tmp_path):
    with Daemon("--data", tmp_path) as daemon, headrace.connect(daemon.endpoint) as client:
        events = client.subscribe("t")
        daemon.pause()
        time.sleep(12)  # The node drops a client after 10 s of silence.
        daemon.resume()
        for _ in range(2):  # The first events may precede the drop.
            wait_for(lambda: client.publish("t") and events.next(0.2))
            time.sleep(1.5)
            while events.next(0):
                continue
