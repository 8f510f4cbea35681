"""The Python processes of `bench tasks`, `bench workflows` and `bench leaves` (see python_pair.h).

The owner stores the jobs. The producer enqueues them as a client, and starts the workers.
"""

import asyncio
import ctypes
import importlib
import importlib.util
import json
import os
import select
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from types import ModuleType
from typing import Any

try:
    import headrace
except ImportError as error:
    sys.exit(
        f"{sys.executable} cannot import headrace ({error}); install it with `pip install .`, or "
        "name the interpreter that has it: --python=PROGRAM"
    )

APP = """
import headrace

app = headrace.App("bench")

@app.task
def plain(number: int, text: str) -> None: ...

@app.task
async def coroutine(number: int, text: str) -> None: ...

@app.task
def increment(number: int) -> int:
    return number + 1

@app.task
def total(numbers: list[int]) -> int:
    return sum(numbers)
"""
# Both apps make sampled spans, and export none.
TRACED_APP = """
from bench_tasks import app
from headrace import otel
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider

trace.set_tracer_provider(TracerProvider())
otel.instrument()
"""
# The least that a task must ask of the SDK to make the same span by itself.
SDK_APP = """
import headrace
from opentelemetry import context, propagate, trace
from opentelemetry.sdk.trace import TracerProvider

app = headrace.App("bench")
tracer = TracerProvider().get_tracer("bench")
HEADERS = {"traceparent": "%s"}
ATTRIBUTES = {f"messaging.attribute{number}": "value" for number in range(6)}

@app.task
def plain(number: int, text: str) -> None:
    sender = propagate.extract(HEADERS)
    links = [trace.Link(trace.get_current_span(sender).get_span_context())]
    span = tracer.start_span("process", sender, trace.SpanKind.CONSUMER, ATTRIBUTES, links)
    token = context.attach(trace.set_span_in_context(span, sender))
    span.set_attribute("messaging.outcome", "succeeded")
    context.detach(token)
    span.end()
"""
# Celery has its default settings, as Headrace's worker has.
CELERY_APP = """
import celery

app = celery.Celery("bench", broker="{url}", backend="{url}")

@app.task
def increment(number: int) -> int:
    return number + 1
"""
TRACEPARENT = "00-5f2c81d07a9e4b36a1c8e03d94b7f652-3e9a60c4d1b8f275-01"
# A handler without an App, which reads the same parameters.
BARE_WORKER = """
import os, headrace

def handle(job):
    job.params

with headrace.Node(join=[os.environ["HEADRACE_NODE"]]) as node:
    node.consume("bench.plain", handle)
    node.wait_ready()
    print("ready", flush=True)
    node.run()
"""
SCRIPT = """
import time

began = time.monotonic()
from bench_tasks import plain

plain.enqueue(1, "x")
print(time.monotonic() - began)
"""
# One process of a web server. For each line of input, each thread enqueues that many tasks.
PRODUCER = """
import importlib, json, sys, time
from concurrent.futures import ThreadPoolExecutor

module, method, threads = sys.argv[1:]
enqueue = getattr(importlib.import_module(module).increment, method)

def produce(count):
    spans = []
    for number in range(count):
        began = time.monotonic()
        enqueue(number)
        spans.append((began, time.monotonic()))
    return spans

with ThreadPoolExecutor(int(threads)) as pool:
    for line in sys.stdin:
        print(json.dumps(sum(pool.map(produce, [int(line)] * int(threads)), [])), flush=True)
"""
PRODUCER_PROCESSES, PRODUCER_THREADS = 8, 4
ARGUMENTS = (1, "x" * 100)
BATCH = 1000
SCRIPT_RUNS = 3
ROUNDS_BESIDE_CELERY = 3
PATIENCE = 60  # The seconds that a start or a result may take.

Loop = Callable[[range], list[int]]
"""Enqueues a task for each number, and returns the results."""


def own(folder: Path) -> None:
    with headrace.Node(data=folder / "data") as node:
        finished = node.subscribe("bench.finished")
        print(node.endpoint, flush=True)
        finished.next()


