"""A program with an embedded node, which runs on one machine of a test and prints JSON events.

Every job and event has different contents. The sender and the receiver each print a digest of the
contents, so the test can compare the two.

Commands on standard input:
  hold     Job handlers wait before they return.
  release  Job handlers return again.
  stop     Stop sending, wait for the outcomes of all jobs, and print `done`.
"""

import argparse
import hashlib
import itertools
import json
import logging
import os
import pathlib
import queue
import random
import sys
import threading
import time
import traceback
import uuid

import headrace

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "fault"))

from actor import UNDECIDED, result_of, say  # noqa: E402

# Every job and event contains these words, so a recording of plain traffic contains them too.
TOPIC = "plantedtopic"
KEY = "plantedkey"
VALUE = "plantedvalue"
PAYLOAD = b"plantedpayload"
RESULT = "plantedresult"

SIZES = (10, 100, 700, 3_000, 10, 100, 70_000)  # The last size fills more than one frame.
PERIOD = 0.04  # Seconds between two jobs, and between two events.


def digest(topic, params, payload):
    text = json.dumps([topic, params], sort_keys=True)
    return hashlib.sha256(text.encode() + bytes(payload)).hexdigest()[:32]


def contents(number):
    params = {KEY: VALUE, "number": number, "unique": uuid.uuid4().hex}
    return params, PAYLOAD + random.randbytes(SIZES[number % len(SIZES)])


class PrintedLog(logging.Handler):
    def emit(self, record):
        code = getattr(record, "headrace_code", "")
        say("log", code=code, text=record.getMessage())
        print(code, record.getMessage(), file=sys.stderr, flush=True)


class Program:
    def __init__(self, name, node):
        self.name, self.node = name, node
        self.stopping = threading.Event()
        self.released = threading.Event()
        self.released.set()
        self.handles = queue.Queue()

    def run_job(self, job):
        run = uuid.uuid4().hex
        say("begin", job=job.id, run=run)
        if not self.released.is_set():
            say("held", job=job.id, run=run)
            self.released.wait()
        seen = digest(job.topic, job.params, job.payload)
        say("end", job=job.id, run=run)
        return {"run": run, "worker": self.name, "digest": seen, RESULT: True}

    def add_jobs(self, topics):
        for number, topic in enumerate(itertools.cycle(topics)):
            params, payload = contents(number)
            began = time.monotonic()
            handle = self.add_until_acknowledged(topic, params, payload)
            say("acked", job=handle.id, at=began, digest=digest(topic, params, payload))
            self.handles.put((handle, began))
            if self.stopping.wait(PERIOD):
                break
        self.handles.put(None)

    def add_until_acknowledged(self, topic, params, payload):
        job_id = uuid.uuid4().hex
        while True:
            try:
                return self.node.jobs.add(topic, params, payload, id=job_id, timeout=2)
            except UNDECIDED:
                time.sleep(PERIOD)

    def await_outcomes(self):
        for handle, began in iter(self.handles.get, None):
            result = result_of(handle)
            say("outcome", job=handle.id, at=began, run=result["run"], worker=result["worker"])
        say("done")

    def publish_events(self):
        topic = f"{TOPIC}.event.{self.name}"
        for number in itertools.count():
            params, payload = contents(number)
            say("published", digest=digest(topic, params, payload))
            headers = {"at": repr(time.monotonic())}
            self.node.try_publish(topic, params, payload, headers=headers)
            if self.stopping.wait(PERIOD):
                break

    def receive_event(self, event):
        say(
            "received",
            sender=event.topic.rpartition(".")[2],
            at=float(event.headers["at"]),
            size=len(event.payload),
            digest=digest(event.topic, event.params, event.payload),
        )

    def obey(self):
        commands = {
            "hold": self.released.clear,
            "release": self.released.set,
            "stop": self.stopping.set,
        }
        # The buffered sys.stdin holds a lock while it reads, which would abort Python at exit.
        for line in open(0, "rb", buffering=0, closefd=False):  # noqa: SIM115
            commands[line.decode().strip()]()


def start(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


def end_at_error(failure):
    if not issubclass(failure.exc_type, headrace.Closed):
        traceback.print_exception(failure.exc_value)
        os._exit(1)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--name", required=True)
    parser.add_argument("options", type=json.loads, help="the arguments of headrace.Node")
    parser.add_argument("--work", action="append", default=[], help="run the jobs of this topic")
    parser.add_argument("--add", action="append", default=[], help="add jobs to this topic")
    parser.add_argument("--events", action="store_true", help="publish and receive events")
    args = parser.parse_args()
    threading.excepthook = end_at_error
    logging.getLogger("headrace").addHandler(PrintedLog())
    logging.getLogger("headrace").setLevel(logging.INFO)

    with headrace.Node(**args.options) as node:
        program = Program(args.name, node)
        senders = []
        for topic in args.work:
            node.consume(topic, program.run_job, parallel=2)
        if args.add:
            senders.append(start(program.add_jobs, args.add))
            start(program.await_outcomes)
        if args.events:
            node.subscribe(f"{TOPIC}.event", program.receive_event)
            senders.append(start(program.publish_events))
        start(program.obey)
        say("ready", id=node.id)
        node.run()
        program.stopping.set()
        for sender in senders:
            sender.join()


if __name__ == "__main__":
    main()
