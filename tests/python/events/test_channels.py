"""Typed events between Python programs. tests/programs exchanges them with C++."""

import asyncio
import queue
from dataclasses import dataclass, field, make_dataclass
from typing import Any, Literal

import headrace
import numpy as np
import pytest
from headrace import Channel, aio
from numpy.typing import NDArray
from processes import DEADLINE
from waiting import wait_for


@dataclass
class Frame:
    number: int
    depth: NDArray[np.float32]
    extra: dict[str, Any] = field(default_factory=dict)


@dataclass
class Bulk:
    jpeg: bytes
    samples: list[float]
    either: bytes | np.ndarray


FRAMES = Channel("lab.frame", Frame, content_type="lab.Frame.v1")
DEPTH = np.arange(480 * 640, dtype="f4").reshape(480, 640)


@pytest.mark.parametrize(
    "depth",
    [DEPTH, DEPTH.T, DEPTH[::7, ::3], DEPTH.astype(">f4"), DEPTH[:0], DEPTH[0, :3]],
    ids=["plain", "transposed", "strided", "swapped", "empty", "small"],
)
def test_an_array_arrives_equal_and_read_only_through_nodes_and_clients(pair, depth):
    owner, joined = pair
    sent = Frame(7, depth, {"z": np.ones(301, "u1"), "a": 1})
    with (
        headrace.connect(owner.endpoint) as client,
        FRAMES.subscribe(joined, where="number = 7") as at_node,
        FRAMES.subscribe(client) as at_client,
    ):
        wait_for(lambda: owner.match_count(FRAMES.topic) == 2)
        FRAMES.publish(owner, sent, timeout=DEADLINE)
        FRAMES.publish(client, sent, timeout=DEADLINE)
        FRAMES.publish_durable(owner, sent, require=0)
        for frames in [at_node, at_client] * 3:
            got = frames.next(DEADLINE)
            np.testing.assert_array_equal(got.depth, depth, strict=True)
            np.testing.assert_array_equal(got.extra["z"], sent.extra["z"], strict=True)
            assert list(got.extra) == ["z", "a"]
            assert got.depth.flags.aligned and not got.depth.flags.writeable


def test_a_subscriber_gets_a_view_of_the_payload(pair):
    owner, joined = pair
    seen = queue.Queue()
    FRAMES.subscribe(joined, lambda frame, event: seen.put((frame, event)))
    owner.wait_listener(FRAMES.topic, DEADLINE)
    FRAMES.publish(owner, Frame(1, DEPTH), timeout=DEADLINE, headers={"a": "b"})
    frame, event = seen.get(timeout=DEADLINE)
    assert np.shares_memory(frame.depth, np.frombuffer(event.view, "u1"))
    placeholder = {"$array": "ndarray", "dtype": "<f4", "offset": 0, "shape": [480, 640]}
    assert event.params["depth"] == placeholder
    assert event.headers == {"a": "b", "content-type": "lab.Frame.v1"}