def die_with_parent() -> None:
    set_death_signal = 1  # PR_SET_PDEATHSIG
    ctypes.CDLL(None).prctl(set_death_signal, int(signal.SIGKILL))


@contextmanager
def running(commands: list[list[str]], log: Path, limit: float | None = None) -> Iterator[None]:
    """Starts workers, and waits until each has printed a line. Raises TimeoutError at `limit`."""
    with ExitStack() as stack:
        errors = stack.enter_context(log.open("wb"))
        for command in commands:
            worker = stack.enter_context(
                subprocess.Popen(
                    command,
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.PIPE,
                    stderr=errors,
                    preexec_fn=die_with_parent,  # noqa: PLW1509 - it takes no lock of this process
                )
            )
            stack.callback(worker.terminate)
            if worker.stdout and not select.select([worker.stdout], [], [], limit)[0]:
                worker.kill()
                raise TimeoutError
            if worker.stdout is None or not worker.stdout.readline():
                sys.exit(f"a worker did not start: {' '.join(log.read_text().splitlines()[-1:])}")
        yield


def fill(task: headrace.Task[..., Any], count: int) -> float:
    """Returns the jobs per second of `enqueue_many()`."""
    began = time.monotonic()
    for first in range(0, count, BATCH):
        task.enqueue_many([ARGUMENTS] * min(BATCH, count - first))
    return count / (time.monotonic() - began)


def drain(client: headrace.Client, commands: list[list[str]], log: Path) -> float:
    """Returns the jobs per second, from the first dispatch until the owner has every outcome."""
    queue = client.queues["default"]
    before = queue.info()
    with running(commands, log):
        began = time.monotonic()
        queue.resume()
        while (now := queue.info()).queued + now.active:
            if now.queued == before.queued:  # The owner has not heard of the consumers yet.
                began = time.monotonic()
            time.sleep(0.005)
        seconds = time.monotonic() - began
    if now.succeeded - before.succeeded != before.queued:
        sys.exit(f"only {now.succeeded - before.succeeded} of {before.queued} jobs succeeded")
    return before.queued / seconds


def enqueue_singly(task: headrace.Task[..., Any], count: int) -> dict[str, float]:
    """Measures calls that each wait until their job is on disk."""

    async def with_asyncio() -> None:
        for _ in range(count):
            await task.aenqueue(*ARGUMENTS)

    asyncio.run(task.aenqueue(*ARGUMENTS))  # The first call imports headrace.aio.
    began = time.monotonic()
    for _ in range(count):
        task.enqueue(*ARGUMENTS)
    middle = time.monotonic()
    asyncio.run(with_asyncio())
    return {
        "enqueue_per_s": count / (middle - began),
        "aenqueue_per_s": count / (time.monotonic() - middle),
    }


@contextmanager
def imported_tasks(folder: Path) -> Iterator[ModuleType]:
    """Yields the module with the app, and lets the owner end afterwards."""
    os.environ["HEADRACE_NODE"] = sys.stdin.readline().strip()
    # The workers and the script import the app from the folder.
    os.environ["PYTHONPATH"] = os.pathsep.join([str(folder), *map(os.path.abspath, sys.path)])
    sys.path.insert(0, str(folder))
    (folder / "bench_tasks.py").write_text(APP)
    tasks = importlib.import_module("bench_tasks")
    yield tasks
    tasks.app.client.publish("bench.finished")
    tasks.app.close()


def worker_command(processes: int, *options: str, module: str = "bench_tasks") -> list[str]:
    command = [sys.executable, "-m", "headrace", "worker", f"{module}:app", "--json"]
    return [*command, "--processes", str(processes), *options]


