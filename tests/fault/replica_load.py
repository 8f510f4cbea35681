"""The programs that put a replica set under load: replica_load.py ROLE NAME JOURNALS OPTIONS.

OPTIONS are the keyword arguments of the node or client, as JSON. Each program prints "ready", and
ends with its standard input. A producer obeys the lines "run", "burst" and "pause".
replica_journal.py describes what the programs do and record.
"""

import itertools
import json
import random
import sys
import threading
import time
import uuid

import headrace
from replica_journal import Journal

DAY = 86400
BURST = 20  # Calls in each stream that do not wait for their turn.


class Producer:
    """Makes the calls of each stream on a thread of its own, at a limited rate."""

    def __init__(self, node, journal):
        self.node, self.journal = node, journal
        self.changed = threading.Condition()
        self.running = False
        self.open = 0  # Calls that have not reached their last record.
        self.hurried = {}
        self.keys = []

    def start(self, stream, call, per_second):
        self.hurried[stream] = 0
        threading.Thread(target=self.repeat, args=(stream, call, per_second), daemon=True).start()

    def repeat(self, stream, call, per_second):
        for n in itertools.count():
            with self.changed:
                self.changed.wait_for(lambda: self.hurried[stream], 1 / per_second)
                self.changed.wait_for(lambda: self.running and (stream != "again" or self.keys))
                self.hurried[stream] = max(0, self.hurried[stream] - 1)
                self.open += 1
            try:
                call(stream, n)
            except headrace.Error as error:
                self.failed(stream, n, "call", error)

    def finished(self):
        with self.changed:
            self.open -= 1
            if not self.open:
                self.changed.notify_all()

    def failed(self, stream, n, during, error):
        text = f"{type(error).__name__}: {error}"
        self.journal.write("error", stream=stream, n=n, during=during, error=text)
        self.finished()

    def when_done(self, future, stream, n, during, then):
        def done(_):
            try:
                then(future.result())
            except headrace.Error as error:
                self.failed(stream, n, during, error)

        future.add_done_callback(done)

    def announce(self, stream, n):
        """Records an add, and returns its topic and its deduplication key."""
        topic, key = f"load.{stream}", None if stream == "ordered" else f"{stream}-{n}"
        if stream == "again":
            topic, key = "load.plain", random.choice(self.keys[-random.choice((5, 100_000)) :])
        self.journal.write("call", stream=stream, n=n, key=key)
        return topic, {"unique": key, "unique_for": DAY} if key else {}

    def added(self, stream, n, job):
        def ended(result):
            self.journal.write("result", stream=stream, n=n, id=job.id, result=result)
            self.finished()

        self.journal.write("ack", stream=stream, n=n, id=job.id, existed=job.existed)
        if stream == "plain":
            with self.changed:
                self.keys.append(f"plain-{n}")
                if len(self.keys) == 1:
                    self.changed.notify_all()
        self.when_done(job.future(), stream, n, "result", ended)

    def submit(self, stream, n):
        topic, options = self.announce(stream, n)
        future = self.node.jobs.submit(topic, {"n": n}, bytes(100), **options)
        self.when_done(future, stream, n, "call", lambda job: self.added(stream, n, job))

    def add(self, stream, n):
        topic, options = self.announce(stream, n)
        self.added(stream, n, self.node.jobs.add(topic, {"n": n}, bytes(1000), **options))

    def publish(self, stream, n):
        self.journal.write("call", stream=stream, n=n, key=None)
        stored = self.node.publish(f"load.{stream}", {"n": n}, durable=True)
        self.journal.write("ack", stream=stream, n=n, id=stored.id, existed=None)
        self.finished()

    def obey(self, order):
        with self.changed:
            self.running = order != "pause"
            if order == "burst":
                self.hurried = dict.fromkeys(self.hurried, BURST)
            self.changed.notify_all()
            if order == "pause":
                self.changed.wait_for(lambda: not self.open)
                self.journal.write("idle")


def produce(node, journal):
    producer = Producer(node, journal)
    if isinstance(node, headrace.Node):
        node.wait_listener("load.event", 60)
        producer.start("plain", producer.submit, 25)
        producer.start("again", producer.submit, 5)
        producer.start("ordered", producer.submit, 5)
        producer.start("event", producer.publish, 20)
    else:
        producer.start("client", producer.add, 10)
    return producer.obey


def work(node, journal):
    def handle(job):
        run, due = uuid.uuid4().hex, job.params.get("$due")
        about = {"topic": job.topic, "n": job.params.get("n"), "due": due and due.timestamp()}
        journal.write("begin", id=job.id, run=run, **about)
        # Some handlers are running whenever a host fails, and some outlast the whole failover.
        if job.topic == "load.plain" and about["n"] % 50 == 0:
            time.sleep(5)
        elif job.topic != "load.ordered":
            time.sleep(random.choices((0, 0.05, 0.5), (80, 18, 2))[0])
        journal.write("end", id=job.id, run=run)
        return {"run": run}

    node.consume("load.>", handle, parallel=8)


def subscribe(node, journal):
    def receive(event):
        journal.write("event", id=event.id, n=event.params["n"])

    node.subscribe("load.event", receive, durable="ledger")


def main(role, name, journals, options):
    options = json.loads(options)
    with headrace.connect(**options) if "node" in options else headrace.Node(**options) as node:
        if isinstance(node, headrace.Node):
            node.wait_ready(60)
        begin = {"produce": produce, "work": work, "subscribe": subscribe}[role]
        obey = begin(node, Journal(journals, name))
        print("ready", flush=True)
        for line in sys.stdin:
            obey(line.strip())


if __name__ == "__main__":
    main(*sys.argv[1:])
