"""A program written against release 0.4.0: workflows, leaves, headers and the controls for jobs."""

import asyncio
import contextlib
import datetime
import os
import queue
import sqlite3
import subprocess
import sys
import tempfile
import time

import headrace
import headrace.testing
from headrace import JobFailed, JobParts, Workflow, WorkflowSpec, aio, outbox

deadline = 90.0
app = headrace.App(
    "farm", timeout=deadline, defaults={"max_attempts": 3}, queues={"mail": {"concurrency": 2}}
)
PARTS = [WorkflowSpec({"topic": "square", "params": {"n": n}}) for n in (2, 3)]
SQUARES = WorkflowSpec({"topic": "sum"}, PARTS)


def check(right, what):
    if not right:
        sys.exit(f"no longer right: {what}")


def eventually(condition, what):
    end = time.monotonic() + deadline
    while not (found := condition()):
        check(time.monotonic() < end, what)
        time.sleep(0.01)
    return found


def failure_of(job):
    try:
        job.result(deadline)
    except JobFailed as failure:
        return failure
    check(False, "a job fails")


@app.task
def simulate(seed: int) -> float:
    return seed / 2


@app.task
def total(values: list[float]) -> float:
    return sum(values)


@app.task
def sweep(count: int) -> Workflow[float]:
    return headrace.gather(simulate.bind(seed) for seed in range(count)).then(total)


@app.task(retry_on=ConnectionError, backoff="1ms", max_backoff="2ms")
def charge(order: int) -> int:
    if order < 0:
        raise ValueError("no such order")
    if not headrace.current_job().is_last_attempt:
        raise ConnectionError
    return headrace.current_job().attempt


@app.task(queue="mail", key="customer-{customer}", unique="{order}")
def send_receipt(customer: int, order: int) -> str:
    return headrace.current_job().headers["locale"]


@app.task
def hang() -> None:
    headrace.current_job().keep("begun", True)
    time.sleep(2 * deadline)


@app.on_failure
def alert(failure: headrace.TaskFailure) -> None:
    app.client.settings["failure"] = [
        failure.id,
        failure.topic,
        failure.attempts,
        failure.arguments,
    ]


@app.around_enqueue
def add_locale(topic, count, headers):
    headers["locale"] = "de"
    yield


@contextlib.contextmanager
def worker():
    command = [sys.executable, "-B", "-m", "headrace", "worker", "program:app", "--processes=1"]
    here = os.path.dirname(os.path.abspath(__file__))
    with subprocess.Popen([*command, "--leaf", "--max-memory=64Gi"], cwd=here) as process:
        try:
            yield
        finally:
            process.terminate()
    check(process.returncode == 0, "the exit code of a worker")


def tasks(node):
    check(sweep.enqueue(4).result(deadline) == 3.0, "a task returns a workflow")
    check(asyncio.run(sweep.bind(2).aenqueue()).result(deadline) == 0.5, "Workflow.aenqueue")
    jobs = simulate.enqueue_many((seed,) for seed in range(3))
    check(set(headrace.as_completed(jobs, deadline)) == set(jobs), "as_completed")

    check(charge.enqueue(17).result(deadline) == 3, "retry_on, defaults and is_last_attempt")
    wrong = charge.enqueue(-1)
    check("no such order" in str(failure_of(wrong)), "an exception outside retry_on")
    seen = eventually(lambda: node.settings.get("failure"), "on_failure")
    check(seen == [wrong.id, "farm.charge", 1, {"order": -1}], "TaskFailure")

    receipt = send_receipt.using(delay="24h").enqueue(5, 17)
    info = node.jobs.get(receipt.id)
    check((info.key, info.unique) == ("customer-5", "17"), "the templates")
    check(receipt.change(priority=9, run_now=True), "TaskHandle.change")
    check(receipt.result(deadline) == "de", "around_enqueue")
    check(node.queues["mail"].info().options["concurrency"] == 2, "the queues of an app")

    hung = hang.enqueue()
    eventually(lambda: node.jobs.get(hung.id).kept, "a task begins")
    check(hung.stop(kill_after=0) and failure_of(hung).state == "STOPPED", "kill_after")


