"""A program written against release 0.5.0: whole workflows, eager tasks and worker limits."""

import asyncio
import contextlib
import datetime
import os
import sqlite3
import subprocess
import sys
import tempfile
import time
import warnings

import headrace
from headrace import JobFailed, Workflow, WorkflowCounts, WorkflowSpec, aio, gather, outbox

deadline = 90.0
LATER = datetime.datetime(2999, 1, 1, tzinfo=datetime.timezone.utc)
app = headrace.App("farm", timeout=deadline, include=["colorsys"])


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


@app.task(queue="gpu")
def describe() -> tuple[int, bool]:
    return headrace.process_index(), "colorsys" in sys.modules


@app.task(external=True)
def weigh(grams: int) -> int:
    raise NotImplementedError


@app.task
def total(values: list[int]) -> int:
    return sum(values)


@app.task(key="scale", key_until="done", deadline="24h")
def weigh_all(count: int) -> Workflow[int]:
    return gather(weigh.bind(grams) for grams in range(count)).then(total)


@app.task
def cite(order: int) -> None:
    try:
        raise KeyError(order)
    except KeyError as cause:
        raise headrace.GiveUp("no such order") from cause


@contextlib.contextmanager
def worker():
    command = [sys.executable, "-B", "-m", "headrace", "worker", "program:app", "--processes=1"]
    here = os.path.dirname(os.path.abspath(__file__))
    with subprocess.Popen([*command, "--leaf", "--limit", "gpu=1"], cwd=here) as process:
        try:
            yield
        finally:
            process.terminate()
    check(process.returncode == 0, "the exit code of a worker")


def eager_tasks():
    shop = headrace.App("shop", eager=True)
    ran = []

    @shop.task
    def double(number: int) -> int:
        ran.append(number)
        return 2 * number

    job = double.enqueue(4)
    check(shop.eager and ran == [4] and job.result() == 8, "an eager task")


async def async_handles(first, copy):
    check((await first.aretry()).id == (await first.alatest()).id == copy.id, "aretry and alatest")
    check((await first.aworkflow_counts()).total == 3, "aworkflow_counts")
    held = await gather(weigh.bind(1)).then(total).aenqueue(not_before=LATER)
    check((await held.aworkflow_counts())["DELAYED"] == 2, "Workflow.aenqueue")


def tasks(node):
    eventually(lambda: "gpu" in list(node.queues), "a worker creates its queues")
    check(describe.enqueue().result(deadline) == (0, True), "process_index and include")
    check(weigh.is_external and not total.is_external, "is_external")
    check("KeyError" in str(failure_of(cite.enqueue(17))), "the cause of a failure")

    both = gather(weigh.bind(1), weigh.bind(2), on_failure="stop").then(total)
    first = both.enqueue(delay="24h", deadline=LATER)
    counts = first.workflow_counts()
    check(isinstance(counts, WorkflowCounts) and counts["DELAYED"] == 3, "a delayed workflow")
    check((counts.total, counts.finished, counts.away) == (3, 0, []), "WorkflowCounts")
    check(node.jobs.get(first.id).deadline == LATER and first.stop(), "JobInfo.deadline")
    copy = first.retry()
    check(first.latest().id == copy.id != first.id, "TaskHandle.retry and latest")
    asyncio.run(async_handles(first, copy))
    check(first.stop() and failure_of(copy).state == "STOPPED", "a stop reaches the latest copy")
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        both.using(delay="24h")
    check(RuntimeWarning in [one.category for one in caught], "the warning of Workflow.using")

    holder, follower = weigh_all.enqueue(3), weigh_all.enqueue(2)
    eventually(lambda: node.jobs.get(holder.id).parts, "a task returns a workflow")
    describe.enqueue().result(deadline)
    check(follower.info().state == "QUEUED" and node.jobs.get(holder.id).deadline, "key_until")
    node.consume(weigh.topic, lambda job: 10 * job.params["grams"])
    check((holder.result(deadline), follower.result(deadline)) == (30, 10), "an external task")


