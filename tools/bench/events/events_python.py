"""The processes of `headrace bench events --python`, which has this program in it:

    python -c PROGRAM publisher SIZE COUNT STYLE READ | python -c PROGRAM subscriber SIZE COUNT STYLE READ

STYLE is `threads` or `asyncio`. READ is the attribute that the subscriber reads: `payload` or `view`.

Events are published, heard and counted as any program does it. The publisher says where it listens,
and at the end what it saw. The subscriber writes lines of JSON: how many events have come so far,
and last an object with the figures of both.
"""

import asyncio
import json
import sys
import threading
import time

try:
    import headrace
    from headrace import aio
except ImportError as error:
    sys.exit(
        f"{sys.executable} cannot import headrace ({error}); install it with `pip install .`, or "
        "name the interpreter that has it: --python=PROGRAM"
    )

TOPIC = "bench.events"
SILENCE = 5.0  # seconds: longer than a publish waits for room, so nothing more will come
VIEW = sys.argv[5] == "view"
if VIEW and not hasattr(headrace.Event, "view"):
    sys.exit(f"--view needs Event.view, which the package headrace of {sys.executable} lacks")


def publish(size: int, count: int) -> None:
    payload = b"x" * size
    dropped = 0
    with headrace.Node() as node:
        print(node.endpoint, flush=True)
        while not node.match_count(TOPIC):
            time.sleep(0.001)
        began = time.process_time()
        for _ in range(count):
            published = node.publish(TOPIC, payload=payload)
            if published.dropped:
                dropped += 1
        spent = time.process_time() - began
        print(json.dumps({"dropped": dropped, "publisher_ns": spent * 1e9 / count}), flush=True)
        while node.match_count(TOPIC):
            time.sleep(0.001)


def subscribe(size: int, count: int) -> None:
    seen = first = last = 0
    complete = threading.Event()
    with headrace.Node(join=[sys.stdin.readline().strip()]) as node:

        @node.on(TOPIC)
        def take(event: headrace.Event) -> None:
            nonlocal seen, first, last
            if len(event.view if VIEW else event.payload) != size:
                return  # one that is not whole counts as lost
            seen += 1
            if seen == 1:
                first = time.monotonic_ns()
            elif seen == count:
                last = time.monotonic_ns()
                complete.set()

        before, changed = 0, time.monotonic()
        while not complete.wait(0.1) and (not seen or time.monotonic() - changed < SILENCE):
            if seen != before:
                before, changed = seen, time.monotonic()
                print(seen, flush=True)
        if not last:
            last = int(changed * 1e9)
    report(count, seen, first, last)


async def publish_on_loop(size: int, count: int) -> None:
    payload = b"x" * size
    dropped = 0
    async with aio.Node() as node:
        print(node.endpoint, flush=True)
        while not node.match_count(TOPIC):
            await asyncio.sleep(0.001)
        began = time.process_time()
        for _ in range(count):
            if (await node.publish(TOPIC, payload=payload)).dropped:
                dropped += 1
        spent = time.process_time() - began
        print(json.dumps({"dropped": dropped, "publisher_ns": spent * 1e9 / count}), flush=True)
        while node.match_count(TOPIC):
            await asyncio.sleep(0.001)


async def subscribe_on_loop(size: int, count: int) -> None:
    seen = first = 0

    async def take(events: aio.Subscription) -> int:
        nonlocal seen, first
        async for event in events:
            if len(event.view if VIEW else event.payload) == size:
                seen += 1
                if seen == 1:
                    first = time.monotonic_ns()
                if seen == count:
                    break
        return time.monotonic_ns()

    async with aio.Node(join=[sys.stdin.readline().strip()]) as node:
        taking = asyncio.create_task(take(node.subscribe(TOPIC)))
        before, changed = 0, time.monotonic()
        while not taking.done() and (not seen or time.monotonic() - changed < SILENCE):
            await asyncio.wait([taking], timeout=0.1)
            if seen != before:
                before, changed = seen, time.monotonic()
                print(seen, flush=True)
        last = taking.result() if taking.done() else int(changed * 1e9)
    report(count, seen, first, last)


def report(count: int, seen: int, first: int, last: int) -> None:
    figures = json.loads(sys.stdin.readline())
    figures["lost"] = count - seen
    figures["delivered_per_s"] = (seen - 1) * 1e9 / (last - first) if last > first else 0
    print(json.dumps(figures), flush=True)


role, style, numbers = sys.argv[1], sys.argv[4], map(int, sys.argv[2:4])
if style == "asyncio":
    asyncio.run((publish_on_loop if role == "publisher" else subscribe_on_loop)(*numbers))
else:
    (publish if role == "publisher" else subscribe)(*numbers)
