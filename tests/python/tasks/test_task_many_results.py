"""The results of many jobs: the loop over result(), which reads ahead, and as_completed()."""

import asyncio
import gc
import os
import signal
import weakref
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from threading import Timer

import headrace
import pytest
from databases import only
from headrace._tasks import completion_watch, read_ahead
from processes import Daemon, run_script
from task_support import working
from waiting import wait_for

both_loops = pytest.mark.parametrize("is_async", [False, True], ids=["for", "async-for"])


def double(n: int) -> int:
    if n < 0:
        raise headrace.GiveUp(f"{n} is negative")
    return 2 * n


def zeros(size: int) -> bytes:
    return bytes(size)


@pytest.fixture
def app(node):
    with closing(headrace.App("shop", node=node.endpoint)) as made:
        yield made


@pytest.fixture(autouse=True)
def calls(monkeypatch):
    """Counts the round trips. On a busy machine, the usual times would cause additional ones."""
    monkeypatch.setattr(read_ahead, "_FRESH_FOR", 60)
    monkeypatch.setattr(read_ahead, "_LONGEST_FETCH", 60)
    monkeypatch.setattr(completion_watch, "_LONGEST_FETCH", 60)
    read_ahead.read_ahead.__init__()
    counts = Counter()

    def count(name):
        method = getattr(headrace.JobHandle, name)

        def counted(self, *arguments):
            counts["round trips"] += 1
            counts["lookups"] += len(arguments[0]) if name == "_outcomes" else 1
            return method(self, *arguments)

        monkeypatch.setattr(headrace.JobHandle, name, counted)

    for name in "result", "future", "_outcomes":
        count(name)
    return counts


def finish(app, node):
    with working(app, node):
        wait_for(lambda: not node.jobs.count(state=["QUEUED", "ACTIVE"]))


def finished_jobs(app, node, arguments, function=double):
    jobs = app.task(function).enqueue_many((n,) for n in arguments)
    finish(app, node)
    return jobs


def each_completed(is_async, handles, use, timeout=60):
    """Returns what `use` returns for each handle that as_completed() yields."""
    if not is_async:
        return [use(job) for job in headrace.as_completed(handles, timeout)]

    async def main():
        return [use(job) async for job in headrace.as_completed(handles, timeout)]

    return asyncio.run(main())


def outcome(job):
    try:
        return job.result(0)
    except (headrace.JobFailed, headrace.NotFound) as error:
        return type(error).__name__


@both_loops
def test_a_loop_over_results_needs_few_round_trips(app, node, calls, is_async):
    task = app.task(double)
    jobs = [task.enqueue(n) for n in range(50)] + task.enqueue_many((n,) for n in range(50, 1000))
    finish(app, node)

    async def main():
        return [await job for job in jobs]

    results = asyncio.run(main()) if is_async else [job.result() for job in jobs]
    assert results == list(range(0, 2000, 2))
    assert calls["round trips"] < 15
    assert calls["lookups"] == 1000


def test_a_failure_that_was_read_ahead_equals_one_that_was_not(app, node, calls):
    jobs = finished_jobs(app, node, [1, -1, 2])
    assert jobs[0].result() == 2
    retried = app.client.jobs.retry(jobs[1].id)
    failures = []
    for round_trips in 1, 2:
        with pytest.raises(headrace.JobFailed, match="-1 is negative") as failure:
            jobs[1].result()
        assert calls["round trips"] == round_trips
        failures.append((failure.value.args, vars(failure.value)))
    assert failures[0] == failures[1]
    assert failure.value.id == jobs[1].id != retried.id


@pytest.mark.parametrize("by_this_process", [True, False])
def test_a_removed_job_is_not_found(app, node, monkeypatch, by_this_process):
    jobs = finished_jobs(app, node, range(4))
    assert jobs[0].result() == 0
    if by_this_process:
        app.client.jobs.remove(jobs[1].id)
    else:
        script = "import headrace, sys; headrace.connect(sys.argv[1]).jobs.remove(sys.argv[2])"
        assert run_script(script, node.endpoint, jobs[1].id).returncode == 0
        now = read_ahead.monotonic
        monkeypatch.setattr(read_ahead, "monotonic", lambda: now() + read_ahead._FRESH_FOR)
    assert [outcome(job) for job in jobs[1:]] == ["NotFound", 4, 6]


def test_a_removal_discards_the_outcome_that_a_wait_has_brought(app, node):
    first, second = app.task(double).using(delay="1h").enqueue_many([(1,), (2,)])
    first.change(run_now=True)
    with working(app, node):
        completed = iter(headrace.as_completed([first, second], 60))
        assert next(completed) is first
        second.change(run_now=True)
        assert next(completed) is second
    app.client.jobs.remove(second.id)
    assert outcome(second) == "NotFound"


