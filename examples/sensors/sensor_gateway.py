"""Publishes lines such as "temperature attic 21.5" from standard input as events."""

import sys
from contextlib import suppress

import headrace

with headrace.Node() as node, suppress(KeyboardInterrupt):
    for line in sys.stdin:
        try:
            quantity, place, value = line.split()
            topic = f"sensor.{quantity}.{place}"
            # While this node runs, it retains each topic's last event for later subscribers.
            node.publish(topic, {"value": float(value)}, retain=True)
        except ValueError as error:  # One garbled line must not stop the gateway.
            print(f"ignored {line.strip()!r}: {error}", file=sys.stderr)
        else:
            print("published", topic)
