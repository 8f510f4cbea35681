"""Generated values of generated types arrive equal, or are refused before they are stored."""

import collections
import dataclasses
import functools
import operator
import typing
from collections import abc
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from pathlib import Path, PurePath, PureWindowsPath
from typing import Annotated, Any, Literal, NamedTuple, NewType, TypedDict
from uuid import UUID, uuid4

import headrace
import numpy as np
import pydantic
import pytest
from hypothesis import HealthCheck, given, seed, settings
from hypothesis import strategies as st
from task_support import as_argument, as_result, exact
from task_types import Access, Color, Page, Planet, Size
from typing_extensions import TypeAliasType


class Kind(NamedTuple):
    """An annotation, and the values that fit it."""

    annotation: Any
    values: st.SearchStrategy


def few(strategy):
    return st.lists(strategy, max_size=3)


TEXTS = st.sampled_from(["", "1", "red", "2027-01-04", "$type", "$value", "ä\0🐟"])
INTS = st.integers(-(2**63), 2**64 - 1)
FLOATS = st.floats(allow_nan=False)
DECIMALS = st.decimals(allow_nan=False, allow_infinity=False)
AWARE = st.datetimes(timezones=st.just(timezone.utc)).map(lambda at: at.replace(fold=0))
NAIVE = st.datetimes().map(lambda at: at.replace(fold=0))
PLAIN = st.none() | st.booleans() | INTS | FLOATS | TEXTS | st.binary(max_size=3) | AWARE
UNTYPED = st.recursive(PLAIN, lambda v: few(v) | st.dictionaries(TEXTS, v), max_leaves=4)
ANY_KEYS = st.recursive(PLAIN, lambda v: few(v) | st.dictionaries(PLAIN, v), max_leaves=4)
RICH = PLAIN.filter(lambda v: not isinstance(v, bytes)) | DECIMALS | st.dates() | st.uuids()
RICH |= st.just(b"text") | st.tuples(INTS) | st.sets(INTS, max_size=2) | st.timedeltas()

# pydantic knows these annotations, too.
COMMON = [
    Kind(bool, st.booleans()),
    Kind(int, INTS),
    Kind(float, FLOATS),
    Kind(str, TEXTS),
    Kind(bytes, TEXTS.map(str.encode)),
    Kind(Decimal, DECIMALS),
    Kind(UUID, st.uuids()),
    Kind(Path, TEXTS.map(Path)),
    Kind(date, st.dates()),
    Kind(time, st.times().map(lambda at: at.replace(fold=0))),
    Kind(datetime, AWARE | NAIVE),
    Kind(timedelta, st.timedeltas(timedelta(days=-70_000), timedelta(days=70_000))),
    Kind(Literal["red", 2], st.sampled_from(["red", 2])),
    *(Kind(cls, st.sampled_from(cls)) for cls in (Color, Size)),
]
HASHABLE = [
    *COMMON,
    Kind(complex, st.complex_numbers(allow_nan=False)),
    Kind(Access, st.integers(0, 3).map(Access)),
    Kind(Planet, st.sampled_from(Planet)),
    Kind(np.int16, st.integers(-(2**15), 2**15 - 1).map(np.int16)),
]
LEAVES = [
    *HASHABLE,
    Kind(type(None), st.none()),
    Kind(bytearray, st.binary(max_size=3).map(bytearray)),
    Kind(np.ndarray, few(FLOATS).map(np.array)),
    Kind(Any, UNTYPED),
    Kind(list, few(UNTYPED)),
    Kind(dict, st.dictionaries(PLAIN, ANY_KEYS, max_size=3)),
]


def union(members):
    annotation = functools.reduce(lambda a, b: typing.Union[a, b], [m.annotation for m in members])  # noqa: UP007
    return Kind(annotation, functools.reduce(operator.or_, [m.values for m in members]))


def record(make, first, second):
    cls = make([("a", first.annotation), ("b", second.annotation)])
    pairs = st.tuples(first.values, second.values)
    return Kind(cls, pairs.map(lambda pair: cls(a=pair[0], b=pair[1])))


def mapping(annotation, cls, key, value):
    values = st.dictionaries(key.values, value.values, max_size=3).map(cls)
    return Kind(annotation[key.annotation, value.annotation], values)


def collection(annotation, cls, item):
    return Kind(annotation[item.annotation], few(item.values).map(cls))


def wrapped(wrap, inner):
    return Kind(wrap(inner.annotation), inner.values)


def constructed(inner):
    """A dataclass whose constructor derives a field."""

    def describe(self):
        self.kind = "known"

    fields = [("a", inner.annotation), ("kind", str, "")]
    cls = dataclasses.make_dataclass("Built", fields, namespace={"__post_init__": describe})
    return Kind(cls, inner.values.map(cls))


def pair(first, second):
    annotation = tuple[first.annotation, second.annotation]
    return Kind(annotation, st.tuples(first.values, second.values))


def containers(inner, keys):
    """The annotations that both Headrace and pydantic know."""
    return st.one_of(
        st.builds(collection, st.just(list), st.just(list), inner),
        st.builds(collection, st.just(frozenset), st.just(frozenset), keys),
        st.builds(mapping, st.just(dict), st.just(dict), keys, inner),
        st.builds(pair, inner, inner),
        inner.map(lambda kind: union([kind, Kind(type(None), st.none())])),
        st.lists(keys, min_size=2, max_size=3).map(union),
    )


