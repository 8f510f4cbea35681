"""Tasks written against release 0.4.0, with the values, workflows and hooks that it added.

headrace worker typed_tasks:app
python typed_tasks.py new        enqueues each case, and checks the results
python typed_tasks.py PREFIX...  checks the results of the jobs that enqueue_all(PREFIX) added
"""

import datetime
import hashlib
import pathlib
import sys
import uuid
from collections.abc import AsyncIterable, Iterable
from decimal import Decimal
from typing import Any

import headrace
import pydantic
from headrace import JobFailed, Workflow, gather

app = headrace.App("typed", timeout=60)


class Line(pydantic.BaseModel):
    price: Decimal
    count: int = 1


class Patch(pydantic.BaseModel):
    name: str | None = None
    note: str | None = None
    lines: list[Line] = []
    extra: Any = None


OPEN = {
    "decimal": Decimal("1.50"),
    "uuid": uuid.UUID("12345678-1234-5678-1234-567812345678"),
    "path": pathlib.Path("reports/2024.pdf"),
    "date": datetime.date(2024, 2, 29),
    "time": datetime.time(23, 59, 58),
    "datetime": datetime.datetime(2024, 2, 29, 23, 59, 58),
    "bytes": b"raw",
    "tuple": (1, "two"),
    "set": {3},
    "keys": {1: "one"},
}

# By the name of the task: the annotation and the value.
VALUES = {
    "unset_fields": (Patch, Patch(note=None, lines=[Line(price=Decimal("9.90"))])),
    "open_types": (Patch, Patch(extra=dict(sorted(OPEN.items())))),  # Keys arrive sorted.
    "bare_dict": (dict, {1: "one", "two": {2: None}}),
    "nested_keys": (dict[str, Any], {"by_number": {1: "one"}}),
}


def describe(value):
    # Unlike ==, the text also tells types and exponents apart.
    return repr((value, isinstance(value, Patch) and value.model_dump(exclude_unset=True)))


def check(found, wanted):
    if describe(found) != describe(wanted):
        raise headrace.GiveUp(f"no longer right: {describe(found)} is not {describe(wanted)}")


def define(name, annotation, wanted):
    def echo(value):
        check(value, wanted)
        return value

    echo.__annotations__ = {"value": annotation, "return": annotation}
    return app.task(echo, name=f"typed.{name}")


TASKS = {name: define(name, *row) for name, row in VALUES.items()}


@app.task(priority=8, max_attempts=3, backoff="2s")
def half(number: int) -> Decimal:
    return Decimal(number) / 2


@app.task
def refuse(prefix: str, amount: Decimal) -> Decimal:
    raise headrace.GiveUp("out of stock")


@app.task
def total(values: list[Decimal]) -> Decimal:
    return sum(values, Decimal(0))


@app.task
def highest(values: Iterable[Decimal]) -> Decimal:
    return max(values)


@app.task
async def collect(values: AsyncIterable[Decimal]) -> list[Decimal]:
    return [value async for value in values]


@app.task
def report(value: Decimal, to: str) -> str:
    return f"{to}: {value!r}"


@app.task
def outcomes(values: list[Decimal | JobFailed]) -> list[str]:
    return [one.state if isinstance(one, JobFailed) else repr(one) for one in values]


@app.task
def sweep(count: int) -> Workflow[Decimal]:
    return gather(half.bind(number) for number in range(count)).then(highest)


@app.task
def locale() -> str:
    return headrace.current_job().headers["locale"]


def add_report(id, value, to):
    assert isinstance(value, Decimal)
    # Within a job, enqueue() takes no ID.
    app.client.jobs.add(report.topic, {"value": str(value), "to": to}, id=id)


@app.task
def alert(failure: JobFailed, prefix: str) -> None:
    add_report(job_id(prefix, "on_error"), Decimal(0), failure.state)


@app.on_failure
def hook(failure: headrace.TaskFailure) -> None:
    if prefix := failure.arguments.get("prefix"):
        add_report(job_id(prefix, "hook"), failure.arguments["amount"], failure.error)


HALVES = gather(half.bind(number) for number in (1, 4))
MIXED = gather(half.bind(1), refuse.bind("", Decimal(1)), on_failure="run")
PATCH, ECHO_PATCH = VALUES["unset_fields"][1], TASKS["unset_fields"]

# The workflow and its result.
WORKFLOWS = {
    "chain": (HALVES.then(total).then(report, to="ada"), "ada: Decimal('2.5')"),
    "async_pages": (HALVES.then(collect), [Decimal("0.5"), Decimal(2)]),
    "no_parts": (gather([]).then(total), Decimal(0)),
    "no_result": (half.bind(1).then(report.bind(Decimal(7), "alan")), "alan: Decimal('7')"),
    "failed_part": (MIXED.then(outcomes), ["Decimal('0.5')", "GIVEN_UP"]),
    "returned": (sweep.bind(4), Decimal("1.5")),
    "passed_model": (ECHO_PATCH.bind(PATCH).then(ECHO_PATCH), PATCH),
}
RESULTS = {name: wanted for name, (_, wanted) in (VALUES | WORKFLOWS).items()} | {
    "headers": "de",
    "on_error": "GIVEN_UP: Decimal('0')",
    "hook": "out of stock: Decimal('2.50')",
}


def job_id(prefix, name):
    return hashlib.sha256(f"{prefix}.{name}".encode()).hexdigest()[:32]


def enqueue_all(prefix, **options):
    def using(work, name, **more):
        return work.using(id=job_id(prefix, name), **options, **more)

    for name, task in TASKS.items():
        using(task, name).enqueue(VALUES[name][1])
    for name, (workflow, _) in WORKFLOWS.items():
        using(workflow, name).enqueue()
    using(locale, "headers", headers={"locale": "de"}).enqueue()
    using(refuse.bind(prefix, Decimal("2.50")).on_error(alert, prefix), "failing").enqueue()


def check_results(prefix):
    for name, wanted in RESULTS.items():
        # The job may still have to come from a relay, a hook or an error handler.
        app.client.jobs.handle(job_id(prefix, name), timeout=90)
        check(app.job(job_id(prefix, name)).result(timeout=90), wanted)


if __name__ == "__main__":
    for prefix in sys.argv[1:]:
        if prefix == "new":
            enqueue_all(prefix)
        check_results(prefix)
    print("still right")
