"""A cluster of daemons whose status a test watches."""

import contextlib
import json
import shlex
import threading

import headrace
from processes import run
from scraping import HttpDaemon
from shim_control import overwrite, shim_in
from waiting import wait_for

MAX_WAIT = 10
NAMED_WITHIN = MAX_WAIT + 15
PATIENCE = 90
HUNG = 3_600_000


class Farm(contextlib.ExitStack):
    """Daemons whose disk and clock the shim controls. The first one is asked for the status."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.shim, self.daemons = folder, shim_in(folder), []

    def daemon(self, name, *options, **more):
        disk, clock = self.folder / f"{name}.disk", self.folder / f"{name}.clock"
        overwrite(disk, 0, 0, 0)
        overwrite(clock, 0)
        shim = ("env", f"LD_PRELOAD={self.shim}", f"DISK_STATE={disk}", f"CLOCK_OFF_BY={clock}")
        options = ("--name", name, "--no-beacon", *options)
        seeds = [f"--join={one.endpoint}" for one in self.daemons[:1]]
        daemon = HttpDaemon(self.folder / name, *options, *seeds, prefix=shim, **more)
        self.enter_context(daemon)
        self.callback(overwrite, disk, 0, 0, 0)
        daemon.disk, daemon.clock = disk, clock
        self.daemons.append(daemon)
        return daemon

    def ready_daemon(self, name, *options):
        daemon = self.daemon(name, *options)
        wait_for(lambda: daemon.get("/readyz")[0] == 200, PATIENCE, interval=0.1)
        return daemon

    def worker(self, handler, tags=None, **options):
        seed = self.daemons[0].endpoint
        node = headrace.Node(name="render", join=seed, beacon=False, tags=tags or {})
        self.enter_context(node).consume("frame", handler, **options)
        return node

    def event(self):
        """An event that is set at the end, so that nothing stays blocked after a failure."""
        event = threading.Event()
        self.callback(event.set)
        return event

    def run(self, line, **options):
        return run(*shlex.split(line), "--node", self.daemons[0].endpoint, **options).stdout

    def troubles(self):
        line = f"status --json --max-wait {MAX_WAIT}s --timeout 5s"
        found = json.loads(self.run(line, code=None))["troubles"]
        # The disk of the machine that runs the tests may really be low.
        return {one["code"]: one for one in found if one["code"] != "disk.low"}

    def expect(self, codes, timeout):
        last = {}

        def shown():
            nonlocal last
            return set(last := self.troubles()) == set(codes)

        wait_for(shown, timeout, lambda: f"{codes} instead of {last}", interval=1)
        return last
