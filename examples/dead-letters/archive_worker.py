"""Saves invoices in the folder `archive`, which stands for a network share that can be missing."""

import os
import uuid
from pathlib import Path

import headrace

ARCHIVE = Path("archive")


def sync_folder(folder: Path) -> None:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def archive_invoice(job: headrace.RunningJob) -> None:
    number = job.params.get("number")
    if not isinstance(number, int):
        # No retry can repair the job, so it finishes at once, in the state ERROR.
        raise headrace.Cancel("the parameter 'number' must be an integer")
    if not ARCHIVE.is_dir():
        # Any other exception causes a retry too. After the last attempt, the job is GIVEN_UP.
        raise headrace.Retry("the archive is not mounted")

    # Write a draft and rename it, so that a crash or a repeated run leaves no partial invoice.
    draft = ARCHIVE / f".{uuid.uuid4()}.tmp"
    with draft.open("wb") as file:
        file.write(job.payload)
        file.flush()
        os.fsync(file.fileno())
    draft.replace(ARCHIVE / f"invoice-{number}.txt")
    sync_folder(ARCHIVE)  # Return only when the work is durable: a succeeded job is not run again.
    print("archived invoice", number)


with headrace.Node(name="archiver", join=["tcp://127.0.0.1:7420"]) as node:
    node.consume("invoice.archive", archive_invoice)
    node.run()
