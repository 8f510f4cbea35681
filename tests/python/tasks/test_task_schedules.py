"""Schedules on tasks, which only workers declare."""

import queue
from contextlib import closing
from unittest.mock import MagicMock

import headrace
import pytest
from headrace._tasks import schedules as task_schedules
from task_support import working
from waiting import wait_for


def version(*names, app_name="shop", **options):
    """Returns one version of an app, with a nightly task for each name."""
    app = headrace.App(app_name, **options)
    for name in names:
        app.task(lambda: None, name=f"{app_name}.{name}", schedule="0 3 * * *")
    return app


def joined(node):
    return headrace.Node(join=node.endpoint)


def active(node):
    return [info.name for info in node.schedules.list() if info.state == "active"]


def test_a_scheduled_task_runs_with_its_options_and_defaults(node):
    app, runs = headrace.App("shop"), queue.SimpleQueue()

    @app.task(schedule="every 1s", tz="Europe/Berlin", priority=8, tags="report", level="os")
    def report(kind: str = "full") -> None:
        runs.put((kind, headrace.current_job().id))

    with working(app, node):
        app.declare_schedules(node)
        kind, id = runs.get(timeout=30)
    job = node.jobs.get(id)
    assert (kind, job.priority, "report" in job.tags) == ("full", 8, True)
    assert node.schedules["shop.report"].info().tz == "Europe/Berlin"


def test_a_producer_declares_no_schedule(node):
    with closing(version("nightly", node=node.endpoint)) as app:
        app.tasks["shop.nightly"].enqueue()
    assert node.schedules.list() == []


def test_an_invalid_schedule_names_its_task(node):
    app = headrace.App("shop")
    app.task(lambda: None, name="shop.nightly", schedule="0 25 * * *")
    with pytest.raises(headrace.Invalid, match="the schedule of the task shop.nightly is invalid"):
        app.declare_schedules(node)


@pytest.mark.slow
def test_a_schedule_ends_when_it_leaves_the_code_and_returns_after_a_rollback(tmp_path):
    for names in ("a", "b"), ("a",), (), ("a", "b"):
        with headrace.Node(data=tmp_path) as node:
            version(*names).declare_schedules(node)
            assert active(node) == [f"shop.{name}" for name in names]


def test_the_schedules_of_others_and_a_suspension_stay(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        version("a", app_name="mail").declare_schedules(node)
        version("a").declare_schedules(node)
        node.schedules["shop.a"].suspend()
        node.schedules.set("shop.by_hand", "0 3 * * *", job="shop.by_hand")
    with headrace.Node(data=tmp_path) as node:
        version("a").declare_schedules(node)
        assert active(node) == ["mail.a", "shop.by_hand"]
        assert node.schedules["shop.a"].info().state == "suspended"


@pytest.mark.slow
def test_in_a_rolling_deploy_a_schedule_ends_with_the_last_old_worker(node, monkeypatch):
    monkeypatch.setattr(task_schedules, "_CHECK_EVERY", 0.05)
    with joined(node) as old, joined(node) as new:
        version("a", "b").declare_schedules(old)
        wait_for(lambda: not node.schedules["shop.b"].info().orphan)
        version("a").declare_schedules(new)
        assert active(node) == ["shop.a", "shop.b"]
        old.close()
        wait_for(lambda: active(node) == ["shop.a"])


@pytest.mark.slow
def test_a_schedule_ends_with_an_old_worker_that_started_after_the_new_one(node, monkeypatch):
    monkeypatch.setattr(task_schedules, "_CHECK_EVERY", 0.02)
    with joined(node) as new:
        version("a").declare_schedules(new)
        with joined(node) as old:
            version("a", "b").declare_schedules(old)
            assert active(node) == ["shop.a", "shop.b"]
        wait_for(lambda: active(node) == ["shop.a"])


def test_a_person_cannot_remove_the_schedule_of_a_running_worker(tmp_path):
    with headrace.Node(data=tmp_path) as node, headrace.connect(node.endpoint) as client:
        version("a").declare_schedules(node)
        with pytest.raises(headrace.InUse, match="headrace schedule suspend shop.a"):
            client.schedules["shop.a"].remove()
        assert active(node) == ["shop.a"]
    with headrace.Node(data=tmp_path) as node, headrace.connect(node.endpoint) as client:
        client.schedules["shop.a"].remove()
        version("a").declare_schedules(node)
        assert active(node) == []


def test_a_running_worker_restores_a_schedule_only_if_a_worker_removed_it(node, monkeypatch):
    monkeypatch.setattr(task_schedules, "_CHECK_EVERY", 0.02)
    version("a", "b").declare_schedules(node)
    node.schedules["shop.a"].remove()
    # An old worker does this when the new worker is cut off.
    task_schedules._remove("shop", node, "shop.b")
    wait_for(lambda: active(node) == ["shop.b"])
    wait_for(lambda: node.settings.items("$outdated.") == [])
    assert active(node) == ["shop.b"]


def test_a_second_app_cannot_schedule_the_topic_of_the_first(node):
    def declare(name, at):
        app = headrace.App(name)
        app.task(lambda: None, name="cleanup", schedule="@yearly")
        app.declare_schedules(at)

    declare("shop", node)
    with joined(node) as other, pytest.raises(headrace.InUse, match="schedule cleanup"):
        declare("mail", other)


@pytest.mark.parametrize("error", [headrace.Full, headrace.Timeout])
def test_a_removal_that_cannot_be_recorded_is_logged(caplog, error):
    node = MagicMock()
    node.settings.__setitem__.side_effect = error("not stored")
    task_schedules._remove("shop", node, "shop.b")
    [warning] = [record for record in caplog.records if record.levelname == "WARNING"]
    assert warning.headrace_code == "task.removal_not_recorded"
    assert "shop.b" in warning.message and "not stored" in warning.message


@pytest.fixture
def checks(monkeypatch):
    """The periodic checks of workers, which the test calls instead of a thread."""
    found = []
    monkeypatch.setattr(task_schedules, "keep_checking", lambda _, check, __: found.append(check))
    return found


def test_a_worker_keeps_what_a_person_schedules_with_the_tag_of_the_app(node, checks):
    with headrace.connect(node.endpoint) as client:
        client.schedules.set("extra", "0 4 * * *", job="shop.a", tags="app:shop")
    version("a").declare_schedules(node)
    assert [check() for check in checks] == [False]
    assert active(node) == ["extra", "shop.a"]


def test_two_apps_of_one_name_in_one_worker_both_keep_their_schedules(node, checks):
    version("a").declare_schedules(node)
    version("b").declare_schedules(node)
    for check in checks * 2:
        check()
        assert active(node) == ["shop.a", "shop.b"]


def test_two_functions_that_claim_one_schedule_are_warned(pair, caplog):
    for node, module in zip(pair, ("carts", "mails"), strict=True):

        def cleanup() -> None:
            pass

        cleanup.__module__ = module
        app = headrace.App("shop")
        app.task(cleanup, schedule="@yearly")
        app.declare_schedules(node)
    wait_for(lambda: "schedule shop.cleanup is also defined by a program of" in caplog.text)
