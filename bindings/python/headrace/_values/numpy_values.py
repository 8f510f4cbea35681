"""Converters for numpy's scalars and arrays. The program has imported numpy if they are needed."""

from __future__ import annotations

import importlib
import math
import sys
from contextlib import suppress
from typing import Any, NamedTuple, get_args, get_origin

from .array_form import (
    LARGE_BYTES,
    MARKER,
    SentPayload,
    data_of,
    event_payload,
    only_own_forms,
    own_forms_only,
)
from .converter import REJECTIONS, Converter, Mismatch, Unsupported
from .numpy_casts import cast, from_lists
from .scalars import Bool, Float, Int

_OBJECTS = "holds addresses of Python objects; use a numeric or fixed-width dtype, or pass a list"
_MOST_DIMENSIONS = 64  # As in numpy 2.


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


def any_array() -> Converter:
    """Returns the converter for an array that has no annotation."""
    try:
        numpy = importlib.import_module("numpy")
    except ImportError:
        raise Mismatch("the value is an array, so this program needs numpy; install it") from None
    return Array(numpy, numpy.generic)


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


class _Layout(NamedTuple):
    text: Any
    shape: list[int]
    dtype: Any
    size: int


class _Description(NamedTuple):
    dtype: Any
    text: Any
    has_gaps: bool


