"""Drops and replies for subscriptions that a thread iterates over."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from waiting import wait_for

MEBIBYTE = bytes(1 << 20)


@pytest.mark.parametrize("queue", [None, 2])
def test_no_publisher_waits_for_a_reader_that_has_stopped(
    node: headrace.Node, queue: int | None
) -> None:
    events = node.subscribe("t", queue=queue)
    assert events.next(timeout=0) is None
    for _ in range(40):
        node.publish("t", payload=MEBIBYTE, timeout=None)
    wait_for(lambda: events.dropped == 40 - (queue or 15))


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
