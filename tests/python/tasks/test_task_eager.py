"""App(eager=True). test_task_as_given.py compares its values and limits with those of a node."""

import asyncio
import importlib
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from processes import run_script
from task_support import echo_function
from waiting import wait_for


@pytest.fixture
def app(request):
    return headrace.App(request.node.name[:40], eager=True)


def test_enqueue_runs_retries_follow_ups_and_workflows(app):
    seen = []
    echo = app.task(echo_function(int))

    @app.task
    async def note(value) -> None:
        seen.append(value)

    @app.task
    def begin() -> headrace.Workflow[None]:
        note.using(delay="1h").enqueue(attempt := headrace.current_job().attempt)
        if attempt == 1:
            raise OSError
        return headrace.gather(echo.bind(7), echo.bind(8)).then(note)

    assert app.job(begin.enqueue().id).info().state == "SUCCEEDED"
    asyncio.run(begin.aenqueue())
    assert seen == [2, [7, 8]] * 2


def test_a_failure_is_logged_and_reaches_hooks_handlers_and_the_handle(app, caplog):
    seen = []

    @app.task(max_attempts=1)
    def fail(order: int) -> None:
        raise ValueError("declined")

    @app.task
    def handle(error: headrace.JobFailed) -> None:
        seen.append(error.state)

    @app.on_failure
    def note(failure):
        seen.append(failure.arguments)

    job = fail.bind(7).on_error(handle).enqueue()
    assert seen == [{"order": 7}, "GIVEN_UP"]
    assert "ValueError: declined" in caplog.text
    with pytest.raises(headrace.JobFailed) as failure:
        job.result()
    assert isinstance(failure.value.__cause__, ValueError)
    assert job.retry().info().state == "GIVEN_UP"


def test_each_thread_runs_its_own_jobs(app):
    barrier = threading.Barrier(4)

    @app.task
    def where(_=None) -> int:
        barrier.wait(30)
        return threading.get_ident()

    def runs_here(_):
        return where.bind().then(where).enqueue().result() == threading.get_ident()

    with ThreadPoolExecutor(4) as pool:
        assert all(pool.map(runs_here, range(4)))


def test_old_jobs_are_forgotten_and_a_window_ends(app):
    echo = app.task(echo_function(int))
    kept, forgotten = echo.enqueue(1), echo.enqueue(2).id
    long, short = echo.using(unique="a", unique_for="1h"), echo.using(unique="b", unique_for=0.05)
    long.enqueue(3), short.enqueue(4)
    echo.enqueue_many((n,) for n in range(1000))
    assert (kept.result(), long.enqueue(5).result()) == (1, 3)
    wait_for(lambda: short.enqueue(6).result() == 6)
    with pytest.raises(headrace.NotFound):
        app.job(forgotten).info()


@pytest.mark.parametrize("now", [False, True])
def test_an_endless_chain_ends_and_frees_its_key(app, now):
    @app.task(unique="one")
    def poll(goes_on: bool) -> None:
        if goes_on:
            poll.using(now=now).enqueue(True)

    with pytest.raises(headrace.Invalid, match="1000 times.*run a worker"):
        poll.enqueue(True)
    assert not poll.enqueue(False).existed


def test_a_job_with_now_can_be_awaited_and_outlives_a_failure(app):
    echo, seen = app.task(echo_function(int)).using(now=True), []

    @app.task(max_attempts=1)
    async def outer() -> None:
        seen.append(await (await echo.aenqueue(1)))
        with ThreadPoolExecutor(1) as pool:
            seen.append(pool.submit((await echo.aenqueue(2)).result, 10).result())
        seen.append(await echo.aenqueue(3))
        raise ValueError

    outer.enqueue()
    assert (seen.pop().info().state, seen) == ("SUCCEEDED", [1, 2])


def test_a_plain_task_does_not_see_the_callers_loop(app):
    task = app.task(lambda: asyncio.run(asyncio.sleep(0, 7)), name="plain")

    async def view():
        return task.enqueue().result()

    assert asyncio.run(view()) == 7


