"""A program written against release 0.3.0: tasks, asyncio, clients and replica sets."""

import asyncio
import contextlib
import dataclasses
import os
import sqlite3
import subprocess
import sys
import tempfile
from decimal import Decimal

import headrace
import headrace.testing
from headrace import aio, outbox

deadline = 90.0
app = headrace.App("shop", timeout=deadline)
hooks = []


def check(right, what):
    if not right:
        sys.exit(f"no longer right: {what}")


@dataclasses.dataclass
class Invoice:
    order: int
    total: Decimal


@app.task(max_attempts=5, time_limit="1h")
def make_invoice(order: int, net: Decimal) -> Invoice:
    return Invoice(order, net * Decimal("1.19"))


@app.task(queue="mail")
async def send_receipt(order: int) -> list[str]:
    return hooks[:2]


@app.task
def close_order(order: int) -> str:
    headrace.current_job().progress(1, of=2)
    return send_receipt.enqueue(order).id


@app.task
async def remember(page: int) -> int:
    await aio.current_job().keep("page", page)
    return page


@app.task
def refuse() -> None:
    raise headrace.GiveUp("out of stock")


@app.task(schedule="0 3 1 1 *", tz="Europe/Berlin")
def yearly_report() -> None:
    pass


@app.around_worker
def around_worker():
    hooks.append("worker")
    yield


@app.around_job
def around_job(job):
    hooks.append("job")
    yield


def tasks_without_a_node():
    with headrace.testing.AppTester() as tester:
        close_order.enqueue(17)
        check(tester.jobs[0].arguments == {"order": 17}, "the arguments in a test")
        topics = [job.topic for job in tester.run_all()]
        check(topics == ["shop.close_order", "shop.send_receipt"], "run_all")
    try:
        make_invoice.enqueue(17, 9.9)
        check(False, "a wrong argument is refused")
    except headrace.Invalid:
        pass


def tasks(node, folder):
    job = make_invoice.enqueue(17, Decimal("100"))
    check(job.result(timeout=deadline) == Invoice(17, Decimal("119.00")), "a typed result")
    status = app.job(job.id).info().to_dict()
    check(status["state"] == "SUCCEEDED", "the state of a task")
    check(status["result"] == {"order": 17, "total": "119.00"}, "the stored result")
    jobs = make_invoice.enqueue_many((order, Decimal(10)) for order in range(3))
    check(sum(job.result(deadline).total for job in jobs) == Decimal("35.70"), "enqueue_many")
    later = make_invoice.using(delay="24h", unique="18", correlation_id="request-7")
    first = later.enqueue(18, Decimal(5))
    check(later.enqueue(18, Decimal(5)).id == first.id, "unique")
    info = app.client.jobs.get(first.id)
    check((info.state, info.correlation_id) == ("DELAYED", "request-7"), "using")
    receipt = app.job(close_order.enqueue(17).result(deadline))
    check(receipt.result(deadline) == ["worker", "job"], "a task of a task, and the hooks")
    try:
        refuse.enqueue().result(deadline)
        check(False, "a task fails")
    except headrace.JobFailed as error:
        check(error.state == "GIVEN_UP", "the state of a failed task")

    with contextlib.closing(sqlite3.connect(f"{folder}/shop.db")) as db:
        outbox.create(db)
        with db:
            job = make_invoice.using(db=db).enqueue(20, Decimal(1))
            check(job.info().state == "PENDING", "a task in a transaction")
        node.relay(f"sqlite:{folder}/shop.db")
        check(job.result(deadline).order == 20, "a relayed task")

    async def enqueue():
        job = await remember.aenqueue(7)
        check(await job.aresult(deadline) == 7, "aenqueue")
        return job.id

    check(app.client.jobs.get(asyncio.run(enqueue())).kept == {"page": 7}, "aio.current_job")


