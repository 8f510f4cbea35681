"""The Python side of the group `frames` of `headrace bench all`. See frames.h.

python -c PROGRAM ROLE SYSTEM HEIGHT WIDTH COUNT PUBLISHER_ADDRESS SUBSCRIBER_ADDRESS
"""

import importlib
import json
import logging
import re
import socket
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy
from numpy.typing import NDArray

ROLE, SYSTEM = sys.argv[1:3]
HEIGHT, WIDTH, COUNT = map(int, sys.argv[3:6])
PUBLISHER, SUBSCRIBER = sys.argv[6:8]
IS_LOCAL = PUBLISHER == SUBSCRIBER
TOPIC, KEY, WARM_UP = "bench.frames", "bench/frames", "bench/warm-up"
SILENCE = 20.0  # After this many seconds without a frame, the subscriber gives up.


@dataclass
class Frame:
    number: int
    depth: NDArray[numpy.float32]


class Counter:
    def __init__(self) -> None:
        self.seen = self.first = self.last = 0
        self.complete = threading.Event()

    def take(self, number: int, depth: NDArray[numpy.float32]) -> None:
        if not number == self.seen == depth[HEIGHT - 1, WIDTH - 1]:
            return
        self.seen += 1
        if self.seen == 1:
            self.first = time.monotonic_ns()
        elif self.seen == COUNT:
            self.last = time.monotonic_ns()
            self.complete.set()

    def take_bytes(self, number: int, data: Any) -> None:
        self.take(number, numpy.frombuffer(data, numpy.float32).reshape(HEIGHT, WIDTH))

    def wait(self) -> None:
        before = -1
        while self.seen != before and not self.complete.is_set():
            before = self.seen
            self.complete.wait(SILENCE)


def receive_with_headrace(endpoint: str, counter: Counter) -> None:
    import headrace  # noqa: PLC0415 - the other systems run without this package

    logging.getLogger("headrace").setLevel(logging.ERROR)  # The emulated LAN is not encrypted.
    listen = None if IS_LOCAL else f"tcp://{SUBSCRIBER}:*"
    with headrace.Node(join=endpoint, listen=listen, insecure=not IS_LOCAL) as node:
        if SYSTEM == "typed":
            frames = headrace.Channel(TOPIC, Frame)
            frames.subscribe(node, lambda frame: counter.take(frame.number, frame.depth))
        else:
            node.subscribe(TOPIC, lambda got: counter.take_bytes(got.params["number"], got.view))
        counter.wait()


def receive_with_zmq(endpoint: str, counter: Counter) -> None:
    zmq = importlib.import_module("zmq")
    with zmq.Context() as context, context.socket(zmq.PULL) as pull:
        pull.rcvtimeo = int(SILENCE * 1000)
        pull.rcvhwm = 8
        pull.connect(endpoint)
        for _ in range(COUNT):
            number, data = pull.recv_multipart(copy=False)
            counter.take_bytes(int(number.bytes), data.buffer)


@contextmanager
def zenoh_session(listen: list[str], connect: list[str]) -> Iterator[Any]:
    zenoh = importlib.import_module("zenoh")
    config = zenoh.Config()
    for name, value in {
        "mode": "peer",
        "scouting/multicast/enabled": False,
        "transport/shared_memory/enabled": IS_LOCAL,
        "listen/endpoints": listen,
        "connect/endpoints": connect,
    }.items():
        config.insert_json5(name, json.dumps(value))
    if IS_LOCAL:  # By default, the pool holds only one or two of the large frames.
        pool = "transport/shared_memory/transport_optimization/pool_size"
        config.insert_json5(pool, str(128 << 20))
    try:
        with zenoh.open(config) as session:
            yield session
    finally:  # Zenoh would leave the shared memory of the last program that exits.
        for segment in re.findall(r"/dev/shm/\d+\.zenoh", Path("/proc/self/maps").read_text()):
            Path(segment).unlink(missing_ok=True)


def publish_with_zenoh() -> None:
    zenoh = importlib.import_module("zenoh")
    with socket.socket() as probe:
        probe.bind((PUBLISHER, 0))
        endpoint = f"tcp/{PUBLISHER}:{probe.getsockname()[1]}"
    data = bytearray(HEIGHT * WIDTH * 4)
    depth = numpy.frombuffer(data, numpy.float32)
    with zenoh_session([endpoint], []) as session:
        publisher = session.declare_publisher(
            KEY,
            reliability=zenoh.Reliability.RELIABLE,
            congestion_control=zenoh.CongestionControl.BLOCK,
        )
        print(endpoint, flush=True)
        while not publisher.matching_status.matching:
            session.put(WARM_UP, bytes(64 << 10))
            time.sleep(0.005)
        for number in range(COUNT):
            depth[-1] = number
            publisher.put(data, attachment=str(number))
        while publisher.matching_status.matching:
            time.sleep(0.01)


def receive_with_zenoh(endpoint: str, counter: Counter) -> None:
    """Zenoh sets up its shared memory during the first events, so the frames wait for that."""
    is_warm = threading.Event()

    def warm_up(sample: Any) -> None:
        if not IS_LOCAL or sample.payload.as_shm() is not None:
            is_warm.set()

    def take(sample: Any) -> None:
        counter.take_bytes(int(sample.attachment.to_string()), sample.payload.to_bytes())

    with zenoh_session([], [endpoint]) as session:
        with session.declare_subscriber(WARM_UP, warm_up):
            if not is_warm.wait(SILENCE):
                sys.exit("Zenoh does not use shared memory; check /dev/shm and `ulimit -l`")
        with session.declare_subscriber(KEY, take):
            counter.wait()


def main() -> None:
    if ROLE == "publisher":
        publish_with_zenoh()
        return
    counter = Counter()
    receivers = {"zmq": receive_with_zmq, "zenoh": receive_with_zenoh}
    receivers.get(SYSTEM, receive_with_headrace)(sys.stdin.readline().strip(), counter)
    if counter.seen != COUNT:
        sys.exit(f"only {counter.seen} of {COUNT} frames arrived whole and in order")
    print(json.dumps({"frames_per_s": (COUNT - 1) * 1e9 / (counter.last - counter.first)}))


main()
