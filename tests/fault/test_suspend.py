"""The machine of a worker wakes from a suspend, and its store does not answer."""

import sys

import headrace
from processes import DEADLINE, Daemon, Process
from shim_control import overwrite, shim_in

WORKER = """
import sys, time, headrace
def handle(job):
    print("begun", flush=True)
    while not job.stopping:
        time.sleep(0.02)
    print("stopping", flush=True)
node = headrace.Node(leaf=True, join=sys.argv[1])
node.consume("work", handle)
node.run()
"""


def test_an_ordered_job_stops_when_its_lease_has_ended_during_the_suspend(tmp_path):
    clock = tmp_path / "suspended"
    clock.write_bytes(bytes(8))
    prefix = "env", f"LD_PRELOAD={shim_in(tmp_path)}", f"SUSPENDED_FOR={clock}"
    with (
        Daemon("--data", tmp_path / "store") as store,
        Process([sys.executable, "-c", WORKER, store.endpoint], prefix=prefix) as worker,
        headrace.connect(store.endpoint, timeout=DEADLINE) as client,
    ):
        client.queues["default"].set(lease="10m")
        client.jobs.add("work", key="a")
        assert worker.line() == "begun"
        store.pause()
        overwrite(clock, 600)
        assert worker.line() == "stopping"
        store.resume()
