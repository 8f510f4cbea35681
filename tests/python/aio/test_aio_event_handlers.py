"""Async handlers for events, requests and durable events."""

from __future__ import annotations

import asyncio
import threading
from pathlib import Path

import headrace
import pytest
from aio_support import count_threads, eventually, on_loop, record_loop_errors, two_nodes
from headrace import aio
from processes import run_script


@on_loop
async def test_a_handler_gets_one_event_at_a_time_in_order_on_the_loop() -> None:
    steps = []
    async with aio.Node() as node:

        @node.on("t")
        async def handle(event: headrace.Event) -> None:
            steps.append((event.params["n"], threading.current_thread()))
            await asyncio.sleep(0)
            steps.append((event.params["n"], threading.current_thread()))

        for number in range(200):
            await node.publish("t", {"n": number})
    assert steps == [(step // 2, threading.current_thread()) for step in range(400)]


@on_loop
async def test_register_claims_events_and_subscribe_does_not() -> None:
    seen = []
    async with aio.Node() as node:
        await node.register("a", lambda event: seen.append(("parent", event.topic)))
        await node.register("a.claimed", lambda event: seen.append(("child", event.topic)))
        await node.subscribe("a.watched", lambda event: seen.append(("watcher", event.topic)))
        await node.publish("a.claimed")
        await node.publish("a.watched")
    expected = [("child", "a.claimed"), ("parent", "a.watched"), ("watcher", "a.watched")]
    assert sorted(seen) == expected


@on_loop
async def test_waiting_handlers_and_requests_need_no_threads(tmp_path: Path) -> None:
    count = 100
    async with aio.Node(data=tmp_path) as node:
        waiting, go = [], asyncio.Event()

        async def handle(event: headrace.Event) -> None:
            waiting.append(event.topic)
            await go.wait()
            if event.is_request:
                event.reply(event.params)

        before = count_threads()
        for number in range(count):
            await node.register(f"ask.{number}", handle)
        await asyncio.gather(
            *(node.register("kept", handle, durable=f"d{n}") for n in range(count))
        )
        await node.publish_durable("kept", require=count)
        asked = asyncio.gather(
            *(node.request(f"ask.{n}", {"n": n}, timeout=50) for n in range(count))
        )
        await eventually(lambda: len(waiting) == 2 * count)
        assert count_threads() - before < count / 2
        go.set()
        assert [reply.params["n"] for reply in await asked] == list(range(count))


@on_loop
async def test_a_request_gets_the_reply_the_error_or_nothing() -> None:
    errors = record_loop_errors()
    async with two_nodes() as (client, server):
        postponed: asyncio.Queue[headrace.Event] = asyncio.Queue()

        @server.on("t")
        async def handle(event: headrace.Event) -> None:
            await asyncio.sleep(0)
            if event.topic == "t.reply":
                event.reply(payload=event.payload)
            elif event.topic == "t.raise":
                raise ValueError("out of paper")
            else:
                if event.topic == "t.later":
                    event.reply_later()
                postponed.put_nowait(event)

        await client.wait_listener("t", 20)
        large = bytes(6 << 20)
        assert (await client.request("t.reply", payload=large, timeout=30)).payload == large
        with pytest.raises(headrace.RequestFailed, match="ValueError: out of paper"):
            await client.request("t.raise", timeout=30)
        assert [str(each["exception"]) for each in errors] == ["out of paper"]
        assert server.registrations()[0].failed == 1
        with pytest.raises(headrace.NotFound):
            await client.request("t.silent", timeout=30)
        with pytest.raises(headrace.Closed):
            (await postponed.get()).reply()
        later = asyncio.create_task(client.request_all("t.later", timeout=30))
        (await postponed.get()).reply({"n": 1})
        assert [reply.params for reply in await later] == [{"n": 1}]


@on_loop
async def test_a_request_that_has_timed_out_in_the_buffer_is_not_handled() -> None:
    async with aio.Node() as node:
        go, handled = asyncio.Event(), []

        async def handle(event: headrace.Event) -> None:
            await go.wait()
            handled.append(event.topic)

        registration = await node.register("t", handle)
        await node.publish("t.first")
        with pytest.raises(headrace.Timeout):
            await node.request("t.late", timeout=0.05)
        # The handler's side counts the timeout from the request's arrival, which may be later.
        await node.register("ping", lambda event: event.reply())
        await node.request("ping", timeout=30)
        await asyncio.sleep(0.05)
        await node.publish("t.last")
        go.set()
        await eventually(lambda: "t.last" in handled)
        assert (handled, registration.dropped) == (["t.first", "t.last"], 1)


@on_loop
async def test_a_durable_event_is_retried_until_its_handler_returns(tmp_path: Path) -> None:
    errors = record_loop_errors()
    attempts = []
    async with aio.Node(data=tmp_path) as node:

        @node.on("t", durable=headrace.Durable("books", backoff=0.01))
        async def handle(event: headrace.Event) -> None:
            await asyncio.sleep(0)
            attempts.append((event.params["n"], event.attempt))
            if attempts[-1] == (1, 1):
                raise ValueError("not yet")
            if attempts[-1] == (1, 2):
                cancelled = asyncio.get_running_loop().create_future()
                cancelled.cancel()
                await cancelled

        for number in range(3):
            assert (await node.publish_durable("t", {"n": number})).destinations == 1
        await eventually(lambda: (2, 1) in attempts)
    assert attempts == [(0, 1), (1, 1), (1, 2), (1, 3), (2, 1)]
    assert [type(each["exception"]) for each in errors] == [ValueError, asyncio.CancelledError]


@on_loop
async def test_a_durable_event_that_the_close_cancels_comes_again(tmp_path: Path) -> None:
    steps: asyncio.Queue[object] = asyncio.Queue()

    async def hang_at_the_second(event: headrace.Event) -> None:
        steps.put_nowait(event.params["n"])
        try:
            if event.params["n"] == 1:
                await asyncio.Event().wait()
        except asyncio.CancelledError:
            steps.put_nowait("cancelled")
            raise

    async with aio.Node(data=tmp_path) as node:
        await node.register("t", hang_at_the_second, durable="books")
        for number in range(3):
            await node.publish_durable("t", {"n": number})
        assert [await steps.get(), await steps.get()] == [0, 1]
        await node.close(drain=0)
        assert steps.get_nowait() == "cancelled"
    async with aio.Node(data=tmp_path) as node:
        await node.register("t", lambda event: steps.put(event.params["n"]), durable="books")
        again = [await steps.get()]
        while again[-1] != 2:
            again.append(await steps.get())
    assert again in ([1, 2], [0, 1, 2])  # Without a drain, the store may miss the first success.


@on_loop
async def test_a_durable_handler_that_returns_within_the_drain_counts(tmp_path: Path) -> None:
    began, go = asyncio.Event(), asyncio.Event()

    async def handle(_: headrace.Event) -> None:
        began.set()
        await go.wait()

    async with aio.Node(data=tmp_path) as node:
        await node.register("t", handle, durable="books")
        await node.publish_durable("t", {"n": 0})
        await began.wait()
        closing = asyncio.create_task(node.close(drain=30))
        await eventually(lambda: node.registrations() == [])
        go.set()
        await closing
    async with aio.Node(data=tmp_path) as node:
        events: asyncio.Queue[headrace.Event] = asyncio.Queue()
        await node.register("t", events.put, durable="books")
        await node.publish_durable("t", {"n": 1})
        assert (await events.get()).params == {"n": 1}


@on_loop
async def test_unregister_waits_for_the_running_handler_and_starts_no_other() -> None:
    async with aio.Node() as node:
        tasks = asyncio.all_tasks()
        began, go, handled = asyncio.Event(), asyncio.Event(), []

        async def handle(event: headrace.Event) -> None:
            began.set()
            await go.wait()
            handled.append(event.params["n"])

        registration = await node.register("t", handle)
        assert [info.id for info in node.registrations()] == [registration.id]
        for number in range(3):
            await node.publish("t", {"n": number})
        await began.wait()
        asyncio.get_running_loop().call_soon(go.set)
        assert await registration.unregister()
        assert handled == [0]
        assert not await registration.unregister()
        assert asyncio.all_tasks() == tasks


@pytest.mark.parametrize("durable", [None, "books"])
@on_loop
async def test_a_handler_can_unregister_itself(tmp_path: Path, durable: str | None) -> None:
    async with aio.Node(data=tmp_path) as node:
        results: asyncio.Queue[bool] = asyncio.Queue()

        async def handle(_: headrace.Event) -> None:
            results.put_nowait(await registration.unregister())

        registration = await node.register("t", handle, durable=durable)
        await node.publish_durable("t", require=0)
        assert await results.get()


@on_loop
async def test_a_handler_can_close_its_node() -> None:
    async with aio.Node() as node:
        closed = asyncio.Event()

        @node.on("t")
        async def handle(_: headrace.Event) -> None:
            await node.close(drain=300)
            closed.set()

        node.try_publish("t")
        await closed.wait()


@on_loop
async def test_the_close_names_a_handler_that_ignores_its_cancellation() -> None:
    began, go = asyncio.Event(), asyncio.Event()
    async with aio.Node() as node:

        @node.on("stubborn")
        async def handle(_: headrace.Event) -> None:
            began.set()
            try:
                await go.wait()
            finally:
                await go.wait()

        await node.publish("stubborn")
        await began.wait()
        with pytest.warns(RuntimeWarning, match="still running .* stubborn"):
            await node.close(drain=0)
        go.set()


@on_loop
async def test_a_handler_that_cannot_run_is_refused() -> None:
    async def without_event() -> None: ...

    async with aio.Node() as node:
        with pytest.raises(headrace.Invalid, match=r"without_event\(event\)"):
            await node.register("t", without_event)
        with pytest.raises(headrace.Invalid, match="needs a topic"):
            node.on(without_event)
        with pytest.raises(headrace.NoStore):
            await node.register("t", print, durable="books")
        assert node.registrations() == []


@pytest.mark.parametrize("ending", ["cancels its tasks", "is abandoned"])
def test_a_node_closes_after_its_loop_has_ended(tmp_path: Path, ending: str) -> None:
    done = run_script(
        """
        import asyncio, sys
        from headrace import aio

        async def main():
            global node, unread
            node = await aio.Node(data=sys.argv[1]).__aenter__()
            began = asyncio.Semaphore(0)

            async def hang(event):
                began.release()
                await asyncio.Event().wait()

            await node.register("t", hang, queue=2)
            await node.register("t", hang, durable="books")
            unread = node.subscribe("t", queue=2)
            await node.publish_durable("t")
            await began.acquire(), await began.acquire()
            for _ in range(10):
                node.try_publish("t")

        if sys.argv[2] == "is abandoned":
            loop = asyncio.new_event_loop()
            loop.run_until_complete(main())
            loop.close()
            node._sync.close(drain=0.1)
        else:
            asyncio.run(main())
            node._sync.close(drain=300)
        print("closed")
        """,
        tmp_path,
        ending,
    )
    assert (done.returncode, done.stdout) == (0, "closed\n"), done.stderr
