"""A handler that can never run is refused at once, and every handler that can run is accepted."""

from __future__ import annotations

import asyncio
import functools
import inspect
from unittest import mock

import headrace
import pytest


def nightly():
    return 7


def resize(file, width):
    return 7


def needs_a_keyword(job, *, width):
    return 7


async def coroutine(job):
    return 7


class Handlers:
    def without_job(self):
        return 7

    def with_job(self, job):
        return 7

    __call__ = with_job


class AsyncCallable:
    async def __call__(self, job):
        return 7


def forwarding(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function(*args, **kwargs)

    return wrapper


def logging_without_wraps(function):
    def wrapper(job):
        result = function(job)
        print(function.__name__)
        return result

    return wrapper


def running(function):
    @functools.wraps(function)
    def wrapper(job):
        return asyncio.run(function(job))

    return wrapper


def running_if_needed(function):
    @functools.wraps(function)
    def wrapper(job):
        result = function(job)
        if inspect.isawaitable(result):
            result = asyncio.run(result)
        return result

    return wrapper


def running_through_a_helper(function):
    def wrapper(job):
        def start():
            return function(job)

        asyncio.run(start())

    return wrapper


def injecting(function):
    @functools.wraps(function)
    def wrapper(job):
        return function("a.png", 640)

    return wrapper


def declaring(function):
    wrapper = injecting(function)
    wrapper.__signature__ = inspect.signature(function)
    return wrapper


def registrars(node):
    return [
        lambda fn: node.consume("t", fn),
        node.consumer("t"),
        node.schedule("every 1h", name="s"),
        lambda fn: node.register("t", fn),
        node.on("t"),
        lambda fn: node.subscribe("t", fn),
        lambda fn: node.subscribe("t", evaluate=fn),
    ]


def test_a_function_with_the_wrong_parameters_is_refused(node):
    bound = functools.partial(Handlers().with_job, 1)
    for register in registrars(node):
        for function in nightly, resize, needs_a_keyword, Handlers().without_job, bound:
            with pytest.raises(headrace.Invalid, match="cannot be called with the (job|event)"):
                register(function)
    assert node.registrations() == []
    assert list(node.schedules) == []


def test_the_error_shows_how_to_define_the_function(node):
    with pytest.raises(headrace.Invalid) as raised:
        node.consume("t", resize)
    assert str(raised.value) == (
        "fn: resize(file, width) cannot be called with the job as its argument; define it as "
        "resize(job), and read the values from job.params"
    )


def test_an_evaluator_may_require_parameters_besides_the_event(node):
    node.offer_evaluator("wide", resize)
    with pytest.raises(headrace.Invalid, match=r"define it as nightly\(event, \*\*params\)"):
        node.offer_evaluator("never", nightly)


def test_a_hidden_async_function_is_refused(node):
    hidden = [
        AsyncCallable(),
        functools.partial(AsyncCallable()),
        forwarding(coroutine),
        forwarding(logging_without_wraps(coroutine)),
    ]
    for register in registrars(node):
        for function in hidden:
            with pytest.raises(headrace.Invalid, match="async function.*headrace.aio"):
                register(function)


def test_every_function_that_can_run_is_accepted(node):
    functions = [
        Handlers(),
        Handlers().with_job,
        lambda *arguments: 7,
        lambda job, extra=1: 7,
        functools.partial(resize, width=640),
        mock.Mock(return_value=7),
        injecting(resize),
        declaring(resize),
        functools.partial(declaring(resize)),
        running(coroutine),
        running_if_needed(coroutine),
        forwarding(running(coroutine)),
    ]
    for number, function in enumerate(functions):
        node.consume(f"t.{number}", function)
        assert node.jobs.add(f"t.{number}").result(20) == 7
    node.consume("helper", running_through_a_helper(coroutine))
    assert node.jobs.add("helper").result(20) is None
