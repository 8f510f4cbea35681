"""Converters for lists, sets, tuples and maps, and for values without an annotation."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from typing import Any

from .._headrace import Ext
from .converter import Converter, Mismatch, type_name
from .scalars import Binary, DateTime, Int, is_numpy

Convert = Callable[[Any], Any]


def _each(convert: Convert, items: Any) -> list[Any]:
    converted: list[Any] = []
    try:
        for item in items:
            converted.append(convert(item))
    except Mismatch as mismatch:
        mismatch.inside(f"[{len(converted)}]")
        raise
    return converted


def _each_entry(key: Convert, value: Convert, entries: Iterable[Any]) -> list[list[Any]]:
    converted = []
    for given_key, given_value in entries:
        try:
            converted_key = key(given_key)
        except Mismatch as mismatch:
            raise Mismatch(f"the key {given_key!r:.80}{mismatch.path}: {mismatch.why}") from None
        try:
            converted.append([converted_key, value(given_value)])
        except Mismatch as mismatch:
            mismatch.inside(f"[{given_key!r:.80}]")
            raise
    return converted


class Items(Converter):
    """A collection of one item type, stored as a list."""

    def __init__(self, name: str, accepted: tuple[type, ...], cls: type, item: Converter) -> None:
        self.name = f"{name}[{item.name}]"
        self.cls = cls
        self._accepted = accepted
        self._item = item

    def encode(self, value: Any) -> Any:
        if not isinstance(value, self._accepted) or isinstance(value, str | bytes | Mapping):
            raise self.wrong_type(value)
        plain = _each(self._item.encode, value)
        if isinstance(value, set | frozenset):
            # Equal sets must give equal parameters, or repeating an add with its ID would fail.
            try:
                plain.sort()
            except TypeError:
                plain.sort(key=repr)
        return plain

    def decode(self, plain: Any) -> Any:
        if type(plain) is not list:
            raise self.wrong_type(plain, "list")
        items = _each(self._item.decode, plain)
        try:
            return items if self.cls is list else self.cls(items)
        except TypeError as error:  # An item of a set is not hashable.
            raise self.rejected(error) from None


class FixedTuple(Converter):
    cls = tuple

    def __init__(self, items: tuple[Converter, ...]) -> None:
        self.name = f"tuple[{', '.join(item.name for item in items)}]"
        self._encoders: list[Convert] = [item.encode for item in items]
        self._decoders: list[Convert] = [item.decode for item in items]

    def encode(self, value: Any) -> Any:
        return self._convert(self._encoders, value)

    def decode(self, plain: Any) -> Any:
        return tuple(self._convert(self._decoders, plain))

    def _convert(self, converters: list[Convert], items: Any) -> list[Any]:
        if not isinstance(items, tuple | list):
            raise self.wrong_type(items)
        if len(items) != len(converters):
            raise Mismatch(f"expected {len(converters)} items, found {len(items)}")
        return _each(lambda pair: pair[0](pair[1]), zip(converters, items, strict=True))


class Entries(Converter):
    """A mapping, stored as a map if its keys become text, and otherwise as a list of pairs."""

    def __init__(self, name: str, cls: type, key: Converter, value: Converter) -> None:
        self.name = f"{name}[{key.name}, {value.name}]"
        self.cls = cls
        self._key = _TEXT_KEY if isinstance(key, Untyped) else key
        self._value = value
        # A stored map is sorted by key.
        self._as_map = self._key.is_text and cls is not OrderedDict

    def encode(self, value: Any) -> Any:
        if not isinstance(value, Mapping):
            raise self.wrong_type(value)
        pairs = _each_entry(self._key.encode, self._value.encode, value.items())
        return dict(pairs) if self._as_map else pairs

    def decode(self, plain: Any) -> Any:
        if type(plain) is dict:
            entries: Iterable[Any] = plain.items()
        elif not self._as_map and type(plain) is list and all(map(_is_pair, plain)):
            entries = plain
        else:
            raise self.wrong_type(plain, "dict" if self._as_map else "a list of [key, value] pairs")
        pairs = _each_entry(self._key.decode, self._value.decode, entries)
        try:
            decoded = dict(pairs)
        except TypeError as error:  # A key is not hashable.
            raise self.rejected(error) from None
        return decoded if self.cls is dict else self.cls(decoded)


def _is_pair(plain: object) -> bool:
    return type(plain) is list and len(plain) == 2


class _TextKey(Converter):
    """The key of a mapping whose annotation does not give the type of its keys."""

    name, is_text = "str", True

    def encode(self, value: Any) -> Any:
        if not isinstance(value, str):
            raise Mismatch(
                "a key that is not a str needs an annotation, such as "
                f"dict[{type_name(value)}, ...]"
            )
        return str.__str__(value)

    def decode(self, plain: Any) -> Any:
        return self.encode(plain)


class Untyped(Converter):
    """A value without an annotation, or with Any. The receiver gets the stored form.

    Other types are refused, because a Decimal that silently arrives as a str is a worse surprise.
    """

    name = "Any"

    def encode(self, value: Any) -> Any:
        if value is None or type(value) in (str, float, bool, bytes, Ext):
            return value
        if isinstance(value, int):
            return _INT.encode(value)
        if isinstance(value, dict):
            return dict(_each_entry(_TEXT_KEY.encode, self.encode, value.items()))
        if isinstance(value, list | tuple):
            return _each(self.encode, value)
        if isinstance(value, str):
            return str.__str__(value)
        if isinstance(value, bytes | bytearray | memoryview):
            return _BYTES.encode(value)
        if isinstance(value, datetime) and value.utcoffset() is not None:
            return _DATETIME.encode(value)
        if isinstance(value, float) or is_numpy(value, "floating"):
            return float(value)
        if is_numpy(value, "generic") and value.dtype.kind in "biu":
            return value.item()
        raise Mismatch(
            f"cannot store {type_name(value)} without its type; annotate the value as "
            f"{type_name(value)}, or pass None, bool, int, float, str, bytes, list or dict"
        )

    def decode(self, plain: Any) -> Any:
        return plain


_TEXT_KEY = _TextKey()
_INT = Int(int)
_BYTES = Binary(bytes)
_DATETIME = DateTime()
UNTYPED = Untyped()
