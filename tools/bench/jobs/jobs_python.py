"""The processes of `headrace bench jobs --python`, which has this program in it (python_pair.h)."""

import json
import sys
import time
from typing import Any

try:
    import headrace
except ImportError as error:
    sys.exit(
        f"{sys.executable} cannot import headrace ({error}): name one that can by --python=PROGRAM"
    )

TOPIC = "bench.jobs"


def own(size: int, count: int, level: str, data: str) -> None:
    job: Any = {"topic": TOPIC, "payload": b"x" * size, "level": level}
    at_once = max(1, min(1000, 4_000_000 // size))
    with headrace.Node(data=data) as node:
        for first in range(0, count, at_once):
            node.jobs.add_many([job] * min(at_once, count - first))
        print(node.endpoint, flush=True)
        while (left := node.queues.info()).queued + left.active:
            time.sleep(0.01)
        print(time.monotonic_ns(), flush=True)


def work(count: int, parallel: int) -> None:
    runs = first = 0
    with headrace.Node(join=[sys.stdin.readline().strip()]) as node:
        began = time.process_time_ns()

        @node.consumer(TOPIC, parallel=parallel)
        def run(_: object) -> None:
            nonlocal runs, first
            runs += 1
            first = first or time.monotonic_ns()

        last = int(sys.stdin.readline())
        spent = time.process_time_ns() - began
    figures = {
        "runs_per_s": count * 1e9 / (last - first),
        "worker_ns": spent / count,
        "repeated": runs - count,
    }
    print(json.dumps(figures))


role, size, count, parallel, level, data = sys.argv[1:]
if role == "owner":
    own(int(size), int(count), level, data)
else:
    work(int(count), int(parallel))