def test_the_results_of_workflows_are_read_ahead(app, node, calls):
    task = app.task(double)
    jobs = [task.bind(n).then(task).enqueue() for n in (1, -1, 2)]
    with working(app, node):
        wait_for(lambda: {job.info().state for job in jobs} <= {"SUCCEEDED", "GIVEN_UP", "ERROR"})
    assert jobs[0].result() == 4
    assert [outcome(job) for job in jobs[1:]] == ["JobFailed", 8]
    assert calls["round trips"] == 1


def test_an_unfinished_job_times_out_and_holds_up_no_other_job(app, node):
    task = app.task(double)
    jobs = [task.using(delay="1h" if n == 1 else None).enqueue(n) for n in range(4)]
    finish(app, node)
    assert jobs[0].result() == 0
    with pytest.raises(headrace.Timeout, match="DELAYED"):
        jobs[1].result(0.05)
    assert jobs[2].result() == 4
    jobs[1].change(run_now=True)
    with working(app, node):
        assert jobs[1].result(30) == 2


@pytest.mark.parametrize("in_worker", [False, True])
def test_large_results_are_not_held(app, node, in_worker):
    sizes = [10, 16_000, 17_000, 2_000_000, 10]
    task = app.task(zeros)
    with working(app, node):
        if in_worker:
            jobs = task.enqueue_many((size,) for size in sizes)
    if not in_worker:
        jobs = task.enqueue_many((size,) for size in sizes)
    finish(app, node)
    assert jobs[0].result() == bytes(10)
    assert Counter(read_ahead.read_ahead._outcomes.values()) == {bytes(16_000): 1, ...: 2}
    assert [len(job.result()) for job in jobs] == sizes


def test_a_handle_keeps_no_other_job_in_memory(app, node):
    first, *others = finished_jobs(app, node, range(4))
    assert first.result() == 0
    remains = [weakref.ref(job._job) for job in others]
    del others
    gc.collect()
    assert [each() for each in remains] == [None] * 3


def test_reading_in_another_order_causes_few_needless_lookups(app, node, calls):
    jobs = finished_jobs(app, node, range(200))
    assert [job.result() for job in jobs[::-1]] == list(range(398, -1, -2))
    assert calls["round trips"] == 200
    assert calls["lookups"] < 200 + 16 * 5  # About every 16th read also looks at five other jobs.


def test_threads_and_coroutines_share_handles(app, node):
    jobs = app.task(double).enqueue_many((n,) for n in range(300))

    async def gathered():
        return await asyncio.gather(*jobs)

    with working(app, node), ThreadPoolExecutor(3) as pool:
        readers = [pool.submit(lambda: [job.result(30) for job in jobs]) for _ in range(3)]
        results = [asyncio.run(gathered()), *(reader.result() for reader in readers)]
    assert results == [list(range(0, 600, 2))] * 4


def test_both_loops_continue_in_a_forked_child(app, node):
    app.task(double)
    script = """
        import os, sys
        import headrace

        app = headrace.App("shop", node=sys.argv[1])

        @app.task
        def double(n: int) -> int: ...

        late = double.using(delay="1h").enqueue(50)
        jobs = double.enqueue_many((n,) for n in range(9))
        completed = iter(headrace.as_completed([late, *jobs], 30))
        assert {next(completed) for _ in jobs} == set(jobs)
        assert jobs[0].result(30) == 0
        if os.fork() == 0:
            late.change(run_now=True)
            print([job.result(30) for job in [*jobs[7:], *completed]], flush=True)
            os._exit(0)
        assert os.wait()[1] == 0
        """
    with working(app, node):
        done = run_script(script, node.endpoint)
    assert (done.returncode, done.stdout) == (0, "[14, 16, 100]\n"), done.stderr


def test_a_frozen_node_is_not_asked_for_each_page_after_the_timeout(tmp_path, monkeypatch, calls):
    monkeypatch.setattr(completion_watch, "_LONGEST_FETCH", 0.125)
    with (
        Daemon("--data", tmp_path) as daemon,
        closing(headrace.App("shop", node=daemon.endpoint)) as app,
    ):
        jobs = app.task(double).enqueue_many((n,) for n in range(1000))
        daemon.pause()
        try:
            with pytest.raises(headrace.Timeout, match="and 999 more did not finish"):
                list(headrace.as_completed(jobs, 0))
        finally:
            daemon.resume()
    assert calls["round trips"] == 1


