"""Queues of scope cluster as the manual promises them: one home, and its moves."""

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
from job_support import DEADLINE, Gate, add, ending, give_up, ids, joined, results, settle, states
from travel_site import agree, consume, holds, misses
from waiting import wait_for

owners, ahead = travel_site.owners, travel_site.ahead


# --- One queue for all.


def test_the_home_is_where_the_scope_was_set_and_all_jobs_go_there(owners):
    a, b, c = owners.all
    b.queues["work"].set(topics="work.>", scope="cluster")
    agree([b, a, c], "$queue.work")
    jobs = add(a, 3) + add(b, 3) + add(c, 3)
    other = a.jobs.add("other")
    holds(b, 9), holds(a, 1), holds(c, 0)
    assert {(job.info().owner, job.info().state) for job in jobs} == {(b.id, "QUEUED")}
    assert [job.info().added_by for job in jobs[::3]] == [a.id, b.id, c.id]
    assert other.info().owner == a.id
    for node in owners.all:
        info = node.queues["work"].info()
        assert (info.home, info.queued, info.why) == ("b", 9, "no node consumes work.a")
        assert node.queues["default"].info().home is None
        assert set(ids(node.jobs.find(topic="work.>", everywhere=True))) == set(ids(jobs))


def test_an_ordered_queue_runs_one_job_of_all_adders_at_a_time_and_each_in_its_order(owners):
    owners.queue(type="ordered")
    gate = Gate()
    for node in owners.all:
        node.consume("work.>", gate, parallel=2)
    with joined(owners.b) as storeless, ThreadPoolExecutor(4) as pool:
        adders = [*owners.all, storeless]
        added = list(pool.map(lambda one: [one.jobs.add("work.a") for _ in range(20)], adders))
        holds(owners.a, 80)
        gate.let()
        for jobs in added:
            results(jobs)
            assert [job for job in ids(gate.began) if job in ids(jobs)] == ids(jobs)
    assert (gate.most, len(gate.began)) == (1, 80)


@pytest.mark.parametrize(
    ("options", "most"), [({"concurrency": 2}, 2), ({"type": "keyed"}, 3), ({"per_key": 2}, 6)]
)
def test_limits_count_the_jobs_of_all_nodes(owners, options, most):
    owners.queue(**options)
    gate = Gate()
    for node in owners.all:
        node.consume("work.>", gate, parallel=8)
    keys = [None] * 3 if "concurrency" in options else "xyz"
    jobs = [job for node in owners.all for key in keys for job in add(node, 2, key=key)]
    holds(owners.a, 18)
    gate.wait(most)
    settle(owners.a)
    assert len(gate.began) == most
    gate.let()
    results(jobs)
    assert gate.most == most


def test_a_rate_counts_the_starts_of_all_nodes(owners):
    owners.queue(rate="1/h")
    ran = consume(owners.b)
    jobs = [node.jobs.add("work.a") for node in owners.all]
    wait_for(lambda: ran and owners.a.jobs.count() == 3)
    holds(owners.a, 2)
    settle(owners.a)
    assert sorted(states(jobs)) == ["QUEUED", "QUEUED", "SUCCEEDED"]


def test_a_unique_key_is_decided_at_the_home_and_free_again_when_its_job_is_done(owners):
    a, b, c = owners.all
    owners.queue()
    first = b.jobs.add("work.a", {"n": 1}, unique="u")
    holds(a, 1), holds(b, 0)
    at_home = a.jobs.add("work.a", unique="u")
    assert (at_home.id, at_home.existed) == (first.id, True)
    for node in (b, c):
        with pytest.raises(headrace.JobFailed, match=first.id) as failed:
            node.jobs.add("work.a", unique="u").result(DEADLINE)
        assert failed.value.state == "DROPPED"
    ran = consume(c)
    assert first.result(DEADLINE) == 1
    ran.expect([first, b.jobs.add("work.a", unique="u")])


def test_what_a_full_home_has_no_room_for_waits_where_it_was_added(owners):
    a, b, _ = owners.all
    queue = owners.queue(type="ordered", max_length=4)
    jobs = add(a, 4) + add(b, 4)
    wait_for(lambda: "max_length" in jobs[-1].info().why)
    assert [node.jobs.count() for node in (a, b)] == [4, 4]
    with pytest.raises(headrace.Full):
        b.jobs.add("work.a")
    consume(b).expect(jobs)
    assert queue.info().cancelled == 0


