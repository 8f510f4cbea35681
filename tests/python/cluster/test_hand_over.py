"""Nodes that leave, for a while or for good, as docs/guides/cluster-queues.md promises it."""

from __future__ import annotations

import json
import shutil
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
import travel_site
from commands import ask, complaint, with_file
from durable_site import callbacks_raise, labels, listen, send
from expectations import times_out
from job_support import DEADLINE, Gate, add, ids, joined, queue_of, results
from processes import ANY_PORT, Daemon, run, run_script
from travel_site import agree, consume, holds, misses
from waiting import wait_for

owners, ahead = travel_site.owners, travel_site.ahead


def results_at(node, jobs):
    return results([node.jobs.handle(job.id) for job in jobs])


# --- For a while.

SCRIPT = """
import headrace, sys
node = headrace.Node(name="script", data=sys.argv[1], join=sys.argv[2])
jobs = node.jobs.add_many([{"topic": "work.a", "params": {"n": n}} for n in range(1000)])
print(node.id, *(job.id for job in jobs))
node.close(hand_over=True)
"""


@pytest.mark.slow
def test_a_script_hands_over_1000_jobs_twice_and_finds_their_results_when_it_is_back(owners):
    a, b, _ = owners.all
    queue_of(a, type="ordered")
    rounds = [run_script(SCRIPT, owners.folder / "script", b.endpoint) for _ in range(2)]
    assert [(done.returncode, done.stderr) for done in rounds] == [(0, "")] * 2
    (first, *jobs), (second, *more) = (done.stdout.split() for done in rounds)
    ran = consume(a)
    holds(a, 0)
    assert ran == jobs + more
    back = owners.open("script", b)
    assert (first, second, back.jobs.count()) == (back.id, back.id, 0)
    assert [back.jobs.handle(job).result(DEADLINE) for job in (jobs[0], more[-1])] == [0, 999]
    assert back.jobs.add("work.a", {"n": 5}).result(DEADLINE) == 5


def test_unfinished_jobs_go_to_the_oldest_node_and_results_stay(owners):
    a, b, c = owners.all
    consume(b, "done")
    done = c.jobs.add("done", {"n": 1})
    done.result(DEADLINE)
    jobs = [*add(c, 3), c.jobs.add("work.a", delay=3600), c.jobs.add("work.a", level="memory")]
    assert c.hand_over() == 5
    assert [job.info().owner for job in jobs] == [a.id] * 5
    assert (done.info().owner, jobs[3].info().state) == (c.id, "DELAYED")
    c.close()
    misses(b, "c")
    assert [one.unfinished or 0 for one in b.queues.info().away] == [0]
    assert [b.jobs.get(job.id).added_by for job in jobs] == [c.id] * 5
    with pytest.raises(headrace.Unreachable):
        b.jobs.get(done.id)


def test_a_named_heir_gets_them_behind_its_own_and_both_holders_of_a_key_stay(owners):
    a, b, c = owners.all
    queue_of(c, type="ordered")  # which the others hear of only now
    jobs = [*add(c, 3), c.jobs.add("work.a", unique="u")]
    own = [*add(b, 3), b.jobs.add("work.a", unique="u")]
    assert c.hand_over(b.id) == 4
    c.close()
    consume(a).expect(own + jobs)


def test_with_nothing_to_hand_over_it_needs_nobody(node):
    assert node.hand_over() == 0
    node.close(hand_over=True)
    node.close(hand_over=True)  # as close() may be repeated


def test_a_node_without_a_store_closes_with_hand_over_and_its_owner_stays(owners):
    b = owners.b
    storeless = joined(b)
    (job,) = add(storeless, 1)
    storeless.close(hand_over=True)
    assert b.jobs.get(job.id).owner == b.id


@pytest.mark.parametrize("retire", [False, True])
def test_without_an_heir_it_fails_and_the_node_goes_on(node, retire):
    jobs = add(node, 3)
    with pytest.raises(headrace.Unreachable, match="no other node with a data directory"):
        node.hand_over(retire=retire, drain=0.1)
    consume(node).expect(jobs)


