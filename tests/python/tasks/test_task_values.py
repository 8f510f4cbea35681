"""The stored form of each kind of value, and the errors for values that do not fit."""

import collections
import enum
import functools
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import InitVar, dataclass, field
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from ipaddress import IPv4Address
from pathlib import Path, PurePath, PureWindowsPath
from pprint import pformat
from typing import Annotated, Any, Literal, Optional, TypedDict, TypeVar
from uuid import UUID
from zoneinfo import ZoneInfo

import headrace
import pytest
from headrace._values import Signature
from headrace._values.registry import registered
from task_support import restored, stored
from task_types import (
    Access,
    Address,
    Cat,
    Color,
    Delivery,
    Dog,
    Line,
    Order,
    OrderId,
    Page,
    Planet,
    Point,
    PricePage,
    RushOrder,
    Size,
    Tree,
)
from typing_extensions import TypeAliasType

NOON = datetime(2027, 1, 4, 12, tzinfo=timezone.utc)
T = TypeVar("T")
Pair = TypeAliasType("Pair", tuple[T, T], type_params=(T,))
Nested = TypeAliasType("Nested", "Decimal | list[Nested]")
Folder = dict[str, "Folder | date"]


class Answer(enum.Enum):
    UNKNOWN = None


class FineTime(datetime):
    """Has the attribute of pandas.Timestamp."""

    nanosecond = 1


class Money(Decimal):
    def __str__(self):
        return f"{self:.0f}"


FORMS = [
    (None, None, None),
    (bool, True, True),
    (int, 2**64 - 1, 2**64 - 1),
    (float, 0.5, 0.5),
    (complex, 1 + 2j, [1.0, 2.0]),
    (bytearray, bytearray(b"a"), b"a"),
    (Decimal, Decimal("9.90"), "9.90"),
    (UUID, UUID(int=1), "00000000-0000-0000-0000-000000000001"),
    (Path, Path("/tmp/a b"), "/tmp/a b"),
    (date, date(2027, 1, 4), "2027-01-04"),
    (time, time(9, 30), "09:30:00"),
    (datetime, NOON, NOON),
    (datetime, datetime(2027, 1, 4, 12), "2027-01-04T12:00:00"),
    (timedelta, timedelta(minutes=1, microseconds=1), 60.000001),
    (Color, Color.RED, "red"),
    (Size, Size.LARGE, 2),
    (Access, Access.READ | Access.WRITE, 3),
    (Planet, Planet.MARS, "MARS"),
    (Literal["a", 1, Color.BLUE], Color.BLUE, "blue"),
    (OrderId, 17, 17),
    (Annotated[Decimal, "money"], Decimal(1), "1"),
    (Optional[Decimal], None, None),  # noqa: UP045
    (tuple[int, Decimal], (1, Decimal(2)), [1, "2"]),
    (tuple[int, ...], (1, 2), [1, 2]),
    (tuple[()], (), []),
    (tuple, (1, "a"), [1, "a"]),
    (set[int], {30, 1, 200}, [1, 30, 200]),
    (frozenset[Color], frozenset(Color), ["blue", "red"]),
    (collections.deque[int], collections.deque([1]), [1]),
    (Sequence[Decimal], [Decimal(1)], ["1"]),
    (Mapping[date, int], {date(2027, 1, 4): 1}, {"2027-01-04": 1}),
    (dict[int, str], {2: "b", 1: "a"}, [[2, "b"], [1, "a"]]),
    (dict[tuple[int, int], Color], {(1, 2): Color.RED}, [[[1, 2], "red"]]),
    (collections.OrderedDict[str, int], collections.OrderedDict(b=1, a=2), [["b", 1], ["a", 2]]),
    (collections.Counter[str], collections.Counter("aab"), {"a": 2, "b": 1}),
    (Line, Line("tea", Decimal(3)), {"item": "tea", "price": "3", "count": 1}),
    (Point, Point(1.0), {"x": 1.0, "y": "0"}),
    (Address, {"city": "Bonn"}, {"city": "Bonn"}),
    (Delivery, {"city": "Bonn", "fee": Decimal(2)}, {"city": "Bonn", "fee": "2"}),
    (
        Tree,
        Tree("a", [Tree("b", [])]),
        {"label": "a", "children": [{"label": "b", "children": []}]},
    ),
    (Page[Color], Page([Color.RED]), {"items": ["red"], "following": None}),
    (PricePage, PricePage([Decimal(1)]), {"items": ["1"], "following": None, "currency": "EUR"}),
    (Pair[Decimal], (Decimal(1), Decimal(2)), ["1", "2"]),
    (Nested, [Decimal(1), [Decimal(2)]], ["1", ["2"]]),
    (float | int, 1, 1),
    (int | Line, Line("tea", Decimal(3)), {"item": "tea", "price": "3", "count": 1}),
    (Decimal | str, "1", "1"),
    (Decimal | str, Decimal(1), {"$type": "Decimal", "$value": "1"}),
    (Cat | Dog, Dog("Rex"), {"$type": "Dog", "$value": {"name": "Rex"}}),
    (Any, {"a": [1, b"x", NOON]}, {"a": [1, b"x", NOON]}),
    (float, 2**53 + 1, 2**53 + 1),
    (dict, {"a": 1}, {"a": 1}),
    (dict, {2: "b", "a": None}, ["$pairs", [2, "b"], ["a", None]]),
    (dict[str, Any], {"a": [{1: 2}]}, ["$pairs", ["a", [["$pairs", [1, 2]]]]]),
    (collections.Counter, collections.Counter([1, 1]), ["$pairs", [1, 2]]),
    (dict | list, [[1, 2]], [[1, 2]]),
]


