"""Prints each change of an oven's temperature and saves its depth images, until you press Ctrl-C.

The monitor is a node, so the readings come directly from the ovens, even while the store is down.
"""

from dataclasses import dataclass

import headrace
import numpy as np
from numpy.typing import NDArray

TOO_HOT = 250

temperatures: dict[str, int] = {}


@dataclass
class Scan:
    oven: str
    depth: NDArray[np.float32]


scans = headrace.Channel("lab.scan", Scan, content_type="lab.Scan.v1")


def save(scan: Scan) -> None:
    np.save("depth.npy", scan.depth)


def show(event: headrace.Event) -> None:
    oven, celsius = event.params["oven"], event.params["celsius"]
    if temperatures.get(oven) != celsius:
        temperatures[oven] = celsius
        print(f"{oven}: {celsius} C", flush=True)


def warn(event: headrace.Event) -> None:
    print(f"{event.params['oven']} is too hot", flush=True)


def main() -> None:
    with headrace.Node(lan=True) as node:
        # Each oven publishes at lab.reading.NAME, so the parent topic covers all ovens.
        node.subscribe("lab.reading", show)
        node.subscribe("lab.reading", warn, where=f"celsius > {TOO_HOT}", every=10)
        scans.subscribe(node, save)
        node.run()


if __name__ == "__main__":
    main()
