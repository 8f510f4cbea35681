"""The Celery side of `headrace bench workflows`, which embeds this program (see python_pair.h).

The worker is set up as Celery's documentation advises for many short tasks.
"""

import importlib
import json
import os
import socket
import sys
import time

# These variables would override the benchmark's own server.
for variable in [name for name in os.environ if name.startswith("CELERY_")]:
    del os.environ[variable]

try:
    celery = importlib.import_module("celery")  # The type checker runs without these packages.
    importlib.import_module("redis")
except ImportError as error:
    sys.exit(f"{sys.executable} cannot import Celery ({error}); run `pip install 'celery[redis]'`")

PATIENCE = 20  # The seconds for which Redis may be starting.


def increment(number: int) -> int:
    return number + 1


def total(numbers: list[int]) -> int:
    return sum(numbers)


def await_server(port: int) -> None:
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.02)
    sys.exit("Redis has not started")


def main(role: str, count: int, processes: int, port: int) -> None:
    url = f"redis://127.0.0.1:{port}/0"
    app = celery.Celery("bench", broker=url, backend=url)
    app.conf.update(worker_prefetch_multiplier=128, worker_disable_rate_limits=True)
    part, body = app.task(increment), app.task(total)
    await_server(port)
    if role == "worker":
        alone = ["--without-gossip", "--without-mingle", "--without-heartbeat"]
        app.worker_main(["--quiet", "worker", "-l", "WARNING", "-c", str(processes), *alone])
        return

    def run(parts: int) -> float:
        began = time.monotonic()
        chord = celery.chord(part.s(n) for n in range(parts))(body.s())
        # By default, get() checks all parts again after each result, which can take minutes.
        result = chord.get(follow_parents=False)
        if result != sum(range(parts + 1)):
            sys.exit(f"the chord has the wrong result {result}")
        return time.monotonic() - began

    run(10 * processes)  # The worker is ready after this.
    print(json.dumps({"seconds": run(count)}), flush=True)
    app.control.shutdown()


main(sys.argv[1], *map(int, sys.argv[2:]))
