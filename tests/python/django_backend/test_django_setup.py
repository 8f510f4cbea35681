"""The migration, the settings, the system checks and enqueueing, none of which needs a worker."""

from __future__ import annotations

import re
import uuid
from importlib import import_module
from importlib.util import find_spec

import pytest
from credentials import keygen
from django_site import Site, postgresql, sqlite
from processes import Daemon, reserved_endpoint

FRAMEWORK = "django_tasks" if find_spec("django_tasks") else "django.tasks"


@pytest.fixture(params=["sqlite", pytest.param("postgresql", marks=pytest.mark.ci)])
def site(request, tmp_path):
    if request.param == "sqlite":
        return Site(tmp_path)
    # Other tests leave tables in the default database of the shared server.
    server, name = request.getfixturevalue("server"), f"site_{uuid.uuid4().hex}"
    with import_module("psycopg").connect(server.url(), autocommit=True) as connection:
        connection.execute(f"CREATE DATABASE {name}")
    return Site(tmp_path, postgresql(server, NAME=name))


def test_a_job_commits_with_the_transaction_and_the_migration_is_reversible(site):
    sql = site.run("""
        call_command("migrate", verbosity=0)
        call_command("makemigrations", "--check", verbosity=0)
        tables = ["headrace_outbox", "headrace_outbox_lease", "headrace_outbox_processed"]
        assert connection.introspection.table_names() == ["django_migrations", *tables]

        with transaction.atomic():
            lost = echo.enqueue()
            lost.refresh()
            transaction.set_rollback(True)
        raises(exceptions.TaskResultDoesNotExist, echo.get_result, "nonsense")
        raises(headrace.Unreachable, lost.refresh)  # Only a node could say that it has no such job.

        tomorrow = datetime.now(timezone.utc) + timedelta(days=1)
        later = echo.using(priority=7, queue_name="emails", run_after=tomorrow)
        with transaction.atomic():
            kept = later.enqueue(1, b="two")
        assert echo.get_result(kept.id) == kept
        assert (kept.task, kept.status) == (later, "READY")
        assert (kept.args, kept.kwargs) == ([1], {"b": "two"})
        raises(exceptions.TaskResultMismatch, decline.get_result, kept.id)
        with connection.cursor() as cursor:
            cursor.execute("SELECT id, topic FROM headrace_outbox")
            assert cursor.fetchall() == [(kept.id, "django.shop.tasks.echo")]
            cursor.execute("DELETE FROM headrace_outbox")

        call_command("migrate", "headrace", "zero", verbosity=0)
        assert connection.introspection.table_names() == ["django_migrations"]
        call_command("sqlmigrate", "headrace", "0001")
    """)
    assert "headrace_outbox_lease" in sql


@pytest.mark.slow
def test_the_options_of_a_job_follow_the_task_and_the_settings(tmp_path):
    site = Site(tmp_path)
    site.settings["DATABASES"]["orders"] = sqlite(tmp_path / "orders.db")
    site.settings["USE_TZ"] = False
    site.settings["TASKS"]["dummy"] = {"BACKEND": f"{FRAMEWORK}.backends.dummy.DummyBackend"}
    site.options |= {"DATABASE": "orders", "MAX_ATTEMPTS": 5, "PREFIX": "site"}
    site.run("""
        import json
        call_command("migrate", database="orders", verbosity=0)

        def options(task):
            result = task.enqueue()
            assert task.get_result(result.id) == result and result.enqueued_at.tzinfo is None
            with connections["orders"].cursor() as cursor:
                cursor.execute("SELECT topic, options FROM headrace_outbox ORDER BY seq DESC")
                topic, text = cursor.fetchone()
            assert topic == f"site.{task.module_path}"
            return json.loads(text)

        assert options(echo) == {"max_attempts": 5}
        assert options(cancel) == options(third_time_lucky) == {"max_attempts": 3}

        keyed = task_options(key="order-17", max_attempts=None)(cancel.using())
        twice = task_options(max_attempts=2)(keyed).using(priority=1)
        assert options(twice) == {"key": "order-17", "max_attempts": 2, "priority": 5}
        assert options(keyed) == {"key": "order-17", "max_attempts": 5}
        assert options(cancel) == options(cancel.using()) == {"max_attempts": 3}
        # A task of another backend has Django's own class.
        import shop.tasks
        shop.tasks.undeclared = plain = task(backend="dummy")(undeclared)
        moved = plain.using(backend="default")
        task_options(key="order-18")(moved).enqueue()
        with connections["orders"].cursor() as cursor:
            cursor.execute("SELECT count(*) FROM headrace_outbox WHERE options LIKE '%order-18%'")
            assert cursor.fetchone() == (1,)
        assert options(moved) == {"max_attempts": 5}
        assert task_options(max_attempts=4)(decline) is decline
        assert options(decline) == {"max_attempts": 4}

        noon = options(echo.using(run_after=datetime(2040, 1, 1, 12)))["not_before"]
        assert noon == "2040-01-01T12:00:00+01:00"
        steps = [-100, -50, -49, -10, -9, -2, -1, 1, 2, 9, 10, 49, 50, 99, 100]
        mapped = [options(echo.using(priority=step))["priority"] for step in steps]
        assert mapped == [0, 0, 1, 1, 2, 2, 3, 5, 6, 6, 7, 7, 8, 8, 9]

        raises(TypeError, echo.enqueue, object())
        raises(ValueError, echo.enqueue, float("nan"))
        assert "use max_attempts" in raises(TypeError, task_options, max_retries=3)
        assert "@task(queue_name=" in raises(TypeError, task_options, queue="emails")
        assert "time_limit" in raises(headrace.Invalid, task_options, time_limit="soon")
    """)