def test_bytes_and_lists_move_to_the_payload_only_if_the_parameters_are_too_large(node):
    channel = Channel("bulk", Bulk)
    with channel.subscribe(node) as values:
        for size in 1_000, 2_000_000:
            sent = Bulk(b"j" * size, [0.5] * (size // 10), b"e" * 1_000)
            assert bool(channel.encode(sent)["payload"]) == (size > 1_000)
            channel.publish(node, sent)
            assert values.next(DEADLINE) == sent


@pytest.mark.parametrize("size", [3, 2_000_000])
def test_a_field_without_a_type_gets_what_was_sent_at_any_size(node, size):
    def channel(**fields):
        return Channel("t", make_dataclass("Value", fields.items()))

    typed = make_dataclass("Value", [("a", np.ndarray), ("b", bytes), ("c", list[int])])
    with node.subscribe("t") as events:
        Channel("t", typed).publish(node, typed(np.ones(size), b"b" * size, [7] * (size // 2)))
        event = events.next(DEADLINE)
    got = channel(a=Any, b=Any, c=Any).decode(event)
    assert (got.a.sum(), got.b, got.c) == (size, b"b" * size, [7] * (size // 2))
    with pytest.raises(headrace.Invalid, match=r"a: expected dict.*found ndarray"):
        channel(a=dict, b=Any, c=Any).decode(event)


def test_a_mistake_is_reported_where_it_is_made(node):
    async def handle(frame): ...

    for words, mistake in {
        "depth: expected dtype float32": lambda: FRAMES.publish(node, Frame(1, np.ones(2))),
        "the limit is 64 MiB": lambda: FRAMES.publish(node, Frame(1, np.zeros(2**24 + 1, "f4"))),
        "exceed 1 MiB": lambda: FRAMES.publish(node, Frame(1, DEPTH, {"a": "x" * 2**20})),
        "expected a node or a client": lambda: FRAMES.publish(Frame(1, DEPTH), node),
        "expected a dataclass": lambda: Channel("t", int),
        r"must take \(value\)": lambda: FRAMES.subscribe(node, lambda: None),
        "async function": lambda: FRAMES.register(node, handle),
    }.items():
        with pytest.raises(headrace.Invalid, match=words):
            mistake()


@pytest.mark.parametrize(
    ("change", "why"),
    [
        ({"headers": {}}, "publish the event through a channel"),
        ({"headers": {"content-type": "lab.Frame.v1;size=8"}}, "struct's own namespace"),
        ({"payload": b"short"}, "depth: expected 1228800 bytes of data, found 5"),
        ({"params": {"number": 1}}, "lacks 'depth'"),
    ],
)
def test_an_iterator_skips_and_logs_an_event_that_does_not_fit(node, caplog, change, why):
    with FRAMES.subscribe(node) as frames:
        node.publish(**FRAMES.encode(Frame(1, DEPTH)) | change)
        FRAMES.publish(node, Frame(2, DEPTH))
        assert (next(frames).number, frames.failed, frames.next(0)) == (2, 1, None)
    assert why in caplog.text


def publish_a_stray_and_a_frame(node):
    with node.transaction() as transaction:
        transaction.publish(FRAMES.topic)
        transaction.publish(**FRAMES.encode(Frame(2, DEPTH)))


def dead_events(node):
    return sum(destination.dead for destination in node.outbox.info().destinations)


def test_a_durable_event_that_does_not_fit_becomes_dead_at_once(node):
    seen = queue.Queue()
    FRAMES.register(node, seen.put, durable=headrace.Durable("frames", backoff="1h"))
    publish_a_stray_and_a_frame(node)
    assert (seen.get(timeout=DEADLINE).depth == DEPTH).all()
    wait_for(lambda: dead_events(node) == 1)


def test_a_channel_works_in_asyncio(tmp_path):
    async def main():
        seen = asyncio.Queue()
        async with (
            aio.Node(data=tmp_path / "data") as node,
            aio.connect(node.endpoint) as client,
            FRAMES.subscribe(client) as frames,
        ):
            await FRAMES.register(node, seen.put, durable=headrace.Durable("frames", backoff="1h"))
            await node.publish_durable(FRAMES.topic)
            await FRAMES.publish_durable(client, Frame(1, DEPTH))
            assert (await seen.get()).number == 1
            await FRAMES.publish(node, Frame(2, DEPTH, {"mask": DEPTH > 9}))
            numbers = []
            async for frame in frames:
                numbers.append(frame.number)
                if frame.number == 2:
                    assert (frame.extra["mask"] == (DEPTH > 9)).all()
                    await frames.close()
            assert (numbers, frames.failed) == ([1, 2], 1)

    asyncio.run(asyncio.wait_for(main(), DEADLINE))


def received(node, cls, params):
    with node.subscribe("t") as events:
        node.publish("t", params, headers={"content-type": "T"})
        return Channel("t", cls, content_type="T").decode(events.next(DEADLINE))


def test_a_subscriber_skips_unknown_fields_at_any_depth(node):
    point = make_dataclass("Point", [("x", int)])
    path = make_dataclass("Path", [("points", list[point | None])])
    params = {"points": [{"x": 1, "y": 2}], "speed": 3}
    assert received(node, path, params) == path([point(1)])


def test_an_unknown_member_of_a_union_is_not_taken_for_one_with_fewer_fields(node):
    point = make_dataclass("Point", [("x", int)])
    stop = make_dataclass("Stop", [])
    move = make_dataclass("Move", [("kind", Literal["move"]), ("to", point)])
    order = make_dataclass("Order", [("step", stop | move)])
    step = {"kind": "move", "to": {"x": 1, "y": 2}, "speed": 3}
    assert received(node, order, {"step": step}) == order(move("move", point(1)))
    with pytest.raises(headrace.Invalid, match="step"):
        received(node, order, {"step": {"angle": 90}})


def test_plain_events_take_numpys_numbers_and_arrays_with_gaps(node):
    numbers = [np.float32(0.5), np.int64(-1), np.uint64(2**64 - 1), np.bool_(True)]
    with node.subscribe("t") as events:
        node.publish("t", {"v": numbers}, payload=DEPTH[:9].T)
        event = events.next(DEADLINE)
    assert repr(event.params["v"]) == repr([0.5, -1, 2**64 - 1, True])
    assert event.payload == DEPTH[:9].T.tobytes()
    with pytest.raises(headrace.Invalid, match="mask"):
        node.publish("t", payload=np.ma.masked_less(DEPTH, 1))
