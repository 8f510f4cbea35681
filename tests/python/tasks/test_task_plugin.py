"""The fixtures of the pytest plugin."""

import asyncio
import subprocess
import sys
import threading
from decimal import Decimal

import headrace
import pytest
from headrace import aio
from headrace.testing import AppTester
from processes import closed_port


@pytest.fixture
def app():
    return headrace.App("shop", node=f"tcp://127.0.0.1:{closed_port()}")


def double(price: Decimal) -> Decimal:
    return 2 * price


async def adouble(price: Decimal) -> Decimal:
    await asyncio.sleep(0)
    return 2 * price


def test_queued_jobs_can_be_inspected_and_run(app, headrace_app):
    handle = app.task(double, priority=7).using(delay="10m").enqueue(Decimal("1.5"))
    [job] = headrace_app.jobs
    assert (job.id, job.task, job.state) == (handle.id, app.tasks["shop.double"], "QUEUED")
    assert (job.params, job.arguments) == ({"price": "1.5"}, {"price": Decimal("1.5")})
    assert job.options == {"priority": 7, "delay": "10m"}
    assert handle.info().state == "QUEUED"
    assert headrace_app.run_all() == [job]
    assert headrace_app.jobs == []
    assert job.result == handle.result() == app.job(job.id).result() == Decimal(3)
    assert handle.info().to_dict()["result"] == "3.0"


def test_jobs_run_on_the_tests_thread_through_the_conversion_and_the_hooks(app, headrace_app):
    seen = []

    @app.around_job
    def hook(job):
        seen.append(job.topic)
        yield

    @app.task
    def plain(sizes) -> None:
        seen.append((threading.get_ident(), repr(sizes)))

    @app.task
    async def asynchronous(sizes) -> None:
        plain(sizes)

    for task in plain, asynchronous:
        task.enqueue({"b": (1, 2), "a": None})
    headrace_app.run_all()
    call = threading.get_ident(), "{'b': [1, 2], 'a': None}"
    assert seen == ["shop.plain", call, "shop.asynchronous", call]


def test_a_job_is_retried_at_once_and_then_raises_its_own_exception(app, headrace_app):
    attempts = []

    @app.task(max_attempts=3)
    def flaky(succeed_at: int) -> None:
        attempts.append(headrace.current_job().attempt)
        if attempts[-1] < succeed_at:
            raise ConnectionError("no route")

    for succeed_at in 2, 4, 2:
        flaky.enqueue(succeed_at)
    [_, failing, last] = headrace_app.jobs
    with pytest.raises(ConnectionError, match="no route"):
        headrace_app.run_all()
    assert (attempts, failing.state, headrace_app.jobs) == ([1, 2, 1, 2, 3], "GIVEN_UP", [last])
    with pytest.raises(headrace.JobFailed) as raised:
        app.job(failing.id).result()
    assert (raised.value.attempts, type(raised.value.__cause__)) == (3, ConnectionError)
    with pytest.raises(ConnectionError):
        headrace_app.run_all(retry=False)
    assert last.attempts == 1


@pytest.mark.parametrize(
    ("exception", "state", "runs"),
    [
        (headrace.Cancel("no"), "ERROR", 1),
        (headrace.GiveUp(), "GIVEN_UP", 1),
        (headrace.Retry(after=3600), "GIVEN_UP", 10),
        (headrace.HandBack(), "GIVEN_UP", 1000),
        (pytest.fail.Exception("stop"), "GIVEN_UP", 1),
    ],
)
def test_the_outcomes_of_a_handler_apply(app, headrace_app, exception, state, runs):
    deliveries = []

    @app.task
    def fail() -> None:
        deliveries.append(headrace.current_job().deliveries)
        raise exception

    handle = fail.enqueue()
    with pytest.raises(type(exception)):
        headrace_app.run_all()
    assert (handle.info().state, len(deliveries)) == (state, runs)
    assert deliveries[-1] == (1 if isinstance(exception, headrace.HandBack) else runs)


def test_what_a_job_adds_counts_only_with_its_success(app, headrace_app):
    child = app.task(double)

    @app.task
    def parent() -> None:
        job = headrace.current_job()
        child.enqueue(Decimal(job.attempt))
        job.add("mail.send", {"to": "a"})
        job.publish("order.done", {"attempt": job.attempt})
        job.progress(1, of=2)
        job.log("working")
        if not job.kept:
            job.keep("step", 1)
            raise headrace.Retry

    parent.enqueue()
    first, second = headrace_app.run_all()
    assert (first.events, first.kept) == ([("order.done", {"attempt": 2})], {"step": 1})
    assert (first.log, first.progress.total) == (["working"] * 2, 2)
    assert second.result == Decimal(4)
    assert [(job.topic, job.task) for job in headrace_app.jobs] == [("mail.send", None)]


def test_the_stand_in_has_every_member_of_a_running_job(app, headrace_app):
    @app.task
    def members() -> list[str]:
        return dir(headrace.current_job())

    public = {name for name in dir(headrace.RunningJob) if not name.startswith("_")}
    assert public <= set(members.enqueue().result())


