"""The last events of a publisher that closes while its subscriber is paused."""

import sys
import textwrap

import headrace
import pytest
from processes import Process

SUBSCRIBER = """
    import sys, headrace
    with headrace.Node(join=sys.argv[1], unix_sockets=False) as node:
        node.subscribe("a", lambda event: print(event.params["n"], len(event.view), flush=True))
        sys.stdin.read()
"""


@pytest.mark.parametrize("size", [10, 100_000])
def test_a_farewell_does_not_overtake_the_last_events(size):
    with (
        headrace.Node(unix_sockets=False) as node,
        Process([sys.executable, "-c", textwrap.dedent(SUBSCRIBER), node.endpoint]) as subscriber,
    ):
        node.wait_listener("a", 20)
        # These events open the connection, and make the nodes agree on shared memory.
        for number in range(3):
            node.publish("a", {"n": number}, bytes(size), timeout=20)
            assert subscriber.line() == f"{number} {size}"
        subscriber.pause()
        for number in range(10):
            assert node.publish("a", {"n": number}, bytes(size)).dropped == 0
        node.close()
        subscriber.resume()
        assert [subscriber.line(20) for _ in range(10)] == [f"{n} {size}" for n in range(10)]
