"""Tasks on a real node: handles, follow-up jobs, hooks and contexts."""

import asyncio
import contextvars
import json
import threading
from concurrent.futures import Future
from contextlib import asynccontextmanager, closing, contextmanager, nullcontext, suppress
from datetime import date
from decimal import Decimal

import fastapi.encoders
import headrace
import pytest
from processes import closed_port, run_script
from task_support import working
from task_types import Line, Order
from waiting import wait_for


@pytest.fixture
def app(node):
    with closing(headrace.App("shop", node=node.endpoint)) as made:
        yield made


def make_order(id: int, price: Decimal) -> Order:
    return Order(id, [Line("tea", price)], date(2027, 1, 4))


async def amake_order(id: int, price: Decimal) -> Order:
    await asyncio.sleep(0)
    return make_order(id, price)


@pytest.mark.parametrize("function", [make_order, amake_order])
def test_a_client_enqueues_plain_parameters_and_gets_a_typed_result(app, node, function):
    task = app.task(function, priority=7)
    job = task.using(tags=["a"]).enqueue(17, price=Decimal("9.90"))
    [stored] = node.jobs.find(where="id = 17 and price = '9.90'")
    assert (stored.id, stored.priority, stored.tags, stored.by_client) == (job.id, 7, ["a"], True)
    assert (job.info().state, job.info().done) == ("QUEUED", False)
    with working(app, node):
        assert job.result(30) == make_order(17, Decimal("9.90"))
    assert app.job(job.id).result(30) == make_order(17, Decimal("9.90"))
    assert headrace.App("other", node=node.endpoint).job(job.id).result(30)["due"] == "2027-01-04"


def test_enqueue_many_takes_tuples_and_dicts_and_adds_all_or_none(app, node):
    task = app.task(make_order)
    with pytest.raises(headrace.Invalid):
        task.enqueue_many([(1, Decimal(1)), (2, 2.0)])
    assert task.enqueue_many([]) == node.jobs.find() == []
    jobs = task.enqueue_many([(1, Decimal(1)), {"id": 2, "price": Decimal(2)}])
    with working(app, node):
        assert [job.result(30).id for job in jobs] == [1, 2]


def test_a_duplicate_returns_the_earlier_job(app):
    task = app.task(make_order).using(unique="17")
    first, second = task.enqueue(17, Decimal(1)), task.enqueue(17, Decimal(2))
    assert (first.existed, second.existed, second.id) == (False, True, first.id)


def test_the_async_calls_need_no_thread_for_each_wait(app, node):
    task = app.task(make_order)

    async def main():
        jobs = await asyncio.gather(*(task.aenqueue(n, Decimal(n)) for n in range(100)))
        jobs += await task.aenqueue_many((n, Decimal(n)) for n in range(100, 200))
        waits = asyncio.gather(*(job.aresult() for job in jobs))
        with pytest.raises(headrace.Timeout):
            await jobs[0].aresult(0.01)
        assert (await jobs[0].ainfo()).state == "QUEUED"
        assert threading.active_count() < before + 20
        with working(app, node):
            assert [order.id for order in await waits] == list(range(200))
            assert (await app.job(jobs[5].id)).id == 5

    before = threading.active_count()
    asyncio.run(asyncio.wait_for(main(), 60))


def test_an_app_opens_nothing_until_it_enqueues():
    endpoint = f"tcp://127.0.0.1:{closed_port()}"
    with closing(headrace.App("shop", node=endpoint)) as app:
        task = app.task(make_order)
        with pytest.raises(headrace.Unreachable, match=endpoint):
            task.enqueue(1, Decimal(1))
        with pytest.raises(headrace.Unreachable, match=endpoint):
            asyncio.run(task.aenqueue(1, Decimal(1)))


def test_an_app_reads_the_environment_and_works_after_a_fork(headrace_node):
    done = run_script(
        """
        import os
        import headrace

        app = headrace.App("shop")

        @app.task
        def note(who: str): ...

        note.enqueue("parent")
        if os.fork() == 0:
            note.enqueue("child")
            os._exit(0)
        assert os.wait()[1] == 0
        """
    )
    assert done.returncode == 0, done.stderr
    assert sorted(job.params["who"] for job in headrace_node.jobs.find()) == ["child", "parent"]


