"""The stored form of arrays, as far as it needs no numpy. See docs/internals/jobs.md."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from .converter import Mismatch

MARKER = "$array"
"""The key that tells an array from a dict without an annotation. Its value is what was sent."""
_ORIGINS = ("ndarray", "list", "bytes")
LARGE_BYTES = 256
"""An array of this size travels in the payload of its event, as in nodes/typed/array_form.cc."""

_ALIGNMENT = 64
_FIELDS = ({"data", "dtype", "shape"}, {"dtype", "offset", "shape"})
_STRUCT_CODES = {"b1": "?", "f2": "e", "f4": "f", "f8": "d"}
_STRUCT_CODES |= {f"i{size}": code for size, code in zip((1, 2, 4, 8), "bhiq", strict=True)}
_STRUCT_CODES |= {f"u{size}": code for size, code in zip((1, 2, 4, 8), "BHIQ", strict=True)}

own_forms_only: ContextVar[bool] = ContextVar("own_forms_only", default=False)
"""Set while a union chooses its member. A list, bytes and an array then do not read each other."""
guesses_member: ContextVar[bool] = ContextVar("guesses_member", default=False)
"""Set while a union reads a form that none of its members writes."""
event_payload: ContextVar[SentPayload | ReceivedPayload | None] = ContextVar(
    "event_payload", default=None
)
"""The payload of the event that a channel is converting."""


@contextmanager
def only_own_forms() -> Iterator[None]:
    token = own_forms_only.set(True)
    try:
        yield
    finally:
        own_forms_only.reset(token)


class ReceivedPayload:
    def __init__(self, view: memoryview) -> None:
        self._view = view

    def read(self, offset: int, size: int) -> memoryview:
        return self._view[offset : offset + size]


class SentPayload:
    """Collects the large arrays of an event, without copying them."""

    def __init__(self, takes_sequences: bool = False) -> None:
        self.takes_sequences = takes_sequences
        """Whether bytes and lists of numbers become arrays, to make the parameters smaller."""
        self.size = 0
        self.buffers: dict[int, memoryview] = {}
        """The bytes of each array, by offset."""
        # The entry keeps its source alive, so that no other object gets the same ID.
        self._offsets: dict[int, tuple[object, int]] = {}

    def add(self, source: object, data: memoryview) -> int:
        """Returns the offset of the bytes. A converter may try the same `source` several times."""
        if id(source) not in self._offsets:
            offset = -(-self.size // _ALIGNMENT) * _ALIGNMENT
            self._offsets[id(source)] = source, offset
            self.buffers[offset] = data
            self.size = offset + len(data)
        return self._offsets[id(source)][1]

    def read(self, offset: int, size: int) -> memoryview:
        """Lets the sender check what the receiver would get."""
        return self.buffers.get(offset, memoryview(b""))[:size].toreadonly()

    def copy_to(self, payload: memoryview) -> None:
        end = 0
        for offset, data in self.buffers.items():
            payload[end:offset] = bytes(offset - end)  # A loan holds an earlier event's bytes.
            end = offset + len(data)
            payload[offset:end] = data


def array_fields(plain: Any) -> dict[str, Any] | None:
    """Returns the fields of an array, with or without its marker, or None for any other form."""
    return plain if type(plain) is dict and plain.keys() - {MARKER} in _FIELDS else None


def is_marked_array(plain: dict[str, Any]) -> bool:
    return plain.get(MARKER) in _ORIGINS and array_fields(plain) is not None


def data_of(fields: dict[str, Any], size: int) -> bytes | memoryview:
    """Returns the bytes of an array, of which there must be `size`."""
    data: bytes | memoryview | None = fields.get("data")
    if type(data) is not bytes:
        offset, payload = fields.get("offset"), event_payload.get()
        if type(offset) is not int or offset < 0:
            raise Mismatch("expected a dict with dtype, shape and data")
        if payload is None:
            raise Mismatch("the array is in the event's payload, so read the event with a Channel")
        data = payload.read(offset, size)
    if len(data) != size:
        raise Mismatch(f"expected {size} bytes of data, found {len(data)}")
    return data


def read_vector(fields: dict[str, Any]) -> tuple[str, bytes | memoryview]:
    """Returns the format for `struct.unpack()` and the bytes of an array with one dimension."""
    dtype, shape = fields["dtype"], fields["shape"]
    if type(dtype) is not str or dtype[:1] not in "<>|" or dtype[1:] not in _STRUCT_CODES:
        raise Mismatch(
            f"expected an array of bools, integers or floats, found the dtype {dtype!r:.80}"
        )
    match shape:
        case [int(length)] if length >= 0:
            order = ">" if dtype[0] == ">" else "<"
            return f"{order}{length:d}{_STRUCT_CODES[dtype[1:]]}", data_of(
                fields, length * int(dtype[2])
            )
    raise Mismatch(
        f"expected one dimension, found an array of the shape {shape!r:.80}; annotate the value "
        "as numpy.ndarray"
    )


def numbers_of(fields: dict[str, Any]) -> list[Any]:
    return list(struct.unpack(*read_vector(fields)))


def as_list(plain: Any) -> Any:
    """Returns the numbers of an array as a list, and any other form unchanged."""
    if (fields := array_fields(plain)) is None or own_forms_only.get():
        return plain
    return numbers_of(fields)


def as_bytes(plain: Any) -> Any:
    """Returns a list or an array of numbers as bytes, and any other form unchanged."""
    if own_forms_only.get():
        return plain
    if (fields := array_fields(plain)) is not None and fields["dtype"] == "|u1":
        return bytes(read_vector(fields)[1])
    if type(numbers := as_list(plain)) is not list:
        return plain
    for index, number in enumerate(numbers):
        if type(number) is not int or not 0 <= number <= 0xFF:
            raise Mismatch(f"expected a byte, found {number!r:.80}").inside(f"[{index}]")
    return bytes(numbers)


def compacted(plain: bytes | list[Any]) -> Any:
    """Moves bytes or a list of numbers to the payload, if the event has no other room for them."""
    payload = event_payload.get()
    if type(payload) is not SentPayload or not payload.takes_sequences or own_forms_only.get():
        return plain
    if isinstance(plain, bytes):
        dtype, data = "|u1", plain
    else:
        kinds = set(map(type, plain))
        dtype = "<f8" if kinds == {float} else "<i8" if kinds == {int} else "|b1"
        if len(kinds) != 1 or not kinds <= {float, int, bool}:
            return plain
        try:
            data = struct.pack(f"<{len(plain)}{_STRUCT_CODES[dtype[1:]]}", *plain)
        except struct.error:  # An int needs 64 bits without a sign.
            return plain
    if len(data) < LARGE_BYTES:
        return plain
    offset = payload.add(data, memoryview(data))
    return {MARKER: type(plain).__name__, "dtype": dtype, "offset": offset, "shape": [len(plain)]}
