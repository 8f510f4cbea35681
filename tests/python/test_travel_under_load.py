"""Repeated adds, steady adds, cancelled moves and timeouts, for jobs that change their owner."""

from __future__ import annotations

import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
import travel_site
from conftest import wait_for
from test_cli import at, complaint
from test_job_commands import ask, say
from test_queues import DEADLINE, Gate, add, ids, joined, results
from travel_site import consume, holds, misses, needs_program

owners, ahead = travel_site.owners, travel_site.ahead


@pytest.mark.parametrize("way", ["home", "heir"])
def test_an_add_repeated_after_a_restart_is_the_job_that_left_even_if_its_owner_is_away(
    owners, way
):
    a, b, c = owners.all
    if way == "home":
        owners.queue()
    job = b.jobs.add("work.a", {"n": 7})
    if way == "heir":
        b.hand_over("a")
    holds(a, 1), holds(b, 0)
    b.close(), a.close()
    b = owners.open("b", c)
    misses(b, "a")
    assert b.jobs.add("work.a", {"n": 7}, id=job.id).id == job.id
    assert b.jobs.count() == 0
    with pytest.raises(headrace.Invalid, match="an id of its own"):
        b.jobs.add("work.a", {"n": 8}, id=job.id)


@pytest.mark.parametrize("retire", [False, True])
def test_a_hand_over_ends_while_a_node_without_a_store_keeps_adding(owners, retire):
    a, b, _ = owners.all
    over, added = threading.Event(), []

    def keep_adding(node):
        while not over.is_set():
            with contextlib.suppress(headrace.Forbidden, headrace.OutcomeUnknown):
                added.append(node.jobs.add("work.a").id)

    with joined(b) as client, ThreadPoolExecutor(17) as pool:
        adding = [pool.submit(keep_adding, client) for _ in range(16)]
        try:
            wait_for(lambda: len(added) > 50)
            assert pool.submit(b.hand_over, "a", retire=retire).result(DEADLINE) >= 50
            so_far = len(added)
            wait_for(lambda: len(added) > so_far + 20, DEADLINE)
        finally:
            over.set()
        for one in adding:
            one.result()
    holds(b, 0)
    assert [job for job in added[-2000:] if a.jobs.get(job).owner != a.id] == []


def test_a_move_that_timed_out_says_how_to_cancel_it_and_its_other_caller_is_told(owners):
    a, b, c = owners.all
    queue = owners.queue(type="ordered")
    gate = Gate()
    b.consume("work.>", gate)
    jobs = add(a, 3)
    gate.wait(1)
    assert c.queues["work"].cancel_move() is False
    with ThreadPoolExecutor(1) as pool:
        moving = pool.submit(b.queues["work"].move, "c", timeout=DEADLINE)
        wait_for(lambda: "moves to node c" in queue.info().why)
        with pytest.raises(headrace.Timeout, match="move continues.*queue move work --cancel"):
            queue.move("c", timeout=0.2)
        assert c.queues["work"].cancel_move(DEADLINE) is True
        with pytest.raises(headrace.Unreachable, match="was cancelled"):
            moving.result()
    gate.let()
    results(jobs)
    assert ids(gate.began) == ids(jobs)
    assert (queue.info().home, c.jobs.count()) == ("a", 0)


def test_a_drain_that_timed_out_says_what_continues_and_how_to_end_it(node):
    queue = node.queues["work"]
    queue.set(topics="work.>")
    jobs = add(node, 1)
    with pytest.raises(headrace.Timeout, match="goes on draining.*queue resume work"):
        queue.drain(0.1)
    with pytest.raises(headrace.Full):
        add(node, 1)
    queue.resume()
    consume(node).expect(jobs + add(node, 1))
    assert "nothing was changed" not in headrace.Timeout.__doc__


@needs_program
def test_a_move_is_cancelled_from_a_shell(owners):
    a, b, c = owners.all
    queue = owners.queue()
    gate = Gate()
    b.consume("work.>", gate, hwm=1)
    jobs = add(a, 2)
    gate.wait(1)
    with pytest.raises(headrace.Timeout):
        queue.move("c", timeout=0.2)
    wait_for(lambda: "moves to node c" in queue.info().why)
    assert ask(b, "queue move work --cancel") == {"name": "work", "cancelled": True}
    assert "is not moving" in say(c, "queue move work --cancel").stdout
    for words, named in [
        ("queue move work c --cancel", "neither"),
        ("queue move work --cancel --force", "neither"),
        ("queue move work b c", "one HOME"),
        ("queue move default --cancel", "scope"),
    ]:
        assert named in complaint(*words.split(), *at(a), code=2)
    gate.let()
    results(jobs)
    assert queue.info().home == "a"