@pytest.mark.parametrize(("options", "attempts"), [({}, 2), ({"retry_on": OSError}, 1)])
def test_an_exit_fails_the_attempt_unless_a_signal_caused_it(app, options, attempts):
    def leave(*_):
        sys.exit(3)

    async def aleave():
        leave()

    for name, function in ("plain", lambda: sys.exit(3)), ("coroutine", aleave):
        task = app.task(function, name=name, max_attempts=2, **options)
        for job in task.enqueue(), asyncio.run(task.aenqueue()):
            with pytest.raises(headrace.JobFailed, match="SystemExit") as failure:
                app.job(job.id).result()
            assert failure.value.attempts == attempts

    task = app.task(lambda: signal.raise_signal(signal.SIGUSR1), name="signal", **options)
    previous = signal.signal(signal.SIGUSR1, leave)
    try:
        with pytest.raises(SystemExit):
            task.enqueue()
    finally:
        signal.signal(signal.SIGUSR1, previous)


def test_an_async_task_uses_the_thread_of_a_synchronous_view():
    done = run_script("""
        import asyncio, headrace, threading
        from asgiref.sync import sync_to_async

        @headrace.App("shop", eager=True).task
        async def where() -> int:
            return await asyncio.wait_for(sync_to_async(threading.get_ident)(), 10)

        def view():
            return where.enqueue().result() == threading.get_ident()

        print(view(), asyncio.run(sync_to_async(view)()))
    """)
    assert done.stdout == "True True\n", done.stderr


def test_the_job_of_another_app_reaches_its_node(app, node, monkeypatch):
    monkeypatch.setenv("HEADRACE_NODE", node.endpoint)
    remote = headrace.App("remote").task(echo_function(int))
    app.task(lambda: remote.enqueue(1).id, name="send").enqueue().result()
    remote.app.close()
    assert node.jobs.count(topic="remote.echo") == 1


def test_the_fixture_collects_the_jobs_of_an_eager_app(app, headrace_app):
    app.task(echo_function(int)).enqueue(1)
    assert len(headrace_app.jobs) == 1


def test_djangos_transactions_and_lazy_strings():
    done = run_script("""
        import django, headrace
        from django.conf import settings
        from django.db import connection, transaction
        from django.utils.translation import gettext_lazy, override

        database = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
        settings.configure(DATABASES={"default": database})
        django.setup()

        @headrace.App("shop", eager=True).task(unique="{subject}")
        def mail(subject: str, lines: list[str | int], untyped) -> None:
            print([subject, lines, untyped])

        text = gettext_lazy("Monday")
        for rolls_back in True, False:
            with transaction.atomic(), override("de"):
                print(mail.using(db=connection).enqueue(text, [text], text).info().state)
                transaction.set_rollback(rolls_back)
        with transaction.atomic():
            savepoint = transaction.savepoint()
            mail.using(db=connection).enqueue("undone", [], None)
            transaction.savepoint_rollback(savepoint)
        transaction.set_autocommit(False)
        try:
            mail.using(db=connection).enqueue("unnoticed", [], None)
        except headrace.Invalid as error:
            assert "autocommit is off" in str(error)
    """)
    assert done.stdout == "PENDING\nPENDING\n['Montag', ['Montag'], 'Montag']\n", done.stderr


def test_the_hooks_of_included_modules_run(tmp_path, monkeypatch):
    (tmp_path / "eager_shop.py").write_text(
        "import headrace\n"
        "app = headrace.App('eager_shop', eager=True, include=['eager_hooks'])\n"
        "seen = []\n"
        "@app.task\n"
        "def fail(): raise headrace.GiveUp('declined')\n"
    )
    (tmp_path / "eager_hooks.py").write_text(
        "from eager_shop import app, seen\n@app.on_failure\ndef note(failure): seen.append(1)\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    shop = importlib.import_module("eager_shop")
    shop.fail.enqueue()
    assert shop.seen == [1]


def test_an_app_factory_runs_the_tasks_of_its_latest_app():
    for number in range(10):
        task = headrace.App("factory", eager=True).task(lambda _, n=number: n, name="which")
        assert task.bind(0).then(task).enqueue().result() == number


def test_a_string_for_the_attribute_eager_is_refused():
    app = headrace.App("shop")
    with pytest.raises(headrace.Invalid, match="expected True or False, found 'false'"):
        app.eager = "false"
    assert app.eager is False


def test_removing_an_option_causes_no_warning_about_tags(app, caplog):
    app.task(lambda: None, name="mail", priority=9).using(priority=None).enqueue()
    assert caplog.messages == []
