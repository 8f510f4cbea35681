"""A program that misses events without having asked for that gets a warning."""

import asyncio
import threading

import headrace
import pytest
from expectations import coded
from headrace import aio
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
