"""Type checkers, coverage.py and profilers understand tasks and handlers."""

import json
import re
import shutil
import subprocess
import sys
import threading

import headrace
import pytest

TYPED = """\
from decimal import Decimal
from typing import Any, AsyncIterable, Iterable, Iterator, NamedTuple

from typing_extensions import assert_type

import headrace
from headrace import JobFailed, TaskHandle, Workflow, aio, gather

app = headrace.App("shop", defaults={"retry_on": OSError}, queues={"mail": {"rate": "1/s"}})
headrace.App("shop", defaults={"backoff": [1]})  # wrong

@app.on_failure
def alert(failure: headrace.TaskFailure) -> str:
    return failure.error

@app.on_failure(retry_on=(OSError, KeyError), backoff="5s")
async def refund(failure: headrace.TaskFailure) -> None:
    assert_type(alert(failure), str)
    app.on_failure(len)  # wrong
    app.task(retry_on=int)  # wrong

@app.task
def total(order: int, extra: dict[str, Any] | None = None) -> Decimal:
    headrace.current_job().progress(1, of=2)
    return Decimal(order)

@app.task(max_attempts=5, schedule="0 3 * * *", tz="Europe/Berlin")
async def count(extra: dict[str, Any] | None = None, *, deep: bool = False) -> int:
    return 1

@app.around_job
def hook(job: headrace.RunningJob) -> Iterator[None]:
    yield

async def use(anything: Any) -> None:
    assert_type(total(1), Decimal)
    assert_type(await count(), int)
    assert_type(total.enqueue(1), TaskHandle[Decimal])
    assert_type(total.using(delay="10m", db=anything).enqueue(order=1).result(), Decimal)
    assert_type(count.enqueue(deep=True), TaskHandle[int])
    assert_type(count.enqueue({"a": anything}), TaskHandle[int])
    assert_type(await (await total.aenqueue(1)), Decimal)
    assert_type(await (await count.using(now=True).aenqueue()), int)
    assert_type(total.enqueue_many((n,) for n in range(3)), list[TaskHandle[Decimal]])
    assert_type(await count.aenqueue_many([{"deep": True}]), list[TaskHandle[int]])
    for job in headrace.as_completed(total.enqueue_many([(1,)]), timeout="5s"):
        assert_type(job, TaskHandle[Decimal])
    async for other in headrace.as_completed([count.enqueue()]):
        assert_type(await other, int)
    headrace.as_completed([1])  # wrong
    total("1")  # wrong
    total.enqueue("1")  # wrong
    total.enqueue()  # wrong
    total.using(delay=5).enqueue(1, countdown=5)  # wrong
    total.using(countdown=5)  # wrong
    count.enqueue(deep="yes")  # wrong
    await total.aenqueue(1.5)  # wrong
    await count.aenqueue(None, True)  # wrong
    total.enqueue(1).result().upper()  # wrong
    app.task(max_retries=3)  # wrong

@app.task
def add(values: list[Decimal], extra: int = 0) -> Decimal:
    return sum(values, Decimal(extra))

@app.task
def mail(amount: Decimal, *, to: str) -> str:
    return to

@app.task
def show(value: object) -> str:
    return str(value)

@app.task
def paged(values: Iterable[Decimal]) -> int:
    return 1

@app.task
async def apaged(values: AsyncIterable[Decimal]) -> bytes:
    return b""

@app.task
def tolerant(values: list[Decimal | JobFailed]) -> bool:
    return True

@app.task
def alarm(failure: JobFailed, to: str) -> None: ...

@app.task
def split(n: int) -> Workflow[Decimal]:
    return gather(total.bind(order) for order in range(n)).then(add)

@app.task(max_attempts=2)
async def maybe_split(n: int, extra: Any = None) -> Workflow[Decimal]:
    if n > 9:
        return count.bind()  # wrong
    return split.bind(n) if n else total.bind(0)

async def use_workflows() -> None:
    parts = gather(total.bind(order) for order in range(3))
    some = gather([total.bind(1)], on_failure="run")
    assert_type(count.bind(deep=True), Workflow[int])
    assert_type(parts.then(add, 1).then(mail, to="me").enqueue(), TaskHandle[str])
    assert_type(await parts.then(paged).using(priority=1).aenqueue(), TaskHandle[int])
    assert_type(parts.then(apaged), Workflow[bytes])
    assert_type(parts.then(add).then(show), Workflow[str])
    assert_type(parts.then(count.bind()).then(total), Workflow[Decimal])
    assert_type(some.then(tolerant).on_error(alarm, "me"), Workflow[bool])
    assert_type(gather(split.bind(1), maybe_split.bind(1)).then(add), Workflow[Decimal])
    assert_type(split.enqueue(1), TaskHandle[Decimal])
    assert_type(maybe_split.enqueue(1), TaskHandle[Decimal])
    total.bind("1")  # wrong
    parts.enqueue()  # wrong
    parts.then(mail, to="me")  # wrong
    parts.then(add, "1")  # wrong
    parts.then(add).then(mail)  # wrong
    parts.then(add).then(mail, to=1)  # wrong
    parts.then(add).then(add)  # wrong
    some.then(add)  # wrong
    some.then(paged)  # wrong
    some.then(apaged)  # wrong
    gather([count.bind()]).then(add)  # wrong
    gather([total])  # wrong
    count.bind().then(mail, to="me")  # wrong
    count.bind().on_error(total)  # wrong

@app.task
def mixed(values: list[Decimal | int], extra: int = 0) -> str:
    return ""

@app.task
def anything(values: list[object]) -> int:
    return 1

@app.task
def mixed_tolerant(values: list[Decimal | int | JobFailed]) -> bool:
    return True

async def use_different_results() -> None:
    a, b = total.bind(1), count.bind()
    assert_type(gather(a, b).then(mixed), Workflow[str])
    assert_type(gather([a, b], on_failure="stop").then(mixed, 1), Workflow[str])
    assert_type(gather(b, *(total.bind(n) for n in range(9))).then(mixed), Workflow[str])
    assert_type(gather(a if n else b for n in range(9)).then(mixed), Workflow[str])
    assert_type(gather(a, b, show.bind(1)).then(anything), Workflow[int])
    assert_type(gather(a, b, on_failure="run").then(mixed_tolerant), Workflow[bool])
    job = gather(a, a, on_failure="stop").then(add).enqueue(delay="1h", deadline=7200)
    assert_type(job.retry().latest(), TaskHandle[Decimal])
    assert_type((await job.aworkflow_counts())["ACTIVE"], int)
    gather(b, b).then(add)  # wrong
    gather(a, b).then(mixed, "1")  # wrong
    gather(a, b).then(mail, to="me")  # wrong
    gather(a, total)  # wrong

class Frame(NamedTuple):
    number: int

frames = headrace.Channel("lab.frame", Frame)

def show_frame(frame: Frame, event: headrace.Event) -> None: ...
def show_text(text: str) -> None: ...

async def use_channel(node: headrace.Node, client: aio.Client) -> None:
    assert_type(frames.publish(node, Frame(1), retain=True), headrace.Published)
    assert_type(await frames.publish_durable(client, Frame(1), require=1), headrace.Stored)
    assert_type(next(frames.subscribe(node, where="number > 1")), Frame)
    assert_type(frames.subscribe(node, show_frame), headrace.Registration)
    assert_type(await frames.subscribe(client, show_frame), aio.Registration)
    async for frame in frames.subscribe(client):
        assert_type(frame, Frame)
    node.transaction().publish(**frames.encode(Frame(1)))
    frames.publish(node, "frame")  # wrong
    frames.publish(node, Frame(1), durable=True)  # wrong
    frames.register(node, show_text)  # wrong
"""


