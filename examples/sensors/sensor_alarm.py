"""Reports temperatures above 40 degrees, except in the oven, which has a limit of its own."""

import headrace

with headrace.Node() as node:
    # The more specific registration claims the oven's events, even those that its selector rejects.
    # It comes first, so that the general alarm below never sees the oven.
    @node.on("sensor.temperature.oven", where="value > 250", latest=True)
    def oven_alarm(event: headrace.Event) -> None:
        print(f"oven too hot: {event.params['value']:g}")

    # The publisher applies the selector, so it does not send normal readings to this program.
    @node.on("sensor.temperature", where="value > 40", latest=True)
    def fire_alarm(event: headrace.Event) -> None:
        place = event.topic.split(".")[-1]
        print(f"fire in {place}: {event.params['value']:g}")

    node.run()
