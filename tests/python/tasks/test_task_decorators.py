"""Tasks whose decorators supply an argument."""

import asyncio
import functools
import logging
from decimal import Decimal
from unittest import mock

import headrace
import pytest


class Session:
    pass


@pytest.fixture
def app(headrace_app):
    return headrace.App("shop")


def by_keyword(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function(*args, session=Session(), **kwargs)

    return wrapper


def unless_given(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        kwargs.setdefault("session", Session())
        return function(*args, **kwargs)

    return wrapper


def as_first(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function(Session(), *args, **kwargs)

    return wrapper


def listed(function):
    @functools.wraps(function)
    def wrapper(price, count=1):
        return function(session=Session(), price=price, count=count)

    return wrapper


def without_source(function):
    return functools.wraps(function)(
        eval("lambda *a, **k: f(S(), *a, **k)", {"f": function, "S": Session})
    )


def logged(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        print("calling", *args, kwargs.get("user"))
        logging.getLogger("shop").debug("with %s", kwargs)
        return function(*args, **kwargs)

    return wrapper


def last(price: Decimal, count: int = 1, *, session) -> Decimal:
    assert isinstance(session, Session)
    return price * count


def last_typed(price: Decimal, count: int = 1, session: Session = None) -> Decimal:
    return last(price, count, session=session)


def last_unimported(price: Decimal, count: int, session: "OnlyForTypeCheckers") -> Decimal:  # noqa: F821
    return last(price, count, session=session)


def first(session, price: Decimal, count: int = 1) -> Decimal:
    return last(price, count, session=session)


def first_typed(session: Session, price: Decimal, /, count: int = 1) -> Decimal:
    return last(price, count, session=session)


def only_by_position(price: Decimal, count: int, /, session: Session = None) -> Decimal:
    return last(price, count, session=session)


def first_of_many(session, *numbers) -> Decimal:
    return last(Decimal(numbers[0]), numbers[1], session=session)


@pytest.mark.parametrize(
    "function",
    [
        *(by_keyword(each) for each in (last, last_typed, last_unimported, only_by_position)),
        unless_given(last),
        unless_given(last_typed),
        as_first(first),
        as_first(first_typed),
        logged(as_first(logged(first))),
        listed(first),
        listed(last_typed),
        without_source(first_typed),
        functools.partial(last_typed, session=Session()),
    ],
)
def test_a_call_that_works_directly_works_as_a_job(app, function):
    task = app.task(function, name="shop.total", max_attempts=1)
    assert task(Decimal(2), 3) == task.enqueue(Decimal(2), 3).result() == Decimal(6)


def test_the_arguments_are_stored_under_their_own_names(app, headrace_app):
    app.task(as_first(first)).enqueue(Decimal(2), 3)
    assert headrace_app.jobs[0].params == {"price": "2", "count": 3}


def test_a_job_of_release_0_3_with_shifted_arguments_still_runs(app, headrace_app):
    task = app.task(as_first(first_of_many))
    assert task.enqueue(2, 3).result() == 6
    assert task._signature.decode_arguments({"session": 2, "numbers": [3]}) == ((2, 3), {})


def test_a_decorator_of_a_library_and_an_async_decorator_supply_arguments(app):
    @app.task
    @mock.patch("os.getcwd", return_value="/shop")
    def folder(getcwd: mock.Mock) -> str:
        return getcwd()

    def in_thread(function):
        @functools.wraps(function)
        async def wrapper(*args, **kwargs):
            return await asyncio.to_thread(function, *args, session=Session(), **kwargs)

        return wrapper

    assert folder.enqueue().result() == "/shop"
    assert app.task(in_thread(last)).enqueue(Decimal(2), 3).result() == 6


@pytest.mark.parametrize(
    "function", [logged(last), by_keyword(last), as_first(first), listed(first)]
)
def test_an_argument_that_no_decorator_supplies_is_still_required(app, function):
    with pytest.raises(TypeError, match="is missing the argument 'price'"):
        app.task(function).enqueue()


def test_an_argument_that_cannot_be_stored_is_refused_when_it_is_passed(app):
    with pytest.raises(headrace.Invalid, match="session: cannot store values of type Session"):
        app.task(unless_given(last_typed)).enqueue(Decimal(1), session=Session())


def test_a_scheduled_task_needs_no_default_for_a_supplied_argument(app):
    @app.task(schedule="@daily")
    @by_keyword
    def report(session: Session) -> bool:
        return isinstance(session, Session)

    assert report.enqueue().result()


def test_an_error_names_the_argument_that_a_decorator_is_assumed_to_supply(app):
    with pytest.raises(TypeError, match="assumed to supply 'session' .cannot store values of type"):
        app.task(unless_given(first_typed)).enqueue(Session(), Decimal(1), 2)
