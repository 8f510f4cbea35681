"""Queues as the manual promises them: order, limits, options, and what is told of them."""

from __future__ import annotations

import os
import time
from concurrent.futures import Future
from pathlib import Path

import headrace
import pytest
from job_support import (
    DEADLINE,
    Gate,
    add,
    ending,
    give_up,
    ids,
    joined,
    nothing,
    queue_of,
    results,
    settle,
    states,
)
from waiting import wait_for

DOCS = Path(__file__).parents[3] / "docs"


def over_topics(node, count, topics):
    return node.jobs.add_many(
        [{"topic": f"work.t{n % topics}", "params": {"n": n}} for n in range(count)]
    )


@pytest.mark.slow
def test_an_ordered_queue_keeps_a_backlog_in_order_through_failures_and_priorities(pair):
    queue = queue_of(pair[0], type="ordered", backoff="5ms")
    jobs = pair[0].jobs.add_many(
        dict(topic=f"work.t{n % 20}", params={"n": n}, priority=n % 10, level="os")
        for n in range(1000)
    )
    ran = []

    def handler(job):
        ran.append(job.params["n"])
        if job.params["n"] % 100 == 0 and job.attempt == 1:
            raise headrace.Retry

    for node in pair:
        node.consume("work.>", handler, parallel=4)
    results(jobs)
    assert ran == sorted([*range(1000), *range(0, 1000, 100)])
    info = queue.info()
    assert (info.succeeded, info.failed, info.cancelled) == (1000, 10, 0)