@pytest.mark.parametrize("function", [double, adouble])
def test_waiting_for_a_result_runs_the_job(app, headrace_app, function):
    child = app.task(function)

    @app.task
    def parent(now: bool) -> Decimal:
        return child.using(now=now).enqueue(Decimal(1)).result()

    @app.task
    async def aparent(now: bool) -> Decimal:
        job = await child.using(now=now).aenqueue(Decimal(1))
        return await job + await asyncio.to_thread(parent, now)

    assert (parent.enqueue(True).result(), aparent.enqueue(True).result()) == (2, 4)
    for task in parent, aparent:
        with pytest.raises(headrace.JobFailed, match="return a workflow"):
            task.enqueue(False).result()


def test_an_async_test_runs_async_tasks_on_its_own_loop(app, headrace_app):
    @app.task
    async def loop_id() -> int:
        return id(asyncio.get_running_loop())

    @app.task
    def own_loop() -> Decimal:
        return asyncio.run(adouble(Decimal(1)))

    async def test():
        await loop_id.aenqueue()
        await own_loop.aenqueue()
        jobs = await headrace_app.arun_all()
        assert [job.result for job in jobs] == [id(asyncio.get_running_loop()), 2]
        handle = await loop_id.aenqueue()
        assert len(set(await asyncio.gather(handle, handle.aresult()))) == 1

    asyncio.run(test())


def test_unique_keys_and_limits_apply(app, headrace_app):
    task = app.task(double).using(unique="a")
    first, second = task.enqueue(Decimal(1)), task.enqueue(Decimal(2))
    assert (second.id, second.existed) == (first.id, True)
    headrace_app.run_all()
    assert not task.enqueue(Decimal(3)).existed
    with pytest.raises(headrace.Invalid, match="price: more than"):
        task.enqueue(Decimal("1" * (17 << 20)))


def test_an_endless_chain_of_jobs_ends_the_test(app, headrace_app):
    @app.task
    def again() -> None:
        again.enqueue()

    again.enqueue()
    with pytest.raises(headrace.Invalid, match="1000 times in a row"):
        headrace_app.run_all()


def test_nothing_reaches_the_apps_node_or_database_until_the_test_ends(app):
    task = app.task(double)
    with AppTester() as tester:
        task.using(db=object()).enqueue(Decimal(1))
        assert len(tester.jobs) == 1
        assert len(app.client.members()) == 1
    with pytest.raises(headrace.Unreachable):
        task.enqueue(Decimal(1))
    app.close()


def test_the_node_is_alone_and_is_the_default_of_clients(headrace_node):
    with headrace.connect() as client:
        assert [member.id for member in client.members()] == [headrace_node.id]


APPS_THAT_HAVE_CONNECTED = """
import os, headrace, pytest
apps = [headrace.App("a"), headrace.App("b", node=os.environ["HEADRACE_NODE"], owner="alone")]
tasks = [app.task(lambda: None, name="work") for app in apps]
def enqueue():
    for task in tasks: task.enqueue()
def test_before(): enqueue()
@pytest.mark.parametrize("round", [1, 2])
def test_isolated(headrace_node, round):
    enqueue()
    assert len(headrace_node.jobs.find()) == 2
def test_after(): enqueue()
"""


@pytest.mark.slow
def test_every_app_uses_the_fixtures_node_only_during_the_test(node, tmp_path, monkeypatch):
    monkeypatch.setenv("HEADRACE_NODE", node.endpoint)
    (tmp_path / "test_apps.py").write_text(APPS_THAT_HAVE_CONNECTED)
    command = [sys.executable, "-m", "pytest", "-q"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "4 passed" in done.stdout, done.stdout + done.stderr
    assert len(node.jobs.find()) == 4


def test_the_plugin_loads_by_itself_and_imports_nothing_for_other_tests(tmp_path):
    (tmp_path / "test_other.py").write_text(
        "import sys\n"
        "def test_unrelated(): assert 'headrace' not in sys.modules\n"
        "def test_related(headrace_app): assert headrace_app.jobs == []\n"
    )
    command = [sys.executable, "-m", "pytest", "-q", "-W", "error"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "2 passed" in done.stdout, done.stdout + done.stderr


def test_current_job_has_a_default_and_knows_the_last_attempt(app, headrace_app):
    seen = []

    @app.task(max_attempts=2)
    def flaky() -> None:
        job = headrace.current_job(default=None)
        seen.append(job and job.is_last_attempt)
        if job is not None and not job.is_last_attempt:
            raise ValueError("once more")

    flaky()
    flaky.enqueue().result()
    assert seen == [None, False, True]


def test_an_async_task_gets_the_async_form_of_its_job(app, headrace_app):
    @app.task
    async def count() -> str | None:
        job = aio.current_job(default=None)
        if job is None:
            return None
        job.progress(1, 2)
        assert await job.keep("done", 1)
        assert job.kept == {"done": 1}
        return job.id

    assert asyncio.run(count()) is None
    handle = count.enqueue()
    assert handle.result() == handle.id
    assert handle.info().progress.done == 1
