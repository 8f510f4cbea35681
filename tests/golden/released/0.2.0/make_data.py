"""Fills a data directory, and kills its node at work: how data.tar.gz was made.

make_data.py OUT.tar.gz      with the Python package of release 0.2.0
"""

import datetime
import os
import signal
import subprocess
import sys
import tarfile
import tempfile
import threading
import time

import headrace

LATER = datetime.datetime(2999, 1, 1, tzinfo=datetime.timezone.utc)


def until(condition):
    while not condition():
        time.sleep(0.01)


def fill_queues(node):
    node.queues["ledger"].set(topics="ledger.>", type="ordered", max_attempts=3)
    node.queues["images"].set(topics="image.>", type="keyed", concurrency=2, rate="1000/s")
    node.queues["render"].set(topics="render.>", scope="cluster")
    node.queues["paused"].set(topics="paused.>")
    node.queues["paused"].suspend()
    node.jobs.add_many([{"topic": "ledger.book", "params": {"n": n}} for n in range(300)])
    node.jobs.add_many(
        [{"topic": "image.resize", "params": {"n": n}, "key": f"camera-{n % 3}"} for n in range(30)]
    )
    node.jobs.add("render.frame", payload=b"p" * 400_000, id="ab" * 16, unique="frame-1")
    node.jobs.add("paused.job", title="Grün", tags=["old"], not_before=LATER, priority=9)

    def end(job):
        if job.topic == "ended.badly":
            raise ValueError("the drill is blunt")
        if job.topic == "ended.later":
            job.keep("page", 7)
            raise headrace.Retry("not yet", after=50 * 365 * 86400)
        return {"holes": 4}

    consumer = node.consume("ended.*", end)
    node.jobs.add("ended.well", id="cd" * 16).result(20)
    badly = node.jobs.add("ended.badly", max_attempts=1, id="ce" * 16)
    later = node.jobs.add("ended.later", id="cf" * 16)
    until(lambda: (badly.info().state, later.info().state) == ("GIVEN_UP", "DELAYED"))
    consumer.stop()


def fill_schedules(node):
    job = ("report.make", {"kind": "full"})
    node.schedules.set("nightly", "0 3 * * *", tz="Europe/Berlin", job=job, catch_up="none")
    node.schedules.set("beat", "every 100ms", job="beat.tick", overlap="allow", keep=True)
    until(lambda: node.schedules["beat"].info().counts.fired >= 3)
    node.schedules["beat"].suspend()
    node.schedules.set("once", LATER, event=("year.begun", {"year": 2999}), keep=True)


def fill_outbox(node, away):
    century = 100 * 365 * 86400

    def refuse(event):
        raise ValueError("no such customer")

    billing = headrace.Durable("billing", max_attempts=1, expires=century)
    registration = node.register("order.>", refuse, durable=billing)
    node.publish("order.paid", {"order": -1}, durable=True, id="da" * 16)
    until(lambda: node.outbox.rows("billing"))
    registration.unregister()
    with headrace.Node(name="away", data=away, join=node.endpoint) as other:
        other.register("order.>", print, durable=headrace.Durable("archive", expires=century))
        until(lambda: any(to.name == "archive" for to in node.outbox.info().destinations))
    for order in range(50):
        node.publish("order.paid", {"order": order}, durable=True, require=2, id=f"{order + 1:032x}")
    node.publish("price.gold", {"euro": 71.5}, durable=True, retain=True)


def work(folder):
    node = headrace.Node(name="kept", data=f"{folder}/data", keep_results=100 * 365 * 86400)
    node.settings["colours"] = {"names": ["red", "grün"], "raw": b"\x00\xff"}
    fill_queues(node)
    fill_schedules(node)
    fill_outbox(node, f"{folder}/away")
    begun = threading.Event()
    node.consume("part.polish", lambda job: begun.set() or time.sleep(60))
    node.jobs.add("part.polish", {"grit": 400}, id="ef" * 16)
    begun.wait()
    os.kill(os.getpid(), signal.SIGKILL)


if __name__ == "__main__":
    os.environ["HEADRACE_BEACON"] = "off"
    if sys.argv[1] == "--work":
        work(sys.argv[2])
    with tempfile.TemporaryDirectory() as scratch:
        killed = subprocess.run([sys.executable, __file__, "--work", scratch], timeout=60)
        assert killed.returncode == -signal.SIGKILL
        with tarfile.open(sys.argv[1], "w:gz") as archive:
            for name in ("data", "away"):
                archive.add(f"{scratch}/{name}", name)