@pytest.mark.parametrize(("annotation", "value", "form"), FORMS, ids=lambda each: repr(each)[:30])
def test_a_value_has_a_plain_form_from_which_it_returns(annotation, value, form):
    assert pformat(stored(annotation, value)) == pformat(form)  # Like repr(), with sorted keys.
    arrived = restored(annotation, form)
    assert (type(arrived), arrived) == (type(value), value)


@pytest.mark.parametrize(
    ("annotation", "value", "arrives_as"),
    [
        (float, 1, 1.0),
        (int, Size.LARGE, 2),
        (list[int], (1, 2), [1, 2]),
        (Iterable[int], range(2), [0, 1]),
        (Iterable[int] | Iterable[str], iter("ab"), ["a", "b"]),
        (Decimal, Money("9.90"), Decimal("9.90")),
        (Any, (1, Size.SMALL), [1, 1]),
        (datetime, NOON.astimezone(ZoneInfo("Europe/Berlin")), NOON),
    ],
)
def test_a_compatible_value_arrives_as_the_annotated_type(annotation, value, arrives_as):
    assert repr(restored(annotation, stored(annotation, value))) == repr(arrives_as)


def test_forms_that_other_languages_write_are_read():
    assert restored(Decimal, 9.9) == Decimal("9.9")
    assert restored(datetime, "2027-01-04T12:00:00Z") == NOON
    assert restored(Line, {"item": "tea", "price": 3}) == Line("tea", Decimal(3), 1)


def test_a_union_reads_its_values_in_any_order_of_its_members():
    for value in Cat("Tom"), Dog("Rex"), "1", Decimal(1), {"$type": "Cat", "$value": "x"}:
        plain = stored(Cat | Dog | str | Decimal | dict[str, str], value)
        assert repr(restored(dict[str, str] | Decimal | str | Dog | Cat, plain)) == repr(value)


def test_an_alias_can_refer_to_itself():
    def walk(folder: Folder): ...

    signature, value = Signature(walk), {"a": {"b": date(2027, 1, 4)}}
    assert signature.encode_arguments((value,), {}) == {"folder": {"a": {"b": "2027-01-04"}}}
    assert signature.decode_arguments({"folder": {"a": {"b": "2027-01-04"}}})[1]["folder"] == value


