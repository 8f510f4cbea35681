"""Tasks written against release 0.5.0, with the values and the options that it added.

headrace worker typed_tasks:app
python typed_tasks.py new        enqueues each case, and checks the outcomes
python typed_tasks.py PREFIX...  checks the outcomes of the jobs that enqueue_all(PREFIX) added
"""

import datetime
import hashlib
import sys
from typing import Any

import headrace
from headrace import JobFailed, Workflow, gather

app = headrace.App("typed", timeout=60)

EARLIER = datetime.datetime(2000, 1, 1, tzinfo=datetime.timezone.utc)
LATER = datetime.datetime(2999, 1, 1, tzinfo=datetime.timezone.utc)
UNSORTED = {"z": 1, "a": {"y": [{"n": 2, "m": 3}], "b": None}}
LARGE = bytes(range(256)) * 5000  # Above 1 MiB.


def check(found, wanted):
    if repr(found) != repr(wanted):  # Unlike ==, the text also shows the order of a dict.
        raise headrace.GiveUp(f"no longer right: {found!r} is not {wanted!r}")


@app.task
def echo(value: dict[str, Any]) -> dict[str, Any]:
    check(value, UNSORTED)
    return value


@app.task
def names(**values: int) -> list[str]:
    return list(values)


@app.task
def digest(data: bytes, order: dict[str, Any]) -> str:
    check(order, UNSORTED)
    return hashlib.sha256(data).hexdigest()


@app.task
def square(number: int) -> int:
    return number**2


@app.task
def total(values: list[int]) -> int:
    return sum(values)


@app.task
def refuse() -> int:
    raise headrace.GiveUp("out of stock")


@app.task(external=True)
def weigh(grams: int) -> int:
    """No worker runs this task, so only a stop ends its jobs."""
    raise NotImplementedError


@app.task(key="account", key_until="done", deadline="36500d")
def settle(count: int) -> Workflow[int]:
    return gather(square.bind(number) for number in range(count)).then(total)


@app.task(unique="{name}")
def poll(name: str, page: int) -> str:
    """Passes its unique key to its next run, which never starts, and returns that run's ID."""
    return poll.using(now=True, not_before=LATER).enqueue(name, page + 1).id


SQUARES = gather(square.bind(2), square.bind(3)).then(total)

# The work, the options of its enqueue() and its result.
SUCCEEDING = {
    "ordered_dict": (echo.bind(UNSORTED), {}, UNSORTED),
    "passed_dict": (echo.bind(UNSORTED).then(echo), {}, UNSORTED),
    "ordered_keywords": (names.bind(z=1, a=2), {}, ["z", "a"]),
    "large_arguments": (digest.bind(LARGE, UNSORTED), {}, hashlib.sha256(LARGE).hexdigest()),
    "held_key": (settle.bind(4), {}, 14),
    "delay": (SQUARES, {"delay": "1ms"}, 13),
    "not_before": (SQUARES, {"not_before": EARLIER, "deadline": LATER}, 13),
    "nothing_to_stop": (gather(square.bind(5), on_failure="stop").then(total), {}, 25),
}

# The work, the options of its enqueue(), the root's state and the states of all jobs.
FAILING = {
    "stop": (
        gather(refuse.bind(), weigh.bind(1), on_failure="stop").then(total),
        {},
        ("ERROR", {"ERROR": 1, "GIVEN_UP": 1, "STOPPED": 1}),
    ),
    "deadline": (
        gather(weigh.bind(1), weigh.bind(2)).then(total),
        {"deadline": "1ms"},
        ("STOPPED", {"STOPPED": 3}),
    ),
}


def job_id(prefix, name):
    return hashlib.sha256(f"{prefix}.{name}".encode()).hexdigest()[:32]


def enqueue_all(prefix, **options):
    for name, (work, whole, _) in (SUCCEEDING | FAILING).items():
        work.using(id=job_id(prefix, name), **options).enqueue(**whole)
    poll.using(id=job_id(prefix, "next_run"), **options).enqueue(prefix, 1)


def check_results(prefix):
    def job(name):
        app.client.jobs.handle(job_id(prefix, name), timeout=90)  # It may still be in a relay.
        return app.job(job_id(prefix, name))

    for name, (_, _, wanted) in SUCCEEDING.items():
        check(job(name).result(timeout=90), wanted)
    check(app.client.jobs.get(job("not_before").id).deadline == LATER, True)

    for name, (_, _, (state, counts)) in FAILING.items():
        for one in app.client.jobs.find(tag=f"workflow:{job(name).id}"):
            try:
                check(app.job(one.id).result(timeout=90), "a failure")
            except JobFailed:
                pass
        check(job(name).info().state, state)
        found = job(name).workflow_counts()
        check({one: found[one] for one in sorted(found) if found[one]}, counts)

    next_run = job("next_run").result(timeout=90)
    check(app.client.jobs.get(next_run).state, "DELAYED")
    check(poll.enqueue(prefix, 9).id, next_run)


if __name__ == "__main__":
    for prefix in sys.argv[1:]:
        if prefix == "new":
            enqueue_all(prefix)
        check_results(prefix)
    print("still right")
