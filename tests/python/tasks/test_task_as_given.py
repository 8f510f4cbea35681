"""Orders, sizes, keys and limits are the same with a node, under the fixture and in eager mode."""

import asyncio
import dataclasses
import uuid
from contextlib import closing, nullcontext
from datetime import datetime
from typing import Any, Literal, TypedDict
from zoneinfo import ZoneInfo

import headrace
import pydantic
import pytest
from headrace.testing import AppTester
from processes import run_script
from task_support import echo_function, working
from waiting import wait_for

UNSORTED = {"z": 1, "é": 2, "a": 3}


class Shape(TypedDict):
    width: int
    kind: Literal["box"]
    depth: int


@dataclasses.dataclass
class Row:
    weights: dict[str, int]
    label: str = ""


class Report(pydantic.BaseModel):
    rows: list[dict[str, int]]
    note: str = ""


@pytest.fixture
def app(node):
    with closing(headrace.App("lab", node=node.endpoint, defaults={"max_attempts": 1})) as made:
        yield made


@pytest.fixture(params=["node", "fixture", "eager"])
def running(request, app, node):
    """Returns the context in which the app's jobs run."""
    app.eager = request.param == "eager"
    ways = {"node": lambda: working(app, node, 2), "fixture": AppTester, "eager": nullcontext}
    return ways[request.param]


def test_dicts_keep_their_order_in_arguments_results_and_workflows(app, running):
    cases = [
        (Any, {"b": [UNSORTED, {}, {"a": 1, "b": UNSORTED}], "$a": UNSORTED}),
        (dict[int, dict[str, int]], {2: UNSORTED, 1: {}}),
        (Shape, {"width": 1, "kind": "box", "depth": 2}),
        (Row | None, Row(UNSORTED)),
        (Report, Report(rows=[UNSORTED, {"b": 1, "a": 2}])),
    ]
    tasks = [app.task(echo_function(case[0]), name=f"echo{n}") for n, case in enumerate(cases)]

    @app.task
    def names(first: int, **more: int) -> list[str]:
        return list(more)

    with running():
        for task, (_, value) in zip(tasks, cases, strict=True):
            assert repr(task.bind(value).then(task).enqueue().result(30)) == repr(value)
        assert names.enqueue(0, **UNSORTED).result(30) == list(UNSORTED)


def test_plain_parameters_stay_sorted_and_records_store_no_order(app, node):
    assert list(node.jobs.add("plain", {"map": UNSORTED}).info().params["map"]) == ["a", "z", "é"]
    job = app.task(echo_function(tuple[Row, Report])).enqueue((Row({}), Report(rows=[], note="")))
    assert list(node.jobs.get(job.id).params) == ["value"]


@pytest.mark.parametrize("record", [7, [[[], [1, 1]], "0 1"], [[[]], "0"], [[[]], "0 5"], [1, 2]])
def test_an_order_that_does_not_fit_loses_no_entry(app, node, record):
    task, value = app.task(echo_function(dict)), {"a": 1, "b": 2}
    with working(app, node):
        job = node.jobs.add(task.topic, {"value": value, "$corrections": [[{"order": record}]]})
        assert job.result(30) == value


def test_a_repeated_id_ignores_the_order_but_not_the_values(app, running):
    task = app.task(echo_function(dict)).using(id=uuid.uuid4().hex)
    with running():
        assert task.enqueue({"b": 1, "a": 2}).id == task.enqueue({"a": 2, "b": 1}).id
        with pytest.raises(headrace.Invalid, match="its own id"):
            task.enqueue({"b": 1, "a": 3})


def test_arguments_can_be_as_large_as_results(app, running):
    echo = app.task(echo_function(Any))

    @app.task
    async def sizes(first: bytes, **more: bytes) -> dict[str, int]:
        return {name: len(data) for name, data in {"first": first, **more}.items()}

    @app.task
    def diamond(data: bytes) -> headrace.Workflow[dict[str, int]]:
        return echo.bind(data).then(sizes, z=data, a=b"").using(priority=9)

    with running():
        largest = bytes(16 << 20) + b"end" * 330
        assert echo.enqueue(largest).result(60) == largest
        found = diamond.enqueue_many([(bytes(2_000_000),)])[0].result(60)
        assert list(found.items()) == [("first", 2_000_000), ("z", 2_000_000), ("a", 0)]
        assert echo.bind(1).then(sizes.bind(bytes(1 << 20))).enqueue().result(60)["first"]
        with pytest.raises(headrace.Invalid, match="value: more than"):
            echo.enqueue(largest + bytes(1000))


@pytest.mark.parametrize("has_node", [True, False])
def test_a_batch_takes_many_jobs_whose_arguments_are_below_1_mib(app, node, has_node):
    echo = app.task(echo_function(Any))
    values = [{"z": n, "a": bytes(800_000)} for n in range(9)] + [{"z": 9, "a": b""}]
    calls = [(value,) for value in values]
    with nullcontext() if has_node else AppTester():
        jobs = echo.enqueue_many(calls) + asyncio.run(echo.aenqueue_many(calls))
        with pytest.raises(headrace.Invalid, match="is 64 MiB"):
            echo.enqueue_many(calls * 10)
        with working(app, node) if has_node else nullcontext():
            for job, value in zip(jobs, values * 2, strict=True):
                assert [*job.result(60).items()] == [*value.items()]


