"""An annotation that cannot be evaluated matters only where Headrace needs its type."""

import sys
import textwrap
import types

import headrace
import pytest
from headrace._values import Signature

# Python 3.14 postpones the evaluation by itself, and must behave as earlier versions do with this.
POSTPONE = "from __future__ import annotations\n" if sys.version_info < (3, 14) else ""
HEADER = """
import dataclasses, os, typing, headrace
app = headrace.App("lazy")
"""
# A name under TYPE_CHECKING, a name from a stub, and a class that is generic only in its stub.
unusable = pytest.mark.parametrize("annotation", ["int | Missing", "os.Missing", "range[int]"])


@pytest.fixture
def load(monkeypatch):
    def load(code):
        module = types.ModuleType("lazy")
        monkeypatch.setitem(sys.modules, "lazy", module)
        exec(POSTPONE + HEADER + textwrap.dedent(code), vars(module))
        return module

    return load


@unusable
def test_the_parameters_of_handlers_and_hooks_are_still_checked(load, node, annotation):
    module = load(f"""
        def right(job: {annotation}): return 7
        def wrong(job: {annotation}, more): ...
        """)
    node.consume("work", module.right)
    assert node.jobs.add("work").result(60) == 7
    module.app.around_job(module.right)
    with pytest.raises(headrace.Invalid, match=r"wrong\(job, more\) cannot be called"):
        node.consume("other", module.wrong)
    with pytest.raises(TypeError, match="must take one argument"):
        module.app.around_job(module.wrong)


def test_a_scheduled_task_may_name_a_class_that_is_defined_later(load):
    module = load("""
        @app.task(schedule="0 3 * * *")
        def report(period: Period | None = None): ...

        @dataclasses.dataclass
        class Period:
            days: int
        """)
    encoded = Signature(module.report.function).encode_arguments([module.Period(7)], {})
    assert encoded == {"period": {"days": 7}}


@unusable
def test_a_field_that_is_not_stored_needs_no_type(load, annotation):
    module = load(f"""
        @dataclasses.dataclass
        class Order:
            number: int
            cache: {annotation} = dataclasses.field(init=False, default=None)

        def ship(order: Order): ...
        """)
    decoded = Signature(module.ship).decode_arguments({"order": {"number": 3}})
    assert decoded == ((), {"order": module.Order(3)})


@unusable
@pytest.mark.parametrize(
    "definition",
    [
        "def ship(part: {}): ...",
        "@dataclasses.dataclass\nclass Order:\n part: {}\ndef ship(order: Order): ...",
        "class Order(typing.NamedTuple):\n part: {}\ndef ship(order: Order): ...",
        "class Order(typing.TypedDict):\n part: {}\ndef ship(order: Order): ...",
    ],
    ids=["parameter", "dataclass", "NamedTuple", "TypedDict"],
)
def test_a_stored_value_needs_its_type(load, definition, annotation):
    with pytest.raises(headrace.Invalid, match="TYPE_CHECKING") as refused:
        Signature(load(definition.format(annotation)).ship).resolve()
    assert f"part: cannot evaluate the annotation {annotation!r}" in str(refused.value)


def test_an_alias_of_a_missing_name_says_what_to_do(load):
    alias = "type Part = Missing" if sys.version_info >= (3, 12) else "Part = 'Missing'"
    with pytest.raises(headrace.Invalid, match="part: .*'Missing'.*TYPE_CHECKING"):
        Signature(load(f"{alias}\ndef ship(part: Part): ...").ship).resolve()
