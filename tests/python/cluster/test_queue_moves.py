"""A cluster queue moves to another home, with and without force."""

from __future__ import annotations

import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
import travel_site
from commands import ask, at, complaint, reply_at_terminal, say
from expectations import times_out
from job_support import DEADLINE, Gate, add, ids, joined, results
from travel_site import agree, consume, holds, misses
from waiting import wait_for

owners, ahead = travel_site.owners, travel_site.ahead


# --- Moving.

KEPT = [
    *("id", "topic", "queue", "state", "level", "priority", "attempt", "max_attempts"),
    *("deliveries", "added", "not_before", "error", "errors", "params", "payload_bytes"),
    *("added_by", "key", "unique", "title", "tags", "expires", "log", "kept", "traceback"),
]


def whole(job):
    info = job.info()
    return {name: getattr(info, name) for name in KEPT}


@pytest.mark.slow
def test_a_job_is_the_same_after_a_move_and_after_the_move_back(owners):
    a, b, c = owners.all
    queue = owners.queue()

    def fail(job):
        job.keep("page", 399)
        job.log("half way")
        raise headrace.Retry("paper jam", after=3600)

    c.consume("work.jam", fail)
    options = dict(priority=8, max_attempts=3, key="k", unique="u", title="Emma", tags=["x", "y"])
    jobs = [
        b.jobs.add("work.jam", {"n": 1}, b"load"),
        b.jobs.add("work.a", {"text": "Zoë" * 9000}, b"\0\xff", expires=7200, **options),
        a.jobs.add("work.a", delay=3600, max_attempts="unlimited"),
    ]
    wait_for(lambda: jobs[0].info().state == "DELAYED")
    holds(a, 3), holds(b, 0)
    before = [whole(job) for job in jobs]
    assert (before[0]["kept"], before[0]["attempt"]) == ({"page": 399}, 1)
    for home in (c, b, a):
        queue.move(home.name, timeout=DEADLINE)
        assert [job.info().owner for job in jobs] == [home.id] * 3
        assert [whole(job) for job in jobs] == before
        assert [home.jobs.payload(job.id) for job in jobs] == [b"load", b"\0\xff", b""]
        assert home.jobs.count(everywhere=True) == 3


@pytest.mark.slow
def test_large_payloads_go_home_and_through_a_move(owners):
    _, b, c = owners.all
    queue = owners.queue(type="ordered")
    payloads = [os.urandom(size) for size in (10, 16 << 20, 0, 300_000, 3 << 20)]
    jobs = [b.jobs.add("work.a", {"n": n}, payload) for n, payload in enumerate(payloads)]
    holds(b, 0)
    queue.move("c", timeout=DEADLINE)
    same = []
    c.consume("work.>", lambda job: same.append(bytes(job.payload) == payloads[len(same)]))
    results(jobs)
    assert same == [True] * 5


def test_priorities_hold_after_a_move(owners):
    _, b, c = owners.all
    queue = owners.queue()
    low, high, usual = (add(b, 5, priority=priority) for priority in (0, 9, None))
    holds(b, 0)
    queue.move(c.id, timeout=DEADLINE)
    consume(c).expect(high + usual + low)


def test_a_failed_head_of_an_order_goes_on_after_a_move_from_what_it_kept(owners):
    a, b, c = owners.all
    queue = owners.queue(type="ordered")
    runs = []

    def handler(job):
        runs.append((job.params["n"], job.attempt, job.kept))
        if len(runs) == 1:
            job.keep("page", 7)
            queue.suspend()
            raise headrace.Retry("paper jam", after=0.3)

    jobs = add(a, 3)
    b.consume("work.>", handler)
    wait_for(lambda: jobs[0].info().errors)
    queue.move("c", timeout=DEADLINE)
    assert jobs[0].info().owner == c.id
    queue.resume()
    results(jobs)
    assert runs == [(0, 1, {}), (0, 2, {"page": 7}), (1, 1, {}), (2, 1, {})]


def test_unique_keys_go_with_a_move_also_those_of_jobs_that_have_ended(owners):
    a, _, c = owners.all
    queue = owners.queue()
    consume(a, "work.done")
    done = a.jobs.add("work.done", {"n": 1}, unique="u", unique_for=3600)
    waits = a.jobs.add("work.a", unique="u")
    done.result(DEADLINE)
    queue.move("c", timeout=DEADLINE)
    again = [c.jobs.add(topic, unique="u") for topic in ("work.done", "work.a")]
    assert [(job.id, job.existed) for job in again] == [(done.id, True), (waits.id, True)]
    assert (again[0].result(DEADLINE), again[0].info().owner) == (1, a.id)