def test_jobs_of_transactions_and_of_handlers_go_home_too(owners):
    a, b, c = owners.all
    owners.queue()
    with b.transaction() as tx:
        of_transaction = tx.jobs.add("work.a")
    c.consume("parent", lambda job: job.add("work.a"))
    of_handler = b.jobs.add("parent").result(DEADLINE)
    named = b.jobs.add("other", queue="work").id
    holds(a, 3)
    assert ids(a.jobs.find(queue="work")) == [of_transaction, of_handler, named]


def test_a_job_added_again_by_its_id_after_it_has_travelled_is_the_same_job(owners):
    a, b, _ = owners.all
    owners.queue(type="ordered")
    job = b.jobs.add("work.a", id="ab" * 16)
    holds(a, 1), holds(b, 0)
    assert b.jobs.add("work.a", id=job.id).id == job.id
    consume(a).expect([job, b.jobs.add("work.a")])


@pytest.mark.parametrize("level", ["disk", "os", "memory"])
def test_a_job_of_any_level_goes_home(owners, level):
    owners.queue()
    job = owners.b.jobs.add("work.a", {"n": 7}, level=level)
    consume(owners.c)
    assert job.result(DEADLINE) == 7
    assert job.info().owner == owners.a.id


# --- A job that has travelled.


def test_it_is_found_stopped_retried_and_removed_from_any_node(owners):
    a, b, c = owners.all
    owners.queue()
    with joined(c) as storeless:
        for node in (a, b, c, storeless):
            job = b.jobs.add("work.a", {"n": 1}, b"load")
            holds(a, 1), holds(b, 0)
            assert node.jobs.get(job.id).owner == a.id
            assert node.jobs.payload(job.id) == b"load"
            assert node.jobs.stop(job.id)
            assert ending(job) == ending(node.jobs.handle(job.id)) == "STOPPED"
            again = node.jobs.retry(job.id)
            assert again.info().retry_of == job.id
            node.jobs.remove(again.id)
            assert ending(again) == "DROPPED"
            node.jobs.remove(job.id)
            for asked in (node, b):
                with pytest.raises(headrace.NotFound):
                    asked.jobs.get(job.id)


@pytest.mark.slow
def test_a_stop_right_after_the_add_meets_the_job_wherever_it_is(owners):
    owners.queue()
    for _ in range(20):
        job = owners.b.jobs.add("work.a")
        assert owners.b.jobs.stop(job.id)
        assert job.info().state == "STOPPED"
    assert owners.c.jobs.count(state="STOPPED", everywhere=True) == 20
    assert owners.c.jobs.count(everywhere=True) == 20


def test_its_adder_hears_of_its_add_once_and_of_its_end_and_of_nothing_else(owners):
    a, b, c = owners.all
    owners.queue()
    heard = []
    b.subscribe("$sys.job", lambda event: heard.append((event.topic, event.params["id"])))
    b.register("mark", print)
    a.wait_listener("mark", DEADLINE)  # so it knows of the subscription, too
    job = b.jobs.add("work.a")
    holds(b, 0)
    consume(c)
    wait_for(lambda: ("$sys.job.finished", job.id) in heard)
    assert heard == [(f"$sys.job.{kind}", job.id) for kind in ("added", "started", "finished")]


def test_its_failure_reaches_the_adder(owners):
    owners.queue()
    owners.c.consume("work.>", give_up)
    with pytest.raises(headrace.JobFailed, match="no use") as failed:
        owners.b.jobs.add("work.a").result(DEADLINE)
    assert (failed.value.state, failed.value.attempts) == ("GIVEN_UP", 1)


def test_one_that_is_added_with_a_delay_or_an_expiry_keeps_it(owners):
    a, b, _ = owners.all
    owners.queue()
    late, brief = b.jobs.add("work.a", delay=3600), b.jobs.add("work.a", expires=0.3)
    soon = b.jobs.add("work.a", {"n": 1}, delay=0.3)
    assert ending(brief) == "EXPIRED"
    consume(b)
    assert soon.result(DEADLINE) == 1
    assert (late.info().state, late.info().owner) == ("DELAYED", a.id)


def test_suspending_purging_and_draining_concern_the_jobs_of_all_adders(owners):
    a, b, c = owners.all
    queue = owners.queue(suspended=True)
    ran = consume(c)
    purged = add(b, 5) + add(c, 5)
    holds(a, 10), holds(b, 0), holds(c, 0)
    assert b.queues["work"].purge() == 10
    assert {ending(job) for job in purged} == {"DROPPED"}
    queue.resume()
    jobs = add(b, 200)
    assert c.queues["work"].drain(DEADLINE) == []
    assert sorted(ran) == sorted(ids(jobs))


# --- The scope comes and goes.


