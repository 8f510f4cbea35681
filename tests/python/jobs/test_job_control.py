"""Adding, finding and changing jobs as the manual promises it, at one owner and at several."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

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

HOUR = timedelta(hours=1)
ENDS = {"stop": "STOPPED", "remove": "DROPPED"}


def now():
    return datetime.now(timezone.utc)


def pages(node, **criteria):
    page = node.jobs.find(**criteria)
    yield from page
    while page.cursor:
        page = node.jobs.find(after=page.cursor, **criteria)
        yield from page


def later(job):
    raise headrace.Retry(after=HOUR)


def listen(node):
    """A list that grows by the kind and the parameters of each notification."""
    heard = []
    node.subscribe("$sys.job", lambda e: heard.append((e.topic.split(".")[-1], e.params)))
    return heard


def kinds(heard, job):
    return [kind for kind, params in heard if params["id"] == job.id]


@pytest.fixture
def owners(node, tmp_path):
    with joined(node, name="second", data=tmp_path / "second") as second:
        wait_for(lambda: len(node.queues["default"].info().owners) == 2)
        yield node, second


def test_a_job_shows_what_it_was_added_with_also_after_a_restart(tmp_path):
    soon = now().replace(microsecond=0) + HOUR
    given = dict(params={"n": 1}, priority=7, max_attempts=3, queue="work", key="k", unique="u")
    given |= dict(title="Ein Büchlein", tags=["a", "b"], not_before=soon, expires=soon + HOUR)

    def check():
        for info in (node.jobs.get(job), *node.jobs.find()):
            assert {name: getattr(info, name) for name in given} == given
            assert (info.state, info.payload_bytes, info.added_by) == ("DELAYED", 3, adder_id)
        assert node.jobs.payload(job) == b"abc"
        assert node.jobs.add("a", unique="u").id == job

    with headrace.Node(data=tmp_path) as node, joined(node) as adder:
        queue_of(node)
        job, adder_id = adder.jobs.add("a", payload=b"abc", **given).id, adder.id
        check()
    with headrace.Node(data=tmp_path) as node:
        check()


def test_a_wrong_option_adds_none_of_many(node):
    for wrong in [
        {"max_attempts": 1001},
        {"max_attempts": "many"},
        {"delay": -1},
        {"time_limit": -1},
        {"not_before": datetime(2100, 1, 1)},
        {"unique": "u", "unique_until": "ever"},
        {"unique_for": 5},
        {"key": "k" * 256},
        {"unique": "u" * 256},
        {"title": "t" * 256},
        {"tags": [f"t{n}" for n in range(17)]},
        {"colour": "red"},
    ]:
        with pytest.raises((ValueError, TypeError)):
            node.jobs.add_many([{"topic": "a"}, {"topic": "a", **wrong}])
            pytest.fail(f"took {wrong}")
    assert node.jobs.count() == 0
    longest = dict.fromkeys(["key", "unique", "title"], "x" * 255)
    node.jobs.add("a", tags=[f"t{n}" for n in range(16)], **longest)


def test_a_delayed_job_takes_no_slot_and_no_place_in_its_order_before_its_time(node):
    node.consume("work.a", lambda job: now())
    add(node, 5000, key="k", delay=HOUR)
    due = now() + timedelta(seconds=0.2)
    jobs = add(node, 1, key="k", not_before=due) + add(node, 1, delay=0.2)
    assert min(results(jobs)) >= due - timedelta(milliseconds=2)
    assert node.jobs.count(state="DELAYED") == 5000


@pytest.mark.parametrize(("limit", "runs"), [(None, 2), (1, 1), (10, 10), ("unlimited", 25)])
def test_a_job_has_its_own_number_of_attempts_or_that_of_its_queue(node, limit, runs):
    queue_of(node, max_attempts=2, backoff="1ms", max_backoff="1ms")
    ran = []
    node.consume("work.a", lambda job: ran.append(job.attempt) or 1 / (job.attempt == 25))
    job = node.jobs.add("work.a", max_attempts=limit)
    assert ending(job) == ("SUCCEEDED" if limit == "unlimited" else "GIVEN_UP")
    assert ran == list(range(1, runs + 1))


def test_of_many_adds_with_one_unique_key_one_makes_the_job_of_its_topic(pair):
    with ThreadPoolExecutor(4) as pool:
        jobs = list(pool.map(lambda node: node.jobs.add("a", unique="u"), pair * 10))
    assert len(set(ids(jobs))) == [job.existed for job in jobs].count(False) == 1
    first, second = add(pair[1], 2, "b", unique="u")
    assert (first.existed, second.existed, second.id) == (False, True, first.id)
    assert pair[0].jobs.count() == 2


@pytest.mark.parametrize(
    ("options", "while_it_runs", "afterwards"),
    [
        ({}, True, False),
        ({"unique_until": "started"}, False, False),
        ({"unique_for": HOUR}, True, True),
    ],
)
def test_a_unique_key_is_held_as_long_as_was_asked(node, options, while_it_runs, afterwards):
    def again():
        return node.jobs.add("a", unique="u", **options)

    first, gate = again(), Gate()
    assert again().existed
    node.consume("a", gate)
    gate.wait(1)
    second = again()
    assert second.existed == while_it_runs
    gate.let()
    results([first, second])
    assert again().existed == afterwards


def test_a_unique_key_is_free_after_its_time_and_after_any_end(node):
    node.jobs.stop(node.jobs.add("a", unique="stopped").id)
    node.jobs.remove(node.jobs.add("a", unique="dropped", delay=HOUR).id)
    ending(node.jobs.add("a", unique="expired", expires=0.05))
    for key in ("stopped", "dropped", "expired"):
        assert not node.jobs.add("a", unique=key).existed
    node.jobs.stop(node.jobs.add("a", unique="timed", unique_for=0.1, unique_after="any").id)
    wait_for(lambda: not node.jobs.add("a", unique="timed").existed)


def test_a_job_expires_wherever_it_waits(node):
    queue_of(node, suspended=True)
    node.consume("fails", later)
    node.jobs.add("behind", key="k")
    jobs = [node.jobs.add(topic, expires=0.2) for topic in ("nobody", "work.a", "fails")]
    jobs.append(node.jobs.add("behind", key="k", expires=now() + timedelta(seconds=0.2)))
    assert [ending(job) for job in jobs] == ["EXPIRED"] * 4


def test_a_job_that_a_busy_consumer_holds_does_not_begin_after_it_has_expired(pair):
    owner, worker = pair
    gate = Gate()
    worker.consume("a", gate, hwm=8)
    owner.jobs.add("a")
    gate.wait(1)
    job = owner.jobs.add("a", expires=0.1)
    settle(worker)
    over = now() + timedelta(seconds=0.2)
    wait_for(lambda: now() > over)
    gate.let()
    assert (ending(job), len(gate.began)) == ("EXPIRED", 1)


def test_jobs_are_found_and_counted_by_each_criterion(pair):
    _, node = pair
    queue_of(node)
    node.consume("bad", give_up)
    day = datetime.fromtimestamp(86400, timezone.utc)
    jobs = [
        node.jobs.add("work.a", {"n": 1, "name": "it's"}, key="k", tags=["x", "y"]),
        node.jobs.add("work.b", {"n": 2.5, "at": day}, tags=["y"], delay=HOUR),
        node.jobs.add("other", {"n": 3, "name": "plain"}, level="memory"),
        node.jobs.add("bad"),
    ]
    ending(jobs[3])
    second = jobs[1].info().added
    for criteria, expected in [
        ({}, [0, 1, 2, 3]),
        ({"state": ["DELAYED", "GIVEN_UP"]}, [1, 3]),
        ({"topic": "work.*"}, [0, 1]),
        ({"queue": "default"}, [2, 3]),
        ({"key": "k"}, [0]),
        ({"tag": "y"}, [0, 1]),
        ({"tag": "y", "state": "QUEUED"}, [0]),
        ({"since": second}, [1, 2, 3]),
        ({"until": second}, [0]),
        ({"min_attempts": 1}, [3]),
        ({"max_attempts": 0}, [0, 1, 2]),
        ({"where": "n <= 2.5"}, [0, 1]),
        ({"where": "n > 1 AND n < 3"}, [1]),
        ({"where": "n <> 1"}, [1, 2]),
        ({"where": "name = 'it''s' OR n >= 3"}, [0, 2]),
        ({"where": "name LIKE 'p%'"}, [2]),
        ({"where": "n IS NULL"}, [3]),
        ({"where": "at = 86400000000"}, [1]),
        ({"where": "$topic = 'bad'"}, [3]),
        ({"where": "absent = 1"}, []),
    ]:
        assert ids(node.jobs.find(**criteria)) == [jobs[n].id for n in expected], criteria
        assert node.jobs.count(**criteria) == len(expected), criteria


def test_a_wrong_filter_is_an_error_and_changes_no_job(node):
    job = node.jobs.add("a")
    for call in (node.jobs.find, node.jobs.count, node.jobs.stop, node.jobs.remove):
        for wrong in (
            {"where": "n >"},
            {"where": " "},
            {"state": "LOST"},
            {"topic": "a..b"},
            {"tags": "x"},
        ):
            with pytest.raises((headrace.Invalid, TypeError)):
                call(**wrong)
        with pytest.raises(headrace.NotFound, match="typo"):
            call(queue="typo")
    with pytest.raises(headrace.Invalid):
        node.jobs.find(after="nonsense")
    assert job.info().state == "QUEUED"


@pytest.mark.parametrize(
    "empty", [{}, {"id": None}, {"tag": None}, {"key": ""}, {"state": []}], ids=str
)
def test_a_filter_that_came_out_empty_does_not_remove_all_jobs(node, empty):
    job = node.jobs.add("a")
    with pytest.raises((headrace.Invalid, TypeError)):
        node.jobs.remove(**empty)
    assert job.info().state == "QUEUED"


@pytest.mark.parametrize("newest", [False, True])
def test_pages_tell_each_job_once_while_jobs_finish(node, newest):
    gate, seen = Gate(), []
    added = ids(add(node, 150) + add(node, 150, priority=9))
    node.consume("work.a", gate, parallel=2)
    for job in pages(node, limit=17, newest=newest):
        seen.append(job.id)
        gate.let(1)
        if len(seen) % 17 == 0:
            gate.wait(len(seen))
    assert seen == (added[::-1] if newest else added)


@pytest.mark.parametrize("verb", ENDS)
def test_a_job_that_waits_is_ended_at_once_from_any_node(owners, verb):
    owner = owners[0]
    heard = listen(owner)
    owner.consume("fails", later)
    for asker in owners:
        jobs = add(owner, 2, key="k") + add(owner, 1, level="memory") + add(owner, 1, delay=HOUR)
        jobs += add(owner, 1, "fails")
        wait_for(lambda jobs=jobs: jobs[-1].info().errors)
        for job in reversed(jobs):
            with pytest.raises(headrace.Invalid):
                asker.jobs.retry(job.id)
            assert getattr(asker.jobs, verb)(job.id) is (True if verb == "stop" else None)
            assert job.info().state == ending(job) == ENDS[verb]
            wait_for(lambda job=job: "cancelled" in kinds(heard, job))
    info = owner.queues.info()
    assert (info.queued, info.delayed, info.active, info.cancelled) == (0, 0, 0, 10)


@pytest.mark.parametrize("verb", ENDS)
@pytest.mark.parametrize("where", [0, 1], ids=["at its owner", "elsewhere"])
def test_a_job_that_runs_ends_when_its_handler_returns_and_one_behind_it_never_runs(
    owners, verb, where
):
    gate, asker = Gate(heeds=False), owners[1 - where]
    owners[where].consume("work.a", gate, hwm=4)
    job, held = add(owners[0], 2)
    gate.wait(1)
    with pytest.raises(headrace.Invalid):
        asker.jobs.retry(job.id)
    getattr(asker.jobs, verb)(held.id)
    assert ending(held) == ENDS[verb]
    getattr(asker.jobs, verb)(job.id)
    wait_for(lambda: gate.began[0].stopping)
    assert (job.info().state, job.info().stopping) == ("ACTIVE", True)
    gate.let()
    assert (ending(job), len(gate.began)) == (ENDS[verb], 1)


def test_a_job_that_has_ended_stays_at_a_stop_and_leaves_at_a_remove(owners):
    owner = owners[0]
    heard = listen(owner)
    owner.consume("work.a", nothing)
    for asker, job in zip(owners, add(owner, 2), strict=True):
        ending(job)
        assert asker.jobs.stop(job.id) is False
        assert job.info().state == "SUCCEEDED"
        asker.jobs.remove(job.id)
        wait_for(lambda job=job: "removed" in kinds(heard, job))
        for call in ("get", "handle", "payload", "stop", "remove", "retry"):
            for unknown in (job.id, "f" * 32):
                with pytest.raises(headrace.NotFound):
                    getattr(asker.jobs, call)(unknown)
    assert owner.jobs.count() == 0


def test_a_retry_is_one_new_job_like_the_old_and_the_two_name_each_other(owners):
    owner, other = owners
    old = owner.jobs.add("a", {"n": 1}, b"x" * 5000, key="k", tags=["t"], expires=now() + HOUR)

    @owner.consumer("a")
    def _(job):
        if job.id == old.id:
            job.keep("page", 1)
            raise headrace.GiveUp
        return job.params, len(job.payload), job.key, job.attempt, job.kept

    assert ending(old) == "GIVEN_UP"
    new = other.jobs.retry(old.id)
    assert new.result(DEADLINE) == [{"n": 1}, 5000, "k", 1, {}]
    assert (new.info().retry_of, new.info().tags, new.info().expires) == (old.id, ["t"], None)
    assert (old.info().retried_as, old.info().state) == (new.id, "GIVEN_UP")
    assert owner.jobs.retry(old.id).id == new.id
    assert owner.jobs.count(everywhere=True) == 2


def test_a_success_can_be_retried_with_a_payload_of_512_bytes_and_no_more(node):
    node.consume("a", lambda job: len(job.payload))
    small, large = (node.jobs.add("a", payload=b"x" * size) for size in (512, 513))
    results([small, large])
    with pytest.raises(headrace.Invalid, match="payload"):
        node.jobs.retry(large.id)
    with pytest.raises(headrace.NotFound):
        node.jobs.payload(large.id)
    tally = node.jobs.retry(state="SUCCEEDED")
    assert (tally, tally.refused, "payload" in tally.why) == (1, 1, True)
    assert node.jobs.handle(small.info().retried_as).result(DEADLINE) == 512


def test_thousands_that_a_filter_finds_are_changed_and_stay_so_after_a_restart(tmp_path):
    def counts():
        return [node.jobs.count(state=state) for state in ("QUEUED", "STOPPED", "DROPPED")]

    with headrace.Node(data=tmp_path) as node:
        add(node, 2500)
        assert node.jobs.stop(where="n >= 300") == 2200
        assert node.jobs.retry(topic="work.a") == 0
        assert node.jobs.retry(state="STOPPED") == 2200
        assert node.jobs.retry(state="STOPPED") == 0
        assert node.jobs.remove(where="n >= 1000") == 3000
        assert counts() == [1000, 700, 1500]
    with headrace.Node(data=tmp_path) as node:
        assert counts() == [1000, 700, 1500]


@pytest.mark.slow
def test_a_retry_by_filter_does_not_chase_the_jobs_that_it_makes(node):
    node.consume("work.a", give_up)
    ending(add(node, 1100)[-1])
    wait_for(lambda: node.jobs.count(state="GIVEN_UP") == 1100)
    assert node.jobs.retry(topic="work.a") == 1100


def test_a_filter_is_for_one_owner_or_for_all_and_an_id_reaches_any(owners):
    first, second = owners
    jobs = [owners[n % 2].jobs.add("a", {"n": n}, b"load") for n in range(10)]
    assert ids(first.jobs.find()) == ids(jobs[::2])
    assert ids(pages(first, everywhere=True, limit=3)) == ids(jobs)
    assert ids(pages(second, everywhere=True, limit=3, newest=True)) == ids(jobs[::-1])
    assert first.jobs.stop(where="n < 4") == 2
    assert first.jobs.stop(where="n >= 6", everywhere=True) == 4
    with joined(first) as guest:
        assert guest.jobs.get(jobs[1].id).owner == second.id
        assert guest.jobs.payload(jobs[1].id) == b"load"
        assert guest.queues["default"].purge() == 4
        assert states(jobs).count("DROPPED") == 4
        named = second.jobs.add("a", id="ab" * 16)
        handle = guest.jobs.handle(named.id)
        first.consume("a", lambda job: "ran")
        assert handle.result(DEADLINE) == "ran"


def test_an_owner_that_is_away_is_named_and_goes_on_where_its_directory_is_opened(owners, tmp_path):
    first, second = owners
    wait_for(
        lambda: (
            first.settings.get(f"$owner.{second.id}") and second.settings.get(f"$owner.{first.id}")
        )
    )
    identity, added = second.id, ids(add(second, 3))
    second.close()
    wait_for(lambda: "left" in [member.state for member in first.members()])
    for view in (
        first.jobs.find(everywhere=True),
        first.jobs.count(everywhere=True),
        first.queues.info(),
    ):
        (away,) = view.away
        assert (away.id, away.name, away.unfinished) == (identity, "second", 3)
        assert away.oldest >= 0
    with pytest.raises(headrace.Unreachable, match="second"):
        first.jobs.get(added[0])
    first.consume("work.a", lambda job: job.params["n"])
    with joined(first, data=(tmp_path / "second").rename(tmp_path / "moved")) as moved:
        assert moved.id == identity
        wait_for(lambda: not first.queues.info().away)
        assert results(map(first.jobs.handle, added)) == [0, 1, 2]


def test_a_node_without_a_store_finds_what_it_added_under_another_owners_id(owners):
    first, second = owners
    with joined(first) as bare:
        wait_for(lambda: len(bare.members()) == 3)
        for taken in (second.jobs.add("theirs").id, bare.id):
            assert bare.jobs.add("ours", id=taken).info().topic == "ours"


def test_a_wait_goes_on_when_the_other_owner_of_its_job_leaves(owners):
    first, second = owners
    result = first.jobs.handle(second.jobs.add("a", id="12" * 16).id).future()
    first.jobs.get("12" * 16)
    second.close()
    with pytest.raises(TimeoutError):
        result.result(1.5)


@pytest.mark.parametrize("window", [None, 0.05])
def test_a_retry_is_refused_while_another_job_holds_its_unique_key(node, window):
    old = node.jobs.add("a", unique="k", unique_for=window)
    node.jobs.stop(old.id)
    wait_for(lambda: not node.jobs.add("a", unique="k").existed)
    with pytest.raises(headrace.Invalid, match="unique key"):
        node.jobs.retry(old.id)


def test_an_owner_that_is_gone_for_good_can_be_struck_off(owners):
    first, second = owners
    identity = second.id
    add(second, 1)
    second.close()
    wait_for(lambda: "left" in [member.state for member in first.members()])
    assert first.queues.info().away
    first.settings[f"$store.{identity}"] = False
    assert first.queues.info().away == []


def test_owner_adder_and_worker_each_hear_of_a_job_once(pair):
    owner, adder = pair
    with joined(owner) as worker:
        heard = [listen(node) for node in (owner, adder, worker)]
        settle(adder)
        settle(worker)

        @worker.consumer("a")
        def _(job):
            if job.attempt == 1:
                raise headrace.Retry("not yet", 0.01)

        job = adder.jobs.add("a", {"n": 1})
        wait_for(lambda: all("finished" in kinds(one, job) for one in heard))
        life = ["started", "failed", "started", "finished"]
        assert kinds(heard[0], job) == kinds(heard[1], job) == ["added", *life]
        assert kinds(heard[2], job) in (life, ["added", *life])
        expected = dict(topic="a", queue="default", state="SUCCEEDED", attempt=2, params={"n": 1})
        expected |= dict(owner=owner.id, consumer=worker.id)
        for one in heard:
            told = {kind: params for kind, params in one if params["id"] == job.id}
            end = told["finished"]
            assert {name: end[name] for name in expected} == expected
            assert end["added"] <= end["started"] <= end["finished"]
            assert "not yet" in told["failed"]["error"]
            assert (told["failed"]["attempt"], told["started"]["attempt"]) == (1, 2)


def test_progress_and_a_job_that_is_taken_back_are_told(pair):
    owner, worker = pair
    heard, gate = listen(owner), Gate()
    worker.consume("a", lambda job: job.progress(1, of=2) or gate(job))
    job = owner.jobs.add("a")
    wait_for(lambda: "progress" in kinds(heard, job))
    worker.close()
    wait_for(lambda: "returned" in kinds(heard, job))
    wait_for(lambda: (job.info().state, job.info().attempt) == ("QUEUED", 0))


def test_the_add_right_after_a_subscription_is_told(node):
    for _ in range(20):
        with node.subscribe("$sys.job.added") as told:
            job = node.jobs.add("a")
            event = told.next(10)
            assert event and event.params["id"] == job.id


def test_large_parameters_are_left_out_of_notifications_and_larger_ones_of_lists(node):
    told = node.subscribe("$sys.job.added")
    jobs = [node.jobs.add("a", {"s": "x" * size}) for size in (4080, 4097, 16370, 16385)]
    assert ["params" in told.next(DEADLINE).params for _ in jobs] == [True, False, False, False]
    assert [job.params is None for job in node.jobs.find()] == [False, False, False, True]
    assert len(jobs[-1].info().params["s"]) == 16385
