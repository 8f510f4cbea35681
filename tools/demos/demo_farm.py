"""The programs of the render farm that demo_console.py starts. They only pretend to work."""

from __future__ import annotations

import argparse
import logging
import random
import sys
import time
from datetime import datetime, timedelta, timezone

import headrace

TILES = 16
KEPT_DEAD_LETTERS = 12


def work(job: headrace.RunningJob, seconds: float) -> None:
    time.sleep(seconds)
    if job.stopping:
        raise headrace.HandBack


def load_texture(shot: str, frame: int) -> None:
    raise FileNotFoundError(f"texture /assets/{shot}/wood_{frame:04}.png is missing")


def check_out_licence() -> None:
    raise ConnectionError(f"licence server is busy: {random.randint(20, 24)} of 20 seats in use")


def allocate_buffers() -> None:
    raise MemoryError(f"out of GPU memory: tried to allocate {random.randint(2100, 3900)} MiB")


def run_renderer(node: headrace.Node, host: str) -> None:
    @node.consumer("render.frame", parallel=3 if host == "birch" else 2, hwm=8, lwm=4)
    def render(job: headrace.RunningJob) -> dict[str, object]:
        shot, frame = job.params["shot"], job.params["frame"]
        job.log(f"Loading scene {shot}.blend, frame {frame}")
        work(job, 0.2)
        # The missing texture is back when you retry the job.
        if frame % 60 in (2, 3, 5) and node.jobs.handle(job.id).info().retry_of is None:
            load_texture(shot, frame)
        if frame % 13 == 4 and job.attempt == 1:
            check_out_licence()
        if frame % 90 in (7, 8, 10, 11) and host == "cedar":
            allocate_buffers()
        seconds = random.uniform(3, 8)
        for tile in range(1, TILES + 1):
            work(job, seconds / TILES)
            job.progress(tile, of=TILES)
            job.log(f"Tile {tile}/{TILES}, {job.params['samples']} samples")
            node.publish(f"preview.{host}.tile", {"shot": shot, "frame": frame, "tile": tile})
        job.publish("frame.done", {"shot": shot, "frame": frame, "seconds": round(seconds, 1)})
        job.add("thumbnail.make", {"shot": shot, "frame": frame, "width": 320})
        return {"file": f"/renders/{shot}/{frame:04}.exr", "seconds": round(seconds, 1)}

    while True:
        node.publish(f"sensor.{host}.gpu", {"celsius": round(random.gauss(71, 5), 1)})
        node.publish(f"sensor.{host}.fan", {"rpm": random.randint(1800, 2600)})
        time.sleep(0.5)


def run_helper(node: headrace.Node, host: str) -> None:
    @node.consumer(["thumbnail.make", "scratch.clean", "report.make"], parallel=2)
    def chore(job: headrace.RunningJob) -> str:
        work(job, random.uniform(0.1, 0.6))
        return f"done on {host}"

    @node.consumer("video.encode")
    def encode(job: headrace.RunningJob) -> str:
        if job.params["codec"] == "prores":
            raise headrace.Cancel("this build of the encoder has no codec 'prores'")
        for second in range(1, 21):
            work(job, 1)
            job.progress(second, of=20)
            job.log(f"frame={second * 24} fps=24 size={second * 812}kB")
        return f"/dailies/{job.params['shot']}.mp4"

    @node.consumer("backup.run")
    def back_up(job: headrace.RunningJob) -> None:
        raise headrace.GiveUp("the tape drive has no tape")

    node.run()


def run_office(node: headrace.Node) -> None:
    def bill(event: headrace.Event) -> None:
        # These events become dead letters, and succeed when you retry them later.
        fresh = datetime.now(timezone.utc) - event.time < timedelta(seconds=5)
        if fresh and event.params["frame"] % 40 in (1, 6, 9):
            raise LookupError(f"no cost centre for frame {event.params['frame']}")

    def ignore(event: headrace.Event) -> None:
        pass

    node.subscribe("frame", bill, durable=headrace.Durable("billing", max_attempts=2, backoff=0.2))
    node.subscribe("shift", ignore, durable="timesheets")
    # Without a callback, the archive has a backlog, which its expiry bounds.
    node.subscribe("frame", ignore, durable=headrace.Durable("archive", expires=600)).unregister()
    node.subscribe("preview", ignore)
    node.register("sensor", ignore)
    node.register("sensor.*.gpu", ignore, sink=True, where="celsius > 80")
    print("ready", flush=True)
    while True:
        time.sleep(30)
        for row in node.outbox.rows("billing")[:-KEPT_DEAD_LETTERS]:
            node.outbox.discard("billing", row.id)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", choices=["render", "helper", "office"])
    parser.add_argument("--join", required=True)
    parser.add_argument("--host", default="")
    parser.add_argument("--data")
    args = parser.parse_args()
    # The failures are intended, and a log of them would grow without bound.
    logging.disable()
    sys.unraisablehook = lambda _: None
    tags = {"headrace.host": args.host} if args.host else {}
    with headrace.Node(
        name=args.program, cluster="farm", join=args.join, tags=tags, data=args.data
    ) as node:
        if args.program == "office":
            run_office(node)
        elif args.program == "render":
            run_renderer(node, args.host)
        else:
            run_helper(node, args.host)


if __name__ == "__main__":
    main()
