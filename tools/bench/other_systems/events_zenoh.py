"""The Zenoh programs of `headrace bench all`, which has this program in it (python_pair.h).

    python -c PROGRAM publisher SIZE COUNT READ | python -c PROGRAM subscriber SIZE COUNT READ

They do the work of events_python.py. The publisher sends one bytes object COUNT times. The
subscriber copies each payload into a bytes object if READ is `payload`, and only checks its length
if READ is `view`. The two peers have one loopback connection and no router.

Zenoh sets up its shared memory during the first events, and uses TCP if it cannot. The subscriber
therefore subscribes to KEY only after a warm-up event has arrived through shared memory.
"""

import importlib
import json
import re
import socket
import sys
import threading
import time
from pathlib import Path
from typing import Any

zenoh = importlib.import_module("zenoh")  # The type checker runs without this optional package.

KEY = "bench/events"
WARM_UP = "bench/warm-up"
SILENCE = 10.0  # After this many seconds without progress, a program gives up.


def open_session(listen: list[str], connect: list[str]) -> Any:
    config = zenoh.Config()
    for name, value in {
        "mode": "peer",
        "scouting/multicast/enabled": False,
        "transport/shared_memory/enabled": True,
        "listen/endpoints": listen,
        "connect/endpoints": connect,
    }.items():
        config.insert_json5(name, json.dumps(value))
    return zenoh.open(config)


def publish(size: int, count: int) -> None:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        endpoint = f"tcp/127.0.0.1:{probe.getsockname()[1]}"
    payload = b"x" * size
    with open_session([endpoint], []) as session:
        publisher = session.declare_publisher(
            KEY,
            reliability=zenoh.Reliability.RELIABLE,
            congestion_control=zenoh.CongestionControl.BLOCK,
        )
        print(endpoint, flush=True)
        while not publisher.matching_status.matching:
            session.put(WARM_UP, payload)
            time.sleep(0.005)
        for _ in range(count):
            publisher.put(payload)
        while publisher.matching_status.matching:
            time.sleep(0.01)


def subscribe(size: int, count: int, copy: bool) -> None:
    seen = first = last = 0
    shared, complete = threading.Event(), threading.Event()

    def warm_up(sample: Any) -> None:
        if sample.payload.as_shm() is not None:
            shared.set()

    def take(sample: Any) -> None:
        nonlocal seen, first, last
        payload = sample.payload
        if len(payload.to_bytes() if copy else payload) != size:
            return
        seen += 1
        if seen == 1:
            first = time.monotonic_ns()
        elif seen == count:
            last = time.monotonic_ns()
            complete.set()

    with open_session([], [sys.stdin.readline().strip()]) as session:
        with session.declare_subscriber(WARM_UP, warm_up):
            if not shared.wait(SILENCE):
                sys.exit("Zenoh does not use shared memory; check /dev/shm and `ulimit -l`")
        subscriber = session.declare_subscriber(KEY, take)
        before = -1
        while seen != before and not complete.is_set():
            before = seen
            complete.wait(SILENCE)
        subscriber.undeclare()
    if seen != count:
        sys.exit(f"only {seen} of {count} events arrived")
    print(json.dumps({"delivered_per_s": (count - 1) * 1e9 / (last - first)}))


def remove_own_segments() -> None:
    """Zenoh would leave the shared memory of the last program that exits in /dev/shm."""
    for segment in re.findall(r"/dev/shm/\d+\.zenoh", Path("/proc/self/maps").read_text()):
        Path(segment).unlink(missing_ok=True)


try:
    if sys.argv[1] == "publisher":
        publish(int(sys.argv[2]), int(sys.argv[3]))
    else:
        subscribe(int(sys.argv[2]), int(sys.argv[3]), sys.argv[4] == "payload")
finally:
    remove_own_segments()
