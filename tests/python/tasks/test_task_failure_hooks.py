"""`App.on_failure()` on a real node and in the fixture. worker/ has the cases with processes."""

from decimal import Decimal

import headrace
import pytest
from task_support import working
from waiting import wait_for


def make_app(name="shop", *, has_hook=True, **options):
    """Returns an app whose task always fails, and the list that its hook appends to."""
    app, failures = headrace.App(name), []

    @app.task(max_attempts=2, backoff=0)
    def charge(amount: Decimal, note: str = "") -> None:
        raise ValueError("declined")

    if has_hook:

        @app.on_failure(**options)
        def alert(failure: headrace.TaskFailure) -> None:
            failures.append(failure)

    return app, charge, failures


def settle(node):
    """A hook's job is stored with its failure, so no hook can follow once the node is idle."""
    wait_for(lambda: node.metrics()["headrace_jobs_unfinished"].value == 0)


def test_each_hook_gets_each_permanent_failure_once(node):
    app, charge, failures = make_app()
    on_loop = []

    @app.on_failure
    async def refund(failure):
        on_loop.append(failure)
        return object()

    @app.task
    def fine() -> None:
        pass

    app.declare_tasks(node)
    with app.running_on(node):
        node.jobs.stop(charge.enqueue(Decimal(0)).id)
    with working(app, node):
        fine.enqueue()
        small, large = charge.enqueue(Decimal("1.5")), charge.enqueue(Decimal(2), "x" * 5000)
        misfit = node.jobs.add("shop.charge", {"amont": 3})
        settle(node)
    by_id = {failure.id: failure for failure in failures}
    assert len(failures) == 3
    assert by_id == {failure.id: failure for failure in on_loop}
    info = node.jobs.get(small.id)
    assert by_id[small.id] == headrace.TaskFailure(
        small.id,
        "shop.charge",
        "GIVEN_UP",
        info.error,
        info.traceback,
        2,
        info.finished,
        {"amount": Decimal("1.5")},
    )
    assert 'raise ValueError("declined")' in info.traceback
    assert by_id[large.id].arguments == {"amount": 2, "note": "x" * 5000}
    assert (by_id[misfit.id].state, by_id[misfit.id].arguments) == ("ERROR", {"amont": 3})
    assert node.jobs.count(failed=True) == 3


def test_a_hook_needs_neither_a_retained_job_nor_room_in_its_queue(node):
    app, charge, failures = make_app(queue="alerts")
    node.queues["alerts"].set(draining=True)
    node.queues["default"].set(keep_failed=0)
    app.declare_tasks(node)
    with working(app, node):
        charge.enqueue(Decimal(1))
        settle(node)
    assert [failure.arguments for failure in failures] == [{"amount": 1}]
    assert node.queues["alerts"].info().succeeded == 1


def test_large_arguments_of_a_deleted_job_cannot_be_read_and_cause_no_loop(node, caplog):
    app, charge, failures = make_app()
    large = "x" * 5000

    @app.on_failure
    def again(failure):
        if len(failures) < 5:  # Ends the loop if the test fails.
            charge.enqueue(Decimal(2), large)

    node.queues["default"].set(keep_failed=0)
    app.declare_tasks(node)
    with working(app, node):
        first = charge.enqueue(Decimal(1), large + "$on_failure")
        settle(node)
    assert [failure.id for failure in failures] == [first.id]
    assert first.id in repr(failures)
    with pytest.raises(headrace.NotFound, match="keep_failed"):
        _ = failures[0].arguments
    assert "because a failure hook has caused that job" in caplog.text


def test_a_new_hook_skips_a_deleted_job_that_a_hook_has_caused(node):
    expired = node.jobs.add("shop.charge", {"amount": "2", "$on_failure": True}, expires=0.001)
    settle(node)
    app, _, failures = make_app()
    app.declare_tasks(node)
    node.jobs.remove(expired.id)
    with working(app, node):
        settle(node)
    assert failures == []


def test_each_app_hears_of_its_own_jobs_in_a_workflow(node):
    shop, charge, shop_failures = make_app()
    blog, publish, blog_failures = make_app("blog")
    shop.declare_tasks(node)
    blog.declare_tasks(node)
    with working(shop, node), working(blog, node):
        root = charge.bind(Decimal(1)).then(publish, note="last").enqueue()
        settle(node)
    assert [(one.topic, one.state) for one in shop_failures] == [("shop.charge", "GIVEN_UP")]
    assert [(one.id, one.state, one.arguments) for one in blog_failures] == [
        (root.id, "ERROR", {"note": "last"})
    ]


