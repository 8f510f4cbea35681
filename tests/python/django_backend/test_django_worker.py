"""`manage.py headrace_worker` runs the tasks, and their results say what happened."""

from __future__ import annotations

from pathlib import Path

import postgres
import pytest
from django_site import Site, postgresql


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    site = Site(tmp_path_factory.mktemp("site"))
    site.settings["LOGGING"] = {
        "version": 1,
        "disable_existing_loggers": False,
        "handlers": {"console": {"class": "logging.StreamHandler", "level": "WARNING"}},
        "loggers": {
            "django": {"handlers": ["console"], "level": "INFO"},
            "shop": {"handlers": ["console"], "level": "INFO"},
        },
    }
    # The job's queue does not exist yet.
    site.early_id = site.run("""
        call_command("migrate", verbosity=0)
        early = echo.using(queue_name="emails").enqueue()
        with connection.cursor() as cursor:
            cursor.execute("UPDATE headrace_outbox SET state = 'DEAD', error = 'no queue'")
        early.refresh()
        assert (early.status, early.errors[0].traceback) == ("FAILED", "no queue")
        with connection.cursor() as cursor:
            cursor.execute("UPDATE headrace_outbox SET state = 'PENDING'")
        print(early.id)
    """)
    with site.worker("--threads", "2") as site.process:
        yield site


def test_a_task_returns_its_value_and_sends_the_signals(site):
    site.run("""
        import asyncio
        from shop.urls import beside_the_views

        result = finished(echo.using(priority=100, queue_name="emails").enqueue(1, b=(2,)))
        assert result.return_value == {"args": [1], "kwargs": {"b": [2]}, "keys": {"1": 2}}
        assert (result.attempts, result.errors) == (1, [])
        assert result.enqueued_at and result.started_at == result.last_attempted_at
        assert result.started_at <= result.finished_at
        assert sorted(sent(result)) == [
            "task_enqueued Backend READY",
            "task_finished Backend SUCCESSFUL",
            "task_started Backend RUNNING",
        ]
        info = app.client.jobs.get(result.id)
        assert (info.queue, info.priority) == ("emails", 9)

        result = finished(asyncio.run(aquery.aenqueue()))
        assert asyncio.run(aquery.aget_result(result.id)).return_value == 7
        assert finished(beside_the_views.enqueue()).return_value == "found"
        raises(exceptions.TaskResultDoesNotExist, echo.get_result, "1" * 32)
    """)


def test_a_failure_has_the_class_and_the_traceback_of_its_exception(site):
    site.run("""
        for result in decline.enqueue(), aquery.enqueue(fail=True):
            (error,) = finished(result).errors
            assert (result.status, result.attempts) == ("FAILED", 1)
            assert error.exception_class is Declined
            assert 'raise Declined("no credit")' in error.traceback
            assert "task_finished Backend FAILED" in sent(result)
        assert finished(unserializable.enqueue()).errors[0].exception_class is TypeError

        for result in cancel.enqueue(), cancel_in_group.enqueue():
            assert [error.exception_class for error in finished(result).errors] == [headrace.Cancel]
            assert (result.status, result.attempts) == ("FAILED", 1)
            assert "task_finished Backend FAILED" in sent(result)
    """)


@pytest.mark.slow
def test_a_task_with_retries_keeps_the_error_of_each_attempt(site):
    site.run("""
        app.client.queues["default"].set(backoff="1ms")
        result = finished(third_time_lucky.enqueue())
        assert [error.exception_class for error in result.errors] == [headrace.Retry, ValueError]
        assert result.return_value == [error.exception_class_path for error in result.errors]
        assert result.attempts == 3
        assert result.started_at <= result.last_attempted_at
        ends = [line.split()[2] for line in sent(result) if "finished" in line]
        assert ends == ["READY", "READY", "SUCCESSFUL"]
    """)


@pytest.mark.slow
def test_the_status_follows_the_job(site):
    site.run("""
        tomorrow = datetime.now(timezone.utc) + timedelta(days=1)
        later = echo.using(run_after=tomorrow).enqueue()
        assert app.client.jobs.handle(later.id, 60).info().state == "DELAYED"
        later.refresh()
        assert (later.status, later.attempts, later.started_at) == ("READY", 0, None)

        running = until(wait_for_stop.enqueue(), lambda result: result.status == "RUNNING")
        assert running.attempts == 1
        duplicate = until(wait_for_stop.enqueue(), lambda result: result.status == "RUNNING")
        assert duplicate.started_at == running.started_at
        for result in later, running:
            app.client.jobs.stop(result.id)
            assert finished(result).status == "FAILED"
            assert result.errors[-1].exception_class is headrace.JobFailed
    """)


