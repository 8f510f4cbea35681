"""Publishing and `async for`."""

from __future__ import annotations

import asyncio
import gc

import headrace
import pytest
from aio_support import eventually, on_loop, two_nodes
from headrace import aio


async def numbers(events: aio.Subscription, count: int) -> list[int]:
    return [(await anext(events)).params["n"] for _ in range(count)]


@on_loop
async def test_events_arrive_in_order_with_their_fields() -> None:
    async with two_nodes() as (sender, receiver), receiver.subscribe("t", where="n > 0") as events:
        await sender.wait_listener("t.a", 20)
        for number in range(3):
            published = await sender.publish("t.a", {"n": number}, b"bulk", headers={"k": "v"})
        first, second = await anext(events), await anext(events)
        assert (first.topic, first.params, first.payload) == ("t.a", {"n": 1}, b"bulk")
        assert (second.id, second.node, second.headers) == (published.id, sender.id, {"k": "v"})
        assert await events.next(timeout=0.01) is None


@on_loop
async def test_retained_and_local_events_and_evaluators_work() -> None:
    async with two_nodes() as (sender, receiver):
        await sender.publish("t", {"n": 1}, retain=True)
        sender.offer_evaluator("odd", lambda event: event.params["n"] % 2)
        receiver.offer_evaluator("odd", lambda event: event.params["n"] % 2)
        events = receiver.subscribe("t", latest=True, evaluate="odd")
        assert await numbers(events, 1) == [1]
        await sender.wait_listener("t", 20)
        assert (await sender.publish("t", {"n": 3}, local=True)).destinations == 0
        await sender.publish("t", {"n": 4})
        assert sender.try_publish("t", {"n": 5}).destinations == 1
        assert await numbers(events, 1) == [5]


@on_loop
async def test_a_publisher_that_is_ahead_by_more_than_all_buffers_loses_nothing() -> None:
    count, payload = 400, bytes(200_000)
    async with two_nodes() as (sender, receiver), receiver.subscribe("t") as events:
        await sender.wait_listener("t", 20)
        publishes = [
            asyncio.create_task(sender.publish("t", {"n": number}, payload, timeout=None))
            for number in range(count)
        ]
        await asyncio.wait_for(publishes[60], 30)
        assert not publishes[-1].done()
        assert await numbers(events, count) == list(range(count))
        assert [each.dropped for each in await asyncio.gather(*publishes)] == [0] * count
        assert events.dropped == 0


@on_loop
async def test_cancelling_a_waiting_publish_withdraws_only_its_event() -> None:
    async with aio.Node() as node, node.subscribe("t", queue=2) as events:
        publishes = [
            asyncio.create_task(node.publish("t", {"n": number}, timeout=None))
            for number in range(5)
        ]
        await asyncio.sleep(0)
        publishes[3].cancel()
        await asyncio.wait([publishes[3]])
        assert await numbers(events, 4) == [0, 1, 2, 4]
        assert (await publishes[4]).dropped == 0


@on_loop
async def test_a_publish_drops_its_event_after_the_timeout() -> None:
    async with aio.Node() as node, node.subscribe("t", queue=2):
        for _ in range(2):
            await node.publish("t", timeout=None)
        assert (await node.publish("t", timeout=0.01)).dropped == 1


@on_loop
async def test_closing_the_node_ends_a_waiting_publish_and_an_iteration() -> None:
    async with aio.Node() as node:
        full, empty = node.subscribe("full", queue=2), node.subscribe("empty")
        publishes = [asyncio.create_task(node.publish("full", timeout=None)) for _ in range(5)]
        reading = asyncio.create_task(anext(empty, "ended"))
        await asyncio.sleep(0)
    assert await reading == "ended"
    results = await asyncio.gather(*publishes, return_exceptions=True)
    assert all(isinstance(each, (headrace.Published, headrace.Closed)) for each in results)
    assert len([event async for event in full]) >= 2
    with pytest.raises(headrace.Closed):
        await node.publish("t")


@on_loop
async def test_dropped_events_are_counted() -> None:
    async with aio.Node() as node:
        newest = node.subscribe("a", queue=2)
        dropped = sum(node.try_publish("a").dropped for _ in range(10))
        await newest.close()
        assert newest.dropped == dropped >= 8
        oldest = node.subscribe("b", queue=2, overflow="oldest")
        for number in range(5):
            await node.publish("b", {"n": number})
        await eventually(lambda: oldest.dropped == 3)
        assert await numbers(oldest, 2) == [3, 4]


