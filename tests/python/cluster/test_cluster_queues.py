"""Queues of scope cluster as the manual promises them: all jobs go to one home."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
import travel_site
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