@pytest.mark.slow
def test_schedules_and_the_tasks_of_an_app_run_in_the_same_worker(site):
    site.run("""
        schedule = app.client.schedules["django.shop.tasks.yearly"]
        assert str(schedule.next[0].tzinfo) == "Europe/Berlin"
        job = schedule.run()
        assert job.result(60) == yearly.get_result(job.id).return_value == job.id

        assert "shop.typed" in app.client.schedules
        with transaction.atomic():
            job = typed.using(db=connection).enqueue(Decimal("1.5"))
        assert job.result(60) == Decimal("10.5")
    """)


def test_only_declared_tasks_run_and_a_job_survives_a_missing_queue(site):
    site.run(f"""
        job = app.client.jobs.add("django.shop.tasks.undeclared")
        assert "no node consumes" in job.info().why
        raises(exceptions.TaskResultDoesNotExist, task_backends["default"].get_result, job.id)

        import sys
        job = app.client.jobs.add("django.colorsys.anything")
        sys.modules.pop("colorsys", None)
        raises(exceptions.TaskResultDoesNotExist, task_backends["default"].get_result, job.id)
        assert "colorsys" not in sys.modules
        assert finished(echo.get_result("{site.early_id}")).status == "SUCCESSFUL"
    """)


@pytest.mark.slow
def test_each_line_of_the_log_appears_once(site):
    id = site.run("print(finished(log.enqueue()).id)")
    site.process.wait_for_log(f"job {id} at django.shop.tasks.log returned")
    lines = ["warning of the shop", "detail of the shop", "warning of Django", "of a library"]
    assert [site.process.log().count(line) for line in lines] == [1, 1, 1, 1]


def test_a_copy_of_a_task_runs_with_its_own_attempts(site):
    site.run("""
        app.client.queues["default"].set(backoff="1ms")
        result = finished(task_options(max_attempts=2)(decline.using()).enqueue())
        ends = [line.split()[2] for line in sent(result) if "finished" in line]
        assert (result.attempts, ends) == (2, ["READY", "FAILED"])
        assert finished(decline.enqueue()).attempts == 1
    """)


@pytest.mark.slow
def test_with_empty_queues_a_job_can_name_any_queue(tmp_path):
    site = Site(tmp_path)
    site.settings["TASKS"]["default"]["QUEUES"] = []
    site.manage("migrate")
    with site.worker() as worker:
        site.run("""
            app.client.queues["limited"].set(concurrency=1)
            names = ["tenant-1", "limited", "default", "tenant-2", "tenant-1"]
            with transaction.atomic():
                results = [echo.using(queue_name=name).enqueue() for name in names]
            assert [finished(result).status for result in results] == ["SUCCESSFUL"] * 5
            assert [app.client.jobs.get(result.id).queue for result in results] == names
            assert app.client.queues["limited"].info().options == {"concurrency": 1}
            assert "queue name" in raises(headrace.Invalid, echo.using(queue_name="a b").enqueue)
        """)
    assert "DEAD" not in worker.log()


def test_a_queue_outside_queues_is_not_created(site):
    site.run("""
        from headrace import outbox
        id = outbox.add(connection, "django.shop.tasks.echo", queue="misspelled")
        assert finished(echo.enqueue()).status == "SUCCESSFUL"
        assert echo.get_result(id).status == "READY"
        assert "misspelled" not in set(app.client.queues)
        with connection.cursor() as cursor:
            cursor.execute("DELETE FROM headrace_outbox WHERE id = %s", [id])
    """)


@pytest.mark.ci
@pytest.mark.skipif(postgres.PROGRAMS is None, reason=postgres.MISSING)
@pytest.mark.parametrize("pool", [False, {"min_size": 0, "max_size": 1, "timeout": 10}])
@pytest.mark.regular
def test_a_job_that_uses_no_database_holds_no_connection(tmp_path, pool):
    with postgres.Server("fsync=off") as server:
        options = {"pool": pool, "application_name": "shop"}
        site = Site(tmp_path, postgresql(server, OPTIONS=options))
        site.manage("migrate")
        with site.worker("--threads", "4"):
            site.run("""
                def count_connections():
                    with connection.cursor() as cursor:
                        cursor.execute(
                            "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'shop'"
                        )
                        return cursor.fetchone()[0]

                idlers = [idle.enqueue(), idle.enqueue(), idle.enqueue(), aidle.enqueue()]
                for result in idlers:
                    until(result, lambda result: "task_started Backend RUNNING" in sent(result))
                # Those of the relay and of this script remain.
                until(result, lambda _: count_connections() == 2)
                assert finished(query.enqueue()).return_value == 7

                app.client.jobs.stop(idlers.pop().id)
                for task in aquery, query, aquery, query:
                    assert finished(task.enqueue()).return_value == 7
                for result in idlers:
                    app.client.jobs.stop(result.id)
            """)