def run_workflow(tasks: ModuleType, count: int, processes: int, folder: Path) -> None:
    def run(parts: int) -> float:
        began = time.monotonic()
        gathered = headrace.gather(tasks.increment.bind(n) for n in range(parts))
        result = gathered.then(tasks.total).enqueue().result()
        if result != sum(range(parts + 1)):
            sys.exit(f"the workflow has the wrong result {result}")
        return time.monotonic() - began

    with running([worker_command(processes, "--log-level", "warning")], folder / "log"):
        run(10 * processes)  # The worker is ready after this.
        print(json.dumps({"seconds": run(count)}), flush=True)


def start_worker(
    tasks: ModuleType, processes: int, log: Path, leaf: bool, limit: float | None = None
) -> float:
    """Returns the seconds until the worker was ready, after checking that it works."""
    command = worker_command(processes, "--log-level", "warning", *(["--leaf"] if leaf else []))
    began = time.monotonic()
    with running([command], log, limit):
        seconds = time.monotonic() - began
        if tasks.increment.enqueue(1).result(60) != 2:
            sys.exit("a job has a wrong result")
        live = [one for one in tasks.app.client.members() if one.state in ("alive", "suspect")]
        known = sum(one.leaf == leaf and not one.has_store for one in live)
        if known < processes:
            sys.exit(f"the worker is ready, but the owner knows {known} of its processes")
    return seconds


def compare_starts(tasks: ModuleType, _count: int, processes: int, folder: Path) -> None:
    """Starts a worker of leaves, and then a worker of members."""
    log = folder / "log"
    figures = {"ready_s": start_worker(tasks, processes, log, leaf=True)}
    figures["ready_warnings"] = len(log.read_text().splitlines())
    print(0.5, flush=True)
    limit = max(60, 3 * figures["ready_s"])  # Many members on few cores never become ready.
    try:
        figures["ready_s_members"] = start_worker(tasks, processes, log, leaf=False, limit=limit)
        figures["ready_s_ratio"] = figures["ready_s"] / figures["ready_s_members"]
    except TimeoutError:
        figures["members_not_ready_after_s"] = limit
    figures["ready_warnings_members"] = len(log.read_text().splitlines())
    print(json.dumps(figures), flush=True)


