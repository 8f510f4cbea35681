"""Converters for numpy's scalars and arrays. The program has imported numpy if they are needed."""

from __future__ import annotations

import math
import sys
from typing import Any, get_args, get_origin

from .converter import REJECTIONS, Converter, Mismatch, Unsupported
from .scalars import Bool, Float, Int

_OBJECTS = "holds addresses of Python objects; use a numeric or fixed-width dtype, or pass a list"


def numpy_converter(cls: type, arguments: tuple[Any, ...]) -> Converter | None:
    """Returns None if `cls` is not an array or scalar type of numpy."""
    numpy = sys.modules.get("numpy")
    if numpy is None:
        return None
    if cls is numpy.ndarray:
        return Array(numpy, _element_type(numpy, arguments))
    if not issubclass(cls, numpy.generic):
        return None
    if cls in numpy.sctypeDict.values():  # The class is not abstract.
        dtype = numpy.dtype(cls)
        if dtype.hasobject:
            raise Unsupported(f"the dtype object {_OBJECTS}")
        if dtype.kind in "biuf" and dtype.itemsize <= 8:
            return Number(numpy, cls)
    return Scalar(numpy, cls)


def _element_type(numpy: Any, arguments: tuple[Any, ...]) -> Any:
    """Returns the `T` of `ndarray[shape, dtype[T]]`."""
    for element in get_args(arguments[1]) if len(arguments) == 2 else ():
        cls = get_origin(element) or element
        if cls is numpy.object_:
            raise Unsupported(f"an array of dtype object {_OBJECTS}")
        if isinstance(cls, type) and issubclass(cls, numpy.generic):
            return cls
    return numpy.generic


class Number(Converter):
    """A scalar that a bool, an int or a float represents exactly."""

    def __init__(self, numpy: Any, cls: type) -> None:
        self.cls = cls
        self.name = cls.__name__
        kind = numpy.dtype(cls).kind
        self._plain = Bool(bool) if kind == "b" else Float(float) if kind == "f" else Int(int)
        self._range = numpy.iinfo(cls) if kind in "iu" else None
        self._largest = float(numpy.finfo(cls).max) if kind == "f" else math.inf

    def encode(self, value: Any) -> Any:
        number = self._plain.encode(value)
        if self._largest < abs(number) < math.inf:
            raise Mismatch(f"{number} is out of range for {self.name}")
        return self._in_range(number)

    def decode(self, plain: Any) -> Any:
        return self.cls(self._in_range(self._plain.decode(plain)))

    def _in_range(self, number: Any) -> Any:
        if self._range is not None and not self._range.min <= number <= self._range.max:
            raise Mismatch(f"{number} is out of range for {self.name}")
        return number


class Array(Converter):
    """An array, stored as its dtype, its shape and its bytes in row-major order."""

    def __init__(self, numpy: Any, element: type) -> None:
        self.cls = numpy.ndarray
        self.name = "ndarray" if element is numpy.generic else f"NDArray[{element.__name__}]"
        self._numpy = numpy
        self._element = element

    def encode(self, value: Any) -> Any:
        # Other subclasses have state that would be lost, such as a mask.
        if type(value) not in (self._numpy.ndarray, self._numpy.memmap):
            raise self.wrong_type(value)
        self._check(value.dtype)
        try:
            dtype = _as_lists(value.dtype.descr) if value.dtype.names else value.dtype.str
        except ValueError as error:  # The fields overlap.
            raise self.rejected(error) from None
        return {"data": value.tobytes(), "dtype": dtype, "shape": list(value.shape)}

    def decode(self, plain: Any) -> Any:
        match plain:
            case {"dtype": str() | list() as text, "shape": list(shape), "data": bytes(data)}:
                pass
            case _:
                raise self.wrong_type(plain, "a dict with dtype, shape and data")
        try:
            dtype = self._numpy.lib.format.descr_to_dtype(_as_descr(text))
            self._check(dtype)
            array = self._numpy.ndarray(shape, dtype, bytearray(data))
        except (*REJECTIONS, SyntaxError) as error:
            raise self.rejected(error) from None
        if array.nbytes != len(data):
            raise Mismatch(f"expected {array.nbytes} bytes of data, found {len(data)}")
        if array.size > len(data):  # A copy into another dtype could fill all memory.
            raise Mismatch(f"the dtype {dtype} has no size")
        return array

    def _check(self, dtype: Any) -> None:
        if dtype.hasobject:
            raise Mismatch(f"an array of dtype {dtype} {_OBJECTS}")
        if not self._numpy.issubdtype(dtype, self._element):
            raise Mismatch(f"expected dtype {self._element.__name__}, found {dtype}")


class Scalar(Converter):
    """Any other scalar, stored as an array without dimensions."""

    def __init__(self, numpy: Any, cls: type) -> None:
        self.cls = cls
        self.name = cls.__name__
        self._numpy = numpy
        self._array = Array(numpy, cls)

    def encode(self, value: Any) -> Any:
        if not isinstance(value, self.cls):
            raise self.wrong_type(value)
        return self._array.encode(self._numpy.asarray(value))

    def decode(self, plain: Any) -> Any:
        array = self._array.decode(plain)
        if array.ndim:
            raise self.wrong_type(array)
        return array[()]


def _as_lists(descr: Any) -> Any:
    return [_as_lists(part) for part in descr] if isinstance(descr, list | tuple) else descr


def _as_descr(stored: Any) -> Any:
    """Restores the tuples of a structured dtype, whose fields are (name, dtype[, shape])."""
    if isinstance(stored, str):
        return stored
    return [
        (name if isinstance(name, str) else tuple(name), _as_descr(dtype), *map(tuple, shape))
        for name, dtype, *shape in stored
    ]