@st.composite
def model(draw, inner):
    """Each field has a feature that the JSON form alone may not restore."""
    fields, required, optional = {}, {}, {}
    for name in "abc"[: draw(st.integers(1, 3))]:
        annotation, values = draw(inner)
        feature = draw(
            st.sampled_from(["plain", "default", "excluded", "factory", "validator", "alias"])
        )
        settings = {}
        if feature in ("default", "excluded"):
            settings = {"default": draw(values), "exclude": feature == "excluded"}
        elif feature == "factory":
            annotation, values, settings = UUID, st.uuids(), {"default_factory": uuid4}
        elif feature == "validator":
            annotation, values = Annotated[str, pydantic.AfterValidator(str.upper)], TEXTS
        elif feature == "alias":
            settings = {"serialization_alias": name.upper()}
        fields[name] = annotation, pydantic.Field(**settings)
        if feature != "excluded":
            (optional if feature in ("default", "factory") else required)[name] = values
    config = pydantic.ConfigDict(extra=draw(st.sampled_from(["ignore", "forbid", "allow"])))
    if config["extra"] == "allow":
        optional["more"] = RICH
    cls = pydantic.create_model("Model", __config__=config, **fields)
    arguments = st.fixed_dictionaries(required, optional=optional)
    return Kind(cls, arguments.map(lambda given: cls(**given)))


IN_MODELS = st.recursive(
    st.sampled_from([*COMMON, Kind(Any, RICH), Kind(dict[str, Any], st.dictionaries(TEXTS, RICH))]),
    lambda inner: containers(inner, st.sampled_from(COMMON)) | model(inner),
    max_leaves=4,
)
RECORDS = [
    lambda fields: dataclasses.make_dataclass("Data", fields),
    lambda fields: NamedTuple("Named", fields),
    lambda fields: TypedDict("Typed", dict(fields)),
]
WRAPPERS = [
    lambda annotation: Annotated[annotation, "note"],
    lambda annotation: NewType("New", annotation),
    lambda annotation: TypeAliasType("Alias", annotation),
]
SEQUENCES = [abc.Sequence, abc.Iterable, abc.Collection]


def compounds(inner):
    keys = st.sampled_from(HASHABLE)
    keys |= st.builds(pair, keys, keys)
    ordered = st.just(collections.OrderedDict)
    return st.one_of(
        containers(inner, keys),
        st.builds(collection, st.just(set), st.just(set), keys),
        st.builds(collection, st.just(collections.deque), st.just(collections.deque), inner),
        st.builds(collection, st.sampled_from(SEQUENCES), st.just(list), inner),
        st.builds(collection, st.just(Page), st.just(Page), inner),
        st.builds(mapping, ordered, ordered, keys, inner),
        st.builds(record, st.sampled_from(RECORDS), inner, inner),
        st.builds(wrapped, st.sampled_from(WRAPPERS), inner),
    )


KINDS = st.recursive(st.sampled_from(LEAVES), compounds, max_leaves=5)
MODELS = model(IN_MODELS)
AROUND_MODELS = MODELS | compounds(MODELS) | (MODELS | KINDS).map(constructed)
AROUND_MODELS |= st.lists(MODELS, min_size=2, max_size=2).map(union)


def examples(count):
    return settings(
        max_examples=count, deadline=None, database=None, suppress_health_check=list(HealthCheck)
    )


def rounds(count):
    """A quick round, and a long round with another seed."""
    long = pytest.param(2, 20 * count, marks=[pytest.mark.long, pytest.mark.timeout(900)])
    return pytest.mark.parametrize(("number", "count"), [(1, count), long])


def check_all(kinds, number, count, check):
    @seed(number)
    @examples(count)
    @given(st.data())
    def run(data):
        annotation, values = data.draw(kinds)
        check(annotation, data.draw(values))

    run()


@rounds(200)
def test_a_value_of_its_annotation_arrives_with_the_same_types(number, count):
    def check(annotation, value):
        assert exact(as_argument(annotation, value)) == exact(value)
        assert exact(as_result(annotation, value)) == exact(value)

    check_all(KINDS, number, count, check)


@pytest.mark.slow
@rounds(100)
def test_a_model_arrives_equal_and_with_the_same_fields_set(number, count):
    outcomes = collections.Counter()

    def check(annotation, value):
        for send in as_argument, as_result:
            try:
                arrived = send(annotation, value)
            except headrace.Invalid:
                outcomes["refused"] += 1
            else:
                outcomes["arrived"] += 1
                set_fields = send is as_argument
                assert exact(arrived, True, set_fields) == exact(value, True, set_fields)

    check_all(AROUND_MODELS, number, count, check)
    assert outcomes["refused"] < outcomes["arrived"] / 10, outcomes


@rounds(30)
def test_a_value_of_any_other_type_arrives_equal_or_is_refused(number, count):
    scalars = [kind.annotation for kind in HASHABLE] + [PurePath, Any, float | str]
    others = st.sampled_from([2**53 + 1, 10**400, PureWindowsPath("c:/a"), np.longdouble(1) / 3])

    def check(_, value):
        for annotation in scalars:
            try:
                arrived = as_argument(annotation, value)
            except headrace.Invalid:
                continue
            assert arrived == value, annotation

    kinds = st.sampled_from(HASHABLE) | st.just(Kind(Any, others))
    check_all(kinds, number, count, check)
