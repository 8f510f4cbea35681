"""Old and new code run side by side, and a task enqueues many jobs."""

import logging
import threading

import headrace
import pytest
from task_support import working
from waiting import wait_for


def old_mail(to: str) -> str:
    return "old"


async def old_async_mail(to: str) -> str:
    return "old"


def new_mail(to: str, language: str = "en") -> str:
    return language


def version(function):
    app = headrace.App("shop")
    app.task(function, name="shop.mail", max_attempts=1)
    return app


def errors(caplog):
    return [record.getMessage() for record in caplog.records if record.levelno >= logging.ERROR]


def wait_for_consumers(node, count):
    node.jobs.add("shop.mail", {"to": "ada"}).result(30)
    wait_for(lambda: len(node.queues["default"].info().consumers) == count)


@pytest.mark.parametrize("old_function", [old_mail, old_async_mail])
def test_a_job_with_a_new_parameter_goes_to_the_new_worker(pair, caplog, old_function):
    owner, other = pair
    with working(version(old_function), owner), working(version(new_mail), other):
        wait_for_consumers(owner, 2)
        params = {"to": "ada", "language": "de"}
        jobs = owner.jobs.add_many([{"topic": "shop.mail", "params": params}] * 20)
        assert [job.result(30) for job in jobs] == ["de"] * 20
    outcomes = {delivery.outcome for job in jobs for delivery in job.info().delivery_log}
    assert outcomes == {"rerouted", "succeeded"}
    assert errors(caplog) == []


def test_a_job_that_no_worker_can_read_ends_as_error(pair):
    owner, other = pair
    with working(version(old_mail), owner), working(version(new_mail), other):
        wait_for_consumers(owner, 2)
        job = owner.jobs.add("shop.mail", {"to": "ada", "copy": True})
        with pytest.raises(headrace.JobFailed, match="no parameter 'copy'"):
            job.result(30)
    assert job.info().state == "ERROR"
    assert [delivery.outcome for delivery in job.info().delivery_log] == ["rerouted", "cancelled"]


@pytest.mark.parametrize("limit", ["parallel", "hwm"])
def test_awaited_jobs_that_no_worker_can_read_do_not_block_each_other(pair, limit):
    owner, other = pair
    both_run = threading.Barrier(2)

    def with_parent():
        app = version(old_mail)

        @app.task(max_attempts=1)
        def parent() -> None:
            both_run.wait(30)
            with pytest.raises(headrace.JobFailed, match="no parameter 'copy'"):
                app.client.jobs.add("shop.mail", {"to": "ada", "copy": True}).result(10)

        return app

    owner.queues["default"].set(**{limit: 1})
    with working(with_parent(), owner), working(with_parent(), other):
        for job in owner.jobs.add_many([{"topic": "shop.parent"}] * 2):
            job.result(30)


@pytest.mark.parametrize("limit", ["parallel", "hwm"])
def test_an_awaited_job_waits_for_a_new_worker_that_is_busy(pair, limit):
    owner, other = pair
    old, new = version(old_mail), version(new_mail)
    is_busy, release = threading.Event(), threading.Event()

    @new.task
    def busy() -> None:
        is_busy.set()
        release.wait(30)

    @old.task(max_attempts=1)
    def parent() -> str:
        return old.client.jobs.add("shop.mail", {"to": "ada", "language": "de"}).result(30)

    def outcomes():
        mails = [owner.jobs.get(info.id) for info in owner.jobs.find(topic="shop.mail")]
        return [delivery.outcome for mail in mails for delivery in mail.delivery_log]

    owner.queues["default"].set(**{limit: 1})
    with working(old, owner), working(new, other):
        owner.jobs.add("shop.busy")
        assert is_busy.wait(30)
        job = owner.jobs.add("shop.parent")
        try:
            assert wait_for(lambda: set(outcomes()) - {"active"}) == {"rerouted"}
        finally:
            release.set()
        assert job.result(30) == "de"


@pytest.fixture
def shop(node):
    """An app whose task `mail` has no consumer, so that its jobs stay."""
    app = headrace.App("shop")
    return app, headrace.App("shop").task(old_mail, name="shop.mail")


@pytest.mark.slow
def test_a_task_enqueues_a_mail_for_each_of_30_000_customers(node, shop):
    app, mail = shop

    @app.task(max_attempts=1)
    def newsletter() -> None:
        mail.enqueue("ada")
        mail.enqueue_many((str(number),) for number in range(29_999))

    with working(app, node):
        newsletter.enqueue().result(60)
    assert node.queues["default"].info().queued == 30_000


@pytest.mark.ci
@pytest.mark.parametrize(
    ("count", "to"), [(100_000, "ada"), (32, "x" * 1_040_000)], ids=["jobs", "bytes"]
)
def test_beyond_one_commit_the_call_fails_whole_and_names_the_remedy(pair, shop, count, to):
    (owner, worker), (app, mail) = pair, shop

    @app.task(max_attempts=1)
    def newsletter() -> None:
        remedy = r"at most 100000 jobs and events, and 32 MiB.*using\(now=True\)"
        mail.enqueue_many([(to,)] * (count - 1))
        with pytest.raises(headrace.Full, match=remedy):
            mail.enqueue_many([(to,)] * 2)
        mail.enqueue(to)
        with pytest.raises(headrace.Full, match=remedy):
            mail.enqueue(to)

    with working(app, worker):
        newsletter.enqueue().result(100)
    assert owner.queues["default"].info().queued == count