def test_a_reused_id_needs_the_same_large_arguments_in_any_order(app, running):
    task = app.task(echo_function(Any)).using(id="7" * 32)
    with running():
        task.enqueue([{"z": 1, "a": "a" * 2_000_000}]).result(60)
        assert task.enqueue([{"a": "a" * 2_000_000, "z": 1}]).result(60)[0]["z"] == 1
        with pytest.raises(headrace.Invalid, match="its own id"):
            task.enqueue([{"z": 1, "a": "b" * 2_000_000}])


def test_a_reused_id_of_a_workflow_needs_the_same_large_arguments(app, running):
    echo = app.task(echo_function(Any))
    with running():
        echo.using(id="8" * 32).enqueue("a" * 2_000_000)
        echo.bind("a" * 2_000_000).using(id="8" * 32).enqueue()
        with pytest.raises(headrace.Invalid, match="its own id"):
            echo.bind("b" * 2_000_000).using(id="8" * 32).enqueue()


def test_a_failure_hook_and_a_retry_get_large_arguments(app, node):
    seen = []

    @app.task
    def fail(data: bytes) -> None:
        raise ValueError

    @app.on_failure
    def note(failure):
        seen.append(len(failure.arguments["data"]))

    with working(app, node):
        app.declare_tasks(node)
        job = fail.enqueue(bytes(2_000_000))
        wait_for(lambda: seen)
        job.retry()
        wait_for(lambda: seen == [2_000_000] * 2)


def test_a_run_has_the_same_limits_everywhere(app, running):
    echo = app.task(echo_function(bytes))
    mistakes = {
        "result cannot be stored": lambda job: bytes(17 << 20),
        "bytes of checkpoints": lambda job: job.keep("state", bytes(100_000)),
        "takes no id": lambda job: echo.using(id=uuid.uuid4().hex).enqueue(b""),
        "32 MiB in total": lambda job: echo.enqueue_many([(bytes(1_000_000),)] * 40),
        "Invalid": lambda job: job.publish("no topic"),
        "whole number": lambda job: job.progress(0.5),
    }

    @app.task
    def make(mistake: str):
        return mistakes[mistake](headrace.current_job())

    with running():
        for mistake in mistakes:
            with pytest.raises(headrace.JobFailed, match=mistake):
                make.enqueue(mistake).result(30)


@pytest.mark.parametrize("context", [nullcontext, AppTester])
def test_a_large_batch_is_refused_as_a_whole(app, context):
    with context():
        with pytest.raises(headrace.Invalid, match="have 67 MiB, .* is 64 MiB"):
            app.task(echo_function(bytes)).enqueue_many([(bytes(100_000),)] * 700)
        assert app.client.jobs.count() == 0


@pytest.mark.parametrize("window", [None, "1h"])
def test_a_unique_key_passes_to_the_next_run_unless_it_has_a_window(app, running, window):
    @app.task(unique="order", unique_for=window)
    def poll(is_last: bool) -> bool:
        return is_last or poll.using(now=True).enqueue(True).existed

    with running():
        assert poll.enqueue(False).result(30) == bool(window)


def test_a_follow_up_with_a_unique_key_reveals_no_id_that_may_be_false(app, node):
    unique = app.task(echo_function(int), name="maybe_duplicate", unique="{value}")

    @app.task(max_attempts=1)
    def fan_out(attribute: str) -> None:
        handles = [unique.enqueue(1), *unique.enqueue_many([(2,)])]
        assert unique.using(unique=None).enqueue(3).id
        getattr(handles[attribute == "id"], attribute)

    with working(app, node):
        for attribute in "id", "existed":
            with pytest.raises(headrace.JobFailed, match="whether that job is a duplicate"):
                fan_out.enqueue(attribute).result(30)


def test_a_job_that_has_passed_its_key_on_still_runs_again(app, node):
    node.queues["lab"].set(topics=["lab.>"], scope="cluster")
    following = []

    @app.task(unique="order")
    def poll() -> None:
        following.append(poll.using(now=True, delay="1h").enqueue().id)
        if len(following) == 1:
            raise headrace.HandBack

    with working(app, node):
        poll.enqueue().result(30)
    assert following == [poll.enqueue().id] * 2


def test_a_format_in_a_template_keeps_the_time_zone(app, node):
    task = app.task(echo_function(datetime), unique="{value:%Y-%m-%d}", key="{value}")
    job = task.enqueue(datetime(2027, 1, 1, 0, 30, tzinfo=ZoneInfo("Europe/Berlin")))
    info = node.jobs.get(job.id)
    assert (info.unique, info.key) == ("2027-01-01", "2026-12-31 23:30:00+00:00")


def test_a_thread_that_inherits_its_context_is_outside_the_job():
    done = run_script("""
        import asyncio, contextvars, functools, threading, headrace
        from concurrent.futures import ThreadPoolExecutor
        from headrace.testing import AppTester

        def start(thread, usual=threading.Thread.start):  # As in free-threaded Python 3.14.
            thread.run = functools.partial(contextvars.copy_context().run, thread.run)
            usual(thread)

        threading.Thread.start = start
        app = headrace.App("lab")

        def is_inside():
            return headrace.current_job(default=None) is not None

        @app.task
        async def look():
            with ThreadPoolExecutor() as pool:
                return [pool.submit(is_inside).result(), await asyncio.to_thread(is_inside)]

        with AppTester(), app.running_on(app.client):
            print(look.enqueue().result())
    """)
    assert done.stdout == "[False, True]\n", done.stderr