@on_loop
async def test_cancelled_reads_lose_no_event() -> None:
    async with aio.Node() as node, node.subscribe("t") as events:
        received: list[int] = []

        async def read() -> None:
            async for event in events:
                received.append(event.params["n"])

        for number in range(300):
            reader = asyncio.create_task(read())
            await node.publish("t", {"n": number})
            for _ in range(number % 5):
                await asyncio.sleep(0)
            reader.cancel()
            await asyncio.wait([reader])
        received += await numbers(events, 300 - len(received))
        assert received == list(range(300))


@on_loop
async def test_tasks_that_share_a_subscription_get_each_event_once() -> None:
    async with aio.Node() as node:
        events = node.subscribe("t", count=100)

        async def read() -> list[int]:
            return [event.params["n"] async for event in events]

        readers = [asyncio.create_task(read()) for _ in range(3)]
        for number in range(100):
            await node.publish("t", {"n": number})
        assert sorted(sum(await asyncio.gather(*readers), [])) == list(range(100))


@on_loop
async def test_endless_publishing_and_reading_let_other_tasks_run() -> None:
    async with aio.Node() as node, node.subscribe("t") as events:
        ran = asyncio.Event()
        asyncio.get_running_loop().call_later(0.01, ran.set)
        for _ in range(10_000_000):
            await node.publish("nobody.listens")
            if ran.is_set():
                break
        assert ran.is_set()
        ran.clear()
        for _ in range(1000):
            node.try_publish("t")
        asyncio.get_running_loop().call_later(0.01, ran.set)
        async for _ in events:
            node.try_publish("t")
            if ran.is_set():
                break


@on_loop
async def test_a_subscription_ends_with_its_block_or_its_last_reference() -> None:
    async with aio.Node() as node:
        async with node.subscribe("t") as events:
            assert node.match_count("t") == 1
        assert node.match_count("t") == 0
        with pytest.raises(headrace.Closed):
            await events.next()
        await node.subscribe("t")
        gc.collect()
        assert node.registrations() == []


@on_loop
async def test_a_reader_answers_requests_only_if_it_asks_for_them() -> None:
    async with two_nodes() as (client, server):
        monitor = server.subscribe("watched")
        await client.wait_listener("watched", 20)
        with pytest.raises(headrace.NotFound):
            await client.request("watched", timeout=30)
        assert not (await anext(monitor)).is_request

        requests = server.subscribe("t", requests=True)
        await client.wait_listener("t", 20)
        asked = [asyncio.create_task(client.request("t", {"n": n}, timeout=30)) for n in range(2)]
        events = {(event := await anext(requests)).params["n"]: event for _ in range(2)}
        events[1].reply({"answer": 42})
        assert (await asked[1]).params == {"answer": 42}
        del event, events
        with pytest.raises(headrace.NotFound):
            await asked[0]


@on_loop
async def test_wrong_arguments_are_explained() -> None:
    async with aio.Node() as node:
        with pytest.raises(TypeError, match="did you mean 'group'"):
            node.subscribe("t", queue_group="g")
        with pytest.raises(headrace.Invalid, match="needs a callback"):
            node.subscribe("t", durable="name")
        with pytest.raises(headrace.Invalid, match="timeout"):
            await node.subscribe("t").next(-1)
        with pytest.raises(headrace.Timeout, match="nobody listens"):
            await node.wait_listener("elsewhere", 0.01)
        with pytest.raises(headrace.Invalid):
            await node.wait_listener("a b")


@on_loop
async def test_a_client_publishes_requests_and_subscribes(node: headrace.Node) -> None:
    node.register("echo", lambda event: event.reply(event.params))
    async with aio.connect(node.endpoint) as client, client.subscribe("t") as events:
        handled: asyncio.Queue[headrace.Event] = asyncio.Queue()
        registration = await client.subscribe("t", handled.put)
        assert (await client.publish("t", {"n": 1})).destinations == 1
        assert await numbers(events, 1) == [1]
        assert (await handled.get()).params == {"n": 1}
        assert await registration.unregister()
        assert (await client.request("echo", {"n": 2}, timeout=30)).params == {"n": 2}
        assert len(await client.request_all("echo", timeout=30)) == 1
        assert (await client.publish_durable("t", {"n": 3}, require=0)).level == "disk"
        assert await numbers(events, 1) == [3]
        unread = await client.subscribe("other")
        await client.subscribe("other", handled.put)
    assert [event async for event in unread] == []
