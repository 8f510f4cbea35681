"""What publish makes of its arguments, which it reads itself."""

from __future__ import annotations

import inspect
from datetime import timedelta
from typing import Any

import pytest

import headrace
from waiting import wait_for


def test_arguments_go_by_position_or_by_name(node: headrace.Node) -> None:
    seen: list[headrace.Event] = []
    node.register("t", seen.append)
    made = {"".join(["pay", "load"]): b"x"}  # a name that is equal, but not the same object
    node.publish("t", {"n": 1}, b"x", 1.0, {"h": "1"}, True)
    node.publish(retain=True, headers={"h": "1"}, topic="t", params={"n": 1}, **made)
    node.try_publish("t", {"n": 1}, b"x", {"h": "1"}, False)
    wait_for(lambda: len(seen) == 3)
    for event in seen:
        assert (event.params, event.payload, event.headers) == ({"n": 1}, b"x", {"h": "1"})


@pytest.mark.parametrize(
    ("given", "named", "words"),
    [
        ((), {}, "publish() missing required argument 'topic'"),
        ((), {"payload": b"x"}, "publish() missing required argument 'topic'"),
        (("t",), {"topic": "t"}, "publish() got multiple values for argument 'topic'"),
        (("t",), {"size": 1}, "publish() got an unexpected keyword argument 'size'"),
        (("t",) * 12, {}, "publish() takes at most 11 arguments"),
    ],
)
def test_arguments_that_do_not_fit_are_a_type_error(
    node: headrace.Node, given: tuple[Any, ...], named: dict[str, Any], words: str
) -> None:
    with pytest.raises(TypeError) as raised:
        node.publish(*given, **named)
    assert str(raised.value).partition(";")[0] == words


def test_the_signature_is_there_to_read() -> None:
    names = ["self", "topic", "params", "payload", "timeout", "headers", "retain", "local"]
    durable = ["durable", "require", "level", "id"]
    assert list(inspect.signature(headrace.Node.publish).parameters) == names + durable
    names.remove("timeout")
    assert list(inspect.signature(headrace.Node.try_publish).parameters) == names


def test_the_longest_timedeltas_do_not_overflow(node):
    node.consume("t", lambda job: 7)
    assert node.jobs.add("t").result(timedelta.max) == 7
    with pytest.raises(headrace.Invalid, match="expected 0 or more seconds"):
        node.wait_ready(timedelta.min)
