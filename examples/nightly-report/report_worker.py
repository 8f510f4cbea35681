"""Writes a list of the items to reorder, every night at 03:00 in Berlin."""

import csv
import os
import uuid
from pathlib import Path
from zoneinfo import ZoneInfo

import headrace

ZONE = ZoneInfo("Europe/Berlin")


def write_atomically(path: Path, text: str) -> None:
    """Replaces the file in one step, so that a crash never leaves half a report."""
    path.parent.mkdir(exist_ok=True)
    draft = path.with_name(f".{uuid.uuid4()}.tmp")
    with draft.open("w") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    draft.replace(path)


with headrace.Node(join=["tcp://127.0.0.1:7420"]) as node:
    # The schedule has the function's name. Several copies of this program share one schedule.
    @node.schedule("0 3 * * *", tz=ZONE)
    def reorder(job: headrace.RunningJob) -> str:
        with open("stock.csv", newline="") as file:
            lines = [
                f"{row['item']}: order {missing}\n"
                for row in csv.DictReader(file)
                if (missing := int(row["minimum"]) - int(row["count"])) > 0
            ]
        # Use the scheduled time, not the clock. A late or repeated run then writes the same file.
        day = job.params["$due"].astimezone(ZONE).date()
        write_atomically(Path(f"reports/{day}.txt"), "".join(lines))
        return f"{len(lines)} items to reorder"

    print("waiting for 03:00")
    node.run()