@pytest.mark.ci
@pytest.mark.skipif(postgres.PROGRAMS is None, reason=postgres.MISSING)
def test_a_worker_recovers_when_postgresql_restarts(tmp_path):
    every_kind = """
        results = query.enqueue(), aquery.enqueue()
        assert [finished(result).return_value for result in results] == [7, 7]
        assert typed.using(db=connection).enqueue().result(60) == 7
    """
    with postgres.Server("fsync=off") as server:
        site = Site(tmp_path, postgresql(server, CONN_MAX_AGE=None))
        site.manage("migrate")
        with site.worker() as worker:
            site.run(every_kind)
            assert postgres.PASSWORD not in Path(f"/proc/{worker.pid}/cmdline").read_text()

            server.stop()
            waiting = site.run("print(typed.using(max_attempts=1).enqueue().id)")
            worker.wait_for_log("the database default is unreachable")
            server.start()

            site.run(every_kind + f"    assert app.job('{waiting}').result(60) == 7")
    assert postgres.PASSWORD not in worker.log()


@pytest.mark.ci
@pytest.mark.skipif(postgres.PROGRAMS is None, reason=postgres.MISSING)
@pytest.mark.parametrize("max_age", [0, None])
@pytest.mark.regular
def test_a_hung_database_delays_only_the_tasks_that_may_use_it(tmp_path, max_age):
    prelude = """
        def add(task, **params):
            return app.client.jobs.add(f"django.{task.module_path}", params)
    """
    with postgres.Server("fsync=off") as server:
        site = Site(tmp_path, postgresql(server, CONN_MAX_AGE=max_age))
        site.manage("migrate")
        with site.worker("--threads", "1") as worker:
            site.run(prelude + "    for task in query, echo: add(task).result(60)")
            with server.frozen():
                site.run(prelude + "    for _ in range(20): add(echo).result(8)")
                id = site.run(prelude + "    print(add(query).id)")
                if max_age == 0:  # Otherwise the job waits for the connection of its thread.
                    worker.wait_for_log("the database default is unreachable")
                    site.run(prelude + "    add(echo).result(8)")
            assert site.run(f"print(app.job('{id}').result(60))") == "7"


@pytest.mark.ci
def test_task_finished_is_sent_after_a_time_limit_and_after_a_crash(tmp_path):
    site = Site(tmp_path)
    site.run("call_command('migrate', verbosity=0)")
    with site.worker():
        site.run("""
            app.client.queues["default"].set(max_crashes=1, time_limit=1)
            for task in hang, crash:
                result = finished(task.enqueue())
                until(result, lambda result: "task_finished Backend FAILED" in sent(result))
                assert sum("task_finished" in line for line in sent(result)) == 1
        """)


def test_task_finished_has_the_outcome_that_the_owner_has_stored(site):
    site.run("""
        assert statuses(follow_up_in.enqueue("missing"), 2) == ["READY", "FAILED"]
        assert statuses(afollow_up_in.enqueue("missing"), 1) == ["FAILED"]
        for task in follow_up_in, afollow_up_in:
            assert statuses(task.enqueue("default"), 1) == ["SUCCESSFUL"]

        stopped = until(idle.enqueue(), lambda result: result.status == "RUNNING")
        until(stopped, lambda result: "task_started Backend RUNNING" in sent(result))
        app.client.jobs.stop(stopped.id)
        assert statuses(stopped, 1) == ["FAILED"]
        assert finished(stopped).attempts == 1
    """)


def test_a_task_that_returns_after_it_has_seen_stopping_is_not_successful(site):
    site.run("""
        from headrace.django import task_options
        result = task_options(soft_time_limit=0.05, max_attempts=2)(idle.using()).enqueue()
        assert statuses(result, 2) == ["READY", "FAILED"]
    """)


