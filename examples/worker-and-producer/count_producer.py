"""Adds a job for each file on the command line, and prints the results."""

import sys
from pathlib import Path

import headrace

files = [Path(argument) for argument in sys.argv[1:]]

# This node has no data directory, so the daemon stores its jobs.
with headrace.Node(join=["tcp://127.0.0.1:7420"]) as node:
    # add() returns when the job is on disk. From then on, the job runs even if this program exits.
    # The text travels as the payload, so the worker needs no access to the file.
    jobs = [node.jobs.add("text.count", {"name": file.name}, file.read_bytes()) for file in files]

    status = 0
    for file, job in zip(files, jobs, strict=True):
        try:
            print(f"{file.name}: {job.result()} words")
        except headrace.JobFailed as error:
            print(f"{file.name}: {error}", file=sys.stderr)
            status = 1

sys.exit(status)
