"""Values of numpy and pydantic, neither of which Headrace imports."""

import ctypes
import sqlite3
from contextlib import closing
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any, Generic, TypeVar
from uuid import UUID

import headrace
import numpy as np
import pydantic
import pytest
from headrace import outbox
from numpy.typing import NDArray
from processes import run_script
from task_support import echo_function, restored, stored, working

T = TypeVar("T")
STRUCTURED = np.dtype([("Oid", ">i4"), ("at", [("xy", "f4", (2,))]), ("flag", "?")], align=True)
ARRAYS = [
    np.arange(6.0).reshape(2, 3),
    np.asfortranarray(np.arange(6, dtype=">i2").reshape(2, 3)),
    np.arange(10)[::3],
    np.empty((0, 3), np.complex64),
    np.array(1.5),
    np.array(["a", "größe"]),
    np.array(["2027-01-04"], "datetime64[D]"),
    np.array([(1, ([2, 3],), True)], STRUCTURED),
]
OBJECT_ARRAYS = [
    np.array([1, "a"], object),
    np.array([1, 2, 3], object)[::2],
    np.zeros(2, [("n", "i4"), ("inner", [("thing", "O")])]),
    np.zeros(2, [("day", "datetime64[D]"), ("thing", "O")]),
]


def test_arrays_are_arguments_and_results(node):
    app = headrace.App("batch")
    echo = app.task(echo_function(np.ndarray))
    with working(app, node):
        for array, job in zip(ARRAYS, echo.enqueue_many((each,) for each in ARRAYS), strict=True):
            result = job.result(30)
            np.testing.assert_array_equal(result, array, strict=True)
            assert result.flags.writeable


def test_an_array_has_a_form_that_other_languages_can_read():
    form = {"dtype": "<i2", "shape": [1, 2], "data": b"\1\0\2\0"}
    assert stored(NDArray[np.int16], np.array([[1, 2]], "<i2")) == form


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (np.float32, np.float32(0.1)),
        (np.uint64, np.uint64(2**64 - 1)),
        (np.bool_, np.True_),
        (np.complex64, np.complex64(1j)),
        (np.datetime64, np.datetime64("2027-01-04T12:00")),
        (np.floating[Any], np.float16(0.5)),
        (np.str_, np.str_("a")),
    ],
)
def test_a_numpy_scalar_keeps_its_type(annotation, value):
    arrived = restored(annotation, stored(annotation, value))
    assert (type(arrived), arrived) == (type(value), value)


def test_a_numpy_scalar_is_accepted_for_a_number_of_python():
    for annotation, value, plain in (
        (int, np.int8(3), 3),
        (float, np.float32(0.5), 0.5),
        (bool, np.True_, True),
        (Any, [np.int64(3), np.float64(0.5), np.False_], [3, 0.5, False]),
    ):
        assert repr(stored(annotation, value)) == repr(plain)


@pytest.mark.parametrize(
    ("annotation", "value", "message"),
    [
        (NDArray[np.float64], np.arange(2, dtype="i4"), "expected dtype float64, found int32"),
        (np.ndarray, [1.0], "expected ndarray, found list"),
        (np.ndarray, np.ma.masked_array([1.0]), "found MaskedArray"),
        (np.int8, 128, "out of range"),
        (np.float32, 1e300, "out of range"),
        (Any, np.ma.masked_array([1.0]), "found MaskedArray"),
        (NDArray[np.object_], None, "dtype object"),
        (bytes, memoryview(OBJECT_ARRAYS[0]), "addresses of Python objects"),
        *((np.ndarray, array, "addresses of Python objects") for array in OBJECT_ARRAYS),
    ],
)
def test_a_wrong_numpy_value_is_refused(annotation, value, message):
    with pytest.raises(headrace.Invalid, match=message):
        stored(annotation, value)


@pytest.mark.parametrize(
    ("dtype", "shape", "message"),
    [
        ("|O", [1], "addresses of Python objects"),
        ([["thing", "|O"]], [1], "addresses of Python objects"),
        ("<f8", [2], "expected 16 bytes of data, found 8"),
        ("<f4", [1], "expected 4 bytes of data, found 8"),
        ("nonsense", [1], "invalid ndarray"),
    ],
)
def test_a_stored_array_that_does_not_fit_is_refused(dtype, shape, message):
    with pytest.raises(headrace.Invalid, match=message):
        restored(np.ndarray, {"dtype": dtype, "shape": shape, "data": bytes(8)})


def test_an_array_cannot_have_more_elements_than_bytes():
    with pytest.raises(headrace.Invalid, match="has no size"):
        restored(np.ndarray, {"dtype": "|V0", "shape": [10**15], "data": b""})