def test_a_close_that_cannot_retire_closes_and_leaves_all_in_the_store(tmp_path):
    node = headrace.Node(data=tmp_path)
    jobs = add(node, 3)
    with pytest.raises(headrace.Unreachable, match="stay in this node's store"):
        node.close(0.1, retire=True)
    with pytest.raises(headrace.Closed):
        node.jobs.add("work.a")
    with headrace.Node(data=tmp_path) as again:
        consume(again).expect(jobs)


def test_an_heir_that_cannot_be_one_is_named_and_another_can_be_tried(owners):
    a, b, c = owners.all
    jobs = add(c, 2)
    a.close()
    misses(c, "a")
    with joined(b, name="storeless"):
        for name in ("nobody", "storeless", "c", "a"):
            with pytest.raises(headrace.Unreachable, match=f"'{name}'"):
                c.hand_over(name, drain=0)
    for wrong in ({"to": 7}, {"drain": "soon"}, {"timeout": -1}):
        with pytest.raises(headrace.Invalid):
            c.hand_over(**wrong)
    assert c.hand_over() == 2
    assert ids(b.jobs.find()) == ids(jobs)


def test_a_job_that_ends_within_the_drain_ends_here(owners):
    a, b, c = owners.all
    gate = Gate()
    b.consume("work.>", gate)
    first, *others = add(c, 4)
    gate.wait(1)
    with ThreadPoolExecutor(1) as pool:
        handed = pool.submit(c.hand_over, drain=DEADLINE)
        wait_for(lambda: "is handing over" in (others[-1].info().why or ""))
        gate.let()
        assert handed.result() == 3
    results([first, *others])
    assert [job.info().owner for job in (first, *others)] == [c.id, a.id, a.id, a.id]
    assert ids(gate.began) == ids([first, *others])


@pytest.mark.parametrize(
    ("kind", "runner"), [("unordered", "b"), ("unordered", "c"), ("ordered", "b")]
)
def test_a_job_that_runs_past_the_drain_is_told_to_stop_and_goes_uncharged(owners, kind, runner):
    a, _, c = owners.all
    queue_of(c, type=kind, max_attempts=1, max_crashes=1)
    gate = Gate()
    getattr(owners, runner).consume("work.>", gate)
    jobs = add(c, 3)
    gate.wait(1)
    assert c.hand_over(drain=0.1, timeout=DEADLINE) == 3
    wait_for(lambda: gate.running == 0 or len(gate.began) > 1)
    c.close()
    gate.let()
    consume(a)
    results_at(a, jobs)
    assert [(job.errors, job.crashes) for job in a.jobs.find()] == [([], 0)] * 3


def test_a_job_of_an_order_stays_while_its_handler_will_not_let_go(owners):
    a, b, c = owners.all
    queue_of(c, type="ordered", lease="10m")
    gate = Gate(heeds=False)
    b.consume("work.>", gate, parallel=2)
    jobs = add(c, 3)
    gate.wait(1)
    times_out(
        lambda: c.hand_over(drain=0.2, timeout=0.5), "queue work has 3 jobs here, 1 of them running"
    )
    assert a.jobs.count() == 0
    gate.let()
    results(jobs)
    assert gate.most == 1


@pytest.mark.slow
def test_the_heir_becomes_the_home_and_other_homes_get_their_jobs(owners):
    a, b, c = owners.all
    owners.queue(type="ordered")
    owners.queue("other").move("c", timeout=DEADLINE)
    jobs, others = add(a, 50), add(a, 50, "other.a")
    a.hand_over("b")
    a.close()
    assert (b.jobs.count(), c.jobs.count()) == (50, 50)
    assert [c.queues[name].info().home for name in ("work", "other")] == ["b", "c"]
    consume(c).expect([*jobs, c.jobs.add("work.a")])
    consume(c, "other.>").expect(others)


