"""Makes a numpy array from what C++ writes for a std::vector or for another element type.

The rules are those for a single number: a smaller float rounds, and any other change is an error.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import chain
from typing import Any

from .converter import Mismatch, type_name

_EXACT_INT = 2**53  # A float holds every int up to this magnitude.
_MOST_DIMENSIONS = 32
_WIDEST = {"b": "bool", "i": "int64", "u": "uint64", "f": "float64"}


def from_lists(numpy: Any, plain: list[Any], read_row: Callable[[Any], Any]) -> Any:
    """Returns the array for nested lists. `read_row` reads the stored arrays in a list."""
    shape, level = [len(plain)], plain
    while (kinds := set(map(type, level))) == {list} and len(shape) < _MOST_DIMENSIONS:
        if len(lengths := set(map(len, level))) > 1:
            raise Mismatch("the rows have different lengths, so they do not form an array")
        shape.append(lengths.pop())
        level = list(chain.from_iterable(level))
    if kinds == {dict}:
        rows = list(map(read_row, level))
        if len({(row.dtype, row.shape) for row in rows}) > 1:
            raise Mismatch("the rows have different shapes or dtypes, so they do not form an array")
        return numpy.stack(rows).reshape(*shape, *rows[0].shape)
    return numpy.array(level, _dtype_for(level, kinds)).reshape(shape)


def _dtype_for(numbers: list[Any], kinds: set[type]) -> str:
    if kinds == {bool}:
        return "bool"
    if kinds == {int} and max(numbers) < 2**63:
        return "int64"
    if kinds == {int} and min(numbers) >= 0:
        return "uint64"
    for index, number in enumerate(() if kinds == {float} else numbers):
        if type(number) not in (int, float):
            raise Mismatch(f"expected a number as element {index}, found {type_name(number)}")
        if type(number) is int and abs(number) > _EXACT_INT:
            raise Mismatch(f"no dtype holds both {number} and the other elements")
    return "float64"


def cast(numpy: Any, array: Any, element: type) -> Any:
    """Returns `array` with a dtype that `element` allows, which may be abstract like `floating`."""
    if element in numpy.sctypeDict.values():
        wanted = numpy.dtype(element)
    else:
        widest = map(numpy.dtype, _WIDEST.values())
        wanted = next((each for each in widest if numpy.issubdtype(each, element)), None)
    kinds = "" if wanted is None else array.dtype.kind + wanted.kind
    is_empty = array.size == 0 and len(kinds) == 2 and set(kinds) <= _WIDEST.keys()
    if not is_empty and kinds not in ("ii", "iu", "ui", "uu", "if", "uf", "ff"):
        raise Mismatch(f"expected dtype {element.__name__}, found {array.dtype}")
    with numpy.errstate(over="ignore"):
        converted = array.astype(wanted)
    if is_empty:
        return converted
    if kinds[0] != "f":
        limits = numpy.iinfo(wanted) if kinds[1] != "f" else None
        least, most = (limits.min, limits.max) if limits else (-_EXACT_INT, _EXACT_INT)
        for number in int(array.min()), int(array.max()):
            if not least <= number <= most:
                raise Mismatch(f"the element {number} is out of range for {wanted}")
    if kinds[1] == "f" and (lost := numpy.isinf(converted) & numpy.isfinite(array)).any():
        raise Mismatch(f"the element {array[lost].flat[0]} is out of range for {wanted}")
    return converted
