"""The options of a task apply to a job that is added by its topic."""

import sqlite3
import threading
import time
from contextlib import closing

import headrace
import pytest
from commands import say
from headrace import outbox
from headrace._tasks import records
from processes import run_script
from task_support import working
from waiting import wait_for

OPTIONS = {"max_attempts": 2, "priority": 7, "queue": "billing"}


def version(name="shop.charge", *, node=None, **options):
    """Returns one version of an app, whose task always fails."""
    app = headrace.App("shop", node=node)

    @app.task(name=name, **options)
    def charge() -> None:
        raise headrace.Retry(after=0)

    return app


def options_of(node, job_id):
    info = node.jobs.get(job_id)
    return info.max_attempts, info.priority, info.queue


def new_job_options(node, topic="shop.charge", **options):
    return options_of(node, node.jobs.add(topic, **options).id)


def test_every_way_to_add_a_job_gets_the_options(node, tmp_path):
    node.queues["billing"].set(priority=1, max_attempts=5)
    version(**OPTIONS).declare_tasks(node)
    node.schedules.set("yearly", "@yearly", job="shop.charge")
    node.consume("parent", lambda job: job.add("shop.charge"))
    with closing(sqlite3.connect(tmp_path / "shop.db")) as db:
        outbox.create(db)
        row = outbox.add(db, "shop.charge")
        db.commit()
    node.relay(f"sqlite:{tmp_path / 'shop.db'}")
    wait_for(lambda: node.jobs.count(topic="shop.charge") == 1)
    with headrace.connect(node.endpoint) as client:
        ids = {
            "row": row,
            "node": node.jobs.add("shop.charge").id,
            "client": client.jobs.add("shop.charge").id,
            "batch": client.jobs.add_many([{"topic": "shop.charge"}] * 2)[1].id,
            "command": say(node, "job add shop.charge").stdout.strip(),
            "schedule": node.schedules["yearly"].run().id,
            "follow-up": node.jobs.add("parent").result(30),
        }
    found = {way: options_of(node, id) for way, id in ids.items()}
    assert found == dict.fromkeys(ids, (2, 7, "billing"))
    assert new_job_options(node, "shop.other") == (10, 4, "default")


def test_the_options_of_an_add_take_precedence_even_if_they_are_the_usual_ones(node):
    node.queues["billing"].set()
    version(**OPTIONS).declare_tasks(node)
    assert new_job_options(node, max_attempts=10, priority=4, queue="default") == (10, 4, "default")
    assert new_job_options(node, priority=0) == (2, 0, "billing")


def test_an_option_that_using_removes_stays_removed(node):
    node.queues["billing"].set()
    with closing(version(node=node.endpoint, tags="paid", **OPTIONS)) as app:
        app.declare_tasks(node)
        task = app.tasks["shop.charge"].using(queue=None, max_attempts=None)
        for job in task.enqueue(), *task.enqueue_many([()]):
            assert options_of(node, job.id) == (10, 7, "default")
        restored = task.using(queue="billing", max_attempts=3).enqueue()
        assert node.jobs.get(restored.id).tags == ["paid"]


def test_the_attempts_apply_to_a_job_from_before_the_first_worker(node):
    job = node.jobs.add("shop.charge")
    app = version(max_attempts=2)
    app.declare_tasks(node)
    with working(app, node), pytest.raises(headrace.JobFailed):
        job.result(30)
    assert (job.info().state, job.info().attempt) == ("GIVEN_UP", 2)


def test_the_time_limits_apply_unless_the_job_has_its_own(node):
    app, release = headrace.App("shop"), threading.Event()

    @app.task(max_attempts=1, time_limit=0.1)
    def hard() -> None:
        release.wait(30)

    @app.task(soft_time_limit="100ms")
    def soft() -> str | None:
        wait_for(lambda: headrace.current_job().stopping)
        return headrace.current_job().stop_reason

    node.queues["default"].set(time_limit="1h", soft_time_limit="1h")
    jobs = {
        "100ms": node.jobs.add("shop.hard"),
        "200ms": node.jobs.add("shop.hard", time_limit=0.2),
    }
    app.declare_tasks(node)
    with working(app, node, parallel=3):
        try:
            for limit, job in jobs.items():
                with pytest.raises(headrace.JobFailed, match=f"time limit of {limit}"):
                    job.result(20)
        finally:
            release.set()
        assert node.jobs.add("shop.soft").result(30) == "soft_time_limit"