def produce(tasks: ModuleType, count: int, processes: int, folder: Path) -> None:
    client = tasks.app.client
    logged = worker_command(processes)
    quiet = worker_command(processes, "--log-level", "warning")
    cases = {
        "bare_runs_per_s": (tasks.plain, [[sys.executable, "-c", BARE_WORKER]] * processes),
        "task_runs_per_s": (tasks.plain, [quiet]),
        "task_runs_logged_per_s": (tasks.plain, [logged]),
        "async_runs_per_s": (tasks.coroutine, [quiet]),
        "async_runs_logged_per_s": (tasks.coroutine, [logged]),
    }
    figures: dict[str, float] = {}
    fills = []
    for name, (task, commands) in cases.items():
        client.queues["default"].suspend()
        fills.append(fill(task, count))
        figures[name] = drain(client, commands, folder / "log")
        print(len(figures) / (len(cases) + 1), flush=True)
    figures["enqueue_many_per_s"] = statistics.median(fills)
    figures |= enqueue_singly(tasks.plain, max(1, count // 50))
    runs = [subprocess.check_output([sys.executable, "-c", SCRIPT]) for _ in range(SCRIPT_RUNS)]
    figures["first_enqueue_ms"] = statistics.median(map(float, runs)) * 1000
    print(json.dumps(figures), flush=True)


def compare_traced(tasks: ModuleType, count: int, processes: int, folder: Path) -> None:
    if not (
        importlib.util.find_spec("opentelemetry") and importlib.util.find_spec("opentelemetry.sdk")
    ):
        sys.exit(f"{sys.executable} lacks the SDK; install it with `pip install opentelemetry-sdk`")
    (folder / "bench_sdk.py").write_text(SDK_APP % TRACEPARENT)
    (folder / "bench_traced.py").write_text(TRACED_APP)
    cases = {
        "task_runs_per_s": ("bench_tasks", None),
        "sdk_runs_per_s": ("bench_sdk", None),
        "traced_runs_per_s": ("bench_traced", {"traceparent": TRACEPARENT}),
    }
    client = tasks.app.client
    figures: dict[str, float] = {}
    for name, (module, headers) in cases.items():
        client.queues["default"].suspend()
        fill(tasks.plain.using(headers=headers), count)
        command = worker_command(processes, "--log-level", "warning", module=module)
        figures[name] = drain(client, [command], folder / "log")
        print(len(figures) / (len(cases) + 1), flush=True)
    plain, sdk, traced = (1 / rate for rate in figures.values())
    figures["traced_cost_over_sdk"] = (traced - plain) / (sdk - plain)
    print(json.dumps(figures), flush=True)


@contextmanager
def redis_server(folder: Path) -> Iterator[str]:
    """Yields the URL of a new Redis that writes nothing to disk, which is its fastest setting."""
    with socket.socket() as reserved:  # Only a server with SO_REUSEADDR can take the port.
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        host, port = reserved.getsockname()
        command = ["redis-server", "--bind", host, "--port", str(port), "--dir", str(folder)]
        with running([[*command, "--save", ""]], folder / "redis.log"):
            deadline = time.monotonic() + PATIENCE
            while time.monotonic() < deadline:
                with socket.socket() as probe:
                    if probe.connect_ex((host, port)) == 0:
                        break
                time.sleep(0.02)
            else:
                sys.exit("Redis has not started")
            yield f"redis://{host}:{port}/0"


def headrace_loops(task: headrace.Task[[int], int]) -> dict[str, Loop]:
    def results(jobs: list[Any]) -> list[int]:
        return [job.result(PATIENCE) for job in jobs]

    return {
        "batch": lambda numbers: results(task.enqueue_many((n,) for n in numbers)),
        "one_by_one": lambda numbers: results([task.enqueue(n) for n in numbers]),
        "round_trip": lambda numbers: [task.enqueue(n).result(PATIENCE) for n in numbers],
    }


def celery_loops(task: Any, group: Any) -> dict[str, Loop]:
    def results(jobs: list[Any]) -> list[int]:
        return [job.get(PATIENCE) for job in jobs]

    return {
        "batch": lambda numbers: group(task.s(n) for n in numbers)().get(PATIENCE),
        "one_by_one": lambda numbers: results([task.delay(n) for n in numbers]),
        "round_trip": lambda numbers: [task.delay(n).get(PATIENCE) for n in numbers],
    }


def checked_rate(loop: Loop, count: int) -> float:
    began = time.monotonic()
    results = loop(range(count))
    seconds = time.monotonic() - began
    if results != list(range(1, count + 1)):
        sys.exit("a task has a wrong result")
    return count / seconds


def take_turns(systems: dict[str, dict[str, Loop]], counts: dict[str, int]) -> dict[str, float]:
    """Returns the median rate of each loop in each system, and the ratios of the medians."""
    figures: dict[str, float] = {}
    for done, (row, count) in enumerate(counts.items(), 1):
        rates: dict[str, list[float]] = {name: [] for name in systems}
        for loops in systems.values():
            checked_rate(loops[row], min(count, 100))  # Connects, and loads the modules.
        for _ in range(ROUNDS_BESIDE_CELERY):
            for name, loops in systems.items():
                rates[name].append(checked_rate(loops[row], count))
        ours, theirs = (statistics.median(rates[name]) for name in ("headrace", "celery"))
        figures |= {f"{row}_per_s": ours, f"{row}_celery_per_s": theirs}
        figures |= {f"{row}_ratio": ours / theirs, f"{row}_count": count}
        print(done / (len(counts) + 1), flush=True)
    return figures


def start_producer(module: str, method: str) -> subprocess.Popen[bytes]:
    command = [sys.executable, "-c", PRODUCER, module, method, str(PRODUCER_THREADS)]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)


def produce_together(producers: list[subprocess.Popen[bytes]], calls: int) -> dict[str, float]:
    """Lets each thread make `calls` calls, and returns their total rate and their times."""
    for producer in producers:
        assert producer.stdin
        os.write(producer.stdin.fileno(), b"%d\n" % calls)
    lines = [producer.stdout.readline() for producer in producers if producer.stdout]
    if not all(lines):
        sys.exit("a producer has failed")
    spans = [span for line in lines for span in json.loads(line)]
    seconds = max(ended for _, ended in spans) - min(began for began, _ in spans)
    millis = sorted((ended - began) * 1000 for began, ended in spans)
    return {
        "per_s": len(spans) / seconds,
        "p50_ms": statistics.median(millis),
        "p99_ms": millis[len(millis) * 99 // 100],
    }


def compare_producers(calls: int) -> dict[str, float]:
    """Returns the medians for many producers in each system. Their tasks stay in the queues."""
    systems = {
        "producers": ("bench_tasks", "enqueue"),
        "producers_celery": ("bench_celery", "delay"),
    }
    samples: dict[str, list[float]] = {}
    with ExitStack() as stack:
        groups = {
            name: [stack.enter_context(start_producer(*call)) for _ in range(PRODUCER_PROCESSES)]
            for name, call in systems.items()
        }
        for producers in groups.values():
            produce_together(producers, min(calls, 10))  # Connects, and loads the modules.
        for _ in range(ROUNDS_BESIDE_CELERY):
            for name, producers in groups.items():
                for figure, value in produce_together(producers, calls).items():
                    samples.setdefault(f"{name}_{figure}", []).append(value)
    figures = {name: statistics.median(values) for name, values in samples.items()}
    return figures | {
        "producers_ratio": figures["producers_per_s"] / figures["producers_celery_per_s"],
        "producers_count": calls * PRODUCER_PROCESSES * PRODUCER_THREADS,
    }


def compare_with_celery(tasks: ModuleType, count: int, processes: int, folder: Path) -> None:
    if not all(map(importlib.util.find_spec, ("celery", "redis"))):
        sys.exit(f"{sys.executable} lacks Celery; install it with `pip install 'celery[redis]'`")
    if shutil.which("redis-server") is None:
        sys.exit("cannot find redis-server; install it with `apt install redis-server`")
    # These variables would override the benchmark's own server.
    for variable in [name for name in os.environ if name.startswith("CELERY_")]:
        del os.environ[variable]
    celery = importlib.import_module("celery")  # The type checker runs without this package.
    command = [sys.executable, "-m", "celery", "-A", "bench_celery", "worker", "-l", "INFO"]
    counts = {"batch": count, "one_by_one": max(1, count // 2), "round_trip": max(1, count // 4)}
    with redis_server(folder) as url, ExitStack() as workers:
        (folder / "bench_celery.py").write_text(CELERY_APP.format(url=url))
        theirs = importlib.import_module("bench_celery")
        workers.enter_context(running([[*command, "-c", str(processes)]], folder / "celery.log"))
        workers.enter_context(running([worker_command(processes)], folder / "log"))
        systems = {
            "headrace": headrace_loops(tasks.increment),
            "celery": celery_loops(theirs.increment, celery.group),
        }
        figures = take_turns(systems, counts)
        workers.close()  # The workers would take the processors from the producers.
        figures |= compare_producers(max(1, count // 10))
        redis_version = theirs.app.backend.client.info()["redis_version"]
    parameters = {
        "rounds": ROUNDS_BESIDE_CELERY,
        "log": "each job at INFO, to a file",
        "headrace_store": "synced to disk",
        "celery_store": f"Redis {redis_version} over TCP, no persistence",
        "celery_worker": f"Celery {celery.__version__}, default settings",
    }
    print(json.dumps(figures | parameters), flush=True)


role, count, processes, folder = sys.argv[1:]
if role == "owner":
    own(Path(folder))
else:
    measure = {
        "workflow": run_workflow,
        "traced": compare_traced,
        "celery": compare_with_celery,
        "start": compare_starts,
        "producer": produce,
    }[role]
    with imported_tasks(Path(folder)) as module:
        measure(module, int(count), int(processes), Path(folder))
