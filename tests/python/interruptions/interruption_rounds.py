"""Runs one round for each seed: interruption_rounds.py SUBJECT SEED...

A round is a process that starts traffic. It then has a cancellation, a fork and a signal in a
random order, and exits while the traffic continues. A round that passes prints nothing.
"""

import asyncio
import contextlib
import os
import random
import signal
import sys
import threading
import time
import warnings
from pathlib import Path

import headrace
import interruption_app as tasks
from headrace import _worker, aio
from interruption_app import DEADLINE, check_in_fork, double, exit_code, start_watchdog

LONGEST_PAUSE = 0.004

ending = threading.Event()  # The round has had its interruptions, so calls may now fail.


def pause():
    """Returns a random time, which moves an interruption to another point of the traffic."""
    return random.uniform(0, LONGEST_PAUSE)


def shuffled(*steps):
    return random.sample(steps, len(steps))


def start_traffic(*calls):
    """Repeats each call on a thread until the process exits, and waits for the first of each."""
    started = threading.Semaphore(0)

    def repeat(call):
        try:
            call()
        finally:
            started.release()
        try:
            while True:
                call()
        except (headrace.Closed, headrace.OutcomeUnknown):
            if not ending.is_set():
                raise

    for call in calls:
        threading.Thread(target=repeat, args=(call,), daemon=True).start()
    for _ in calls:
        started.acquire()


def interrupt(call):
    """Repeats the call until Ctrl-C interrupts it."""
    gate = threading.Lock()
    gate.acquire()

    def press():
        gate.acquire()
        time.sleep(pause())
        os.kill(os.getpid(), signal.SIGINT)

    threading.Thread(target=press).start()
    try:
        gate.release()
        while True:
            call()
    except KeyboardInterrupt:
        pass


def run_steps(check, cancel):
    def fork():
        check_in_fork(check, random.choice([os._exit, sys.exit]))

    for step in shuffled(cancel, fork, lambda: interrupt(check)):
        time.sleep(pause())
        step()
        check()
    ending.set()


async def cancel_soon(*coroutines):
    running = [asyncio.ensure_future(coroutine) for coroutine in coroutines]
    for task in shuffled(*running):
        await asyncio.sleep(pause() / len(running))
        task.cancel()
    for task in running:
        with contextlib.suppress(asyncio.CancelledError):
            await task


async def forever(call):
    while True:
        await call()


def client_round(name):
    client = headrace.connect(timeout=DEADLINE)
    events = client.subscribe(name)

    def check():
        assert client.jobs.add(double.topic, {"n": 2}, level="os").result() == 4

    def publish():
        client.publish(name, timeout=DEADLINE)
        events.next()

    def cancel():
        waits = [client.jobs.add(double.topic, {"n": 1}, level="os").future() for _ in range(3)]
        for future in shuffled(*waits, client.jobs.submit(double.topic, {"n": 1})):
            future.cancel()

    start_traffic(
        check,
        publish,
        lambda: client.jobs.submit(double.topic, {"n": 1}).result().future().result(),
        lambda: client.request("echo", timeout=DEADLINE),
    )
    run_steps(check, cancel)
    if random.random() < 0.3:
        client.close()


def app_round(_):
    def check():
        assert double.enqueue(2).result() == 4

    async def check_on_loop():
        assert await (await double.aenqueue(2)) == 4

    def cancel():
        asyncio.run(cancel_soon(*(forever(check_on_loop) for _ in range(3))))

    def check_many():
        assert [job.result() for job in double.enqueue_many([(1,), (2,)])] == [2, 4]

    start_traffic(check, check, check_many)
    run_steps(check, cancel)