@pytest.mark.slow
def test_jobs_whose_home_is_away_wait_for_it_at_the_heir(owners):
    a, b, c = owners.all
    owners.queue(type="ordered")
    a.close()
    misses(b, "a"), misses(c, "a")
    ran = consume(b)
    jobs = add(c, 5)
    c.close(hand_over=True)
    assert (ids(b.jobs.find("QUEUED")), ran) == (ids(jobs), [])
    a = owners.open("a", b)
    ran.expect(jobs)
    assert a.jobs.count() == 5


def test_two_that_leave_at_once_leave_all_with_the_one_that_stays(owners):
    a, b, c = owners.all
    jobs = add(a, 500) + add(b, 500)
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda node: node.close(hand_over=True), (a, b)))
    assert sorted(ids(c.jobs.find(limit=2000))) == sorted(ids(jobs))


@pytest.mark.slow
def test_a_node_that_is_back_can_be_the_heir_of_its_heir(owners):
    a, b, c = owners.all
    jobs = add(c, 5)
    c.close(hand_over=True)
    c = owners.open("c", b)
    assert a.hand_over("c") == 5
    a.close()
    consume(b).expect(jobs)
    assert results_at(b, jobs) == results_at(c, jobs) == list(range(5))


# --- For good.


@pytest.mark.slow
def test_a_retired_node_is_missed_by_nobody_and_its_jobs_are_found_at_its_last_heir(owners):
    a, b, c = owners.all
    owners.queue(type="ordered")
    consume(c, "done")
    done = a.jobs.add("done")
    result = done.result(DEADLINE)
    jobs = add(a, 5) + add(a, 5, "plain")
    future = c.jobs.handle(jobs[-1].id).future()
    a.close(retire=True)
    assert b.jobs.count() == 11
    b.close(retire=True)
    wait_for(lambda: not c.queues.info().away)
    assert c.queues["work"].info().home == "c"
    assert (c.jobs.get(done.id).owner, c.jobs.handle(done.id).result(DEADLINE)) == (c.id, result)
    consume(c, "plain")
    consume(c).expect(jobs[:5])
    with joined(c) as late:
        assert results_at(late, jobs) == list(range(5)) * 2
    assert future.result(DEADLINE) == 4


def test_a_node_without_a_store_follows_its_jobs_when_its_owner_retires(owners):
    a, b, _ = owners.all
    with joined(b) as storeless:
        job = storeless.jobs.add("work.a", {"n": 1})
        b.close(retire=True)
        assert storeless.jobs.get(job.id).owner == a.id
        consume(a)
        assert job.result(DEADLINE) == 1


def test_a_retired_directory_opens_no_more_and_its_name_is_free(owners):
    a, _, c = owners.all
    c.close(retire=True)
    with pytest.raises(headrace.Forbidden, match="has retired"):
        owners.open("c", a)
    anew = owners.open("c", a, data=owners.folder / "empty")
    owners.c = anew
    owners.queue().move("c", timeout=DEADLINE)
    consume(anew).expect(add(a, 2))


def test_after_it_has_retired_a_node_takes_nothing_that_would_be_lost(owners):
    c = owners.c
    c.hand_over(retire=True)
    for call in (lambda: add(c, 1), lambda: send(c, 1), lambda: c.settings.set("colour", "red")):
        with pytest.raises(headrace.Forbidden, match="has retired"):
            call()


@pytest.mark.slow
def test_a_copy_from_before_it_retired_runs_no_job_again(owners):
    a, b, c = owners.all
    jobs = add(c, 3)
    agree([c, a, b], f"$store.{c.id}")
    c.close()
    shutil.copytree(owners.folder / "c", owners.folder / "copy")
    owners.open("c", a).close(retire=True)
    ran = consume(b)
    ran.expect(jobs)
    copy = headrace.Node(name="c", data=owners.folder / "copy", join=b.endpoint, moved=True)
    with copy:
        wait_for(lambda: "retired" in (copy.jobs.get(jobs[0].id).why or ""))
        with pytest.raises(headrace.Forbidden, match="a copy of a node that has retired"):
            copy.hand_over(retire=True)
        assert ran == ids(jobs)


