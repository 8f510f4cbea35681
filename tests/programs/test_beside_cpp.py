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
import numpy as np
import pytest
from headrace._values import Signature
from numpy.typing import NDArray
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


@dataclass
class Arrays:
    depth: NDArray[np.float32]
    wide: np.ndarray
    mask: NDArray[np.bool_]
    samples: list[float]
    picture: bytes
    counts: NDArray[np.int16]
    untyped: Any


@external
def forward_arrays(value: Arrays) -> Arrays: ...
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
def echo_arrays(value: Arrays) -> Arrays:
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


def test_exit_in_a_callback_sends_the_last_event():
    with headrace.Node() as node, Process([BIN / "typed_peer", node.endpoint]) as peer:
        events = node.subscribe("t.last")
        node.wait_listener("t.quit", 60)
        node.publish("t.quit")
        assert peer.wait() == 7, peer.report()
        assert len(events.next(60).payload) == 3_000_000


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


def some_array(dice, dtype, dimensions=None):
    """Returns random bits, in any byte order and any layout."""
    shape = dice.choice([0, 1, 2, 7, 40], dice.integers(4) if dimensions is None else dimensions)
    dtype = np.dtype(dtype).newbyteorder(dice.choice(["<", ">"]))
    array = np.frombuffer(dice.bytes(2 * shape.prod() * dtype.itemsize), dtype)
    array = array[::2] if dice.random() < 0.3 else array[: shape.prod()]
    return array.reshape(shape, order=dice.choice(["C", "F"]))


def some_arrays(dice, picture_bytes):
    return Arrays(
        some_array(dice, "f4"),
        some_array(dice, dice.choice(["i1", "u1", "i2", "u2", "i4", "u4", "i8"])),
        np.asarray(some_array(dice, "u1") > 127),
        some_array(dice, "f8", 1).tolist(),
        dice.bytes(picture_bytes),
        some_array(dice, "i2", 1),
        {"weights": some_array(dice, "f2")},
    )


@pytest.mark.parametrize("way", ["task", "event"])
def test_random_arrays_come_back_equal_from_cpp(node, way):
    dice = np.random.default_rng(int(os.environ.get("HEADRACE_SEED", "1")))
    out, back = headrace.Channel("t.out", Arrays), headrace.Channel("t.back", Arrays)
    node.wait_listener(out.topic, 60)
    with back.subscribe(node) as returned:
        # The first size makes both languages choose the compact forms.
        for picture_bytes in 1_200_000, *dice.integers(600, size=40):
            sent = some_arrays(dice, picture_bytes)
            if way == "task":
                got = forward_arrays.enqueue(sent).result(60)
            else:
                out.publish(node, sent, timeout=60)
                got = returned.next(60)
            assert got.picture == sent.picture
            pairs = [(getattr(got, name), getattr(sent, name)) for name in vars(sent)]
            for arrived, given in *pairs[:4], pairs[5], [each["weights"] for each in pairs[6]]:
                assert np.shape(arrived) == np.shape(given)
                np.testing.assert_array_equal(arrived, given)


@pytest.mark.parametrize(
    ("code", "words"),
    [
        ("struct B : A { int more; }; auto v = hr::pack(B{});", "adds members to a described base"),
        (
            "struct B { int x, y; }; constexpr auto headrace_fields(const B*) { return std::tuple"
            '{hr::field("x", &B::x), hr::field("x", &B::y)}; } auto v = hr::pack(B{});',
            "uses a name twice",
        ),
        (
            "struct B { int x, y; }; constexpr auto headrace_fields(const B*) { return std::tuple"
            '{hr::field("x", &B::x)}; } auto v = hr::Task<B>("t").bind();',
            "a member that its headrace_fields() does not list",
        ),
        ("#include <map>\nauto v = hr::pack(std::multimap<std::string, int>{});", "map of vectors"),
        (
            'auto f(hr::Node& n) { return hr::Task<A, int>("t").consume(n, [] { return 1; }); }',
            "must be `T(const Args& args)`",
        ),
        (
            'auto f(hr::Node& n) { return hr::Channel<A>("t").on(n, [] {}); }',
            "must be `void(const T& value)`",
        ),
    ],
    ids=["derived", "repeated", "omitted", "multimap", "handler", "callback"],
)
def test_a_mistake_in_cpp_is_one_compile_error_with_the_remedy(tmp_path, code, words):
    (tmp_path / "main.cc").write_text(
        "#include <headrace/typed.h>\nnamespace hr = headrace;\n"
        'struct A { static constexpr auto kType = "A"; int x; };\n'
        'constexpr auto headrace_fields(const A*) { return std::tuple{hr::field("x", &A::x)}; }\n'
        + code
    )
    root = Path(__file__).parents[2]
    includes = [f"-I{root / part}/include" for part in ("core", "nodes")]
    command = ["c++", "-std=c++20", "-fsyntax-only", *includes, tmp_path / "main.cc"]
    [error] = [line for line in run_command(command, code=1).stderr.split("\n") if "error:" in line]
    assert words in error


def test_an_array_from_cpp_is_an_array_without_an_annotation(node):
    sent = some_arrays(np.random.default_rng(1), 1_200_000)
    plain = node.jobs.handle(forward_arrays.enqueue(sent).id).result(60)

    def untyped() -> dict: ...

    got = Signature(untyped).decode_result(plain)
    np.testing.assert_array_equal(got["mask"], sent.mask, strict=True)
    assert got["picture"] == list(sent.picture)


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