def test_the_retry_of_a_job_with_a_window_runs_and_takes_the_key_after_a_move(owners):
    a, _, c = owners.all
    queue = owners.queue()
    divisors = [1, 0]
    a.consume("work.a", lambda job: 1 // divisors.pop())
    failed = a.jobs.add("work.a", unique="u", unique_for=3600, max_attempts=1)
    wait_for(lambda: failed.info().state == "GIVEN_UP")
    queue.move("c", timeout=DEADLINE)
    copy = a.jobs.retry(failed.id)
    assert (copy.result(DEADLINE), copy.info().owner) == (1, c.id)
    assert c.jobs.add("work.a", unique="u").id == copy.id


def test_a_move_lets_running_jobs_end_begins_none_and_goes_on_without_its_caller(owners):
    a, b, c = owners.all
    queue = owners.queue(concurrency=2)
    gate = Gate()
    b.consume("work.>", gate, parallel=4)
    jobs = add(a, 6)
    gate.wait(2)
    times_out(lambda: queue.move("c", timeout=0.2), "has not moved yet.*move continues")
    wait_for(lambda: "moves to node c" in queue.info().why)
    assert not any(job.stopping for job in gate.began)
    gate.let()
    results(jobs)
    assert [job.info().owner for job in jobs] == [a.id] * 2 + [c.id] * 4
    assert (gate.most, len(gate.began)) == (2, 6)


def test_a_move_goes_on_through_restarts_of_both_nodes(owners):
    a, b, c = owners.all
    queue = owners.queue(type="ordered")
    gate = Gate()
    b.consume("work.>", gate)
    jobs = add(a, 5)
    gate.wait(1)
    times_out(lambda: queue.move("c", timeout=0.2), "move continues")
    wait_for(lambda: "moves to node c" in queue.info().why)
    c.close()
    misses(a, "c")
    gate.let()
    holds(a, 4)
    assert "offline" in queue.info().why
    a.close()
    a, c = owners.open("a", b), owners.open("c", b)
    assert results([b.jobs.handle(job.id) for job in jobs]) == [None] * 5
    assert ids(gate.began) == ids(jobs)
    assert (c.queues["work"].info().home, c.jobs.count()) == ("c", 4)


def test_who_waits_for_a_result_gets_it_after_moves(owners):
    a, b, c = owners.all
    queue = owners.queue()
    with joined(a) as storeless:
        jobs = [node.jobs.add("work.a", {"n": 5}) for node in (a, b, c, storeless)]
        futures = [job.future() for job in jobs]
        holds(a, 4)
        for home in "bc":
            queue.move(home, timeout=DEADLINE)
        consume(a)
        assert [future.result(DEADLINE) for future in futures] == [5] * 4


def test_order_holds_while_all_add_and_the_queue_moves_round(owners):
    queue = owners.queue(type="ordered")
    ran, over = [], threading.Event()

    def handler(job):
        ran.append(job.id)
        time.sleep(0)  # another, if there were one, could begin
        return ran[-1] == job.id

    def adder(node):
        jobs = add(node, 4)
        while not over.is_set() and len(jobs) < 2000:
            jobs += add(node, 2)
            jobs[-6].result(DEADLINE)  # so that some always wait, and never many
        return jobs

    for node in owners.all:
        node.consume("work.>", handler, parallel=2)
    with ThreadPoolExecutor(3) as pool:
        adding = [pool.submit(adder, node) for node in owners.all]
        try:
            for home in "bca":
                queue.move(home, timeout=DEADLINE)
        finally:
            over.set()
    added = [one.result() for one in adding]
    for jobs in added:
        assert all(results(jobs))
        own = set(ids(jobs))
        assert [job for job in ran if job in own] == ids(jobs)


@pytest.mark.slow
def test_a_backlog_of_several_parcels_moves_in_order_and_the_old_home_is_needed_no_more(owners):
    a, b, c = owners.all
    queue = owners.queue(type="ordered")
    jobs = add(a, 9000)
    queue.move("b", timeout=DEADLINE)
    assert (a.jobs.count(), b.jobs.count()) == (0, 9000)
    a.close()
    consume(b).expect([*jobs, c.jobs.add("work.a")])


# --- By force.


@pytest.mark.slow
def test_by_force_a_queue_goes_on_and_the_old_home_brings_its_jobs_when_it_returns(owners):
    a, b, c = owners.all
    owners.queue(type="ordered", lease="1s")
    stranded = add(a, 3)
    a.close()
    misses(b, "a"), misses(c, "a")
    ran = consume(c)
    jobs = add(c, 3)
    with pytest.raises(headrace.Unreachable, match="force"):
        c.queues["work"].move("b", timeout=DEADLINE)
    c.queues["work"].move("b", force=True, timeout=DEADLINE)
    ran.expect(jobs)
    a = owners.open("a", b)
    ran.expect(jobs + stranded)
    assert {a.jobs.get(job.id).owner for job in stranded} == {b.id}
    assert a.queues["work"].info().home == "b"


def test_after_a_move_by_force_an_order_waits_out_the_lease_and_a_plain_queue_does_not(owners):
    a, b, _ = owners.all
    owners.queue(type="ordered", lease="10m")
    owners.queue("plain", lease="10m")
    a.close()
    misses(b, "a")
    ran = consume(b, "*.a")
    ordered, plain = b.jobs.add("work.a"), b.jobs.add("plain.a")
    for name in ("work", "plain"):
        b.queues[name].move("b", force=True, timeout=DEADLINE)
    plain.result(DEADLINE)
    wait_for(lambda: "lease" in ordered.info().why)
    assert ran == [plain.id]


def test_force_against_a_home_that_is_there_loses_and_repeats_nothing(owners):
    a, b, c = owners.all
    owners.queue()
    jobs = add(a, 100)
    say(a, "queue move work b --force --yes")
    holds(b, 100), holds(a, 0)
    consume(c).expect(jobs)


def test_a_needless_force_needs_consent_in_a_command(owners):
    a = owners.all[0]
    queue = owners.queue()
    words = "queue move work b --force"
    assert "the home a is online" in reply_at_terminal("n", *words.split(), *at(a), code=1)
    assert "a move without --force" in say(a, words, code=2).stderr
    assert queue.info().home == "a"
    reply_at_terminal("y", *words.split(), *at(a), code=0)
    # The first store to answer names the home, and c may not have heard of the move yet.
    wait_for(lambda: ask(owners.all[1], "queue show work")["home"] == "b")


def test_a_needless_force_in_a_program_keeps_the_order(owners):
    a, b, c = owners.all
    queue = owners.queue(type="ordered", lease="10m")
    gate = Gate()
    holder = c.consume("work.first", gate)
    first, rest = a.jobs.add("work.first"), add(a, 3)
    gate.wait(1)
    # The second call finds the move under way, and does not force it either.
    for _ in range(2):
        times_out(lambda: queue.move("b", force=True, timeout=0.3), "move continues")
    gate.let()
    first.result(DEADLINE)
    holder.stop()
    queue.move("b", force=True, timeout=DEADLINE)
    consume(c).expect(rest + add(b, 3))


# --- Refused moves, and the command line.


def test_a_move_that_cannot_be_says_why_and_changes_nothing(owners):
    a, b, c = owners.all
    queue = owners.queue()
    job = a.jobs.add("work.a")
    c.close()
    misses(b, "c")
    with joined(a, name="storeless"):
        for name, to, error, words in [
            ("typo", "b", headrace.NotFound, "typo"),
            ("default", "b", headrace.Invalid, "scope"),
            ("work", "nobody", headrace.NotFound, "nobody"),
            ("work", "storeless", headrace.NotFound, "no store has the name"),
            ("work", "", (headrace.NotFound, headrace.Invalid), "name"),
            ("work", "c", headrace.Unreachable, "offline"),
            ("work", None, headrace.Invalid, "to"),
        ]:
            for force in (False, True):
                with pytest.raises(error, match=words):
                    b.queues[name].move(to, force=force, timeout=DEADLINE)
    with pytest.raises(headrace.Invalid, match="scope"):
        queue.set(scope="world")
    queue.move("a", timeout=DEADLINE)
    assert (queue.info().home, job.info().owner) == ("a", a.id)


def test_a_node_alone_is_the_home_of_its_queue(node):
    queue = node.queues["work"]
    queue.set(topics="work.>", scope="cluster")
    queue.move("alone", timeout=DEADLINE)
    consume(node).expect(add(node, 3))
    assert queue.info().home == "alone"


def test_a_queue_is_set_moved_and_shown_from_a_shell(owners):
    a, b, c = owners.all
    say(a, "queue set work topics=work.> scope=cluster")
    agree(owners.all, "$queue.work")
    job = ask(b, "job add work.a")["id"]
    holds(a, 1)
    assert "its home is node a" in say(c, "queue show work").stdout
    say(b, "queue move work c")
    assert ask(a, "queue show work")["home"] == "c"
    for node in owners.all:
        assert ask(node, "job show", job[-12:])["owner"] == c.id
    for words, named, code in [
        ("queue move work", "HOME", 2),
        ("queue move work b --timeout soon", "--timeout", 2),
        ("queue move default b", "scope", 2),
        ("queue move work nobody", "nobody", 1),
    ]:
        assert named in complaint(*words.split(), *at(a), code=code)
    gate = Gate()
    b.consume("work.>", gate)
    gate.wait(1)
    wait_for(lambda: "running" in say(a, "queue move work b --timeout 0.3", code=3).stderr)
    gate.let()
    say(a, "queue move work b")
    b.close()
    misses(a, "b")
    assert "force" in say(a, "queue move work a", code=1).stderr
    assert "warning" not in say(a, "queue move work a --force").stderr
    assert ask(a, "queue show work")["home"] == "a"