def run(*arguments, cwd):
    command = [sys.executable, "-m", *arguments]
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)


@pytest.mark.slow
@pytest.mark.parametrize(
    "checker",
    [
        ("mypy", "--strict"),
        pytest.param(("pyright", "--pythonpath", sys.executable), marks=pytest.mark.ci),
    ],
    ids=lambda c: c[0],
)
def test_a_type_checker_accepts_right_calls_and_refuses_wrong_ones(tmp_path, monkeypatch, checker):
    if checker[0] == "pyright" and shutil.which("node") is None:
        pytest.skip("pyright needs Node.js")
    monkeypatch.setenv("PYRIGHT_PYTHON_IGNORE_WARNINGS", "1")  # It would look for a newer version.
    (tmp_path / "typed.py").write_text(TYPED)
    done = run(*checker, "typed.py", cwd=tmp_path)
    refused = {int(line) for line in re.findall(r"typed\.py:(\d+):.*error", done.stdout)}
    wrong = {number for number, line in enumerate(TYPED.splitlines(), 1) if "# wrong" in line}
    assert refused == wrong, done.stdout + done.stderr


COVERED = """\
import headrace

def handler(job):
    if job.params:
        return "never"
    return "job"

def callback(event):
    event.reply()

with headrace.Node(data="data") as node:
    node.consume("job", handler)
    node.register("event", callback)
    node.jobs.add("job").result(30)
    node.request("event", timeout=30)
"""


def test_coverage_sees_handlers_and_callbacks(tmp_path):
    (tmp_path / "program.py").write_text(COVERED)
    done = run("coverage", "run", "--include=program.py", "program.py", cwd=tmp_path)
    assert (done.returncode, done.stderr) == (0, "")
    report = json.loads(run("coverage", "json", "-q", "-o", "-", cwd=tmp_path).stdout)
    assert report["files"]["program.py"]["missing_lines"] == [5]


@pytest.mark.parametrize("kind", ["trace", "profile"])
def test_the_hooks_of_threading_reach_a_handler(tmp_path, kind):
    called, install = set(), getattr(threading, f"set{kind}")
    before = getattr(threading, f"get{kind}")()

    def handler(job):
        return None

    install(lambda frame, event, argument: called.add(frame.f_code))
    try:
        with headrace.Node(data=tmp_path) as node:
            node.consume("job", handler)
            node.jobs.add("job").result(30)
    finally:
        install(before)
    assert handler.__code__ in called