class Array(Converter):
    """An array, stored as its dtype, its shape and its bytes in row-major order."""

    def __init__(self, numpy: Any, element: type) -> None:
        self.cls = numpy.ndarray
        self.name = "ndarray" if element is numpy.generic else f"NDArray[{element.__name__}]"
        self._numpy = numpy
        self._element = element
        # numpy has several types for one machine type, such as int64 and longlong.
        self._machine_type = numpy.dtype(element) if element in numpy.sctypeDict.values() else None
        # The frames of a stream have the same layout.
        self._last_layout: _Layout | None = None
        self._last_description: _Description | None = None

    def encode(self, value: Any) -> Any:
        # Other subclasses have state that would be lost, such as a mask.
        if type(value) not in (self._numpy.ndarray, self._numpy.memmap):
            raise self.wrong_type(value)
        description = self._last_description
        # The fields of a dtype can be renamed in place.
        if description is None or description.dtype is not value.dtype or value.dtype.names:
            description = self._last_description = self._describe(value.dtype)
        dtype = description.text
        if description.has_gaps:  # The gaps of a view hold the columns that were left out.
            value = _copy_fields(value, self._numpy.zeros(value.shape, value.dtype))
        payload = event_payload.get()
        # Release 0.5 has stored the typed arrays of tasks without the marker.
        head = {MARKER: "ndarray"} if payload is not None else {}
        if type(payload) is not SentPayload or value.nbytes < LARGE_BYTES:
            return {**head, "data": value.tobytes(), "dtype": dtype, "shape": list(value.shape)}
        data = memoryview(self._numpy.ascontiguousarray(value).reshape(-1).view("u1"))
        offset = payload.add(value, data)
        return {**head, "dtype": dtype, "offset": offset, "shape": list(value.shape)}

    def decode(self, plain: Any) -> Any:
        numpy = self._numpy
        if own_forms_only.get():
            array = self._read(plain)
            self._check(array.dtype)
        else:
            if type(plain) is list:
                array = from_lists(numpy, plain, self._read)
            elif type(plain) is bytes and numpy.issubdtype(numpy.uint8, self._element):
                array = numpy.frombuffer(bytearray(plain), numpy.uint8)
            else:
                array = self._read(plain)
            if not self._fits(array.dtype):
                array = cast(numpy, array, self._element)
        if event_payload.get() is not None:  # Writing must not work only for small events.
            array.setflags(write=False)
        return array

    def _read(self, plain: Any) -> Any:
        """Returns the array in the stored dtype. An array in an event's payload is not copied."""
        if type(plain) is not dict or "dtype" not in plain or "shape" not in plain:
            raise self.wrong_type(plain, "a dict with dtype, shape and data")
        text, shape, layout = plain["dtype"], plain["shape"], self._last_layout
        try:
            if layout is None or layout.text != text or layout.shape != shape:
                layout = self._last_layout = self._layout_of(text, shape)
            data = data_of(plain, layout.size)
            buffer = bytearray(data) if type(data) is bytes else data
            return self._numpy.ndarray(shape, layout.dtype, buffer)
        except (*REJECTIONS, SyntaxError) as error:
            raise self.rejected(error) from None

    def _layout_of(self, text: Any, shape: Any) -> _Layout:
        dtype = self._numpy.lib.format.descr_to_dtype(_as_descr(text))
        if dtype.hasobject:
            raise Mismatch(f"an array of dtype {dtype} {_OBJECTS}")
        if type(shape) is not list or not all(type(each) is int and each >= 0 for each in shape):
            raise Mismatch(f"invalid shape {shape!r:.80}")
        if len(shape) > _MOST_DIMENSIONS:  # The product of a million lengths would take minutes.
            raise Mismatch(f"the shape has {len(shape)} dimensions")
        count = math.prod(shape)
        if count > 0 and dtype.itemsize == 0:  # A copy into another dtype could fill all memory.
            raise Mismatch(f"the dtype {dtype} has no size")
        return _Layout(text, [*shape], dtype, count * dtype.itemsize)

    def _check(self, dtype: Any) -> None:
        if dtype.hasobject:
            raise Mismatch(f"an array of dtype {dtype} {_OBJECTS}")
        if not self._fits(dtype):
            raise Mismatch(f"expected dtype {self._element.__name__}, found {dtype}")

    def _fits(self, dtype: Any) -> bool:
        if issubclass(dtype.type, self._element):
            return True
        return self._machine_type is not None and dtype.newbyteorder("=") == self._machine_type

    def _describe(self, dtype: Any) -> _Description:
        self._check(dtype)
        try:
            text = _as_lists(dtype.descr) if dtype.names else dtype.str
        except ValueError as error:  # The fields overlap.
            raise self.rejected(error) from None
        with suppress(*REJECTIONS):
            if self._numpy.lib.format.descr_to_dtype(_as_descr(text)) == dtype:
                return _Description(dtype, text, _size_of_fields(dtype) < dtype.itemsize)
        raise Mismatch(
            f"the dtype {dtype} would arrive as another dtype; convert the array with astype(), or "
            "send a view() of it as unsigned integers"
        )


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
        with only_own_forms():
            array = self._array.decode(plain)
        if array.ndim:
            raise self.wrong_type(array)
        return array[()]


def _size_of_fields(dtype: Any) -> int:
    if dtype.base.names is None:
        return int(dtype.itemsize)
    count: int = math.prod(dtype.shape)
    return count * sum(_size_of_fields(dtype.base[name]) for name in dtype.base.names)


def _copy_fields(source: Any, target: Any) -> Any:
    """Leaves out the bytes between the fields, which numpy's own copies may include."""
    if source.dtype.names is None:
        target[...] = source
    for name in source.dtype.names or ():
        _copy_fields(source[name], target[name])
    return target


def _as_lists(descr: Any) -> Any:
    """Leaves out the metadata of fields, which does not count when dtypes are compared."""
    if not isinstance(descr, list | tuple):
        return descr
    if descr and isinstance(descr[-1], dict):
        return _as_lists(descr[0])
    return [_as_lists(part) for part in descr]


def _as_descr(stored: Any) -> Any:
    """Restores the tuples of a structured dtype, whose fields are (name, dtype[, shape])."""
    if isinstance(stored, str):
        return stored
    return [
        (name if isinstance(name, str) else tuple(name), _as_descr(dtype), *map(tuple, shape))
        for name, dtype, *shape in stored
    ]
