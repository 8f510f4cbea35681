"""Heats the ovens, and measures three samples.

The script is a client. It connects only to the store, and needs no open port.
"""

import argparse

import headrace
from lab import app, measure, summarize

SAMPLES = [100.0, 220.0, 470.0]  # The resistance of each sample at 20 C, in ohms.


def heat(celsius: int) -> None:
    """Returns when the first oven has reached the temperature."""
    with app.client.subscribe("lab.reading") as readings:
        for reading in readings:
            if reading.params["celsius"] == celsius:
                return
            # An event can be lost, so repeat the target until a reading confirms it.
            app.client.publish("lab.target", {"celsius": celsius})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("celsius", type=int, choices=range(20, 301), metavar="CELSIUS")
    heat(parser.parse_args().celsius)

    # The ovens run the measurements in C++. A Python worker then gets all results.
    measurements = headrace.gather(measure.bind(ohms) for ohms in SAMPLES)
    print(measurements.then(summarize).enqueue().result(timeout=60))


if __name__ == "__main__":
    main()
