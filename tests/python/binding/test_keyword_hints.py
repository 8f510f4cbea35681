"""A wrong keyword gets one line that names the right one, and no error shows a value."""

from __future__ import annotations

import sqlite3
import traceback
from contextlib import closing

import headrace
import pytest

SECRET = "open-sesame"
CALLS = {
    "Node": lambda node, **wrong: headrace.Node(credential=SECRET, **wrong),
    "add": lambda node, **wrong: node.jobs.add("t", {"key": SECRET}, **wrong),
    "consume": lambda node, **wrong: node.consume(SECRET, print, **wrong),
    "publish": lambda node, **wrong: node.publish("t", **wrong),
    "request": lambda node, **wrong: node.request("t", **wrong),
    "schedule": lambda node, **wrong: node.schedules.set("s", "every 1h", job="t", **wrong),
    "stop": lambda node, **wrong: node.stop(**wrong),
    "subscribe": lambda node, **wrong: node.subscribe("t", **wrong),
    "wait_ready": lambda node, **wrong: node.wait_ready(**wrong),
}
HINTS = [
    ("Node", "data_dir", "did you mean 'data'?"),
    ("Node", "broker", "did you mean 'join'?"),
    ("add", "countdown", "did you mean 'delay'?"),
    ("add", "eta", "did you mean 'not_before'?"),
    ("add", "max_retries", "use max_attempts, which also counts the first attempt"),
    ("add", "priorty", "did you mean 'priority'?"),
    ("add", "file", "to pass a value to the receiver, use params={'file': ...}"),
    ("consume", "concurrency", "did you mean 'parallel'?"),
    ("consume", "colour", "the keywords are topics, fn, parallel, hwm, lwm"),
    ("publish", "body", "did you mean 'payload'?"),
    ("request", "timeuot", "did you mean 'timeout'?"),
    ("schedule", "timezone", "did you mean 'tz'?"),
    ("stop", "force", "it takes no keywords"),
    ("subscribe", "callback", "did you mean 'fn'?"),
    ("wait_ready", "TIMEOUT", "did you mean 'timeout'?"),
]


def test_a_wrong_keyword_gets_a_hint(node):
    for function, keyword, hint in HINTS:
        with pytest.raises(TypeError) as raised:
            CALLS[function](node, **{keyword: SECRET})
        expected = f"{function}() got an unexpected keyword argument '{keyword}'; {hint}"
        assert str(raised.value) == expected
        assert SECRET not in "".join(traceback.format_exception(raised.value))


def test_other_places_that_take_options_give_the_hint_too(node):
    delay = "did you mean 'delay'"
    with pytest.raises(headrace.Invalid, match=delay):
        node.jobs.add_many([{"topic": "t", "countdown": 1}])
    with closing(sqlite3.connect(":memory:")) as db, pytest.raises(headrace.Invalid, match=delay):
        headrace.outbox.add(db, "t", countdown=1)
    with pytest.raises(TypeError, match=delay), node.transaction() as transaction:
        transaction.add("t", countdown=1)
    with pytest.raises(TypeError, match="'retain'"), node.transaction() as transaction:
        transaction.publish("t", retained=True)
    with pytest.raises(TypeError, match="did you mean 'state'"):
        node.jobs.count(status="QUEUED")
    with node.subscribe("t") as events:
        node.publish("t")
        with pytest.raises(TypeError, match=r"params=\{'ok': \.\.\.\}"):
            events.next(20).reply(ok=True)


def test_a_call_with_too_many_arguments_shows_the_parameters_but_no_values(node):
    with pytest.raises(TypeError, match=r"(?s)wait_ready\(\).*timeout.* = 5\.0") as raised:
        node.wait_ready(1, SECRET)
    assert SECRET not in "".join(traceback.format_exception(raised.value))


def test_a_type_error_of_the_callers_own_code_is_unchanged(node):
    mine = TypeError("mine\nInvoked with: 1")

    def jobs():
        raise mine
        yield

    with pytest.raises(TypeError) as raised:
        node.jobs.add_many(jobs())
    assert raised.value is mine