@pytest.mark.parametrize(
    ("options", "bound"),
    [
        ({}, 16),
        ({"type": "ordered"}, 1),
        ({"type": "keyed"}, 3),
        ({"type": "keyed", "per_key": 2}, 6),
        ({"type": "keyed", "concurrency": 2}, 2),
        ({"type": "unordered", "parallel": 5}, 10),
        ({"type": "round_robin", "parallel": 5}, 10),
        ({"type": "round_robin", "concurrency": 5}, 5),
        ({"hwm": 2, "lwm": 1}, 4),
        ({"parallel": "50%"}, 2 * min(8, max(1, len(os.sched_getaffinity(0)) // 2))),
    ],
    ids=str,
)
def test_two_nodes_of_eight_slots_reach_the_bound_of_a_queue_and_keep_it(pair, options, bound):
    queue, gate = queue_of(pair[0], **options), Gate()
    for node in pair:
        node.consume("work.>", gate, parallel=8)
    wait_for(lambda: len(queue.info().consumers) == 2)
    jobs = over_topics(pair[0], 48, topics=3)
    gate.wait(bound)
    settle(pair[1])
    gate.let()
    results(jobs)
    assert (gate.most, len(gate.began)) == (bound, 48)


def test_an_unordered_queue_goes_by_priority_and_then_by_age(node):
    queue_of(node, priority=7)
    jobs = [node.jobs.add("work.a", priority=p) for p in (4, 9, None, 0, 9, 4)]
    ran = []
    node.consume("work.>", lambda job: ran.append(job.id))
    results(jobs)
    assert ran == [jobs[n].id for n in (1, 4, 2, 0, 5, 3)]


def test_a_job_that_has_aged_starts_though_more_urgent_ones_keep_coming(node):
    queue_of(node, aging="100ms", concurrency=1)
    add(node, 5, priority=9)
    low = node.jobs.add("work.a", priority=0)
    node.consume("work.>", lambda job: job.add("work.a", priority=9))
    assert ending(low) == "SUCCEEDED"


def test_topics_take_turns_in_a_round_robin_queue(node):
    queue_of(node, type="round_robin")
    jobs = [job for topic in "abc" for job in add(node, 10, f"work.{topic}")]
    ran = []
    node.consume("work.>", lambda job: ran.append(job.topic))
    results(jobs)
    assert [len(set(ran[n : n + 3])) for n in range(0, 30, 3)] == [3] * 10


@pytest.mark.parametrize("kind", ["unordered", "round_robin", "keyed"])
def test_a_job_that_waits_for_its_next_attempt_holds_up_its_key_and_no_other(node, kind):
    queue_of(node, type=kind)
    stuck, free = add(node, 10, key="stuck"), add(node, 10, key="free")
    ran = []

    @node.consumer("work.>", parallel=4)
    def _(job):
        if job.id == stuck[0].id:
            raise headrace.Retry(after=3600)
        ran.append(job.id)

    results(free)
    wait_for(lambda: states(stuck) == ["DELAYED"] + ["QUEUED"] * 9)
    assert "next attempt" in stuck[1].info().why
    node.jobs.stop(stuck[0].id)
    results(stuck[1:])
    assert ran == ids(free + stuck[1:])


def test_an_ordered_queue_waits_for_a_future_whatever_is_changed_meanwhile(pair):
    owner, worker = pair
    queue, futures = queue_of(owner, type="ordered"), []
    worker.consume("work.>", lambda job: futures.append(Future()) or futures[-1], parallel=4)
    jobs = over_topics(owner, 4, topics=4)
    for n, change in enumerate([{"parallel": 8}, {"topics": "work.*"}, {"hwm": 9}, {"rank": 1}]):
        wait_for(lambda n=n: len(futures) > n)
        queue.set(**change)
        queue.suspend()
        queue.resume()
        settle(worker)
        assert len(futures) == n + 1
        futures[n].set_result(n)
    assert results(jobs) == [0, 1, 2, 3]


@pytest.mark.parametrize(
    "change", [{"parallel": 1}, {"concurrency": 1}, {"type": "ordered"}, {"type": "keyed"}], ids=str
)
def test_a_bound_that_is_set_while_jobs_run_counts_them_and_can_be_lifted(pair, change):
    owner, worker = pair
    queue, gate = queue_of(owner), Gate()
    worker.consume("work.>", gate, parallel=4)
    add(owner, 20)
    gate.wait(4)
    queue.set(**change)
    settle(worker)
    gate.let(3)
    wait_for(lambda: queue.info().succeeded == 3)
    settle(worker)
    assert len(gate.began) == 4
    gate.let(1)
    gate.wait(5)
    settle(worker)
    assert gate.running == 1
    queue.set(**dict.fromkeys(change))
    wait_for(lambda: gate.running == 4)


@pytest.mark.parametrize("limit", ["parallel", "concurrency"])
def test_a_bound_is_whole_again_after_every_way_that_an_attempt_can_end(pair, limit):
    owner, worker = pair
    queue_of(owner, max_attempts=1, **{limit: 3})
    ways = [headrace.Cancel("no"), headrace.GiveUp(), headrace.Retry(), KeyError()]
    gate = Gate()

    @worker.consumer("work.>", parallel=8)
    def _(job):
        if job.topic == "work.raises":
            raise ways[job.params["n"]]
        gate(job)

    ended = add(owner, 4, "work.raises") + add(owner, 2)
    gate.wait(2)
    owner.jobs.stop(ended[4].id)
    owner.jobs.remove(ended[5].id)
    ended += add(owner, 1, time_limit=0.05) + add(owner, 1, soft_time_limit=0.05)
    assert "SUCCEEDED" not in map(ending, ended)
    wait_for(lambda: gate.running == 0)
    add(owner, 10)
    wait_for(lambda: gate.running >= 3)
    settle(worker)
    assert gate.running == 3


def test_a_wrong_option_is_named_and_changes_nothing(node):
    queue = queue_of(node)
    before = queue.info().options
    for name, values in {
        "colour": ["red"],
        "type": ["fifo", 1],
        "scope": ["world"],
        "topics": ["a..b", "a.>.b", [f"t{n}" for n in range(65)]],
        "parallel": [0, -1, "0%", "many", True],
        "concurrency": [0, 1.5],
        "per_key": [0],
        "rate": ["fast", "0/s", "10/", "1/0s", "-1/s"],
        "weight": [0, 101],
        "nodes": ["gpu ="],
        "priority": [-1, 10],
        "max_attempts": [0, 1001],
        "max_crashes": [0],
        "backoff": [-1, "soon", float("nan")],
        "lease": [0],
        "overflow": ["explode"],
        "keep_count": [-1],
        "suspended": ["perhaps"],
    }.items():
        for value in values:
            with pytest.raises(headrace.Invalid, match=name):
                queue.set(rank=5, **{name: value})
    with pytest.raises(headrace.Invalid, match="lwm"):
        queue.set(hwm=2, lwm=3)
    assert queue.info().options == before
    queue.set(topics=[f"t{n}" for n in range(64)], weight=100, max_attempts=1000, keep="1h30m")


def test_there_are_256_queues_at_most(node):
    for n in range(255):
        node.queues[f"q{n}"].set()
    assert len(list(node.queues)) == 256
    with pytest.raises(headrace.Error, match="256"):
        node.queues["more"].set()
    node.queues["q0"].remove()
    node.queues["more"].set()


def test_a_queue_that_is_not_there_is_not_made_by_using_it(node):
    for call in ("info", "suspend", "resume", "drain", "purge", "remove"):
        with pytest.raises(headrace.NotFound, match="typo"):
            getattr(node.queues["typo"], call)()
    with pytest.raises(headrace.Error, match="typo"):
        node.jobs.add("a", queue="typo")
    assert list(node.queues) == ["default"]


def test_options_that_are_set_anywhere_hold_at_every_owner(pair, tmp_path):
    with joined(pair[0], data=tmp_path / "other") as other:
        queue_of(pair[1], priority=8, max_attempts=2)
        wait_for(lambda: other.jobs.add("work.a").info().queue == "work")
        for owner in (pair[0], other):
            info = owner.jobs.add("work.a").info()
            assert (info.priority, info.max_attempts) == (8, 2)
        assert set(other.queues["work"].set(priority=None)) == {"topics", "max_attempts"}


def test_topics_go_to_queues_as_the_table_of_the_docs_says(node):
    page = (DOCS / "reference/queues.md").read_text()
    section = page.split("## Which queue")[1].split("\n## ")[0]
    (_, *patterns), *rows = (
        [cell.strip(" `") for cell in line.split("|")[1:-1]]
        for line in section.splitlines()
        if line.startswith("| ")
    )
    assert rows
    for topic, *places in rows:
        for n, pattern in enumerate(patterns):
            node.queues[f"q{n}"].set(topics=pattern)
        job = node.jobs.add(topic)
        for _, n in sorted((int(place), n) for n, place in enumerate(places) if place):
            assert job.info().queue == f"q{n}", (topic, patterns[n])
            node.queues[f"q{n}"].remove()
        assert job.info().queue == "default"


def test_of_equal_patterns_the_rank_decides_and_then_the_name(node):
    node.queues["wide"].set(topics="t.>", rank=9)
    for name in "bac":
        node.queues[name].set(topics="t.x")
    assert node.jobs.add("t.x").info().queue == "a"
    node.queues["c"].set(rank=1)
    assert node.jobs.add("t.x").info().queue == "c"
    assert node.jobs.add("t.x", queue="b").info().queue == "b"


def test_waiting_jobs_enter_a_new_queue_and_go_on_when_it_is_removed(node):
    jobs = add(node, 3)
    queue = queue_of(node, suspended=True)
    jobs.append(node.jobs.add("work.a", queue="work"))
    node.consume("work.>", nothing)
    settle(node)
    assert queue.info().queued == 4
    queue.remove(force=True)
    results(jobs)


def test_a_rate_spaces_the_starts(node):
    queue_of(node, rate="50/s")
    node.consume("work.>", nothing, parallel=8)
    began = time.monotonic()
    results(add(node, 11))
    assert time.monotonic() - began >= 0.19


def test_a_change_gives_a_rate_no_fresh_start_and_a_higher_one_counts_at_once(node):
    queue = queue_of(node, rate="1/h")
    node.consume("work.>", nothing, parallel=8)
    jobs = add(node, 3)
    results(jobs[:1])
    for change in ({"weight": 2}, {"rate": "2/h"}, {"type": "round_robin"}):
        queue.set(**change)
        settle(node)
        assert states(jobs[1:]) == ["QUEUED"] * 2
    assert "rate" in queue.info().why
    queue.set(rate="100/s")
    results(jobs)


def test_a_queue_chooses_its_nodes_by_their_tags(node):
    queue = queue_of(node, nodes="gpu = 'a100' AND ram >= 64")
    with (
        joined(node, name="small", tags={"gpu": "a100", "ram": "8"}) as small,
        joined(node, name="large", tags={"gpu": "a100", "ram": "128"}) as large,
    ):
        node.consume("work.>", nothing)
        small.consume("work.>", lambda job: "small")
        jobs = add(node, 20)
        settle(small)
        assert "`nodes` option" in queue.info().why
        large.consume("work.>", lambda job: "large")
        assert set(results(jobs)) == {"large"}
        assert {one.name for one in queue.info().consumers if one.barred} == {"alone", "small"}
        queue.set(nodes="ram < 64")
        assert set(results(add(node, 20))) == {"small"}


def test_a_queue_may_prefer_the_node_that_added_a_job(pair):
    queue = queue_of(pair[0], prefer_adder=True)
    for node in pair:
        node.consume("work.>", lambda job, name=node.name: name, parallel=4)
    wait_for(lambda: len(queue.info().consumers) == 2)
    for node in pair:
        wait_for(lambda node=node: results(add(node, 1)) == [node.name])
        assert {node.jobs.add("work.a").result(DEADLINE) for _ in range(10)} == {node.name}


def test_a_node_limits_the_sum_over_its_consumers(node):
    gate = Gate()
    with joined(node, parallel=3) as worker:
        for n in range(3):
            worker.consume(f"work.t{n}", gate, parallel=3)
        jobs = over_topics(node, 30, topics=3)
        for n in range(27):
            gate.wait(3 + n)
            gate.let(1)
        gate.let()
        results(jobs)
    assert gate.most == 3


def test_under_the_limit_of_a_node_a_consumer_that_always_has_jobs_starves_no_other(node):
    with joined(node, parallel=1) as worker:
        worker.consume("work.endless", lambda job: time.sleep(0.005) or job.add(job.topic), hwm=50)
        worker.consume("work.a", nothing)
        results(add(node, 100, "work.endless")[:1])
        results(add(node, 10))


def test_queues_share_a_consumer_by_their_weights(node):
    queue_of(node, "heavy", weight=3)
    queue_of(node, "light")
    jobs = add(node, 400, "light.a", level="os") + add(node, 400, "heavy.a", level="os")
    ran = []
    node.consume("*.a", lambda job: (ran.append(job.topic), time.sleep(0.0005)), hwm=16)
    results(jobs)
    assert 250 <= ran[:400].count("heavy.a") <= 350


def test_a_queue_whose_jobs_hang_starves_no_other(node):
    queue_of(node, "stuck", parallel=1)
    gate = Gate()
    node.consume("*.a", lambda job: job.topic == "stuck.a" and gate(job), parallel=2)
    add(node, 500, "stuck.a")
    gate.wait(1)
    results(add(node, 200))
    assert len(gate.began) == 1


def test_what_waits_behind_a_long_job_is_recalled_for_an_idle_consumer(pair):
    owner, worker = pair
    gate = Gate()
    worker.consume("work.a", gate, hwm=50)
    jobs = add(owner, 30)
    gate.wait(1)
    wait_for(lambda: owner.jobs.count(state="ACTIVE") > 1)
    owner.consume("work.a", lambda job: (job.attempt, job.deliveries))
    assert results(jobs[1:]) == [[1, 1]] * 29
    assert not gate.began[0].stopping


def test_in_a_suspended_queue_what_runs_ends_and_nothing_begins(pair):
    owner, worker = pair
    queue, gate = queue_of(worker), Gate()
    worker.consume("work.>", gate, hwm=8)
    jobs = add(owner, 10)
    gate.wait(1)
    queue.suspend()
    wait_for(lambda: queue.info().active == 1)
    gate.let()
    results(jobs[:1])
    jobs += add(owner, 1)
    settle(worker)
    assert states(jobs[1:]) == ["QUEUED"] * 10
    assert queue.info().why == jobs[1].info().why == "queue work is suspended"
    queue.resume()
    results(jobs)
    assert ids(gate.began) == ids(jobs)


@pytest.mark.parametrize("kind", ["ordered", "round_robin", "unordered"])
def test_blips_of_suspension_lose_no_job_and_no_slot(pair, kind):
    owner, worker = pair
    queue, gate, jobs = queue_of(owner, type=kind, parallel=3), Gate(), []
    worker.consume("work.>", gate, parallel=8)
    for _ in range(10):
        jobs += over_topics(owner, 6, topics=3)
        queue.suspend()
        gate.let(3)
        queue.resume()
        owner.queues.suspend_node("joined")
        gate.let(3)
        owner.queues.resume_node("joined")
    results(jobs)
    assert sorted(ids(gate.began)) == sorted(ids(jobs))
    assert queue.info().active == 0
    add(owner, 10)
    bound = 1 if kind == "ordered" else 3
    gate.wait(60 + bound)
    settle(worker)
    assert gate.most == bound


def test_options_and_a_suspension_outlast_a_restart(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        queue_of(node, type="ordered").suspend()
        added = ids(over_topics(node, 10, topics=3))
    with headrace.Node(data=tmp_path) as node:
        ran = []
        node.consume("work.>", lambda job: ran.append(job.id), parallel=4)
        settle(node)
        assert not ran
        node.queues["work"].resume()
        results(map(node.jobs.handle, added))
        assert ran == added


def test_a_node_that_is_suspended_by_name_gets_no_jobs_after_its_restart_either(pair):
    owner, other = pair
    with joined(owner, name="tired"):
        wait_for(lambda: "tired" in [member.name for member in other.members()])
        other.queues.suspend_node("tired")
    with joined(owner, name="tired") as worker:
        worker.consume("work.a", lambda job: "tired")
        job = owner.jobs.add("work.a")
        wait_for(lambda: "suspended" in job.info().why)
        assert owner.queues.info().suspended_nodes == ["tired"]
        other.queues.resume_node("tired")
        assert job.result(DEADLINE) == "tired"
        assert owner.queues.info().suspended_nodes == []


def test_a_queue_that_drains_refuses_adds_until_it_is_resumed(pair):
    _, node = pair
    queue, gate = queue_of(node), Gate()
    node.consume("work.>", gate)
    jobs = add(node, 3) + add(node, 1, delay=0.2)
    with pytest.raises(headrace.Timeout):
        queue.drain(0.1)
    wait_for(lambda: queue.info().options.get("draining"))
    gate.let()
    assert queue.drain(DEADLINE) == []
    assert states(jobs) == ["SUCCEEDED"] * 4
    with pytest.raises(headrace.Error, match="drain"):
        node.jobs.add("work.a")
    queue.resume()
    results(add(node, 1))


def test_a_purge_drops_what_waits_and_tells_of_each(node):
    queue, gate = queue_of(node, concurrency=1), Gate()
    told = node.subscribe("$sys.job.cancelled")
    node.consume("work.>", gate)
    first, *waiting = add(node, 9) + add(node, 2, delay=3600)
    other = node.jobs.add("other")
    gate.wait(1)
    assert queue.purge() == 10
    assert states([first, other, *waiting]) == ["ACTIVE", "QUEUED"] + ["DROPPED"] * 10
    assert {told.next(DEADLINE).params["id"] for _ in waiting} == set(ids(waiting))
    assert queue.info().cancelled == 10


def test_a_purge_drops_what_a_consumer_holds_and_has_not_begun(pair):
    owner, worker = pair
    queue, gate = queue_of(owner), Gate()
    worker.consume("work.>", gate, hwm=16)
    jobs = add(owner, 20)
    gate.wait(1)
    queue.purge()
    settle(worker)
    gate.let()
    assert [ending(job) for job in jobs] == ["SUCCEEDED"] + ["DROPPED"] * 19


def test_a_full_queue_refuses_all_of_an_add(node):
    queue_of(node, max_length=3)
    jobs = add(node, 1) + add(node, 1, delay=3600)
    with pytest.raises(headrace.Full, match="work"):
        add(node, 2)
    node.jobs.add("work.a", unique="u")
    with pytest.raises(headrace.Full):
        node.jobs.add_many([{"topic": "other"}, {"topic": "work.a"}])
    assert node.jobs.add("work.a", unique="u").existed
    assert node.jobs.count() == 3
    node.jobs.stop(jobs[1].id)
    add(node, 1)


def test_a_full_queue_may_drop_its_oldest_instead(node):
    queue_of(node, max_length=3, overflow="drop_oldest")
    jobs = over_topics(node, 3, topics=3) + add(node, 2)
    assert [ending(job) for job in jobs[:2]] == ["DROPPED"] * 2
    assert states(jobs[2:]) == ["QUEUED"] * 3


def test_the_history_of_each_queue_is_exactly_its_newest_also_after_a_restart(tmp_path):
    def check():
        assert ids(node.jobs.find("SUCCEEDED", queue="work", newest=True)) == good[:-4:-1]
        assert ids(node.jobs.find("GIVEN_UP", newest=True)) == bad[:-3:-1]
        assert node.jobs.count() == 3 + 2 + 6
        with pytest.raises(headrace.NotFound):
            node.jobs.get(good[-4])

    with headrace.Node(data=tmp_path) as node:
        queue = queue_of(node, type="ordered", keep_count=3, keep_failed_count=2)
        node.consume("*.a", nothing)
        node.consume("work.bad", give_up)
        results(add(node, 6, "other.a"))
        good, bad = ids(add(node, 10)), ids(add(node, 10, "work.bad"))
        queue.drain(DEADLINE)
        check()
    with headrace.Node(data=tmp_path) as node:
        check()


@pytest.mark.parametrize(
    ("option", "left"),
    [("keep", {"GIVEN_UP", "STOPPED", "DROPPED", "EXPIRED"}), ("keep_failed", {"SUCCEEDED"})],
)
def test_successes_and_other_ends_leave_the_history_each_at_their_age(node, option, left):
    queue_of(node, **{option: "200ms"})
    node.consume("work.good", nothing)
    node.consume("work.bad", give_up)
    node.jobs.add_many([{"topic": "work.good"}, {"topic": "work.bad"}])
    add(node, 1, expires=0.05)
    stopped, dropped, _ = add(node, 3)
    node.jobs.stop(stopped.id)
    node.jobs.remove(dropped.id)
    wait_for(lambda: sorted(job.state for job in node.jobs.find()) == sorted(left | {"QUEUED"}))


def test_figures_tell_jobs_by_state_and_topic_and_who_takes_part(pair):
    owner, worker = pair
    queue, gate = queue_of(worker), Gate()
    owner.consume("work.done", lambda job: time.sleep(0.02))
    worker.consume("work.held", gate, parallel=2, hwm=4, lwm=3)
    began = time.monotonic()
    add(owner, 5, "work.nobody")
    add(owner, 4, "work.done", delay=3600)
    add(owner, 2, "work.held")
    add(owner, 1, "other")
    results(add(owner, 3, "work.done"))
    wait_for(lambda: sum(one.running for one in queue.info().consumers) == 2)
    info = queue.info()
    assert (info.queued, info.unconsumed, info.delayed, info.active) == (5, 5, 4, 2)
    assert 0.05 <= info.oldest_unconsumed <= time.monotonic() - began + 0.01
    assert info.why == "no node consumes work.nobody"
    done = info.topics["work.done"]
    assert (done.succeeded, done.delayed, done.run.count, done.wait.count) == (3, 4, 3, 3)
    assert 0.018 <= done.run.p50 <= done.run.p90 <= done.run.p99
    assert [(part.name, part.queued) for part in info.owners] == [("owner", 5)]
    (one,) = (one for one in info.consumers if one.node == worker.id)
    assert (one.topics, one.slots, one.hwm, one.lwm, one.held) == ("work.held", 2, 4, 3, 2)
    assert worker.queues.info().queued == 6
    worker.consume("work.nobody", nothing)
    wait_for(lambda: queue.info().succeeded == 8)
    assert (queue.info().unconsumed, queue.info().oldest) == (0, None)


def test_a_queue_says_which_limit_its_jobs_wait_for(node):
    for name, options, words in [
        ("a", {"type": "ordered"}, "order"),
        ("b", {"concurrency": 1}, "concurrency of 1"),
        ("c", {"parallel": 1}, "allows"),
        ("d", {}, "busy"),
    ]:
        queue, gate = queue_of(node, name, **options), Gate()
        node.consume(f"{name}.x", gate, parallel=2, hwm=2)
        jobs = add(node, 5, f"{name}.x")
        gate.wait(1)
        wait_for(lambda queue=queue, words=words: words in (queue.info().why or ""))
        assert words in jobs[-1].info().why