def test_a_failing_hook_and_the_jobs_of_a_hook_cause_no_loop(node, caplog):
    app, charge, failures = make_app()

    @app.task
    def indirect() -> None:
        charge.using(now=True).enqueue(Decimal(3))

    @app.on_failure(max_attempts=2, backoff=0)
    def broken(failure):
        raise OSError("no mail server")

    @app.on_failure
    def again(failure):
        charge.enqueue(Decimal(2))
        return indirect.bind()

    app.declare_tasks(node)
    with working(app, node):
        first = charge.enqueue(Decimal(1))
        settle(node)
    assert [failure.id for failure in failures] == [first.id]
    failed = sorted((job.topic, job.attempt) for job in node.jobs.find(failed=True))
    assert failed == [("shop.broken", 2)] + [("shop.charge", 2)] * 3
    assert "because a failure hook has caused that job" in caplog.text


def test_a_new_hook_gets_the_jobs_that_failed_without_ever_starting(node):
    old, charge, _ = make_app(has_hook=False)
    with working(old, node):
        charge.enqueue(Decimal(1))
        settle(node)
    expired = node.jobs.add("shop.charge", {"amount": "2"}, expires=0.001)
    node.jobs.add("blog.charge", expires=0.001)
    settle(node)
    app, _, failures = make_app()
    app.declare_tasks(node)
    second = node.jobs.add("shop.charge", {"amount": "3"}, expires=0.001)
    wait_for(lambda: second.info().state == "EXPIRED")
    app.declare_tasks(node)
    with working(app, node):
        settle(node)
    assert [(one.id, one.state, one.arguments) for one in failures] == [
        (expired.id, "EXPIRED", {"amount": 2}),
        (second.id, "EXPIRED", {"amount": 3}),
    ]


def test_a_removed_hook_gets_no_more_jobs_and_its_waiting_jobs_are_reported(node, caplog):
    make_app()[0].declare_tasks(node)
    node.jobs.add("shop.charge", expires=0.001)
    wait_for(lambda: node.jobs.count(topic="shop.alert") == 1)
    make_app("blog")[0].declare_tasks(node)
    assert "no longer has" not in caplog.text
    make_app(has_hook=False)[0].declare_tasks(node)
    assert "no longer has the failure hook shop.alert, whose jobs still wait (1)" in caplog.text
    node.jobs.add("shop.charge", expires=0.001)
    wait_for(lambda: node.jobs.count(state="EXPIRED") == 2)
    assert node.jobs.count(topic="shop.alert") == 1


def test_the_fixture_runs_the_hooks(headrace_app):
    app, charge, failures = make_app()
    app.on_failure(lambda failure: charge.enqueue(Decimal(2)), name="shop.again")
    job = charge.enqueue(Decimal(1))
    for _ in range(2):
        with pytest.raises(ValueError, match="declined"):
            headrace_app.run_all()
    headrace_app.run_all()
    (failure,) = failures
    assert (failure.id, failure.state, failure.attempts) == (job.id, "GIVEN_UP", 2)
    assert (failure.error, failure.arguments) == ("ValueError: declined", {"amount": 1})
    assert 'raise ValueError("declined")' in failure.traceback


def test_a_hook_has_only_the_queue_of_the_defaults():
    app = headrace.App("shop", defaults={"queue": "shop", "max_attempts": 1, "retry_on": ()})
    assert app.on_failure(print, name="shop.alert") is print
    assert app.tasks["shop.alert"].options == {"queue": "shop"}


def test_a_wrong_hook_is_refused():
    app, _, _ = make_app()
    with pytest.raises(TypeError, match="must be a function that takes one argument"):
        app.on_failure(lambda job, error: None)
    with pytest.raises(TypeError, match="must be a function that takes one argument"):
        app.on_failure("shop.alert")
    with pytest.raises(TypeError, match="unexpected keyword argument 'expires'"):
        app.on_failure(expires=5)
    with pytest.raises(headrace.Invalid, match="already belongs to"):
        app.on_failure(lambda failure: None, name="shop.charge")
