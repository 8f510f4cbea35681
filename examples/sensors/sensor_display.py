"""Prints every reading from the oven, starting with the last known ones."""

from contextlib import suppress

import headrace

with headrace.Node() as node, suppress(KeyboardInterrupt):
    # A subscription also receives the events that sensor_alarm.py claims.
    # The wildcard * stands for one word, and latest=True asks for the retained events first.
    for event in node.subscribe("sensor.*.oven", latest=True):
        quantity = event.topic.split(".")[1]
        print(f"{quantity}: {event.params['value']:g}")