@pytest.mark.parametrize(
    ("annotation", "value", "message"),
    [
        (int, "17", "value: expected int, found str"),
        (int, 1.0, "value: expected int, found float"),
        (int, 2**64, "value: the int does not fit in 64 bits"),
        (str, None, "value: expected str, found None"),
        (
            Order,
            Order(1, [Line("a", Decimal(1)), Line("b", 2.5)]),
            "value.lines[1].price: expected",
        ),
        (Order | int, Order(1, due="today"), "value.due: expected date, found str"),
        (Order | int, "a", "value: expected Order | int, found str"),
        (Order, RushOrder(1), "annotate the value as Order | RushOrder"),
        (dict[str, list[int]], {"a": [1, None]}, "value['a'][1]: expected int"),
        (dict[int, int], {"a": 1}, "value: the key 'a': expected int"),
        (Sequence[str], "abc", "expected Sequence[str], found str"),
        (tuple[int, int], (1,), "expected 2 items, found 1"),
        (date, NOON, "pass its date()"),
        (time, time(9, tzinfo=ZoneInfo("Europe/Berlin")), "cannot keep a named time zone"),
        (timedelta, timedelta.max, "more than 200 years"),
        (Literal[1], True, "expected one of 1, found True"),
        (Color, "red", "expected Color, found str"),
        (Address, {"since": date.min}, "Address lacks 'city'"),
        (Address, {"city": "Bonn", "zip": 1}, "Address has no field 'zip'"),
        (Any, [Decimal(1)], "value[0]: cannot store Decimal without its type; annotate"),
        (Any, datetime(2027, 1, 4), "cannot store datetime without its type"),
        (Any, {1: 2}, "a key that is not a str needs an annotation"),
        (dict, {(1, 2): 3}, "a tuple needs an annotation"),
        (dict, {1: ["$pairs"]}, "would arrive as a dict"),
        (set, {(1, 2)}, "[1, 2] would arrive as a list or a dict, which is not hashable"),
        (dict[tuple, int], {((1,),): 2}, "not hashable"),
        (float, 2**64 + 1, "a float cannot hold this int exactly"),
        (complex, 2**53 + 1, "a float cannot hold this int exactly"),
        (PurePath, PureWindowsPath("c:/a"), "the PureWindowsPath would arrive as"),
        (enum.Enum, Color.RED, "the subclass Color would arrive as Enum"),
        (Literal[Color.RED, "red"], "red", "'red' would arrive as <Color.RED"),
        (Answer | None, Answer.UNKNOWN, "would arrive as None"),
        (datetime, FineTime(2027, 1, 4), "the nanoseconds would be lost"),
    ],
)
def test_a_wrong_argument_is_refused_with_its_path(annotation, value, message):
    with pytest.raises(headrace.Invalid, match=rf"^echo\(\): .*{re.escape(message)}"):
        stored(annotation, value)


@pytest.mark.parametrize(
    ("annotation", "plain", "message"),
    [
        (int, True, "expected int, found bool"),
        (Decimal, "much", "invalid Decimal: 'much'"),
        (Color, "green", "expected one of 'red', 'blue', found 'green'"),
        (Order, {"id": 1, "lines": [{"item": "a"}]}, "value.lines[0]: Line lacks 'price'"),
        (set[Any], [[1]], "unhashable"),
        (timedelta, 1e300, "invalid timedelta"),
        (Cat | Dog, {"$type": "Cow", "$value": {}}, "expected Cat | Dog, found Cow"),
    ],
)
def test_a_wrong_stored_form_is_refused_with_its_path(annotation, plain, message):
    with pytest.raises(headrace.Invalid, match=re.escape(message)):
        restored(annotation, plain)


def test_a_value_that_contains_itself_is_refused():
    tree = Tree("a", [])
    tree.children.append(tree)
    with pytest.raises(headrace.Invalid, match="contains itself"):
        stored(Tree, tree)


def test_a_dataclass_is_rebuilt_through_its_constructor():
    @dataclass
    class Range:
        low: int
        high: int
        width: int = field(init=False)

        def __post_init__(self):
            if self.low > self.high:
                raise ValueError("low is above high")
            self.width = self.high - self.low

    assert stored(Range, Range(1, 4)) == {"low": 1, "high": 4}
    assert restored(Range, {"low": 1, "high": 4}).width == 3
    with pytest.raises(headrace.Invalid, match="invalid Range: low is above high"):
        restored(Range, {"low": 4, "high": 1})


@dataclass
class Basket:
    owner: str
    items: list[str] = field(init=False, default_factory=list)
    total: int = field(init=False)
    cache: object = field(init=False, default=None, compare=False)


@pytest.mark.parametrize("name", ["items", "total"])
def test_a_field_without_init_is_refused_if_it_would_arrive_changed(name):
    basket = Basket("ada")
    basket.cache = "left behind"
    assert stored(Basket, basket) == {"owner": "ada"}
    setattr(basket, name, {"items": ["tea"], "total": 3}[name])
    with pytest.raises(headrace.Invalid, match=rf"\.{name}: a field with init=False"):
        stored(list[Basket], [basket])


@dataclass
class Seeded:
    seed: InitVar[int]


