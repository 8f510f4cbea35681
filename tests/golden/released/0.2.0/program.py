"""A program written against release 0.2.0: what the package gained in that release."""

import concurrent.futures
import contextlib
import os
import queue
import sqlite3
import sys
import tempfile
import time

import headrace
from headrace import outbox

os.environ["HEADRACE_BEACON"] = "off"
deadline = 20.0


def check(right, what):
    if not right:
        sys.exit(f"no longer right: {what}")


def until(condition, what):
    end = time.monotonic() + deadline
    while not condition():
        check(time.monotonic() < end, what)
        time.sleep(0.01)


def jobs(owner, worker):
    @worker.consumer("scan.book", parallel=2)
    def scan(job):
        if "page" not in job.kept:
            job.keep("page", 7, timeout=5.0)
            raise headrace.HandBack
        job.progress(1, of=2)
        job.log("halfway")
        job.add("mail.send", {"book": job.key})
        return [job.kept["page"], job.attempt]

    options = dict(key="emma", unique="emma", unique_until="done", expires=3600, time_limit=60)
    job = owner.jobs.add("scan.book", title="Emma", tags=["novel"], delay=0.01, **options)
    check(job.future().result(deadline) == [7, 1] and not job.existed, "HandBack and keep")
    check(owner.jobs.handle(job.id).info().title == "Emma", "handle")
    check(owner.jobs.count(topic="mail.>") == 1, "a job that is added with a success")

    later = concurrent.futures.Future()
    worker.consume("later", lambda job: later)
    job = owner.jobs.add("later")
    later.set_result(5)
    check(job.result(deadline) == 5, "a handler that returns a Future")

    job = owner.jobs.add("report.v2", {"year": 2026}, b"raw", tags=["finance"], unique="one")
    check(owner.jobs.add("report.v2", unique="one").existed, "unique")
    check(owner.jobs.payload(job.id) == b"raw", "payload")
    page = owner.jobs.find(["QUEUED", "DELAYED"], where="year > 2020", limit=50, newest=True)
    check([row.id for row in page] == [job.id] and page.away == [], "find")
    check(owner.jobs.stop(tag="finance") == 1 and job.info().state == "STOPPED", "stop")
    again = owner.jobs.retry(job.id)
    check(again.info().retry_of == job.id, "retry")
    owner.jobs.remove(again.id)
    check(again.info().state == "DROPPED", "remove")


def queues(owner, second):
    render = owner.queues["render"]
    options = render.set(topics="render.>", type="keyed", scope="cluster", concurrency=2)
    check(options["concurrency"] == 2 and "render" in list(owner.queues), "queue.set")
    render.suspend()
    frames = [owner.jobs.add("render.frame", {"frame": n}, key="shot") for n in range(5)]
    info = render.info()
    check((info.queued, info.type, info.home) == (5, "keyed", "owner"), "queue.info")
    render.move("second", force=False, timeout=deadline)
    check(render.info().home == "second", "move")
    done = []
    second.consume("render.frame", lambda job: done.append(job.params["frame"]))
    render.resume()
    frames[-1].result(deadline)
    check(done == [0, 1, 2, 3, 4] and render.drain(timeout=deadline) == [], "order and drain")
    check(render.purge() == 0 and "render" in owner.queues.info().queues, "purge")
    render.remove()


def durable_events(owner, second, folder):
    got = queue.Queue()
    terms = headrace.Durable("billing", max_attempts=None)
    second.register("order.>", lambda event: got.put((event.params, event.durable)), durable=terms)
    until(lambda: owner.outbox.info().destinations, "the registration becomes known")
    stored = owner.publish("order.paid", {"order": 1}, durable=True, require=1, id="ab" * 16)
    check((stored.destinations, stored.level, stored.repeated) == (1, "disk", False), "Stored")
    check(owner.publish("order.paid", {"order": 1}, durable=True, id="ab" * 16).repeated, "id")
    with owner.transaction() as tx:
        tx.publish("order.shipped", {"order": 2})
        tx.jobs.add("invoice.make")
    check(owner.jobs.count(topic="invoice.make") == 1, "transaction")
    with contextlib.closing(sqlite3.connect(f"{folder}/shop.db")) as db:
        outbox.create(db)
        outbox.publish(db, "order.paid", {"order": 3})
        db.commit()
    owner.relay(lambda: sqlite3.connect(f"{folder}/shop.db"))
    for order in (1, 2, 3):
        check(got.get(timeout=deadline) == ({"order": order}, True), "durable events in order")
    owner.outbox.pause("billing")
    check(owner.outbox.info("billing").destinations[0].paused, "pause")
    owner.outbox.resume("billing")
    check(owner.outbox.rows("billing") == [] and owner.outbox.is_running(), "rows")

    with second.subscribe("sensor") as events:
        owner.wait_listener("sensor.hall", timeout=deadline)
        owner.publish("sensor.hall", {"celsius": 21.5}, timeout=None)
        check(events.next(deadline).params == {"celsius": 21.5}, "subscribe")


def schedules(node):
    info = node.schedules.set("nightly", "0 3 * * *", tz="Europe/Berlin", job=("report.make", {}))
    check((info.state, info.catch_up, info.overlap) == ("active", "one", "skip"), "defaults")
    check([time.hour for time in node.schedules["nightly"].next] == [3] * 12, "next")
    check(node.schedules["nightly"].run().info().tags == ["schedule:nightly"], "run")
    check(node.schedules["nightly"].suspend().state == "suspended", "suspend")
    node.schedules["nightly"].remove()
    ticks = queue.Queue()

    @node.schedule("every 100ms")
    def tick(job):
        ticks.put((job.topic, job.params["$schedule"]))

    check(ticks.get(timeout=deadline) == ("schedule.tick", "tick"), "@node.schedule")
    check(node.schedules.prune() == [], "prune")
    node.schedules["tick"].remove()


with tempfile.TemporaryDirectory() as folder, headrace.Node(
    name="owner", data=f"{folder}/owner", keep_results=3600, keep_results_count=1000, moved=False
) as owner:
    with headrace.Node(join=owner.endpoint, parallel=4) as worker:
        jobs(owner, worker)
    schedules(owner)
    second = headrace.Node(name="second", data=f"{folder}/second", join=owner.endpoint)
    second.wait_ready(deadline)
    queues(owner, second)
    durable_events(owner, second, folder)
    left = second.jobs.add("nobody.there")
    second.close(drain=5.0, hand_over=True)
    check(owner.jobs.get(left.id).owner == owner.id, "hand_over")
print("still right")