def test_ctrl_c_ends_both_loops_and_loses_no_result(tmp_path):
    script = """
        import os, signal, sys
        import headrace
        from headrace._tasks import read_ahead

        read_ahead._LONGEST_FETCH = 3600
        app = headrace.App("shop", node=sys.argv[1])

        @app.task
        def double(n: int) -> int:
            return 2 * n

        def interrupt(wait):
            try:
                signal.setitimer(signal.ITIMER_REAL, 0.2)
                wait()
            except KeyboardInterrupt:
                print("interrupted")

        signal.signal(signal.SIGALRM, signal.default_int_handler)
        jobs = double.enqueue_many((n,) for n in range(3))
        completed = headrace.as_completed(jobs)
        interrupt(lambda: list(completed))
        os.kill(int(sys.argv[2]), signal.SIGSTOP)
        try:
            interrupt(jobs[0].result)
        finally:
            os.kill(int(sys.argv[2]), signal.SIGCONT)
        with headrace.Node(join=sys.argv[1]) as worker:
            worker.consume(double.topic, double.run_job)
            print(sorted(job.result() for job in completed), [job.result() for job in jobs])
        """
    with Daemon("--data", tmp_path) as daemon:
        done = run_script(script, daemon.endpoint, daemon.pid)
    assert done.stdout == "interrupted\ninterrupted\n[0, 2, 4] [0, 2, 4]\n", done.stderr


@both_loops
def test_handles_come_in_the_order_in_which_their_jobs_finish(app, node, calls, is_async):
    """Most of the jobs are too far back to have a wait at the node."""
    jobs = app.task(double).using(delay="1h").enqueue_many((n,) for n in range(600))
    order = [5, 599, 0, 300]

    class Enough(Exception):
        pass

    def use(job):
        before = calls["round trips"]
        assert job.result() == 2 * order.pop(0)
        assert calls["round trips"] == before
        if not order:
            raise Enough
        jobs[order[0]].change(run_now=True)

    jobs[5].change(run_now=True)
    with working(app, node), pytest.raises(Enough):
        each_completed(is_async, jobs, use)
    wait_for(lambda: node.metrics()["headrace_calls_pending"].value < 10)


@both_loops
def test_each_handle_comes_once_whatever_its_outcome(app, node, is_async):
    jobs = finished_jobs(app, node, [-1, 1, 2])
    jobs += [app.job(jobs[2].id), app.job("f" * 32), app.task(zeros).enqueue(20_000)]
    jobs += app.tasks["shop.double"].enqueue_many((n,) for n in range(1000))
    app.client.jobs.remove(jobs[1].id)
    with working(app, node):
        found = each_completed(is_async, jobs + jobs, lambda job: (job, outcome(job)))
    expected = ["JobFailed", "NotFound", 4, 4, "NotFound", bytes(20_000), *range(0, 2000, 2)]
    assert len(found) == len(jobs)
    assert dict(found) == dict(zip(jobs, expected, strict=True))


@both_loops
@pytest.mark.parametrize("timeout", [0, "50ms"])
def test_the_finished_jobs_come_before_the_timeout(app, node, is_async, timeout):
    late = app.task(double).using(delay="1h").enqueue_many((n,) for n in range(300))
    early = app.task(zeros).enqueue(1)
    finish(app, node)
    found = []
    with pytest.raises(headrace.Timeout, match=f"job {late[0].id} and 299 more did not finish"):
        each_completed(is_async, [*late, early], found.append, timeout)
    assert found == [early]


def test_a_fetch_that_outlasts_the_timeout_hides_no_finished_job(tmp_path, monkeypatch):
    read, durations = headrace.JobHandle._outcomes, []

    def overrunning(self, handles, seconds, poll):
        """The first read overruns its time, like a thread that gets no processor."""
        durations.append(seconds)
        if len(durations) == 1:
            return read(self, handles, 60, poll)
        if seconds == completion_watch._LONGEST_FETCH:  # This read is the last look.
            Timer(0.1, daemon.resume).start()
        return read(self, handles, seconds, poll)

    with (
        Daemon("--data", tmp_path) as daemon,
        closing(headrace.App("shop", node=daemon.endpoint)) as app,
    ):
        job = app.task(double).enqueue(1)
        app.client.jobs.stop(job.id)
        monkeypatch.setattr(headrace.JobHandle, "_outcomes", overrunning)
        daemon.pause()
        assert each_completed(True, [job], lambda found: found, "50ms") == [job]


def test_a_second_loop_continues_and_other_objects_are_refused(app, node):
    jobs = finished_jobs(app, node, range(3))
    completed = headrace.as_completed(iter(jobs))
    assert [next(iter(completed)), *completed] == jobs
    assert list(headrace.as_completed([])) == []
    with pytest.raises(TypeError, match="found JobHandle"):
        headrace.as_completed([node.jobs.add("other")])


