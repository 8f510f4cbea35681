"""Tasks pass between this process and the C++ programs typed_peer and examples/native-worker."""

import os
import sys
from contextlib import ExitStack
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta, timezone
from enum import Enum
from pathlib import Path
from typing import Any

import headrace
import pytest
from processes import PROGRAM, Process, reserved_endpoint, run_command
from waiting import wait_for

BIN = Path(PROGRAM).parent
app = headrace.App("t")
external = app.task(external=True)

Color = Enum("Color", {"RED": "red", "BLUE": "blue"})
Gear = Enum("Gear", ["LOW", "HIGH"])


@dataclass
class Tree:
    children: list["Tree"]


@dataclass
class Sample:
    numbers: tuple[bool, int, int, float, float]
    strings: tuple[str, bytes]
    optionals: list[int | None]
    enums: dict[Color, Gear]
    pairs: dict[int, set[str]]
    untyped: dict[str, Any]
    time: datetime
    day: date
    span: timedelta
    tree: Tree


SAMPLE = Sample(
    (True, -(2**63), 2**64 - 1, 0.5, 3),
    ("größe", b"\xff\x01"),
    [None, 1],
    {Color.BLUE: Gear.HIGH},
    {1: {"b", "a"}},
    {"z": None, "a": headrace.Ext(5, b"x")},
    datetime(2026, 11, 30, 12, 0, 0, 1, timezone.utc),
    date(2026, 11, 30),
    timedelta(days=-1, microseconds=1),
    Tree([Tree([]), Tree([])]),
)
EMPTY = Sample(
    (False, 0, 0, float("inf"), 0.1),
    ("", b""),
    [0, None],
    {},
    {},
    {},
    datetime(1901, 1, 1, tzinfo=timezone.utc),
    date.min,
    timedelta(),
    Tree([]),
)


@external
def sample() -> Sample: ...
@external
def is_sample(value: Sample) -> bool: ...
@external
def forward(value: Sample) -> Sample: ...
@external
def forward_bytes(value: bytes) -> bytes: ...
@external
def plan() -> str: ...


@app.task
def echo(value: Sample) -> Sample:
    return value


@app.task
def echo_bytes(value: bytes) -> bytes:
    return value


@app.task
def types(results) -> str:
    return " ".join(type(result).__name__ for result in results)


failures = {}


@app.on_failure
def note(failure):
    failures[failure.id] = failure.error


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with ExitStack() as stack:
        node = stack.enter_context(headrace.Node(data=tmp_path_factory.mktemp("store")))
        stack.enter_context(app.running_on(node))
        app.declare_tasks(node)
        for task in app.tasks.values():
            if not task.is_external:
                node.consume(task.topic, task.run_job)
        peer = stack.enter_context(Process([BIN / "typed_peer", node.endpoint]))
        assert peer.line() == "ready"
        yield node
        assert peer.stop() == 0, peer.report()


def test_both_languages_mean_the_same_values(node):
    assert sample.enqueue().result(60) == SAMPLE
    assert is_sample.enqueue(SAMPLE).result(60) is True
    assert is_sample.enqueue(EMPTY).result(60) is False


@pytest.mark.parametrize("value", [SAMPLE, EMPTY])
def test_each_type_passes_both_ways_in_the_same_form(node, value):
    job = forward.enqueue(value)
    assert job.result(60) == value
    [from_cpp] = node.jobs.find(topic=echo.topic, newest=True, limit=1)
    assert repr(from_cpp.params["value"]) == repr(node.jobs.get(job.id).params["value"])


@pytest.mark.parametrize("size", [1 << 20, 16 << 20])
def test_large_arguments_pass_both_ways_in_the_same_form(node, size):
    value = os.urandom(size)
    job = forward_bytes.using(id=os.urandom(16).hex()).enqueue(value)  # The ID adds the digest.
    assert job.result(100) == value
    [from_cpp] = node.jobs.find(topic=echo_bytes.topic, newest=True, limit=1)
    assert from_cpp.params == node.jobs.get(job.id).params


def test_a_python_parent_decodes_each_part_by_its_task(node):
    assert plan.enqueue().result(60) == "bool Sample"


@pytest.mark.parametrize(
    ("change", "why"),
    [
        ({"optionals": [1, 2**31]}, "value.optionals[1]: expected an integer from -2147483648"),
        (
            {"time": SAMPLE.time.replace(tzinfo=None)},
            "value.time: expected a time with a time zone",
        ),
        ({"time": SAMPLE.time.replace(year=9999)}, "value.time: the C++ type cannot hold 9999"),
    ],
)
def test_arguments_that_do_not_fit_reach_the_failure_hook(node, change, why):
    job = is_sample.enqueue(replace(SAMPLE, **change))
    assert why in wait_for(lambda: failures.get(job.id))
    assert job.info().state == "ERROR"


def test_a_python_worker_keeps_the_options_of_an_external_task(node):
    app.declare_tasks(node)
    options = node.settings["$task.t.is_sample"]["options"]
    assert options == {"backoff": 0.25, "on_failure": ["t.note"]}


@pytest.mark.parametrize("option", [{"backoff": 1}, {"retry_on": OSError}, {"external": "no"}])
def test_an_external_task_refuses_an_option_without_effect(option):
    with pytest.raises(headrace.Invalid, match=next(iter(option))):
        app.task(**{"external": True} | option)


def test_only_the_cpp_worker_of_the_example_renders(tmp_path, monkeypatch):
    endpoint = reserved_endpoint()
    monkeypatch.chdir(Path(__file__).parents[2] / "examples/native-worker")
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    command = [sys.executable, "-m", "headrace", "worker", "movie:app", "--processes", "1"]
    with (
        Process([*command, "--data", tmp_path / "data", "--listen", endpoint]) as worker,
        Process([BIN / "example_native-worker", endpoint]) as renderer,
        headrace.connect(endpoint, timeout=60) as client,
    ):
        worker.wait_for_log("stores jobs in")
        monkeypatch.setenv("HEADRACE_NODE", endpoint)
        assert "24 frames with 2400 pixels" in run_command([sys.executable, "movie.py"]).stdout
        assert {job.deliveries for job in client.jobs.find(topic="native.render")} == {1}
        assert renderer.stop() == 0, renderer.report()