def workflows(node, client):
    def fail(job):
        raise headrace.Cancel("the saw is blunt")

    node.consume("saw", fail)
    parts = [WorkflowSpec({"topic": "saw"}), WorkflowSpec({"topic": "idle"})]
    root = client.jobs.add_workflow(WorkflowSpec({"topic": "sum"}, parts, on_failure="stop"), None)
    check(failure_of(root).state == "ERROR", "on_failure")
    check(root.workflow_counts()["STOPPED"] == 1, "JobHandle.workflow_counts")
    check(root.retry().id == root.latest().id != root.id, "JobHandle.retry and latest")

    for start in ({"delay": "24h"}, {"not_before": LATER}):
        held = node.jobs.add_workflow(WorkflowSpec({"topic": "sum"}, parts, **start))
        check(held.workflow_counts()["DELAYED"] == 3, "the start of a WorkflowSpec")
    late = client.jobs.add("idle", deadline="1ms", timeout=None)
    check(failure_of(late).state == "STOPPED", "a deadline")
    check(client.jobs.get(late.id, timeout=None).deadline, "get without a fixed timeout")

    node.consume("order", lambda job: {"z": 1, "a": 2})
    check(list(client.jobs.add("order").result(deadline)) == ["z", "a"], "the order of a result")
    node.schedules.set("once", LATER, job="sum", key="k", key_until="done", deadline="1h")
    check(node.schedules["once"].info().job["key_until"] == "done", "the options of a schedule")
    node.queues["urgent"].set(topics="urgent", target_wait="90s")
    check("target_wait" in node.queues["urgent"].info().options, "target_wait")


def events(node, client):
    check(all(one.protocol_level >= 5 for one in client.members() if one.has_store), "the level")
    node.offer_evaluator("above", lambda event, limit: event.params["celsius"] > limit)
    with client.subscribe("heat", evaluate=headrace.Evaluator("above", limit=40)) as hot:
        node.wait_listener("heat", deadline)
        for celsius in (20, 50):
            node.publish("heat", {"celsius": celsius})
        check(hot.next(deadline).params == {"celsius": 50}, "the evaluator of a client")


def relay(node, folder):
    node.queues["narrow"].set(topics="narrow", max_length=1)
    node.jobs.add("narrow")
    with contextlib.closing(sqlite3.connect(f"{folder}/farm.db")) as db, db:
        outbox.create(db)
        outbox.add(db, "narrow")
        wide = outbox.add(db, "wide", key="k", key_until="done", deadline=LATER)
    node.relay(f"sqlite:{folder}/farm.db", order="destination")
    check(node.jobs.handle(wide, timeout=deadline).info().deadline == LATER, "a relay's order")


async def with_asyncio(folder):
    async with aio.Node(data=f"{folder}/aio") as node:
        job = await node.jobs.add("idle", deadline=LATER)
        await job.stop()
        copy = await job.retry()
        check((await job.latest()).id == copy.id, "an async retry")
        check((await copy.workflow_counts())["QUEUED"] == 1, "async counts")


def tracing(node):
    import sentry_sdk
    from headrace.sentry import HeadraceIntegration

    sentry_sdk.init(integrations=[HeadraceIntegration(propagate_traces=True)])
    headers = node.jobs.get(total.enqueue([]).id).headers
    check(headers["sentry-trace"][:32] == sentry_sdk.get_traceparent()[:32], "Sentry's trace")


def main(folder):
    os.environ.update(HEADRACE_BEACON="off", XDG_CONFIG_HOME=folder, STATE_DIRECTORY=folder)
    for name in ("HEADRACE_CREDENTIAL", "SENTRY_DSN"):
        os.environ.pop(name, None)
    check(headrace.process_index() == 0, "process_index outside a worker")
    eager_tasks()
    with headrace.Node(name="anvil", data=f"{folder}/data") as node:
        os.environ["HEADRACE_NODE"] = node.endpoint
        with worker(), headrace.connect(timeout=None) as client:
            workflows(node, client)
            events(node, client)
            relay(node, folder)
            asyncio.run(asyncio.wait_for(with_asyncio(folder), deadline))
            tasks(node)
        tracing(node)
        app.close()
    print("still right")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(scratch)