def test_the_options_survive_a_restart_and_reach_other_owners(tmp_path):
    with headrace.Node(data=tmp_path / "first") as first:
        first.queues["billing"].set()
        with headrace.Node(join=first.endpoint) as worker:
            version(**OPTIONS).declare_tasks(worker)
    with headrace.Node(data=tmp_path / "first") as first:
        assert new_job_options(first) == (2, 7, "billing")
        with headrace.Node(data=tmp_path / "second", join=first.endpoint) as second:
            wait_for(lambda: new_job_options(second) == (2, 7, "billing"))


def test_the_options_follow_the_code(node):
    version(max_attempts="unlimited").declare_tasks(node)
    assert new_job_options(node) == (2**32 - 1, 4, "default")
    version().declare_tasks(node)
    assert new_job_options(node) == (10, 4, "default")


def test_an_old_worker_that_starts_later_prevails_only_while_it_runs(node, monkeypatch):
    monkeypatch.setattr(records, "_CHECK_EVERY", 0.02)
    with headrace.Node(join=node.endpoint) as new:
        version(max_attempts=1).declare_tasks(new)
        with headrace.Node(join=node.endpoint) as old:
            wait_for(lambda: old.id in [member.id for member in new.members()])
            version(max_attempts=5).declare_tasks(old)
            assert new_job_options(node)[0] == 5
        wait_for(lambda: new_job_options(node)[0] == 1)


def test_an_expensive_check_is_repeated_less_often():
    starts = []

    def check():
        starts.append(time.monotonic())
        if len(starts) == 2:
            raise headrace.Closed("the test is over")
        until = time.thread_time() + 0.005
        while time.thread_time() < until:
            pass
        return True

    records.keep_checking("test-checks", check, 0.001)
    wait_for(lambda: len(starts) == 2)
    assert starts[1] - starts[0] >= 0.25


@pytest.mark.parametrize("lasting", [0, 3600])
def test_only_a_lasting_failure_of_the_checks_is_logged(monkeypatch, caplog, lasting):
    monkeypatch.setattr(records, "_LOG_FAILURE_AFTER", lasting)
    caplog.set_level("INFO", "headrace")
    outcomes = [headrace.Forbidden("no right")] * 3 + [None, None, headrace.Closed("closed")]

    def check():
        if error := outcomes.pop(0):
            raise error
        return True

    records.keep_checking("the test's options", check, 0.001)
    wait_for(lambda: not outcomes)
    logged = [record for record in caplog.records if "the test's options" in record.message]
    expected = [] if lasting else ["task.check_failed", "task.check_recovered"]
    assert [record.headrace_code for record in logged] == expected
    assert lasting or "no right" in logged[0].message


def test_the_checks_run_while_no_greenlet_can():
    done = run_script(
        """
        from gevent import monkey
        monkey.patch_all()
        import headrace
        from headrace._tasks import records

        checked = monkey.get_original("_thread", "allocate_lock")()
        checked.acquire()

        def check():
            checked.release()
            raise headrace.Closed("the test is over")

        records.keep_checking("the test's options", check, 0.001)
        print(checked.acquire(timeout=10))
        """
    )
    assert done.stdout == "True\n", done.stderr


def test_a_missing_queue_does_not_refuse_the_job(node):
    version(**OPTIONS).declare_tasks(node)
    assert new_job_options(node) == (2, 7, "default")


def test_a_topic_may_be_longer_than_the_name_of_a_setting(node):
    topic = ".".join(["word" * 50] * 3)
    version(topic, max_attempts=3).declare_tasks(node)
    assert new_job_options(node, topic)[0] == 3


def test_an_invalid_record_is_reported_and_its_other_options_apply(node, caplog):
    options = {"priority": 12, "max_attempts": 3, "later": True}
    node.settings["$task.shop.charge"] = {"topic": "shop.charge", "options": options}
    node.settings["$task.shop.other"] = "nonsense"
    assert new_job_options(node) == (3, 4, "default")
    wait_for(lambda: "setting $task.shop.charge: option 'priority'" in caplog.text)
    version("shop.other", priority=9).declare_tasks(node)
    assert new_job_options(node, "shop.other")[1] == 9