@pytest.mark.slow
def test_the_system_checks_name_each_mistake(tmp_path):
    site = Site(tmp_path)
    assert "no issues" in site.manage("check").stdout
    site.settings["DATABASES"]["default"]["OPTIONS"] = {}
    site.settings["DATABASE_ROUTERS"] = ["shop.routers.NoHeadrace"]
    site.settings["TASKS"]["other"] = {
        "BACKEND": "headrace.django.Backend",
        "OPTIONS": {"DATABASE": "missing", "MAX_ATEMPTS": 1, "MAX_ATTEMPTS": 0},
    }
    messages = site.manage("check").stderr
    assert set(re.findall(r"headrace\.(\w\d+)", messages)) == {
        "E002",
        "E003",
        "E004",
        "W001",
        "W002",
    }
    assert "did you mean 'MAX_ATTEMPTS'?" in messages
    site.settings["INSTALLED_APPS"] = ["shop"]
    assert "headrace.E001" in site.run("print([*task_backends['default'].check()])")


@pytest.mark.slow
@pytest.mark.parametrize("option", ["CREDENTIAL", "SECRET_CREDENTIAL"])
def test_the_text_of_a_credential_is_hidden_from_error_mails_or_gets_a_warning(tmp_path, option):
    text = keygen(tmp_path, "shop", role="client").read_text().split()[-1]
    site = Site(tmp_path)
    with Daemon("--credential", str(keygen(tmp_path, "head"))) as daemon:
        site.options |= {option: text, "NODE": daemon.endpoint}
        mail = site.run("""
            from django.views.debug import ExceptionReporter
            task_backends["default"].app.client.publish("order")
            print(ExceptionReporter(None, OSError, OSError(), None, True).get_traceback_text())
        """)
    assert f"'{option}':" in mail
    assert (text in mail) == (option == "CREDENTIAL")
    messages = site.manage("check").stderr
    assert ("headrace.W003" in messages) == (option == "CREDENTIAL")
    assert text not in messages
    site.options |= {"CREDENTIAL": text, "SECRET_CREDENTIAL": text}
    assert "but not both" in site.manage("check").stderr


@pytest.mark.slow
def test_the_worker_explains_why_it_cannot_start(tmp_path):
    site = Site(tmp_path, sqlite(":memory:"))
    assert "is no Headrace backend" in site.manage("headrace_worker", "--backend", "other").stderr
    store = "--data", tmp_path / "data", "--listen", "tcp://127.0.0.1:*"
    assert "is in memory" in site.manage("headrace_worker", *store).stderr
    site.options["IMPORTS"] = ["shop.bad_schedule"]
    done = site.manage("headrace_worker", *store)
    assert done.returncode == 1
    assert "shop.bad_schedule.report has a schedule" in done.stderr


@pytest.mark.slow
def test_the_django_backend_takes_a_list_of_endpoints(tmp_path, node):
    project = Site(tmp_path)
    backend = project.settings["TASKS"]["default"]
    backend["OPTIONS"] = {"NODE": [reserved_endpoint(), node.endpoint]}
    project.run('task_backends["default"].app.client.jobs.add("t")')
    assert node.jobs.count(topic="t") == 1


@pytest.mark.slow
def test_a_shared_change_of_a_task_and_a_reversal_that_deletes_jobs_are_refused(tmp_path):
    site = Site(tmp_path)
    site.run("""
        import headrace, pytest
        from django.core.management import CommandError
        from headrace.django import task_options

        def view(task):
            task_options(key="order-17")(task).enqueue()

        call_command("migrate", verbosity=0)
        call_command("migrate", "headrace", "zero", verbosity=0)
        call_command("migrate", verbosity=0)
        task_options(max_attempts=2)(decline)
        view(decline.using())
        with pytest.raises(headrace.Invalid, match="all later callers"):
            view(echo)
        with pytest.raises(CommandError, match="rows: 1.*were kept"):
            call_command("migrate", "headrace", "zero", verbosity=0)
    """)

    for answer, code in ("n", 1), ("y", 0):  # The second question shows that the row was kept.
        with site.manage_at_terminal("migrate", "headrace", "zero") as migration:
            migration.stdout.wait_for_match("Delete them")
            migration.type(f"{answer}\n")
            assert migration.wait() == code
