"""Default options, queues, templates, `retry_on`, failure hooks and kills for Django's tasks."""

import json

import pytest
from django_site import Site
from waiting import wait_for


def test_the_options_and_the_hook_apply_to_django_tasks(tmp_path):
    site = Site(tmp_path)
    site.options["IMPORTS"] = ["shop.controls"]
    site.options["TASK_OPTIONS"] = {"backoff": 0, "tags": ["shop"]}
    site.options["QUEUE_OPTIONS"] = {"emails": {"rate": "10/s"}}
    assert site.manage("migrate").returncode == 0
    with site.worker():
        site.run("""
            from headrace.django import task_options
            from shop.controls import *

            assert app.client.queues["emails"].info().options == {"rate": "10/s"}
            retried, final = finished(charge.enqueue(1)), finished(charge.enqueue(2, customer="b"))
            assert (retried.attempts, final.attempts) == (10, 1)
            assert final.errors[0].exception_class is ValueError
            assert statuses(final, 1) == ["FAILED"]
            literal = finished(task_options(key="{order}")(charge.using()).enqueue(3))
            step = finished(charge.get_result(charge.bind(4, "d").enqueue().id))
            infos = [app.client.jobs.get(one.id) for one in (retried, final, literal, step)]
            assert [(info.key, info.unique, info.tags[-1:]) for info in infos] == [
                ("customer-guest", "1", ["shop"]),
                ("customer-b", "2", ["shop"]),
                ("{order}", "3", ["shop"]),
                ("customer-d", "4", ["shop"]),
            ]
            from django.db import connection, transaction
            with transaction.atomic(), connection.cursor() as cursor:
                row = task_options(deadline=60)(charge.using()).enqueue(9)
                cursor.execute("SELECT options FROM headrace_outbox WHERE id = %s", [row.id])
                assert '"deadline": "20' in cursor.fetchone()[0]
                transaction.set_rollback(True)
            assert "has no argument order" in raises(headrace.Invalid, charge.enqueue)
            assert "names no parameter" in raises(
                headrace.Invalid, task_options(key="{ordr}"), lambda order: None
            )
            assert "pass the option key" in raises(
                headrace.Invalid, app.client.jobs.add, "django.shop.controls.charge"
            )
            assert "for a copy" in raises(TypeError, task_options(backoff=1), charge.using())
            assert app.client.schedules["django.shop.controls.report"].run().info().key == (
                "report-north"
            )
            # Each of the five failures causes a further one, for which the hook is skipped.
            hook = "django.shop.controls.note"
            until(final, lambda _: app.client.jobs.count(topic=hook, state="SUCCEEDED") == 10)
        """)
    assert list(map(json.loads, (tmp_path / "failures").read_text().splitlines())) == [
        [10, {"order": 1}],
        [1, {"order": 2, "customer": "b"}],
        [1, {"order": 3}],
        [1, {"order": 4, "customer": "d"}],
        [1, {}],
    ]


@pytest.mark.slow
def test_a_stopped_task_sends_one_final_signal_whether_it_is_killed_or_not(tmp_path):
    site = Site(tmp_path)
    site.options["IMPORTS"] = ["shop.kills"]
    assert site.manage("migrate").returncode == 0
    with site.worker("--threads=5", "--drain=10m") as worker:
        stopped = site.run("""
            from shop.kills import *

            # These tasks end when their kill is due, while the neighbour keeps the process alive.
            endings = "return", "raise", "hand_back"
            results = [hold.enqueue("due", ending) for ending in endings]
            results += [hold.enqueue("never"), ahold.enqueue(), hold.enqueue("neighbour")]
            for result in results:
                until(result, lambda _: "task_started Backend RUNNING" in sent(result))
            for result in results[:-1]:
                app.client.jobs.stop(result.id, kill_after=0)
                print(result.id)
        """).split()

        def statuses(id):
            lines = (tmp_path / id).read_text().splitlines()
            return [line.split()[-1] for line in lines if "task_finished" in line]

        for id in stopped[:4]:
            worker.wait_for_log(f"job {id} at django.shop.kills.hold was stopped")
        # A kill between a task's signal and its report to the owner would repeat the signal.
        site.run(f"""
            from shop.kills import hold

            for id in {stopped[:3]}:
                finished(hold.get_result(id))
        """)
        (tmp_path / "neighbour").touch()
        wait_for(lambda: statuses(stopped[3]), 60)
    assert list(map(statuses, stopped)) == [["FAILED"]] * 5


def test_the_checks_report_invalid_options(tmp_path):
    site = Site(tmp_path)
    site.settings["TASKS"]["other"] = {
        "BACKEND": "headrace.django.Backend",
        "OPTIONS": {"QUEUE_OPTIONS": {"emails": {"rate": "fast"}}},
    }
    site.options["TASK_OPTIONS"] = {"priority": 3}
    errors = site.manage("check").stderr
    assert "TASK_OPTIONS: task_options() does not take priority" in errors
    assert "queue emails, option rate" in errors
