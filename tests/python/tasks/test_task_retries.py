"""The options `retry_on`, `backoff` and `max_backoff` of a task."""

import sys
import threading
from datetime import timedelta

import headrace
import pytest
from headrace._failure import ends_job
from task_support import working
from waiting import wait_for

EXCEPTIONS = {
    "listed": lambda: ConnectionError("reset"),
    "subclass": lambda: BrokenPipeError("closed"),
    "other": lambda: ValueError("bad order"),
    "exit": lambda: SystemExit(3),
    "retry": lambda: headrace.Retry(after=0),
    "cancel": lambda: headrace.Cancel("never"),
    "listed group": lambda: ExceptionGroup("both", [ConnectionError(), KeyError()]),  # noqa: F821
    "mixed group": lambda: ExceptionGroup("both", [ConnectionError(), ValueError()]),  # noqa: F821
}
OUTCOMES = {
    "listed": ("GIVEN_UP", 3),
    "subclass": ("GIVEN_UP", 3),
    "other": ("GIVEN_UP", 1),
    "exit": ("GIVEN_UP", 1),
    "retry": ("GIVEN_UP", 3),
    "cancel": ("ERROR", 1),
}
if sys.version_info >= (3, 11):
    OUTCOMES |= {"listed group": ("GIVEN_UP", 3), "mixed group": ("GIVEN_UP", 1)}


def make_app():
    defaults = {"retry_on": (ConnectionError, KeyError), "max_attempts": 3, "backoff": 0}
    app = headrace.App("shop", defaults=defaults)

    @app.task
    def plain(kind: str) -> None:
        raise EXCEPTIONS[kind]()

    @app.task
    async def on_loop(kind: str) -> None:
        raise EXCEPTIONS[kind]()

    return app


def finished(job):
    wait_for(lambda: job.info().finished)
    return job.info()


@pytest.mark.parametrize("topic", ["shop.plain", "shop.on_loop"])
def test_only_the_listed_exceptions_are_retried(node, topic, caplog):
    app = make_app()
    app.declare_tasks(node)
    jobs = {kind: node.jobs.add(topic, {"kind": kind}) for kind in OUTCOMES}
    with working(app, node):
        infos = {kind: finished(job) for kind, job in jobs.items()}
    assert {kind: (info.state, info.attempt) for kind, info in infos.items()} == OUTCOMES
    other = infos["other"]
    assert other.error.startswith(f"ValueError: bad order ({__file__}:")
    assert other.traceback.endswith("ValueError: bad order\n")
    (final,) = (r for r in caplog.records if other.id in r.message and r.levelname == "ERROR")
    assert type(final.exc_info[1]) is ValueError
    assert "NotRetried" not in caplog.text + other.traceback


def test_a_hook_sees_the_exception_and_its_own_exceptions_are_filtered(node):
    app, seen = make_app(), []

    @app.around_job
    def translate(job):
        try:
            yield
        except Exception as error:
            seen.append((type(error), ends_job(error, job.is_last_attempt)))
            raise (KeyError if job.attempt == 1 else TypeError) from error

    app.declare_tasks(node)
    with working(app, node):
        assert finished(app.tasks["shop.plain"].enqueue("other")).attempt == 2
    assert seen == [(ValueError, True)] * 2


def test_a_time_limit_and_a_hand_back_do_not_depend_on_retry_on(node):
    app, handed_back = headrace.App("shop"), threading.Event()

    @app.task(retry_on=(), max_attempts=2, time_limit=0.05, backoff=0)
    def slow() -> None:
        wait_for(lambda: headrace.current_job().stopping)
        raise ValueError("interrupted")

    @app.task(retry_on=())
    def shy() -> str:
        if not handed_back.is_set():
            handed_back.set()
            raise headrace.HandBack
        return "done"

    app.declare_tasks(node)
    with working(app, node):
        assert finished(slow.enqueue()).attempt == 2
        assert shy.enqueue().result(30) == "done"


def test_the_backoff_of_a_task_replaces_that_of_its_queue(node):
    app = headrace.App("shop")

    @app.task(backoff=timedelta(hours=1), time_limit="1h")
    def patient() -> None:
        raise ValueError

    @app.task(max_backoff="1ms", max_attempts=4)
    def eager() -> None:
        raise ValueError

    node.queues["default"].set(backoff="5m")
    app.declare_tasks(node)
    with working(app, node):
        assert finished(eager.enqueue()).attempt == 4
        jobs = patient.enqueue(), patient.using(time_limit=None).enqueue()
        for id in *(job.id for job in jobs), node.jobs.add("shop.patient").id:
            wait_for(lambda id=id: node.jobs.get(id).state == "DELAYED")
            info = node.jobs.get(id)
            assert 44 * 60 < (info.not_before - info.added).total_seconds() < 76 * 60


@pytest.mark.parametrize("topic", ["shop.plain", "shop.on_loop"])
def test_the_fixture_applies_retry_on_and_raises_the_own_exception(headrace_app, topic):
    task = make_app().tasks[topic]
    for kind, exception, attempts in ("other", ValueError, 1), ("listed", ConnectionError, 3):
        job = task.enqueue(kind)
        with pytest.raises(exception):
            headrace_app.run_all()
        assert (job.info().state, job.info().attempt) == ("GIVEN_UP", attempts)
    with pytest.raises(headrace.JobFailed, match="GIVEN_UP: ValueError: bad order") as caught:
        task.enqueue("other").result()
    assert type(caught.value.__cause__) is ValueError


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"retry_on": "ValueError"}, "retry_on: expected a class of exceptions, found 'ValueE"),
        ({"retry_on": [KeyError, ValueError()]}, r"found ValueError\(\)"),
        ({"backoff": "soon"}, "backoff"),
        ({"max_backoff": -1}, "max_backoff"),
    ],
)
def test_an_invalid_option_is_refused_at_the_definition(options, message):
    with pytest.raises(headrace.Invalid, match=message):
        headrace.App("shop").task(lambda: None, name="shop.charge", **options)
    with pytest.raises(headrace.Invalid, match=message):
        headrace.App("shop", defaults=options)


def test_a_max_backoff_below_the_backoff_causes_a_warning():
    app = headrace.App("shop")
    with pytest.warns(RuntimeWarning, match="each retry waits for backoff='5m'") as caught:
        app.task(lambda: None, name="mail", backoff="5m", max_backoff="1m")
    assert [one.filename for one in caught] == [__file__]
