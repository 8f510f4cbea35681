"""Repeated adds, steady adds, cancelled moves and timeouts, for jobs that change their owner."""

from __future__ import annotations

import sys
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
import travel_site
from commands import ask, at, complaint, say
from expectations import times_out
from job_support import DEADLINE, Gate, add, ids, results
from processes import Process, closed_port
from travel_site import consume, holds, misses
from waiting import wait_for

owners, ahead = travel_site.owners, travel_site.ahead


@pytest.mark.slow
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
    with pytest.raises(headrace.Invalid, match="its own id"):
        b.jobs.add("work.a", {"n": 8}, id=job.id)


# In a process of its own, so that no thread of the test makes it pause. Prints each job's id.
PRODUCER = """
import contextlib, os, sys, threading, headrace
node = headrace.Node(join=sys.argv[1], beacon=False)
over = threading.Event()
def add():
    while not over.is_set():
        with contextlib.suppress(headrace.Forbidden, headrace.OutcomeUnknown):
            os.write(1, node.jobs.add("work.a").id.encode() + b"\\n")
threads = [threading.Thread(target=add) for _ in range(16)]
for thread in threads:
    thread.start()
sys.stdin.read()
over.set()
for thread in threads:
    thread.join()
node.close()
"""


@pytest.mark.slow
@pytest.mark.parametrize("retire", [False, True])
def test_a_hand_over_ends_while_a_node_without_a_store_keeps_adding(owners, retire):
    a, b, _ = owners.all
    command = [sys.executable, "-c", PRODUCER, b.endpoint]
    with ThreadPoolExecutor(1) as pool, Process(command) as producer:
        wait_for(lambda: b.jobs.count() > 50, DEADLINE)
        handed_over = pool.submit(b.hand_over, "a", retire=retire).result(DEADLINE)
        wait_for(lambda: a.jobs.count() > handed_over + 50, DEADLINE)
        producer.stdin.close()
        assert producer.wait() == 0
    holds(b, 0)
    added = producer.stdout.lines()
    assert len(added) <= a.jobs.count() <= len(added) + 16  # each thread may have one unknown add
    assert {a.jobs.get(job).owner for job in added[-200:]} == {a.id}


@pytest.mark.slow
def test_a_node_that_closes_with_a_hand_over_strands_no_job_of_a_steady_producer(owners):
    a, b, _ = owners.all
    command = [sys.executable, "-c", PRODUCER, b.endpoint]
    with Process(command):
        wait_for(lambda: b.jobs.count() > 50, DEADLINE)
        b.close(hand_over=True)
    assert owners.open("b", a).jobs.count() == 0


@pytest.mark.slow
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
        times_out(lambda: queue.move("c", timeout=0.2), "move continues.*queue move work --cancel")
        assert c.queues["work"].cancel_move(DEADLINE) is True
        with pytest.raises(headrace.Unreachable, match="was cancelled"):
            moving.result()
    gate.let()
    results(jobs)
    assert ids(gate.began) == ids(jobs)
    assert (queue.info().home, c.jobs.count()) == ("a", 0)


@pytest.mark.slow
def test_a_hand_over_names_the_join_address_that_does_not_answer(tmp_path):
    endpoint = f"tcp://127.0.0.1:{closed_port()}"
    with headrace.Node(data=tmp_path / "first", join=endpoint) as first:
        add(first, 1)
        cause = "none of the nodes in `join` has answered"
        times_out(lambda: first.hand_over(drain=0, timeout=0.5), cause)


def test_a_drain_that_timed_out_says_what_continues_and_how_to_end_it(node):
    queue = node.queues["work"]
    queue.set(topics="work.>")
    jobs = add(node, 1)
    with pytest.raises(headrace.Timeout, match="still draining.*queue resume work"):
        queue.drain(0.1)
    with pytest.raises(headrace.Full):
        add(node, 1)
    queue.resume()
    consume(node).expect(jobs + add(node, 1))
    assert "nothing was changed" not in headrace.Timeout.__doc__


def test_a_move_is_cancelled_from_a_shell(owners):
    a, b, c = owners.all
    queue = owners.queue()
    gate = Gate()
    b.consume("work.>", gate, hwm=1)
    jobs = add(a, 2)
    gate.wait(1)
    times_out(lambda: queue.move("c", timeout=0.2), "move continues")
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