@pytest.mark.parametrize(
    ("annotation", "message"),
    [
        (list[Fraction], r"value|result: .*register_type\(Fraction"),
        (Callable[[], int], "cannot store values of type Callable"),
        ("Missing", "cannot evaluate the annotation 'Missing'.*TYPE_CHECKING"),
        (Seeded, "needs 'seed', which is not a field"),
    ],
)
def test_an_unusable_annotation_says_what_to_do(annotation, message):
    with pytest.raises(headrace.Invalid, match=message):
        stored(annotation, None)


def test_string_annotations_find_local_classes_through_decorators():
    @dataclass
    class Inner:
        price: "Decimal"

    @dataclass
    class Outer:
        inner: "Inner"

    def logged(function):
        @functools.wraps(function)
        def wrapper(*args, **kwargs):
            return function(*args, **kwargs)

        return wrapper

    @logged
    def take(outer: "Outer"): ...

    plain = Signature(take).encode_arguments((Outer(Inner(Decimal(1))),), {})
    assert plain == {"outer": {"inner": {"price": "1"}}}


def test_a_registered_type_works_inside_other_types(monkeypatch):
    monkeypatch.setitem(registered, IPv4Address, None)  # Removes the entry after the test.
    headrace.register_type(IPv4Address, encode=str, decode=IPv4Address)
    address = IPv4Address("127.0.0.1")
    assert stored(list[IPv4Address], [address]) == ["127.0.0.1"]
    assert restored(list[IPv4Address], ["127.0.0.1"]) == [address]
    assert restored(IPv4Address | Decimal, stored(IPv4Address | Decimal, Decimal(1))) == Decimal(1)
    with pytest.raises(headrace.Invalid, match=r"value\[0\]: invalid IPv4Address"):
        restored(list[IPv4Address], ["nonsense"])

    headrace.register_type(IPv4Address, encode=lambda address: address, decode=IPv4Address)
    with pytest.raises(headrace.Invalid, match="the encode= function of IPv4Address must return"):
        stored(IPv4Address, address)


def every_kind(a: int, /, b: Decimal = Decimal(7), *rest: Color, c: date = None, **more: UUID): ...


@pytest.mark.parametrize(
    ("args", "kwargs", "params", "call"),
    [
        ((1,), {}, {"a": 1}, ((1, Decimal(7)), {})),
        ((1,), {"b": Decimal(2), "c": None}, {"a": 1, "b": "2", "c": None}, None),
        (
            (1, Decimal(2), Color.RED),
            {"key": UUID(int=0)},
            {"a": 1, "b": "2", "rest": ["red"], "key": str(UUID(int=0))},
            ((1, Decimal(2), Color.RED), {"key": UUID(int=0)}),
        ),
    ],
)
def test_arguments_are_stored_by_name_and_without_defaults(args, kwargs, params, call):
    signature = Signature(every_kind)
    assert signature.encode_arguments(args, kwargs) == params
    assert signature.decode_arguments(params) == (call or ((1, Decimal(2)), {"c": None}))


def resize(file: str, width: int = 640): ...


@pytest.mark.parametrize(
    ("function", "args", "kwargs", "message"),
    [
        (resize, (), {}, "resize() is missing the argument 'file'"),
        (resize, ("a", 1, 2), {}, "takes 2 positional arguments, but got 3"),
        (resize, ("a",), {"file": "b"}, "multiple values for argument 'file'"),
        (resize, ("a",), {"widht": 1}, "did you mean 'width'?"),
        (resize, ("a",), {"countdown": 1}, "call using(delay=...) before enqueue()"),
        (resize, ("a",), {"db": 1}, "call using(db=...) before enqueue()"),
        (every_kind, (1,), {"rest": 1}, "cannot store the keyword argument 'rest'"),
        (every_kind, (1,), {"$due": 1}, "cannot store the keyword argument '$due'"),
    ],
)
def test_arguments_that_do_not_bind_raise_a_type_error(function, args, kwargs, message):
    with pytest.raises(TypeError, match=re.escape(message)):
        Signature(function).encode_arguments(args, kwargs)


class Plus(TypedDict):
    operand: "Plus | Minus | int"
    sign: Literal["+"]


class Minus(TypedDict):
    operand: "Plus | Minus | int"
    sign: Literal["-"]


def test_a_literal_picks_the_member_of_a_deep_union_without_trying_each_subtree():
    tree = functools.reduce(lambda operand, _: {"operand": operand, "sign": "-"}, range(30), 1)
    assert restored(Plus | Minus, stored(Plus | Minus, tree)) == tree