def test_a_buffer_of_objects_is_refused_as_a_payload_and_as_a_parameter(node):
    with closing(sqlite3.connect(":memory:")) as db:
        outbox.create(db)
        for buffer in *OBJECT_ARRAYS, (ctypes.py_object * 1)("a"), memoryview(OBJECT_ARRAYS[0]):
            for send in node.jobs.add, node.publish, lambda *call: outbox.add(db, *call):
                with pytest.raises(headrace.Invalid, match="dtype object"):
                    send("t", None, buffer)
    with pytest.raises(headrace.Invalid, match="dtype object"):
        node.jobs.add("t", {"view": memoryview(OBJECT_ARRAYS[0])})


def test_other_contiguous_arrays_remain_payloads(node):
    for array in ARRAYS:
        if array.flags.c_contiguous and array.size:
            assert node.jobs.payload(node.jobs.add("t", None, array).id) == array.tobytes()


class Item(pydantic.BaseModel):
    model_config = pydantic.ConfigDict(strict=True)

    id: UUID = pydantic.Field(validation_alias="itemId", serialization_alias="item_id")
    price: Decimal = pydantic.Field(gt=0)
    sold: datetime
    sizes: tuple[int, ...] = ()


class Basket(pydantic.BaseModel, Generic[T]):
    items: list[T]


class Login(pydantic.BaseModel):
    password: pydantic.SecretStr | None


ITEM = Item(
    itemId=UUID(int=1), price=Decimal("9.90"), sold=datetime(2027, 1, 4, tzinfo=timezone.utc)
)


def test_a_model_is_stored_as_its_json_form_and_validated_on_arrival():
    form = {"id": str(UUID(int=1)), "price": "9.90", "sold": "2027-01-04T00:00:00Z", "sizes": []}
    assert stored(list[Item], [ITEM]) == [form]
    assert restored(list[Item], [form]) == [ITEM]
    with pytest.raises(headrace.Invalid, match=r"value\.items\[0\]\.price: .*greater than 0"):
        restored(Basket[Item], {"items": [{**form, "price": "-1"}]})


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Basket[Item], Basket[Item](items=[ITEM])),
        (Basket[Item], Basket(items=[ITEM])),
        (Basket[float], Basket[float](items=[float("inf")])),
        (pydantic.RootModel[list[Decimal]], pydantic.RootModel[list[Decimal]]([Decimal(1)])),
        (pydantic.HttpUrl, pydantic.HttpUrl("http://localhost/a")),
        (Item | Basket[int], ITEM),
    ],
)
def test_other_types_of_pydantic_come_back(annotation, value):
    assert restored(annotation, stored(annotation, value)) == value


def test_a_dict_in_place_of_a_model_is_refused():
    with pytest.raises(headrace.Invalid, match="expected Item, found dict"):
        stored(Item, ITEM.model_dump())


def test_a_secret_is_refused_instead_of_arriving_as_asterisks():
    with pytest.raises(headrace.Invalid, match="holds a secret"):
        stored(Basket[Login], Basket[Login](items=[Login(password="x")]))


@pytest.mark.parametrize("first", ["frozen", "real"])
def test_dates_work_inside_and_outside_of_freezegun(first):
    done = run_script(
        """
        import datetime, sys
        import freezegun, headrace, headrace.testing

        def check(annotations):
            def remind(day, at, naive): return [day, at, naive]
            remind.__annotations__ = annotations
            now = datetime.datetime.now(datetime.timezone.utc)
            values = [datetime.date.today(), now, datetime.datetime.now()]
            with headrace.testing.AppTester() as tester:
                headrace.App("shop").task(remind).enqueue(*values)
                assert list(map(tester.jobs[0].arguments.get, annotations)) == values

        real = {"day": datetime.date, "at": datetime.datetime, "naive": datetime.datetime | None}
        texts = {"day": "datetime.date", "at": "datetime.datetime", "naive": "datetime.datetime"}
        if sys.argv[1] == "real":
            check(real)
        with freezegun.freeze_time("2027-03-04"):
            check(real), check(texts)
        check(real), check(texts)
        """,
        first,
    )
    assert done.returncode == 0, done.stderr


def test_enqueueing_imports_neither_the_libraries_nor_asyncio(node):
    done = run_script(
        """
        import sys
        import headrace

        app = headrace.App("shop", node=sys.argv[1])

        @app.task
        def add(numbers: list[int]) -> int: ...

        add.enqueue([1, 2])
        print(sorted({"numpy", "pydantic", "asyncio", "logging", "json"} & set(sys.modules)))
        """,
        node.endpoint,
    )
    assert (done.stdout, done.stderr) == ("[]\n", "")