@pytest.mark.parametrize("kind", ["large", "int", "text", "object", "bytes"])
def test_task_finished_says_failed_if_the_result_cannot_be_stored(site, kind):
    site.run(f"""
        result = unstorable.enqueue("{kind}")
        assert statuses(result, 1) == ["FAILED"]
        assert (result.status, len(result.errors)) == ("FAILED", 1), result
        assert "its result cannot be stored" in result.errors[0].traceback, result
    """)


@pytest.mark.slow
def test_task_finished_is_sent_for_jobs_that_are_not_retained(tmp_path):
    site = Site(tmp_path)
    site.run("call_command('migrate', verbosity=0)")
    with site.worker():
        site.run("""
            app.client.queues["default"].set(keep=0, keep_failed=0)
            result = follow_up_in.enqueue("default")
            other = finished(urgent_mail.enqueue("ada"))
            until(other, lambda _: "task_finished Backend SUCCESSFUL" in sent(result))

            stopped = idle.enqueue()
            until(other, lambda _: "task_started Backend RUNNING" in sent(stopped))
            app.client.jobs.stop(stopped.id)
            until(other, lambda _: "task_finished" in sent(stopped)[-1])
            assert sent(stopped)[-1] == "task_finished Backend FAILED", sent(stopped)
        """)


@pytest.mark.slow
def test_the_check_of_the_database_survives_errors_of_the_driver(site):
    site.run("""
        import threading
        from unittest import mock
        from headrace._worker import django_connections

        probe = django_connections.Probe("default")
        missing = OSError("no driver")
        with mock.patch.object(django_connections, "outside_pool", side_effect=missing):
            assert probe.failure(briefly=False) == "no driver"

        closed = threading.Event()
        def close():
            closed.set()
            raise OSError("cannot close")
        database = mock.Mock(vendor="postgresql", close=close)
        with mock.patch.object(django_connections, "outside_pool", return_value=database):
            deadline = time.monotonic() + 30
            while probe.failure(briefly=False) is not None:
                assert time.monotonic() < deadline
            assert closed.wait(30)
            assert probe.failure(briefly=False) is None
    """)


@pytest.mark.slow
def test_a_job_gets_the_declared_options_unless_its_copy_has_the_defaults(site):
    site.run("""
        def options(id):
            info = app.client.jobs.get(id)
            return info.queue, info.priority, info.max_attempts

        by_topic = app.client.jobs.add("django.shop.tasks.urgent_mail", {"args": ["ada"]})
        assert options(by_topic.id) == ("emails", 9, 1)
        plain = urgent_mail.using(priority=0, queue_name="default").enqueue("ada")
        assert options(finished(plain).id) == ("default", 4, 1)
    """)


def test_a_job_whose_arguments_no_worker_accepts_fails_with_its_signal(site):
    site.run("""
        result = finished(urgent_mail.enqueue("ada", language="de"))
        assert [error.exception_class for error in result.errors] == [TypeError]
        until(result, lambda result: "task_finished Backend FAILED" in sent(result))
        assert app.client.jobs.get(result.id).state == "ERROR"
        # This TypeError comes from inside the function, which must not run again.
        assert app.client.jobs.get(finished(urgent_mail.enqueue(None)).id).state == "GIVEN_UP"
    """)


def test_a_job_with_a_new_parameter_goes_to_a_worker_that_accepts_it(site):
    site.run("""
        with headrace.Node(join=os.environ["HEADRACE_NODE"]) as new:
            new.consume("django.shop.tasks.urgent_mail", lambda job: "new")
            deadline, outcomes = time.monotonic() + 60, []
            while finished(urgent_mail.enqueue("ada")).return_value != "new":
                assert time.monotonic() < deadline
            while "rerouted" not in outcomes:
                assert time.monotonic() < deadline
                result = finished(urgent_mail.enqueue("ada", language="de"))
                assert (result.return_value, result.errors) == ("new", [])
                outcomes = [one.outcome for one in new.jobs.get(result.id).delivery_log]
    """)


@pytest.mark.slow
def test_a_worker_warns_of_its_async_tasks_only_under_gevent(site, tmp_path, monkeypatch):
    assert "gevent has patched" not in site.process.log()

    patched = Site(tmp_path)
    patched.manage("migrate")
    (tmp_path / "sitecustomize.py").write_text("from gevent import monkey; monkey.patch_all()")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    with patched.worker() as worker:
        (warning,) = (line for line in worker.log().splitlines() if "gevent has patched" in line)
    assert "WARNING" in warning
    assert "shop.tasks.aquery" in warning and "shop.tasks.query" not in warning