def test_the_status_suits_a_web_endpoint(app, node):
    @app.task
    def measure() -> dict[str, bytes | float]:
        headrace.current_job().progress(3, of=10)
        wait_for(lambda: app.job(headrace.current_job().id).info().progress)
        return {"raw": b"\xff", "mean": float("nan")}

    with working(app, node):
        job = measure.enqueue()
        job.result(30)
    info = job.info()
    status = json.loads(json.dumps(info.to_dict(), allow_nan=False))
    assert status == fastapi.encoders.jsonable_encoder(info)
    assert (status["state"], status["result"]) == ("SUCCEEDED", {"mean": None, "raw": "/w=="})
    assert (status["progress"]["done"], status["finished"]) == (3, info.finished.isoformat())
    assert info.done
    with pytest.raises(headrace.NotFound):
        app.job("1" * 32).info()


@pytest.mark.parametrize("function", [make_order, amake_order])
@pytest.mark.parametrize(
    ("params", "why"),
    [
        ({"id": "17", "price": "1"}, "id: expected int, found str"),
        ({"id": 17}, "the job lacks the parameter 'price'"),
        ({"id": 17, "price": "1", "tax": 0}, "the function has no parameter 'tax'"),
    ],
)
def test_parameters_that_do_not_fit_end_the_job_at_once(app, node, caplog, function, params, why):
    task = app.task(function)
    with working(app, node), pytest.raises(headrace.JobFailed, match=why) as raised:
        node.jobs.add(task.topic, params).result(30)
    assert raised.value.state == "ERROR"
    [line] = [r for r in caplog.records if getattr(r, "headrace_code", "") == "task.invalid_value"]
    assert why in line.getMessage() and raised.value.id in line.getMessage()


def test_a_result_that_does_not_fit_ends_the_job_at_once(app, node):
    @app.task
    def wrong() -> list[int]:
        return [1, "2"]

    @app.task
    def forgets_await() -> Order:
        return amake_order(1, Decimal(1))

    with working(app, node):
        for task, why in (wrong, r"result\[1\]: expected int"), (forgets_await, "a coroutine"):
            with pytest.raises(headrace.JobFailed, match=why) as raised:
                task.enqueue().result(30)
            assert raised.value.state == "ERROR"


def test_a_worker_does_not_start_with_an_unusable_annotation(app, node):
    @app.task
    def lock(mutex: threading.Thread): ...

    with pytest.raises(headrace.Invalid, match=r"lock\(\): mutex: cannot store"):
        app.running_on(node).__enter__()


def test_a_follow_up_job_commits_with_the_success_of_its_parent(app, node):
    child, seen = app.task(make_order), []

    @app.task
    def parent() -> str:
        attempt = headrace.current_job().attempt
        job = child.enqueue(attempt, Decimal(1))
        seen.append((job.info().state, len(node.jobs.find(topic=child.topic))))
        if attempt == 1:
            raise headrace.Retry(after=0)
        return job.id

    with working(app, node):
        assert app.job(parent.enqueue().result(30)).result(30).id == 2
    assert seen == [("PENDING", 0)] * 2
    assert len(node.jobs.find(topic=child.topic)) == 1


def test_waiting_for_a_follow_up_job_raises_and_names_the_remedy(app, node):
    child = app.task(make_order)

    @app.task(max_attempts=1)
    def parent() -> None:
        child.enqueue(1, Decimal(1)).result()

    @app.task(max_attempts=1)
    async def aparent() -> None:
        await (await child.aenqueue(1, Decimal(1)))

    with working(app, node):
        for task in parent, aparent:
            with pytest.raises(headrace.JobFailed, match="return a workflow"):
                task.enqueue().result(30)


def test_an_async_task_cannot_block_its_loop_with_a_wait(app, node):
    child = app.task(amake_order).using(now=True)

    @app.task(max_attempts=1)
    async def parent() -> None:
        child.enqueue(1, Decimal(1)).result(30)

    with working(app, node), pytest.raises(headrace.JobFailed, match="use `await job`"):
        parent.enqueue().result(60)


def test_a_coroutine_that_outlives_its_job_is_told_how_to_enqueue(app, node):
    child, finished, background = app.task(make_order), Future(), []

    async def later():
        await asyncio.wrap_future(finished)
        await child.aenqueue(1, Decimal(1))

    @app.task
    async def parent() -> None:
        background.append(asyncio.create_task(later()))

    with working(app, node):
        parent.enqueue().result(30)
        finished.set_result(None)
        wait_for(background[0].done)
    with pytest.raises(headrace.Closed, match=r"using\(now=True\)"):
        background[0].result()


