"""Backpressure and replies for subscriptions that a thread iterates over."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from conftest import wait_for

MEBIBYTE = bytes(1 << 20)


def test_a_reader_slows_its_publisher_down(node: headrace.Node) -> None:
    events = node.subscribe("t")
    assert events.next(timeout=0) is None
    published = []

    def publish() -> None:
        for number in range(60):
            published.append(node.publish("t", {"n": number}, MEBIBYTE, timeout=None))

    with ThreadPoolExecutor() as pool, events:
        publisher = pool.submit(publish)
        wait_for(lambda: len(published) >= 20)
        for number in range(60):
            assert len(published) <= number + 30
            assert events.next(timeout=20).params == {"n": number}
        publisher.result()
    assert events.dropped == 0


@pytest.mark.parametrize("queue", [None, 2])
def test_no_publisher_waits_for_an_unread_or_short_buffer(
    node: headrace.Node, queue: int | None
) -> None:
    events = node.subscribe("t", queue=queue)
    if queue:
        assert events.next(timeout=0) is None
    for _ in range(40):
        node.publish("t", payload=MEBIBYTE, timeout=None)
    wait_for(lambda: events.dropped == 40 - (queue or 15))


def test_the_close_does_not_wait_for_a_reader_that_has_stopped() -> None:
    with headrace.Node() as node:
        events = node.subscribe("t")
        assert events.next(timeout=0) is None
        for _ in range(20):
            node.publish("t", payload=MEBIBYTE, timeout=None)
        node.close(drain=3600)
    assert len(list(events)) == 20


def test_a_reader_answers_requests_only_if_it_asks_for_them(node: headrace.Node) -> None:
    monitor = node.subscribe("t")
    with pytest.raises(headrace.NotFound):
        node.request("t", timeout=20)
    with pytest.raises(headrace.Invalid, match="requests=True"):
        next(monitor).reply()
    with node.subscribe("t", requests=True) as requests, ThreadPoolExecutor() as pool:
        reply = pool.submit(node.request, "t", timeout=20)
        next(requests).reply({"answer": 42})
        assert reply.result().params == {"answer": 42}
