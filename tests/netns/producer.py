"""A client with several endpoints, which adds jobs and awaits their results. It repeats no call.

It prints the JSON events of resident.py, `call` for each call that has succeeded, and `failed` for
each other call. A line on standard input makes it await the last results, print `done`, and exit.
"""

import argparse
import itertools
import queue
import sys
import threading
import time

import headrace
from resident import PERIOD, contents, digest, say, start

RESULT_TIMEOUT = 60


def call(function, *arguments):
    """Returns the result of one call, or None if the call has failed."""
    began = time.monotonic()
    try:
        result = function(*arguments)
    except headrace.Error as error:
        say("failed", call=function.__name__, at=began, error=f"{type(error).__name__}: {error}")
        return None
    say("call", call=function.__name__, seconds=time.monotonic() - began)
    return result


def add_jobs(client, topics, handles, stopping):
    for number, topic in enumerate(itertools.cycle(topics)):
        params, payload = contents(number)
        began = time.monotonic()
        if (handle := call(client.jobs.add, topic, params, payload)) is not None:
            say("acked", job=handle.id, at=began, digest=digest(topic, params, payload))
            handles.put((handle, began))
        if stopping.wait(PERIOD):
            break
    handles.put(None)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--name", required=True)
    parser.add_argument("--node", action="append", required=True, help="an endpoint")
    parser.add_argument("--add", action="append", required=True, help="add jobs to this topic")
    args = parser.parse_args()
    handles, stopping = queue.Queue(), threading.Event()

    with headrace.connect(args.node) as client:
        say("ready", id=args.name)
        start(add_jobs, client, args.add, handles, stopping)
        start(lambda: (sys.stdin.readline(), stopping.set()))
        for handle, began in iter(handles.get, None):
            if result := call(handle.result, RESULT_TIMEOUT):
                say("outcome", job=handle.id, at=began, run=result["run"], worker=result["worker"])
            call(handle.info)
    say("done")


if __name__ == "__main__":
    main()
