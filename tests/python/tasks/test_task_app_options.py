"""The default options and the queues of an app."""

from datetime import timedelta

import headrace
import pytest
from headrace._tasks import queues
from waiting import wait_for


def test_a_task_has_the_defaults_that_it_does_not_set_or_remove(node):
    defaults = {"max_attempts": 3, "priority": 7, "tags": iter(["shop"]), "tz": "Asia/Tokyo"}
    app = headrace.App("shop", defaults=defaults)
    plain = app.task(lambda: None, name="shop.plain")
    own = app.task(lambda: None, name="shop.own", max_attempts=5, priority=None, schedule="@yearly")
    assert plain.options == {"max_attempts": 3, "priority": 7, "tags": ("shop",)}
    assert own.options == {"max_attempts": 5, "tags": ("shop",)}
    app.declare_tasks(node)
    app.declare_schedules(node)
    by_topic = node.jobs.add("shop.plain").info()
    assert (by_topic.max_attempts, by_topic.priority) == (3, 7)
    assert [(one.name, one.tz) for one in node.schedules.list()] == [("shop.own", "Asia/Tokyo")]


@pytest.mark.parametrize(
    ("keywords", "message"),
    [
        ({"defaults": {"unique": "{order}"}}, "defaults: unique cannot have a default"),
        ({"defaults": {"max_retries": 3}}, "no option 'max_retries'; use max_attempts"),
        ({"defaults": {"priority": 12}}, "priority"),
        ({"defaults": ["priority"]}, "defaults: expected a dict"),
        ({"queues": ["mail"]}, "queues: expected options by queue"),
        ({"queues": {"mail": "10/s"}}, "queues: expected options by queue"),
        ({"queues": {"mail box": {}}}, "invalid queue name"),
        ({"queues": {"mail": {"rat": "10/s"}}}, "queues have no option 'rat'"),
        ({"queues": {"mail": {"rate": "fast"}}}, "queue mail, option rate"),
    ],
)
def test_a_mistake_is_refused_by_the_constructor(keywords, message):
    with pytest.raises(headrace.Invalid, match=message):
        headrace.App("shop", **keywords)


def deploy(node, app_name="shop", **options):
    headrace.App(app_name, queues={"mail": options}).declare_tasks(node)
    return node.queues["mail"].info().options


def test_a_queue_follows_the_code(node):
    first = deploy(node, rate="10/s", topics=("mail.>",), lease=timedelta(minutes=1))
    assert first == {"rate": "10/s", "topics": ["mail.>"], "lease": 60}
    assert deploy(node, rate="5/s", concurrency=2) == {"rate": "5/s", "concurrency": 2}
    node.queues["mail"].remove()
    assert deploy(node, rate="5/s", concurrency=2) == {"rate": "5/s", "concurrency": 2}


def test_a_change_by_an_operator_lasts_until_the_code_changes_that_option(node, caplog):
    deploy(node, rate="10/s", concurrency=2)
    assert "keeps" not in caplog.text
    node.queues["mail"].set(rate="1/s", weight=3)
    assert deploy(node, rate="10/s", concurrency=4) == {
        "rate": "1/s",
        "concurrency": 4,
        "weight": 3,
    }
    assert "mail keeps rate=1/s, which was set after the app had declared rate=10/s" in caplog.text
    assert deploy(node, rate="20/s", concurrency=4)["rate"] == "20/s"


def test_two_apps_do_not_take_turns_at_one_queue(node, caplog):
    deploy(node, "shop", rate="10/s")
    deploy(node, "blog", rate="5/s", weight=2)
    assert deploy(node, "shop", rate="10/s") == {"rate": "5/s", "weight": 2}
    assert "mail keeps rate=5/s" in caplog.text


def test_the_queue_of_an_old_worker_prevails_only_while_that_worker_runs(node, monkeypatch):
    monkeypatch.setattr(queues, "_CHECK_EVERY", 0.02)
    with headrace.Node(join=node.endpoint) as new:
        deploy(new, rate="5/s")
        with headrace.Node(join=node.endpoint) as old:
            wait_for(lambda: old.id in [member.id for member in new.members()])
            assert deploy(old, rate="10/s", weight=2) == {"rate": "10/s", "weight": 2}
        wait_for(lambda: node.queues["mail"].info().options == {"rate": "5/s"})
