"""Events that come many at a time, and who runs meanwhile: callbacks of a batch, and a publish that
does not wait, keep Python's lock."""

from __future__ import annotations

import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import headrace
from processes import run_script
from waiting import wait_for

Pair = tuple[headrace.Node, headrace.Node]
COUNT = 1000


class Burst:
    """A registration whose first callback waits until all COUNT events are on their way."""

    def __init__(self, pair: Pair) -> None:
        self.seen: list[int] = []
        self._publisher, self._subscriber = pair
        self._all_sent = threading.Event()

    def run(self) -> None:
        self.registration = self._subscriber.register("burst", self._callback)
        wait_for(lambda: self._publisher.match_count("burst") == 1)
        for number in range(COUNT):
            assert self._publisher.publish("burst", {"n": number}, timeout=20).dropped == 0
        self._all_sent.set()

    def _callback(self, event: headrace.Event) -> None:
        assert self._all_sent.wait(20)
        self.seen.append(event.params["n"])
        self.act(event.params["n"])

    def act(self, number: int) -> None: ...


def test_what_callbacks_raise_costs_no_other_event_of_the_batch(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    reported: list[Any] = []
    monkeypatch.setattr(sys, "unraisablehook", lambda args: reported.append(str(args.exc_value)))

    class Failing(Burst):
        def act(self, number: int) -> None:
            if number % 100 == 50:
                raise LookupError(f"not {number}")

    burst = Failing(pair)
    burst.run()
    wait_for(lambda: len(burst.seen) == COUNT)
    assert burst.seen == list(range(COUNT))
    wait_for(lambda: pair[1].registrations()[0].acted == COUNT)
    assert pair[1].registrations()[0].failed == 10
    assert reported == [f"not {number}" for number in range(50, COUNT, 100)]


def test_a_callback_that_unregisters_gets_nothing_more_of_the_batch(pair: Pair) -> None:
    class Leaving(Burst):
        def act(self, number: int) -> None:
            if number == 500:
                assert self.registration.unregister()

    burst = Leaving(pair)
    burst.run()
    wait_for(lambda: len(burst.seen) > 500)
    wait_for(lambda: pair[0].match_count("burst") == 0)
    last = threading.Event()
    pair[1].register("last", lambda event: last.set())
    wait_for(lambda: pair[0].match_count("last") == 1)
    pair[0].publish("last")
    assert last.wait(20)
    assert burst.seen == list(range(501))


def test_callbacks_of_a_batch_may_publish(pair: Pair) -> None:
    answers: list[int] = []

    class Answering(Burst):
        def act(self, number: int) -> None:
            assert self._subscriber.publish("answer", {"n": number}, timeout=20).dropped == 0

    pair[0].register("answer", lambda event: answers.append(event.params["n"]))
    wait_for(lambda: pair[1].match_count("answer") == 1)
    Answering(pair).run()
    wait_for(lambda: len(answers) == COUNT)
    assert answers == list(range(COUNT))


@pytest.fixture
def no_turns() -> Iterator[None]:
    """No Python thread takes the lock from another, so that it must be given away."""
    usual = sys.getswitchinterval()
    sys.setswitchinterval(60)
    yield
    sys.setswitchinterval(usual)


def test_a_publish_that_need_not_wait_gives_no_other_thread_its_turn(
    node: headrace.Node, no_turns: None
) -> None:
    published = 0
    noted: list[int] = []
    go = threading.Event()

    def note() -> None:
        go.wait()
        noted.append(published)

    thread = threading.Thread(target=note)
    thread.start()
    go.set()
    for _ in range(20 * COUNT):
        node.publish("t")
        published += 1
    before = list(noted)
    thread.join()
    assert (before, noted) == ([], [20 * COUNT])


@pytest.mark.parametrize("timeout", [None, 20])
def test_a_publish_that_waits_lets_the_callbacks_run_that_make_room(
    node: headrace.Node, no_turns: None, timeout: float | None
) -> None:
    seen = 0

    def count(event: headrace.Event) -> None:
        nonlocal seen
        seen += 1

    node.register("t", count)
    events = 20 * COUNT  # of 1 KiB: more than may wait
    sent = [node.publish("t", payload=bytes(1024), timeout=timeout) for _ in range(events)]
    dropped = sum(one.dropped for one in sent)
    assert seen > 0
    # With a timeout, events are dropped if a busy machine keeps the callback waiting for 0.8 s.
    assert dropped == 0 or timeout
    wait_for(lambda: seen == events - dropped)


def test_a_signal_handler_may_publish_while_a_publish_waits(tmp_path: Path) -> None:
    done = run_script(
        """
        import os, signal, sys, threading, time
        import headrace
        sys.setswitchinterval(60)
        told = []
        with headrace.Node() as node:
            node.register("u", told.append)
            signal.signal(signal.SIGUSR1, lambda *_: print(node.publish("u", timeout=None).dropped, flush=True))
            node.register("t", lambda event: time.sleep(0.002))
            while not node.try_publish("t", payload=bytes(1024)).dropped:
                pass
            # It runs when the main thread waits, not before.
            sender = threading.Thread(target=os.kill, args=(os.getpid(), signal.SIGUSR1))
            sender.start()
            # With a timeout, the event is dropped if a busy machine keeps the callback waiting for 0.8 s.
            print(node.publish("t", payload=bytes(200 << 10), timeout=None).dropped, flush=True)
            sender.join()
            while not told:
                time.sleep(0.005)
            os._exit(0)
        """,
        tmp_path,
    )
    assert done.stdout == "0\n0\n", done.stdout + done.stderr