@pytest.mark.parametrize("function", [make_order, amake_order])
def test_a_hook_can_enqueue_while_it_handles_the_failure(app, node, function):
    task = app.task(function, max_attempts=1)

    @app.task(delay="1h")
    def note(when: str) -> None: ...

    @app.around_job
    def report(job):
        note.enqueue("before")
        try:
            yield
        except headrace.Cancel:
            note.enqueue("failed")
            raise

    with working(app, node), pytest.raises(headrace.JobFailed):
        node.jobs.add(task.topic).result(30)
    assert [job.params["when"] for job in node.jobs.find(topic=note.topic)] == ["failed"]


def test_a_task_that_waits_lends_its_only_slot(app, node):
    @app.task
    def factorial(n: int) -> int:
        return n and n * factorial.using(now=True).enqueue(n - 1).result() or 1

    @app.task
    async def afactorial(n: int) -> int:
        return n and n * await (await afactorial.using(now=True).aenqueue(n - 1)) or 1

    with working(app, node, parallel=1):
        assert factorial.enqueue(4).result(30) == afactorial.enqueue(4).result(30) == 24


def test_a_task_of_another_endpoint_is_enqueued_there(app, node, tmp_path):
    with (
        headrace.Node(data=tmp_path / "mail") as mail,
        closing(headrace.App("mail", node=mail.endpoint)) as other,
    ):
        foreign = other.task(make_order)

        @app.task
        def parent() -> str:
            return foreign.enqueue(1, Decimal(1)).id

        with working(app, node):
            assert mail.jobs.get(parent.enqueue().result(30)).topic == "mail.make_order"


def test_each_job_starts_with_an_empty_context(app, node):
    user = contextvars.ContextVar("user", default="nobody")

    @app.task
    def visit(name: str) -> str:
        before = user.get()
        user.set(name)
        return before

    @app.task
    async def avisit(name: str) -> str:
        return visit(name)

    user.set("producer")
    with working(app, node):
        for task in visit, avisit:
            assert [task.enqueue(name).result(30) for name in "ab"] == ["nobody"] * 2


def test_job_hooks_nest_in_order_and_see_the_exception(app, node):
    calls = []

    @app.around_job
    def outer(job):
        calls.append(f"outer {job.topic}")
        try:
            yield
        except KeyError:
            calls.append("outer saw the error")
            raise

    @app.around_job
    @asynccontextmanager
    async def asynchronous(job):
        calls.append("async")
        yield

    @app.around_job
    @contextmanager
    def inner(job):
        calls.append(f"inner {headrace.current_job() is job}")
        yield

    @app.task(max_attempts=1)
    def fail() -> None:
        raise KeyError

    @app.task(max_attempts=1)
    async def afail() -> None:
        raise KeyError

    with working(app, node):
        for task in fail, afail:
            with pytest.raises(headrace.JobFailed, match="KeyError"):
                task.enqueue().result(30)
    assert calls == [
        *("outer shop.fail", "inner True", "outer saw the error"),
        *("outer shop.afail", "async", "inner True", "outer saw the error"),
    ]


def test_a_hook_that_suppresses_the_exception_makes_the_job_succeed(app, node):
    app.around_job(lambda job: suppress(KeyError))

    @app.task
    def fail() -> None:
        raise KeyError

    with working(app, node):
        job = fail.enqueue()
        wait_for(lambda: job.info().done)
        assert job.info().state == "SUCCEEDED"


def test_worker_hooks_run_once_with_the_workers_node(app, node):
    calls = []

    @app.around_worker
    async def session():
        calls.append("open session")
        yield
        calls.append("close session")

    @app.around_worker
    def pool():
        calls.append(f"open pool {app.client is node}")
        yield
        calls.append("close pool")

    app.around_worker(nullcontext)

    async def on_loop():
        async with app.running_on_loop():
            calls.append("work")

    assert app.needs_loop
    with app.running_on(node):
        asyncio.run(on_loop())
    assert calls == ["open pool True", "open session", "work", "close session", "close pool"]
    assert isinstance(app.client, headrace.Client)


def test_a_batch_above_the_limit_of_a_client_is_refused_whole_with_advice(app, node):
    @app.task
    def store(text: str) -> None:
        pass

    calls = [("x" * 100_000,)] * 700
    advice = "the 700 jobs have 67 MiB, .* no job was added; split"
    with pytest.raises(headrace.Invalid, match=advice):
        store.enqueue_many(calls)
    with pytest.raises(headrace.Invalid, match=advice):
        asyncio.run(store.aenqueue_many(calls))
    assert not node.jobs.find()
    assert len(store.enqueue_many([("x" * 300,)] * 10_000)) == 10_000
