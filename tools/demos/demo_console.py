"""Run a small, busy render farm on this machine, and serve its web console until Ctrl-C.

Other options, such as --http, go to `headrace console`.
"""

from __future__ import annotations

import argparse
import contextlib
import itertools
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NoReturn

import headrace

FARM = str(Path(__file__).with_name("demo_farm.py"))
HOSTS = {"anvil": "role=head", "birch": "gpu=a100", "cedar": "gpu=rtx4090"}
SHOTS = ["intro", "chase", "harbour", "finale"]
FRAMES = 360
PREVIEW_FRAMES = 12  # These run first, and so do their second attempts.

# Retention and max_length bound the disk space, however long the demo runs.
BOUNDED = {"keep_count": 1000, "keep_failed_count": 60, "max_length": 2000}
QUEUES: dict[str, dict[str, object]] = {
    "render": {"topics": ["render.>"], "scope": "cluster", "max_attempts": 2, "time_limit": "10m"},
    "thumbnails": {"topics": ["thumbnail.>"], "rate": "5/s"},
    "video": {"topics": ["video.>"], "concurrency": 1},
    "default": {},
}


class Failed(Exception):
    """A process of the demo has not started, or has exited."""


class Processes:
    """The demo's child processes, which end with the demo."""

    def __init__(self) -> None:
        self.running: list[subprocess.Popen[str]] = []

    def start(self, *command: str, piped: bool = False) -> subprocess.Popen[str]:
        # Ctrl-C does not reach a child's own session. A child dies with the demo, even at SIGKILL.
        process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE if piped else None,
            text=True,
            start_new_session=True,
        )
        self.running.append(process)
        return process

    def start_until_ready(self, name: str, *command: str) -> tuple[int, str]:
        """Returns the process's ID, and the line with which it reported that it is ready."""
        process = self.start(*command, piped=True)
        assert process.stdout is not None
        for line in process.stdout:
            if line.startswith("ready"):
                return process.pid, line
        raise Failed(f"{name} did not start; its error is above")

    def close(self) -> None:
        # The data is about to be deleted, so no process needs an orderly shutdown.
        for process in reversed(self.running):
            process.kill()
        for process in self.running:
            process.wait()


def start_farm(processes: Processes, program: str, folder: Path) -> tuple[dict[str, str], int]:
    """Returns the endpoint of each host, and the process ID of the last host's daemon."""
    endpoints: dict[str, str] = {}
    for host, tag in HOSTS.items():
        command = [program, "node", "--name", host, "--data", str(folder / host), "--tag", tag]
        command += ["--listen", "tcp://127.0.0.1:0", "--private", "--log-level", "error"]
        command += ["--cluster", "farm"]
        if endpoints:
            command += ["--join", endpoints["anvil"]]
        pid, ready = processes.start_until_ready(host, *command)
        endpoints[host] = ready.partition("listen=")[2].split()[0]
    office = ["office", "--join", endpoints["anvil"], "--data", str(folder / "office")]
    processes.start_until_ready("office", sys.executable, FARM, *office)
    for worker, host in [("render", "birch"), ("render", "cedar"), ("helper", "anvil")]:
        processes.start(sys.executable, FARM, worker, "--join", endpoints[host], "--host", host)
    return endpoints, pid


def define(head: headrace.Client) -> None:
    for name, options in QUEUES.items():
        head.queues[name].set(**options, **BOUNDED)
    schedules = head.schedules
    schedules.set("clean-scratch", "every 1m", job=("scratch.clean", {"older_than": "2h"}))
    schedules.set("nightly-report", "0 3 * * *", tz="Europe/Berlin", job="report.make")
    schedules.set("tape-backup", "weekly sun 04:00", job=("backup.run", {"target": "tape"}))
    schedules.set("shift-change", ["daily 06:00", "daily 18:00"], event="shift.begins")
    schedules.set("cost-report", "monthly last 18:00", job="report.make", suspended=True)
    for name in ["nightly-report", "tape-backup", "shift-change"]:
        schedules[name].run()


def shot_names() -> Iterator[str]:
    for take in itertools.count(1):
        for shot in SHOTS:
            yield shot if take == 1 else f"{shot}-take{take}"


def add_shot(head: headrace.Client, editor: headrace.Client, shot: str) -> None:
    head.jobs.add_many(
        {
            "topic": "render.frame",
            "params": {"shot": shot, "frame": frame, "samples": 256},
            "title": f"{shot}, frame {frame}",
            "tags": [f"shot:{shot}"],
            "priority": 7 if frame <= PREVIEW_FRAMES else 4,
        }
        for frame in range(1, FRAMES + 1)
    )
    for number, codec in enumerate(["prores", "h264", "h264", "av1"]):
        params = {"shot": shot, "codec": codec}
        editor.jobs.add("video.encode", params, delay=60 * max(number - 1, 0), tags=["dailies"])


def keep_busy(endpoints: dict[str, str], console: subprocess.Popen[str] | None) -> NoReturn:
    """Adds the next shot whenever few frames are left."""
    head, editor = headrace.connect(endpoints["anvil"]), headrace.connect(endpoints["birch"])
    shots = shot_names()
    while console is None or console.poll() is None:
        # You may kill a host or drain a queue, and the demo goes on.
        with contextlib.suppress(headrace.Error):
            if head.queues["render"].info().queued < 10:
                add_shot(head, editor, next(shots))
        time.sleep(2)
    raise Failed(f"the console has exited with code {console.returncode}")


def run(args: argparse.Namespace, console_options: list[str], folder: Path) -> NoReturn:
    # The demo keeps away from your own cluster and credentials.
    for name in [name for name in os.environ if name.startswith("HEADRACE_")]:
        del os.environ[name]
    os.environ.update(HEADRACE_BEACON="off", XDG_CONFIG_HOME=str(folder))
    with contextlib.closing(Processes()) as processes:
        endpoints, pid = start_farm(processes, args.program, folder)
        head = endpoints["anvil"]
        with headrace.connect(head) as client:
            define(client)
        print(f"The farm is running, with its data in {folder}. Ctrl-C stops and deletes it.")
        print(f"  To ask it from a shell:  {args.program} status --node {head}")
        print(f"  To see a host fail:      kill -9 {pid}", flush=True)
        console = None
        if not args.no_console:
            console = processes.start(args.program, "console", "--node", head, *console_options)
        keep_busy(endpoints, console)


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/demo --console", description=__doc__)
    parser.add_argument(
        "--program",
        metavar="FILE",
        default=str(Path(sys.executable).with_name("headrace")),
        help="the headrace program (default: the one beside this Python)",
    )
    parser.add_argument("--no-console", action="store_true", help="run only the farm")
    args, console_options = parser.parse_known_args()
    for stop in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop, signal.default_int_handler)
    try:
        with tempfile.TemporaryDirectory(prefix="headrace-demo-") as folder:
            run(args, console_options, Path(folder))
    except KeyboardInterrupt:
        return 0
    except (Failed, headrace.Error, OSError) as error:
        print(f"demo failed: {error}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