async def aio_round(name):
    client = aio.connect(timeout=DEADLINE)
    node = await aio.Node(join=[os.environ["HEADRACE_NODE"]])
    events = node.subscribe(f"{name}.event")

    @node.consumer(name, parallel=4)
    async def consume(job):
        await asyncio.sleep(0)
        return 2 * job.params["n"]

    @node.on(f"{name}.request")
    async def answer(event):
        await asyncio.sleep(0)
        event.reply()

    async def check(topic=name):
        assert await (await client.jobs.add(topic, {"n": 2}, level="os")) == 4

    async def publish():
        await node.publish(f"{name}.event")
        await anext(events)
        await asyncio.sleep(0)

    async def request():
        await node.request(f"{name}.request", timeout=DEADLINE)

    calls = (check, publish, request, lambda: client.members(DEADLINE))

    async def cancel():
        await cancel_soon(*map(forever, calls))

    async def fork():
        # The parent's loop waits for the child, so it cannot run the child's job.
        check_in_fork(lambda: asyncio.run(check(double.topic)))

    async def send_signal():
        running = asyncio.ensure_future(node.run())
        while signal.getsignal(signal.SIGTERM) is signal.SIG_DFL:
            await asyncio.sleep(0)
        os.kill(os.getpid(), random.choice([signal.SIGINT, signal.SIGTERM]))
        await running

    async def repeat(call):
        try:
            await forever(call)
        except (headrace.Error, StopAsyncIteration):
            if not ending.is_set():
                raise

    await asyncio.gather(*(call() for call in calls))
    traffic = [asyncio.ensure_future(repeat(call)) for call in calls]
    for step in shuffled(cancel, fork, send_signal):
        await asyncio.sleep(pause())
        await step()
        await check()
    assert not any(task.done() for task in traffic)
    ending.set()
    end = random.choice(["return", "close", "cancelled close", "exit", "ctrl-c"])
    if end == "close":
        await node.close()
    elif end == "cancelled close":
        await cancel_soon(node.close())
    elif end == "exit":
        sys.exit()
    elif end == "ctrl-c":
        # Python 3.10 raises KeyboardInterrupt wherever the signal arrives, even inside asyncio.
        asyncio.get_running_loop().call_later(pause(), signal.raise_signal, signal.SIGINT)
        await asyncio.Event().wait()


def run_aio_round(name):
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(aio_round(name))


def worker_round(name):
    if (worker := os.fork()) == 0:
        start_watchdog(DEADLINE + 1)
        options = [f"--name={name}", "--processes=1", "--threads=2", "--log-level=warning"]
        sys.exit(_worker.main(["interruption_app:app", *options]))

    def cancel():
        mark = Path(name)
        job = tasks.wait_forever.enqueue(mark)
        while not mark.exists():
            time.sleep(pause())
        tasks.app.client.jobs.stop(job.id)
        while mark.exists():
            time.sleep(pause())

    def end_process():
        child = tasks.pid.enqueue().result()
        os.kill(child, random.choice([signal.SIGTERM, signal.SIGKILL]))
        while tasks.pid.enqueue().result() == child:
            pass

    try:
        start_traffic(
            lambda: tasks.pid.enqueue().result(), lambda: tasks.async_pid.enqueue().result()
        )
        for step in shuffled(cancel, lambda: tasks.fork.enqueue().result(), end_process):
            time.sleep(pause())
            step()
        ending.set()
        os.kill(worker, random.choice([signal.SIGINT, signal.SIGTERM]))
        codes = {0}
        if random.random() < 0.5:
            time.sleep(pause())
            os.kill(worker, signal.SIGTERM)
            codes.add(-signal.SIGTERM)  # The worker may already have restored the default action.
    except BaseException:
        os.kill(worker, signal.SIGKILL)
        raise
    code = exit_code(worker)
    assert code in codes, code


def main(subject, *seeds):
    warnings.filterwarnings("ignore", ".*fork", DeprecationWarning)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    rounds = {
        "client": client_round,
        "app": app_round,
        "aio": run_aio_round,
        "worker": worker_round,
    }
    for seed in seeds:
        start_watchdog(2 * DEADLINE)
        print(f"seed {seed}", file=sys.stderr, flush=True)
        # A fork saves the start of an interpreter. The last round runs in an unforked process.
        if seed == seeds[-1] or (child := os.fork()) == 0:
            start_watchdog()
            random.seed(int(seed))
            rounds[subject](f"round.{subject}{seed}")
            return
        if code := exit_code(child):
            sys.exit(f"the round ended with code {code}")


if __name__ == "__main__":
    main(*sys.argv[1:])