def workflows(node, folder):
    with headrace.Node(name="leaf", leaf=True, join=node.endpoint) as leaf:
        leaf.consume("square", lambda job: job.params["n"] ** 2)
        root = node.jobs.add_workflow(SQUARES)
        eventually(lambda: root.info().state == "QUEUED", "the parts finish")
        check(root.info().parts == JobParts(total=2, succeeded=2, unsuccessful=0), "JobParts")
        _, part = node.jobs.parts(root.id)
        check(
            (part.index, part.state, part.result, part.error) == (1, "SUCCEEDED", 9, ""), "JobPart"
        )
        info = node.jobs.get(part.id)
        check((info.parent, info.workflow) == (root.id, root.id), "the links of a part")
        check(node.jobs.count(tag=f"workflow:{root.id}") == 3, "the tag of a workflow")
        check(any(one.leaf for one in node.members() if one.name == "leaf"), "Member.leaf")

        leaf.consume("sum", lambda job: sum(part.result for part in job.parts()))
        leaf.consume("split", lambda job: SQUARES)
        leaf.consume("start", lambda job: job.add_workflow(SQUARES))
        roots = [root.id, node.jobs.add("split").id, node.jobs.add("start").result(deadline)]
        with node.transaction() as tx:
            roots.append(tx.add_workflow(SQUARES))
        with contextlib.closing(sqlite3.connect(f"{folder}/farm.db")) as db, db:
            outbox.create(db)
            roots.append(outbox.add_workflow(db, SQUARES))
        node.relay(f"sqlite:{folder}/farm.db")
        results = [node.jobs.handle(id, timeout=deadline).result(deadline) for id in roots]
        check(results == [13] * 5, "each way to add a workflow")


def controls(node):
    job = node.jobs.add("idle", delay="24h", headers={"locale": "de"})
    check(node.jobs.change(topic="idle", priority=9) == 1 and job.change(run_now=True), "change")
    info = job.info()
    check((info.state, info.priority, info.headers) == ("QUEUED", 9, {"locale": "de"}), "headers")
    check(job.stop() and job.info().state == "STOPPED", "JobHandle.stop")
    node.schedules.set("yearly", "0 3 1 1 *", job="report")
    check(node.schedules["yearly"].move("anvil").home == node.id, "Schedule.move")
    check("headrace_loop_slow_iterations_total" in node.metrics(timeout=deadline), "a new metric")

    ids = queue.Queue()
    audit = headrace.Durable("audit", keep_sent="1h")
    node.subscribe("login", lambda event: ids.put(event.id), durable=audit)
    node.publish("login", durable=True, require=1)
    since = datetime.datetime(2000, 1, 1, tzinfo=datetime.timezone.utc)
    eventually(lambda: node.outbox.rows("audit/inbox", state="SENT"), "a kept event")
    events, oldest, damaged = node.outbox.replay("audit", since)
    check((events, damaged) == (1, 0) and oldest > since, "Replayed")
    check(ids.get(timeout=deadline) == ids.get(timeout=deadline), "replay")


async def with_asyncio(folder):
    async with aio.Node(data=f"{folder}/aio") as node:

        @node.consumer("square")
        async def square(job):
            return job.params["n"] ** 2

        @node.consumer("sum")
        async def add_up(job):
            return sum([part.result async for part in job.parts()])

        root = await node.jobs.add_workflow(SQUARES)
        check(await root == 13, "an async workflow")


def tracing(node):
    from headrace import otel
    from opentelemetry.sdk.trace import TracerProvider

    provider = TracerProvider()
    otel.instrument(tracer_provider=provider, parent="always")
    with provider.get_tracer("farm").start_as_current_span("request") as span:
        trace = f"{span.get_span_context().trace_id:032x}"
        check(trace in otel.headers()["traceparent"], "otel.headers")
        check(
            trace in node.jobs.get(simulate.enqueue(1).id).headers["traceparent"], "a traced task"
        )
    otel.uninstrument()


def main(folder):
    os.environ.update(HEADRACE_BEACON="off", XDG_CONFIG_HOME=folder)
    os.environ.pop("HEADRACE_CREDENTIAL", None)
    check(headrace.current_job(default=None) is None, "current_job outside a job")
    with headrace.testing.AppTester():
        check(sweep.enqueue(4).result() == 3.0, "a workflow in a test")
    with headrace.Node(name="anvil", data=f"{folder}/data") as node:
        os.environ["HEADRACE_NODE"] = node.endpoint
        with worker():
            workflows(node, folder)
            controls(node)
            asyncio.run(asyncio.wait_for(with_asyncio(folder), deadline))
            tasks(node)
        tracing(node)
        app.close()
    print("still right")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(scratch)
