"""Templates over the arguments in the options `key` and `unique`."""

import asyncio
import functools
import hashlib
import sqlite3
from contextlib import closing
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from uuid import UUID

import headrace
import pytest
from headrace import outbox
from task_support import working
from task_types import Color, Line, Order
from waiting import wait_for

NOON = datetime(2027, 1, 2, 13, tzinfo=timezone(timedelta(hours=1)))
OWN = {"tags": ["headrace.own-options"]}


def make_app(node=None):
    app = headrace.App("shop", node=node)

    @app.task(key="customer-{customer}", unique="{order}")
    def charge(order: int, customer: str = "guest") -> int:
        return order

    @app.task
    def fan_out() -> None:
        charge.enqueue(10, "j")
        charge.enqueue_many([(11, "k"), (12, "l")])

    return app, charge


def test_every_way_to_enqueue_fills_in_the_arguments(node, tmp_path):
    app, charge = make_app(node.endpoint)
    with closing(app), closing(sqlite3.connect(tmp_path / "shop.db")) as db:
        charge.enqueue(1)
        charge.using(priority=9).enqueue(customer="b", order=2)
        charge.enqueue_many([(3, "c"), {"order": 4, "customer": "d"}])
        asyncio.run(charge.aenqueue(5, "e"))
        asyncio.run(charge.aenqueue_many([(6, "f")]))
        outbox.create(db)
        charge.using(db=db).enqueue_many([(7, "g"), (8, "h")])
        charge.bind(9, "i").using(priority=1).enqueue()
        db.commit()
        node.relay(f"sqlite:{tmp_path / 'shop.db'}")
        node.consume("shop.fan_out", app.tasks["shop.fan_out"].run_job)
        app.tasks["shop.fan_out"].enqueue()
        wait_for(lambda: node.jobs.count(topic="shop.charge") == 12)
        found = {job.unique: job.key for job in node.jobs.find(topic="shop.charge")}
        customers = ["guest", *"bcdefghijkl"]
        assert found == {str(n): f"customer-{one}" for n, one in enumerate(customers, 1)}
        again = charge.enqueue_many([(3,), (13,), (13,)])
        assert [job.existed for job in again] == [True, False, True]


def test_using_replaces_a_template_with_a_literal(headrace_app):
    _, charge = make_app()
    charge.using(unique="{order}").enqueue(1)
    charge.using(key=None, unique_for=60).enqueue(2)
    assert [job.options for job in headrace_app.jobs] == [
        {"key": "customer-guest", "unique": "{order}"},
        {"unique": "2", "unique_for": 60, **OWN},
    ]
    assert charge.enqueue(2).existed


def test_removing_the_unique_key_removes_its_options(headrace_app):
    _, charge = make_app()
    timed = charge.using(key=None, unique_for=60, unique_after="any")
    timed.using(unique=None).enqueue(1)
    timed.using(unique_for=None).enqueue(2)
    assert [job.options for job in headrace_app.jobs] == [OWN, {"unique": "2", **OWN}]


def test_a_step_of_a_workflow_has_the_key_of_its_own_arguments(headrace_app):
    _, charge = make_app()
    step = charge.using(unique=None)
    job = step.bind(1, "a").then(step, "b").then(step, customer="c").enqueue()
    assert [one.options["key"][-1] for one in headrace_app.run_all()] == ["a", "b", "c"]
    assert job.result() == 1
    with pytest.raises(headrace.Invalid, match="unique='{order}': the workflow passes order later"):
        step.bind(1).then(charge)


def test_a_schedule_fills_in_the_defaults(node):
    app = headrace.App("shop")

    @app.task(schedule="@yearly", key="report-{region}")
    def report(region: str = "north") -> None:
        pass

    app.declare_schedules(node)
    with working(app, node):
        assert node.schedules["shop.report"].run().info().key == "report-north"


@pytest.mark.parametrize(
    ("template", "annotation", "value", "key"),
    [
        ("{value.id}/{value.lines[0].item}", Order, Order(7, [Line("pen", Decimal(1))]), "7/pen"),
        ("{value[id]}{value.id}", dict, {"id": 7}, "77"),
        ("{value[7]}", dict[int, str], {7: "x"}, "x"),
        ("{value:05d}", int, 7, "00007"),
        ("{value}", Color, Color.RED, "red"),
        ("{value}", UUID, UUID(int=1), "00000000-0000-0000-0000-000000000001"),
        ("{value}", bytes, b"\x01\xff", "01ff"),
        ("{value}", None, None, "None"),
        ("{value:%d %H}", datetime, NOON, "02 13"),
        ("{value}", str, "{value}", "{value}"),
        ('{"id": {value}} {} {0}', int, 7, '{"id": 7} {} {0}'),
        ("{value}", str, "x" * 255, "x" * 255),
        ("{value}", str, "x" * 256, hashlib.sha256(b"x" * 256).hexdigest()),
        ("{value}", str, "", hashlib.sha256(b"").hexdigest()),
    ],
)
def test_the_text_of_a_field(headrace_app, template, annotation, value, key):
    def echo(value):
        pass

    echo.__annotations__ = {"value": annotation}
    headrace.App("shop").task(echo, unique=template).enqueue(value)
    assert headrace_app.jobs[0].options["unique"] == key


@pytest.mark.parametrize(
    ("template", "message"),
    [
        ("{order}", "but found Order; name a part of the value"),
        ("{order.number}", "no attribute 'number'"),
        ("{order.lines[3]}", "out of range"),
        ("{order.id:%Y}", "format"),
        ("{order!r}", r"invalid field \{order!r\}"),
    ],
)
def test_a_field_without_a_stable_text_is_refused(headrace_app, template, message):
    def ship(order: Order) -> None:
        pass

    with pytest.raises(headrace.Invalid, match=rf"ship\(\): .*{message}"):
        headrace.App("shop").task(ship, key=template).enqueue(Order(7))
    assert not headrace_app.jobs


@pytest.mark.parametrize("option", ["key", "unique"])
def test_a_field_that_names_no_parameter_is_refused_at_the_decorator(option):
    with pytest.raises(headrace.Invalid, match=r"\{ordr\}, which names no parameter.* are order;"):
        headrace.App("shop").task(lambda order: None, name="shop.ship", **{option: "{ordr}"})


def test_an_argument_that_a_decorator_supplies_does_not_shift_the_others(headrace_app):
    def with_session(function):
        @functools.wraps(function)
        def wrapper(*args, **kwargs):
            return function("session", *args, **kwargs)

        return wrapper

    @headrace.App("shop").task(key="{order}")
    @with_session
    def ship(session, order: int) -> None:
        pass

    ship.enqueue(7)
    assert headrace_app.jobs[0].options == {"key": "7"}
