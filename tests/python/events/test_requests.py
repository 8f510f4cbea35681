"""Requests: a callback answers, somebody waits."""

from __future__ import annotations

import queue
import threading
import time

import pytest

import headrace
from waiting import wait_for

Pair = tuple[headrace.Node, headrace.Node]


def test_a_request_is_answered_by_a_callback_of_another_node(pair: Pair) -> None:
    owner, joined = pair

    @joined.on("double")
    def double(event: headrace.Event) -> None:
        assert event.is_request
        event.reply({"n": 2 * event.params["n"], "by": event.headers["by"]}, event.payload * 2)

    wait_for(lambda: owner.match_count("double") == 1)
    reply = owner.request("double", {"n": 21}, b"ab", headers={"by": "me"}, timeout=20)
    assert (reply.params, reply.payload) == ({"n": 42, "by": "me"}, b"abab")
    assert (reply.node, reply.error) == (joined.id, None)


def test_all_answers_include_those_that_failed(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.unraisablehook", lambda unraisable: None)
    owner, joined = pair
    owner.register("t", lambda event: event.reply({"n": 1}))
    joined.register("t", lambda event: event.reply(payload=b"2"))
    joined.register("t", lambda event: 1 / 0)
    wait_for(lambda: owner.match_count("t") == 2)
    replies = owner.request_all("t", timeout=20)
    assert sorted(reply.payload for reply in replies) == [b"", b"", b"2"]
    assert ["ZeroDivisionError" in (reply.error or "") for reply in replies].count(True) == 1


def test_what_a_callback_raises_is_the_answer(
    node: headrace.Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.unraisablehook", lambda unraisable: None)

    @node.on("t")
    def fails(event: headrace.Event) -> None:
        raise ValueError("no such room")

    with pytest.raises(headrace.RequestFailed, match="ValueError: no such room"):
        node.request("t", timeout=20)


def test_where_nobody_answers_a_request_fails_at_once(node: headrace.Node) -> None:
    with pytest.raises(headrace.NotFound, match="'a.b'"):
        node.request("a.b", timeout=1000)
    node.register("a.b", lambda event: None)
    with pytest.raises(headrace.NotFound, match="'a.b'"):
        node.request("a.b", timeout=1000)


def test_a_request_that_is_not_answered_in_time_ends(node: headrace.Node) -> None:
    leave = threading.Event()
    node.register("t", lambda event: leave.wait(20))
    with pytest.raises(headrace.Timeout):
        node.request("t", timeout=0.01)
    assert node.request_all("t", timeout=0.01) == []
    leave.set()


def test_a_kept_event_answers_nothing_any_more(node: headrace.Node) -> None:
    kept: list[headrace.Event] = []
    node.register("t", kept.append)
    with pytest.raises(headrace.NotFound):
        node.request("t", timeout=20)
    with pytest.raises(headrace.Closed):
        kept[0].reply()
    node.publish("t")
    wait_for(lambda: len(kept) == 2)
    assert not kept[1].is_request
    with pytest.raises(headrace.Invalid):
        kept[1].reply()


def test_a_callback_may_ask_another(node: headrace.Node) -> None:
    node.register("outer", lambda event: event.reply(node.request("inner", timeout=20).params))
    node.register("inner", lambda event: event.reply({"deep": True}))
    assert node.request("outer", timeout=20).params == {"deep": True}


def test_an_answer_may_follow_from_another_thread(pair: Pair) -> None:
    owner, joined = pair
    asked: queue.SimpleQueue[headrace.Event] = queue.SimpleQueue()

    @joined.on("t")
    def take(event: headrace.Event) -> None:
        event.reply_later()
        asked.put(event)

    def answer() -> None:
        event = asked.get()
        time.sleep(0.05)  # its callback has ended
        event.reply({"n": event.params["n"] + 1})
        with pytest.raises(headrace.Closed):
            event.reply()

    wait_for(lambda: owner.match_count("t") == 1)
    thread = threading.Thread(target=answer)
    thread.start()
    assert owner.request("t", {"n": 1}, timeout=20).params == {"n": 2}
    thread.join()


def test_who_asks_is_told_when_a_later_answer_never_comes(node: headrace.Node) -> None:
    node.register("t", lambda event: event.reply_later())
    with pytest.raises(headrace.NotFound):
        node.request("t", timeout=1000)
    kept: list[headrace.Event] = []
    node.register("closed", lambda event: (event.reply_later(), kept.append(event)))

    def request_is_kept() -> bool:
        with pytest.raises(headrace.Timeout):
            node.request("closed", timeout=0.05)
        return bool(kept)

    wait_for(request_is_kept)  # A request that times out before its callback begins is dropped.
    node.close()
    with pytest.raises(headrace.Closed):
        kept[0].reply()
    kept.clear()  # let go of behind its node


def test_a_request_that_nobody_waits_for_any_more_is_not_run(node: headrace.Node) -> None:
    seen: list[int] = []
    begun, leave = threading.Event(), threading.Event()

    def take(event: headrace.Event) -> None:
        seen.append(event.params["n"])
        begun.set()
        leave.wait(20)
        event.reply()

    node.register("t", take)
    first = threading.Thread(target=node.request, args=("t", {"n": 0}), kwargs={"timeout": 20})
    first.start()
    begun.wait(20)
    for n in (1, 2, 3):
        with pytest.raises(headrace.Timeout):
            node.request("t", {"n": n}, timeout=0.01)
    leave.set()
    first.join()
    node.request("t", {"n": 4}, timeout=20)
    assert seen == [0, 4]
    assert node.registrations()[0].dropped == 3