@contextlib.contextmanager
def worker():
    command = [sys.executable, "-B", "-m", "headrace", "worker", "program:app", "--processes=1"]
    here = os.path.dirname(os.path.abspath(__file__))
    with subprocess.Popen([*command, "--log-level=error"], cwd=here) as process:
        try:
            yield
        finally:
            process.terminate()
    check(process.returncode == 0, "the exit code of a worker")


async def with_asyncio(folder):
    async with aio.Node(data=f"{folder}/aio") as node, aio.connect(node.endpoint) as client:
        begun, reasons = asyncio.Event(), asyncio.Queue()

        @node.consumer("greet", parallel=50)
        async def greet(job):
            return f"Hello, {job.params['name']}"

        @node.consumer("download")
        async def download(job):
            begun.set()
            try:
                await asyncio.Event().wait()
            finally:
                reasons.put_nowait(job.stop_reason)

        @node.on("math.add")
        async def add(event):
            event.reply({"sum": event.params["a"] + event.params["b"]})

        job = await node.jobs.add("greet", {"name": "world"})
        check(await job == "Hello, world", "an async handler")
        job = await node.jobs.add("download")
        await begun.wait()
        await node.jobs.stop(job.id)
        check(await reasons.get() == "stopped", "a stop cancels the handler")
        reply = await node.request("math.add", {"a": 2, "b": 3}, timeout=deadline)
        check(reply.params == {"sum": 5}, "an async request")

        async with node.subscribe("sensor", count=2) as events:
            for room in ("hall", "attic"):
                await node.publish(f"sensor.{room}", timeout=deadline)
            check([e.topic async for e in events] == ["sensor.hall", "sensor.attic"], "async for")

        billed = asyncio.Queue()

        async def bill(event):
            billed.put_nowait(event.params)

        await node.register("order.paid", bill, durable="billing")
        await node.publish_durable("order.paid", {"order": 17})
        check(await billed.get() == {"order": 17}, "an async durable event")

        await client.queues["mail"].set(concurrency=2)
        async with client.transaction() as tx:
            tx.add("mail.send", {"to": "ada"})
            tx.add("mail.send", {"to": "alan"})
        check(await client.jobs.count(topic="mail.send") == 2, "an async client")


def clients_and_replicas(folder):
    with headrace.Node(name="anvil", data=f"{folder}/anvil", private=True) as node:
        node.consume(["a", "b"], lambda job: job.json())
        with headrace.connect([node.endpoint], timeout=deadline) as client:
            job = client.jobs.add("b", payload=b"[1]", time_limit="1h")
            check(job.result(deadline) == [1], "a client, and a list of topics")
            check(job.info().delivery_log[-1].node == node.id, "the log of deliveries")
            (member,) = client.members(timeout=deadline)
            check((member.has_store, member.security) == (True, "plain"), "members")
        check("headrace_jobs_succeeded_total" in node.metrics(timeout=deadline), "metrics")

        with node.subscribe("frame") as frames:
            loan = node.loan(100_000)
            loan.view[:] = b"f" * 100_000
            node.publish("frame", payload=loan, timeout=deadline)
            check(bytes(frames.next(deadline).view) == b"f" * 100_000, "a loan")

        made = node.replicas.create("main", ["anvil"], timeout=deadline)
        check((made.primary, made.survives) == ("anvil", 0), "replicas.create")
        check([(host.name, host.voter) for host in made.hosts] == [("anvil", True)], "the hosts")


def main(folder):
    os.environ.update(HEADRACE_BEACON="off", XDG_CONFIG_HOME=folder)
    os.environ.pop("HEADRACE_CREDENTIAL", None)
    tasks_without_a_node()
    with headrace.Node(data=f"{folder}/data") as node:
        os.environ["HEADRACE_NODE"] = node.endpoint
        with worker():
            tasks(node, folder)
        app.close()
    asyncio.run(asyncio.wait_for(with_asyncio(folder), deadline))
    clients_and_replicas(folder)
    print("still right")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(scratch)
