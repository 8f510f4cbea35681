"""Tasks written against release 0.6.0, with the values and the options that it added.

headrace worker typed_tasks:app
python typed_tasks.py PREFIX...  checks the outcomes of the jobs that enqueue_all(PREFIX) added
"""

import hashlib
import sys
from typing import Any

import headrace
import numpy

app = headrace.App("typed", timeout=60)

GRID = numpy.arange(6, dtype="<i2").reshape(2, 3)


def check(found, wanted):
    if repr(found) != repr(wanted):  # The text also shows the type of an array's elements.
        raise headrace.GiveUp(f"no longer right: {found!r} is not {wanted!r}")


@app.task
def double(grid: numpy.ndarray) -> numpy.ndarray:
    check(grid, GRID)
    return grid * 2


@app.task
def untyped(value: Any) -> Any:
    check(value, {"grids": [GRID]})
    return [value["grids"][0] + 1]


@app.task
def total(numbers: list[float]) -> float:
    return sum(numbers)


# By the name of the case: the task, its argument, its options and its result.
CASES = {
    "array": (double, GRID, {}, GRID * 2),
    "marked_array": (untyped, {"grids": [GRID]}, {}, [GRID + 1]),
    "unique_after": (total, [0.5, 2.0], {"unique_for": "1h", "unique_after": "success"}, 2.5),
}


def job_id(prefix, name):
    return hashlib.sha256(f"{prefix}.{name}".encode()).hexdigest()[:32]


def enqueue_all(prefix, **options):
    for name, (task, argument, own, _) in CASES.items():
        unique = {"unique": prefix} if own else {}
        task.using(id=job_id(prefix, name), **own, **unique, **options).enqueue(argument)


def check_results(prefix):
    for name, (_, _, _, wanted) in CASES.items():
        app.client.jobs.handle(job_id(prefix, name), timeout=90)  # It may still be in a relay.
        check(app.job(job_id(prefix, name)).result(timeout=90), wanted)


if __name__ == "__main__":
    for prefix in sys.argv[1:]:
        check_results(prefix)
    print("still right")