@pytest.mark.slow
def test_retiring_waits_for_durable_events_to_reach_their_destination(owners):
    a, b, c = owners.all
    listen(b, c)
    b.close()
    send(c, 1, 2, 3)
    times_out(
        lambda: c.hand_over(retire=True, drain=0.5, timeout=0.5),
        "3 durable events are kept for bill@b.*drop",
    )
    b = owners.open("b", a)
    c.close(retire=True)
    listen(b).expect(1, 2, 3)


def test_events_that_are_dropped_hold_up_no_retirement_and_none_a_mere_hand_over(owners):
    a, b, c = owners.all
    listen(b, c)
    b.close()
    send(c, 1)
    add(c, 2)
    assert c.hand_over() == 2
    assert c.outbox.drop("bill@b") == 1
    c.close(retire=True)
    assert a.jobs.count() == 2


@callbacks_raise
def test_retiring_waits_for_its_inboxes_and_ends_its_durable_registrations(owners):
    a, _, c = owners.all
    heard = listen(c, a, bad=[1], durable=headrace.Durable("bill", max_attempts=1))
    send(a, 1, 2)
    heard.expect(1, 2)
    times_out(lambda: c.hand_over(retire=True, drain=0.5, timeout=0.5), "bill/inbox.*discard")
    assert c.outbox.discard() == 1
    c.close(retire=True)
    wait_for(lambda: "bill@c" not in labels(a))
    assert send(a, 3, require=0)[0].destinations == 0


def test_shared_settings_that_only_it_has_outlive_a_node_that_retires(tmp_path):
    with headrace.Node(data=tmp_path / "old") as old:
        old.settings["colour"] = "red"
        queue_of(old, type="ordered")
        with headrace.Node(data=tmp_path / "new", join=old.endpoint) as new:
            old.close(retire=True)
            assert (new.settings["colour"], new.queues["work"].info().type) == ("red", "ordered")


# --- The daemon.


def test_a_daemon_hands_over_at_sigterm_and_is_the_same_node_afterwards(owners):
    a, b, _ = owners.all
    options = with_file(owners.folder, 'hand-over = true\nheir = "b"\n')
    with Daemon(*options, "--join", a.endpoint) as daemon:
        job = ask(daemon, "job add work.a")["id"]
        assert (daemon.stop(), daemon.stdout.lines()[-1]) == (0, "handed over 1 jobs")
    assert ids(b.jobs.find()) == [job]
    with Daemon("--data", daemon.data, "--join", a.endpoint, "--hand-over") as again:
        assert again.ready["id"] == daemon.ready["id"]
        second = ask(again, "job add work.a")["id"]
        assert again.stop() == 0
    assert ids(a.jobs.find()) == [second]


def test_a_daemon_that_finds_no_heir_says_so_fails_and_keeps_its_jobs(tmp_path):
    with Daemon("--data", str(tmp_path), "--hand-over", "--drain", "0.1") as daemon:
        job = ask(daemon, "job add work.a")["id"]
        assert daemon.stop() == 1
        assert "no other node with a data directory" in daemon.log()
    with headrace.Node(data=tmp_path) as node:
        assert node.jobs.get(job).state == "QUEUED"


def test_a_stopped_node_is_retired_from_a_shell_once(owners):
    a, b, c = owners.all
    jobs = add(c, 3)
    line = ["node", "--retire", "--listen", ANY_PORT, "--join", a.endpoint, "--data"]
    assert "no node to retire" in complaint(*line, str(owners.folder / "typo"), code=1)
    assert not (owners.folder / "typo").exists()
    line.append(str(owners.folder / "c"))
    assert "use" in complaint(*line, code=1)
    c.close()
    told = json.loads(run(*line, "--heir", "b", "--json").stdout)
    assert told == {"handed_over": 3, "retired": True}
    assert ids(b.jobs.find()) == ids(jobs)
    assert "has retired" in complaint(*line, code=1)