def test_a_backlog_goes_home_when_the_scope_is_set_and_stays_when_it_is_put_back(owners):
    a, b, c = owners.all
    queue = a.queues["work"]
    queue.set(topics="work.>", type="ordered")
    agree(owners.all, "$queue.work")
    jobs = add(a, 50) + add(b, 50)
    queue.set(scope="cluster")
    holds(a, 100), holds(b, 0)
    queue.set(scope=None)
    agree(owners.all, "$queue.work")
    own = b.jobs.add("work.a")
    ran = consume(c)
    results([*jobs, own])
    assert (own.info().owner, queue.info().home) == (b.id, None)
    assert [job for job in ran if job != own.id] == ids(jobs)


def test_a_job_that_has_begun_when_the_scope_is_set_ends_where_it_is(owners):
    a, b, _ = owners.all
    gate = Gate()
    b.consume("work.>", gate, hwm=1)
    begun, *others = add(b, 4)
    gate.wait(1)
    owners.queue()
    gate.let()
    results([begun, *others])
    assert [job.info().owner for job in (begun, *others)] == [b.id, a.id, a.id, a.id]
    assert len(gate.began) == 4


@pytest.mark.parametrize("end", ["scope", "queue"])
def test_jobs_that_wait_for_an_absent_home_run_here_once_the_queue_needs_none(owners, end):
    a, b, _ = owners.all
    owners.queue()
    a.close()
    misses(b, "a")
    ran = consume(b)
    jobs = add(b, 3)
    b.queues["work"].set(scope="owner") if end == "scope" else b.queues["work"].remove()
    ran.expect(jobs)


def test_the_default_queue_can_be_the_cluster_s(owners):
    a, b, c = owners.all
    a.queues["default"].set(scope="cluster")
    jobs = add(b, 5)
    holds(a, 5)
    c.queues["default"].move("c", timeout=DEADLINE)
    consume(a)
    assert results(jobs) == list(range(5))
    assert {job.info().owner for job in jobs} == {c.id}


# --- The home is away.


def test_while_the_home_is_away_adds_are_taken_and_wait_and_say_why(owners):
    a, b, c = owners.all
    owners.queue(type="ordered")
    sent = b.jobs.add("work.a")
    holds(a, 1), holds(b, 0)
    a.close()
    misses(b, "a"), misses(c, "a")
    ran = consume(b)
    jobs = add(b, 3)
    why = "node a, the home of queue work, is offline"
    wait_for(lambda: why in jobs[0].info().why)
    assert why in c.queues["work"].info().why
    for call in (b.jobs.get, b.jobs.stop, c.jobs.get):
        with pytest.raises(headrace.Unreachable):
            call(sent.id)
    assert b.jobs.stop(jobs.pop().id)
    settle(b)
    assert ran == []
    owners.open("a", b)
    ran.expect([sent, *jobs])


@pytest.mark.slow
def test_close_brings_jobs_home_and_what_it_cannot_follows_after_the_next_start(owners):
    a, b, c = owners.all
    owners.queue(type="ordered")
    jobs = add(b, 1000)
    b.close()
    assert a.jobs.count() == 1000
    a.close()
    misses(c, "a")
    jobs += add(c, 5)
    c.close()
    a = owners.open("a")
    owners.open("c", a)
    consume(a).expect(jobs)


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


def test_the_retry_of_a_job_with_a_window_runs_after_a_move(owners):
    a, _, c = owners.all
    queue = owners.queue()
    divisors = [1, 0]
    a.consume("work.a", lambda job: 1 // divisors.pop())
    failed = a.jobs.add("work.a", unique="u", unique_for=3600, max_attempts=1)
    wait_for(lambda: failed.info().state == "GIVEN_UP")
    queue.move("c", timeout=DEADLINE)
    copy = a.jobs.retry(failed.id)
    assert (copy.result(DEADLINE), copy.info().owner) == (1, c.id)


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
    queue = owners.queue()
    jobs = add(a, 100)
    queue.move("b", force=True, timeout=DEADLINE)
    holds(b, 100), holds(a, 0)
    consume(c).expect(jobs)


def test_a_needless_force_asks_at_a_terminal_and_warns_a_script(owners):
    a = owners.all[0]
    queue = owners.queue()
    words = "queue move work b --force"
    assert "the home a is online" in reply_at_terminal("n", *words.split(), *at(a), code=1)
    assert queue.info().home == "a"
    assert "a move without --force" in say(a, words).stderr
    # The first store to answer names the home, and c may not have heard of the move yet.
    wait_for(lambda: ask(owners.all[1], "queue show work")["home"] == "b")


# --- What can't be, and the shell.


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
