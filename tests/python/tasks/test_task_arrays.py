"""Arrays without an annotation, the forms that C++ writes, and the recipe for larger data."""

import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import headrace
import numpy as np
import pytest
from numpy._core._rational_tests import rational
from numpy.typing import NDArray
from task_support import echo_function, restored, stored, working


def form(values, dtype):
    return stored(np.ndarray, np.array(values, dtype))


@pytest.mark.parametrize("annotation", [dict, Any, dict[str, Any]])
def test_an_untyped_value_holds_arrays_beside_dicts_that_look_like_arrays(node, annotation):
    app = headrace.App("lab")
    echo = app.task(echo_function(annotation))
    sent = {"weights": [np.eye(2, dtype="f4")], "form": form([1], "u1"), "$array": 1}
    with working(app, node):
        got = echo.enqueue(sent).result(30)
    np.testing.assert_array_equal(got.pop("weights")[0], np.eye(2, dtype="f4"), strict=True)
    assert got == {"form": form([1], "u1"), "$array": 1}
    assert restored(dict, stored(dict, {1: np.arange(2)}))[1].tolist() == [0, 1]


@pytest.mark.parametrize(
    ("annotation", "plain", "expected"),
    [
        (NDArray[np.float32], [0.1, 2], np.array([0.1, 2], "f4")),
        (NDArray[np.float32], form([0.1, np.inf], "f8"), np.array([0.1, np.inf], "f4")),
        (NDArray[np.floating[Any]], [1], np.array([1.0])),
        (NDArray[np.uint8], b"\1\2", np.array([1, 2], "u1")),
        (NDArray[np.int16], [], np.array([], "i2")),
        (NDArray[np.bool_], [True], np.array([True])),
        (np.ndarray, [[1, 2], [3, 2**64 - 1]], np.array([[1, 2], [3, 2**64 - 1]], "u8")),
        (np.ndarray, [form([1], "f4"), form([2], "f4")], np.array([[1], [2]], "f4")),
        (list[float], form([0.5, 2], ">f4"), [0.5, 2.0]),
        (tuple[int, ...], form([-1], "i1"), (-1,)),
        (bytes, [1, 255], b"\1\xff"),
        (bytes, form([1, 255], "u1"), b"\1\xff"),
        (list[float] | str, form([0.5], "f4"), [0.5]),
    ],
)
def test_a_reader_accepts_what_cpp_writes(annotation, plain, expected):
    got = restored(annotation, plain)
    assert type(got) is type(expected)
    np.testing.assert_array_equal(got, expected, strict=True)


@pytest.mark.parametrize(
    ("annotation", "plain", "why"),
    [
        (NDArray[np.uint8], [1, 256], "256 is out of range for uint8"),
        (NDArray[np.int32], [0.5], "expected dtype int32, found float64"),
        (NDArray[np.float32], [1e39], "out of range for float32"),
        (NDArray[np.float64], form([2**53 + 1], "i8"), "out of range for float64"),
        (NDArray[np.float32], b"abcd", "found bytes"),
        (np.ndarray, [-1, 2**63], "no dtype holds"),
        (np.ndarray, [[1], [1, 2]], "different lengths"),
        (np.ndarray, [1, "2"], "element 1, found str"),
        (list[int], form([0.5], "f4"), r"\[0\]: expected int"),
        (list[float], form([[0.5]], "f4"), "expected one dimension"),
        (bytes, [1, 256], r"\[1\]: expected a byte"),
        (np.ndarray, {"dtype": "<f4", "shape": [1], "offset": 0}, "with a Channel"),
    ],
)
def test_a_conversion_that_would_change_a_value_names_the_field(annotation, plain, why):
    with pytest.raises(headrace.Invalid, match=f"value.*{why}"):
        restored(annotation, plain)


@dataclass
class Dense:
    values: np.ndarray


@dataclass
class Listed:
    values: list[int]


def test_a_union_stores_and_reads_its_members_as_release_0_5_did():
    assert stored(np.ndarray | list[int], [1]) == [1]
    assert restored(np.ndarray | list[int], [1]) == [1]
    assert stored(list[int] | np.ndarray, np.ones(1, "i8")) == form([1], "i8")
    assert type(restored(list[int] | np.ndarray, form([1], "i8"))) is np.ndarray
    assert stored(Dense | Listed, Listed([1])) == {"values": [1]}
    assert restored(Dense | Listed, {"values": [1]}) == Listed([1])


@pytest.mark.ci
def test_the_refusals_of_large_data_point_to_a_recipe_that_works(node, tmp_path, monkeypatch):
    pandas = pytest.importorskip("pandas")
    guide = (Path(__file__).parents[3] / "docs/guides/tasks.md").read_text()
    recipe = re.search(r"### Large data.*?```python\n(.*?)```", guide, re.DOTALL)[1]
    app = headrace.App("lab")
    table = pandas.DataFrame({"price": np.ones(3_000_000)})
    monkeypatch.chdir(tmp_path)
    names = {"app": app, "table": table}
    definition, call = recipe.replace("/mnt/shared", str(tmp_path)).split("\n\n\npath =")
    exec(definition, names)
    with working(app, node):
        exec("path =" + call, names)
        assert names["job"].result(60) == 1
        for annotation, value in (pandas.DataFrame, table), (Any, table), (Any, np.ones(3_000_000)):
            with pytest.raises(headrace.Invalid, match='"Large data" in docs/guides/tasks'):
                app.task(name=f"t{len(app.tasks)}")(echo_function(annotation)).enqueue(value)


def test_the_columns_that_a_view_leaves_out_are_not_sent():
    person = np.dtype([("name", "S4"), ("pin", "S6")])
    table = np.array([((b"ada", b"secret"), b"secret")], [("who", person), ("key", "S6")])
    names = {"names": ["name"], "formats": ["S4"], "itemsize": person.itemsize}
    for view in table["who"][["name"]], table.view([("who", names), ("key", "S6")])[["who"]]:
        plain = stored(np.ndarray, view)
        assert b"secret" not in plain["data"]
        np.testing.assert_array_equal(restored(np.ndarray, plain), view, strict=True)


def test_an_array_arrives_with_an_equal_dtype_or_is_refused():
    noted = np.zeros(2, [("name", np.dtype("S4", metadata={"encoding": "ascii"}))])
    assert restored(np.ndarray, stored(np.ndarray, noted)).dtype == noted.dtype
    for one, other in (np.int64, np.longlong), (np.longlong, np.int64):
        assert restored(NDArray[one], stored(NDArray[one], np.ones(1, other))).tolist() == [1]
    with pytest.raises(headrace.Invalid, match="would arrive as another dtype"):
        stored(np.ndarray, np.array([1], rational))  # numpy's example of a user's dtype.