@both_loops
@pytest.mark.parametrize("has_wait", [False, True])
def test_closing_the_app_ends_the_loop(app, node, is_async, has_wait):
    jobs = [*finished_jobs(app, node, [1]), app.task(zeros).enqueue(1)]

    def pending():
        return node.metrics()["headrace_calls_pending"].value

    def close_during_wait():
        wait_for(lambda: pending() > 1)  # The call for the metrics counts too.
        app.close()

    with ThreadPoolExecutor(1) as pool, pytest.raises(headrace.Closed):
        each_completed(
            is_async, jobs, lambda _: pool.submit(close_during_wait) if has_wait else app.close()
        )


def test_a_task_lends_its_only_slot(app, node):
    task = app.task(double)

    @app.task
    async def adouble(n: int) -> int:
        return 2 * n

    @app.task
    def total() -> int:
        with pytest.raises(headrace.Invalid, match="only when the running job succeeds"):
            list(headrace.as_completed([task.enqueue(0)]))
        jobs = task.using(now=True).enqueue_many((n,) for n in range(4))
        return sum(job.result() for job in headrace.as_completed(jobs))

    @app.task
    async def atotal() -> int:
        jobs = await adouble.using(now=True).aenqueue_many((n,) for n in range(4))
        with pytest.raises(headrace.Invalid, match="use `async for`"):
            list(headrace.as_completed(jobs))
        return sum([await job async for job in headrace.as_completed(jobs)])

    jobs = total.enqueue(), atotal.enqueue()
    with working(app, node):
        assert [job.result(30) for job in jobs] == [12, 12]


@only("sqlite3")
def test_jobs_of_the_outbox_come_after_their_relay_or_their_rollback(app, node, db):
    task = app.task(double).using(db=db.own)
    lost = task.enqueue(1)
    db.own.rollback()
    jobs = task.enqueue_many((n,) for n in range(20))
    db.own.commit()
    completed = iter(headrace.as_completed([*jobs, lost], 60))
    assert next(completed) is lost
    with working(app, node), node.relay(db.url):
        assert sorted(job.result() for job in completed) == list(range(0, 40, 2))


@both_loops
def test_the_fixture_runs_each_job_when_the_loop_reaches_it(headrace_app, is_async):
    jobs = headrace.App("shop").task(double).enqueue_many([(1,), (-1,), (3,)])
    found = each_completed(is_async, jobs, lambda job: (outcome(job), len(headrace_app.jobs)))
    assert found == [(2, 2), ("JobFailed", 1), (6, 0)]


@pytest.mark.parametrize("through", ["client", "node"])
def test_the_loop_outlasts_an_offline_store_and_reads_no_large_result(
    tmp_path, through, monkeypatch
):
    def bytes_read():
        return int(Path(f"/proc/{store.pid}/io").read_text().split()[1])

    monkeypatch.setattr(completion_watch, "_LONGEST_FETCH", 0.2)
    data = os.urandom(2_000_000)
    with ExitStack() as stack:
        with Daemon("--data", tmp_path / "store") as store:
            guest = stack.enter_context(headrace.Node(join=store.endpoint))
            app = stack.enter_context(closing(headrace.App("shop", node=store.endpoint)))
            guest.consume("large", lambda job: data)
            added = guest.jobs.add("large")
            added.result(30)
            if through == "node":
                stack.enter_context(app.running_on(guest))
        with pytest.raises(headrace.Timeout, match="did not finish"):
            list(headrace.as_completed([app.job(added.id)], 0.2))
        store = stack.enter_context(Daemon("--data", tmp_path / "store", listen=store.endpoint))
        before = bytes_read()
        (job,) = headrace.as_completed([app.job(added.id)], 60)
        assert job._job.unchecked()._outcome_future().result(30) is ...
        assert bytes_read() - before < len(data) / 2
        assert job.result(30) == data


def test_a_poll_uses_a_late_answer(tmp_path):
    with Daemon("--data", tmp_path / "store") as store, headrace.connect(store.endpoint) as client:
        job, poll = client.jobs.add("any"), headrace._headrace._outcome_poll()
        job.stop()
        os.kill(store.pid, signal.SIGSTOP)
        os.waitid(os.P_PID, store.pid, os.WSTOPPED)
        early = job._outcomes([job], 0.05, poll)
        os.kill(store.pid, signal.SIGCONT)
        job.info()  # This answer follows the late one. A new call would return the JobFailed.
        assert (early, job._outcomes([job], 30, poll)) == ({}, {0: ...})
