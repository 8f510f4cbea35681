"""Defining tasks and choosing their options, which needs no node."""

import asyncio
import functools
import inspect
import pickle
import re

import headrace
import pytest


@pytest.fixture
def app():
    return headrace.App("shop")


def add(a: int, b: int = 1) -> int:
    """Adds two numbers."""
    return a + b


def test_a_task_is_still_its_function(app):
    task = app.task(add)
    assert task(2, b=3) == 5
    assert (task.__name__, task.__doc__) == ("add", "Adds two numbers.")
    assert inspect.signature(task) == inspect.signature(add)
    assert (task.topic, task.is_async, task.options) == ("shop.add", False, {})
    assert app.tasks == {"shop.add": task}


@headrace.App("shop").task
def decorated() -> None: ...


def test_a_task_is_pickled_by_name_like_a_function():
    assert pickle.loads(pickle.dumps(decorated)) is decorated


def test_an_async_task_is_recognized_in_each_form(app):
    async def double(n: int) -> int:
        return 2 * n

    class Doubler:
        async def __call__(self, n: int = 2) -> int:
            return 2 * n

    assert asyncio.run(app.task(double)(2)) == 4
    for number, function in enumerate([double, functools.partial(double, n=2), Doubler()]):
        task = app.task(name=f"double.n{number}")(function)
        assert task.is_async
        assert task._signature.encode_arguments((), {"n": 1}) == {"n": 1}


def test_using_changes_the_options_of_a_copy(app):
    task = app.task(name="sum.add", max_attempts=5, priority=7, tags=iter(["a"]))(add)
    changed = task.using(delay="10m").using(priority=None, max_attempts=2)
    assert changed.options == {"max_attempts": 2, "tags": ("a",), "delay": "10m"}
    assert task.options == {"max_attempts": 5, "priority": 7, "tags": ("a",)}
    assert changed.topic == "sum.add"


def test_an_attribute_of_celery_gets_a_hint_and_stays_missing(app):
    task, handle = app.task(add), app.job("1" * 32)
    for owner, name, hint in (
        (task, "delay", r"call task.enqueue\("),
        (task.using(priority=1), "apply_async", r"call task.using\(\*\*options\).enqueue"),
        (task, "retry", "raise headrace.Retry"),
        (app, "send_task", "call app.client.jobs.add"),
        (handle, "get", "call handle.result"),
    ):
        assert not hasattr(owner, name) and name not in dir(owner)
        with pytest.raises(AttributeError, match=f"object has no attribute '{name}'; {hint}"):
            getattr(owner, name)
    with pytest.raises(AttributeError, match="^'Task' object has no attribute 'other'$"):
        _ = task.other


def test_a_wrong_keyword_gets_a_hint(app):
    with pytest.raises(TypeError, match="'max_retries'; use max_attempts"):
        app.task(max_retries=3)
    with pytest.raises(TypeError, match=r"'bind'; call headrace.current_job\(\)"):
        app.task(bind=True)
    with pytest.raises(TypeError, match="'countdown'; did you mean 'delay'"):
        app.task(add).using(countdown=3)


def generate():
    yield


@pytest.mark.parametrize(
    ("define", "message"),
    [
        (lambda app: headrace.App("my..shop"), "the app's name must be a valid topic"),
        (lambda app: app.task(add, name="a.*"), "the task's name must be a valid topic"),
        (lambda app: app.task(lambda: None), "pass name="),
        (lambda app: app.task("shop.add"), "pass options as keywords"),
        (lambda app: app.task(generate), "is a generator"),
        (lambda app: app.task(add, time_limit="soon"), "time_limit"),
        (lambda app: app.task(add).using(priority=10), "priority"),
        (lambda app: app.task(add).using(db=object(), now=True), "pass only one of them"),
        (lambda app: app.task(add, schedule="@daily"), "give a default to a"),
        (lambda app: app.task(add, tz="UTC"), "has no schedule="),
        (lambda app: app.task(add).enqueue_many([1]), "calls[0]: expected a tuple or a dict"),
        (lambda app: app.task(add).enqueue_many([(1,), {"a": "x"}]), "calls[1]: add(): a:"),
        (lambda app: app.task(add).using(id="1" * 32).enqueue_many([(1,)] * 2), "same ID"),
        (lambda app: app.job("17"), "invalid job ID"),
        (lambda app: app.around_job(generate), "must take one argument, the job"),
        (lambda app: app.around_worker(asyncio.sleep), "must be a function that yields once"),
    ],
)
def test_a_mistake_is_reported_where_it_is_made(app, define, message):
    with pytest.raises((headrace.Invalid, TypeError), match=re.escape(message)):
        define(app)


def test_two_functions_cannot_share_a_topic_but_a_notebook_can_redefine_one(app):
    cell = compile("@app.task\ndef add(): return version", "cell", "exec")
    for version in 1, 2:
        exec(cell, {"app": app, "version": version, "__name__": "__main__"})
    assert app.tasks["shop.add"]() == 2
    with pytest.raises(headrace.Invalid, match="already belongs to __main__.add"):
        app.task(add)


def test_current_job_explains_itself_in_a_plain_call(app):
    with pytest.raises(headrace.NotFound, match="no job is running"):
        app.task(headrace.current_job)()
