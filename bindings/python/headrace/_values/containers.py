"""Converters for lists, sets, tuples and maps, and for values without an annotation."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from datetime import datetime
from typing import Any

from .._headrace import Ext
from .array_form import MARKER, as_list, compacted, is_marked_array, numbers_of, read_vector
from .converter import Converter, Mismatch, large_data_advice, type_name
from .numpy_values import any_array
from .scalars import Binary, DateTime, Int, exact_float, is_lazy_text, is_numpy

Convert = Callable[[Any], Any]

_PAIRS = "$pairs"
"""Begins the list of pairs of an untyped mapping that has a key which is not a str."""
_LONG_LIST = 32
_CONTAINERS = frozenset((dict, list))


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
            why = f"the key {given_key!r:.80}{mismatch.path}: {mismatch.why}"
            raise type(mismatch)(why) from None
        try:
            converted.append([converted_key, value(given_value)])
        except Mismatch as mismatch:
            mismatch.inside(f"[{given_key!r:.80}]")
            raise
    return converted


def _check_hashable(converter: Converter, forms: Iterable[Any]) -> None:
    """Refuses a key, or an item of a set, that the receiver could not put into its container."""
    for form in () if converter.stays_hashable else forms:
        try:
            if type(form) in (list, dict):
                hash(converter.decode(form))
        except TypeError:
            raise Mismatch(
                f"{form!r:.80} would arrive as a list or a dict, which is not hashable; annotate "
                "each level of the value, as in tuple[int, int]"
            ) from None


class Items(Converter):
    """A collection of one item type, stored as a list."""

    def __init__(self, name: str, accepted: tuple[type, ...], cls: type, item: Converter) -> None:
        self.name = f"{name}[{item.name}]"
        self.cls = cls
        self._accepted = accepted
        self.item = item
        self.stays_hashable = cls in (tuple, frozenset) and item.stays_hashable
        self._is_set = cls in (set, frozenset)

    def encode(self, value: Any) -> Any:
        if not isinstance(value, self._accepted) or isinstance(value, str | bytes | Mapping):
            raise self.wrong_type(value)
        if type(value) is not list and is_lazy_text(value):
            raise self.wrong_type(str(value))
        plain = _each(self.item.encode, value)
        if self._is_set:
            _check_hashable(self.item, plain)
        if isinstance(value, set | frozenset):
            # Equal sets must give equal parameters, or repeating an add with its ID would fail.
            try:
                plain.sort()
            except TypeError:
                plain.sort(key=repr)
        return plain if len(plain) < _LONG_LIST else compacted(plain)

    def decode(self, plain: Any) -> Any:
        if type(plain) is not list and type(plain := as_list(plain)) is not list:
            raise self.wrong_type(plain, "list")
        items = _each(self.item.decode, plain)
        try:
            return items if self.cls is list else self.cls(items)
        except TypeError as error:  # An item of a set is not hashable.
            raise self.rejected(error) from None


class Paged(Items):
    """An `Iterable` or an `AsyncIterable`, through which a parent reads its results in pages."""

    def __init__(self, item: Converter, is_async: bool) -> None:
        name, cls = ("AsyncIterable", _AsyncItems) if is_async else ("Iterable", list)
        super().__init__(name, (Iterable,), cls, item)
        self.is_async = is_async


class _AsyncItems(list[Any]):
    """The argument for an `AsyncIterable`, if the caller has passed the items themselves."""

    async def __aiter__(self) -> AsyncIterator[Any]:
        for item in self:
            yield item


class Failure(Converter):
    """`JobFailed`, which only a workflow can pass. A union leaves this member out."""

    name = "JobFailed"

    def encode(self, value: Any) -> Any:
        raise Mismatch('only on_error() and gather(on_failure="run") can pass a JobFailed')

    def decode(self, plain: Any) -> Any:
        raise self.wrong_type(plain)


class FixedTuple(Converter):
    cls = tuple

    def __init__(self, items: tuple[Converter, ...]) -> None:
        self.name = f"tuple[{', '.join(item.name for item in items)}]"
        self.stays_hashable = all(item.stays_hashable for item in items)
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
    """A mapping, stored as a map if its keys become text, and otherwise as a list of pairs.

    An untyped key is expected to be text. If it is not, the list of pairs begins with `_PAIRS`.
    """

    stays_hashable = False

    def __init__(self, name: str, cls: type, key: Converter, value: Converter) -> None:
        self.name = f"{name}[{key.name}, {value.name}]"
        self.cls = cls
        self._key = _TEXT_KEY if isinstance(key, Untyped) else key
        self._value = value
        # An OrderedDict is stored as pairs, which keep their order.
        self._as_map = self._key.is_text and cls is not OrderedDict
        self._loose_key = _PLAIN_KEY if isinstance(key, Untyped) else key
        self._loose_value = _LOOSE if isinstance(value, Untyped) else value
        self._has_untyped_part = isinstance(key, Untyped) or isinstance(value, Untyped)
        # A typed value can be an iterator, which a second attempt would find empty.
        self._looks_at_keys_first = isinstance(key, Untyped) and not isinstance(value, Untyped)

    def encode(self, value: Any) -> Any:
        if not isinstance(value, Mapping):
            raise self.wrong_type(value)
        if self._looks_at_keys_first and not all(isinstance(key, str) for key in value):
            return self._encode_loosely(value)
        try:
            pairs = _each_entry(self._key.encode, self._value.encode, value.items())
        except _OtherKey:
            if self._loose_value is not _LOOSE:
                raise
            return self._encode_loosely(value)
        if self._as_map:
            return dict(pairs)
        _check_hashable(self._key, (key for key, _ in pairs))
        return pairs

    def _encode_loosely(self, value: Any) -> list[Any]:
        pairs = _each_entry(self._loose_key.encode, self._loose_value.encode, value.items())
        _check_hashable(self._loose_key, (key for key, _ in pairs))
        return [_PAIRS, *pairs]

    def decode(self, plain: Any) -> Any:
        key, value = self._key, self._value
        if type(plain) is dict:
            if MARKER in plain and is_marked_array(plain):
                raise Mismatch(f"expected {self.name}, found {plain[MARKER]}")
            entries: Iterable[Any] = plain.items()
        elif self._has_untyped_part and _is_marked(plain):
            key, value, entries = self._loose_key, self._loose_value, plain[1:]
        elif not self._as_map and type(plain) is list and all(map(_is_pair, plain)):
            entries = plain
        else:
            raise self.wrong_type(plain, "dict" if self._as_map else "a list of [key, value] pairs")
        pairs = _each_entry(key.decode, value.decode, entries)
        try:
            decoded = dict(pairs)
        except TypeError as error:  # A key is not hashable.
            raise self.rejected(error) from None
        return decoded if self.cls is dict else self.cls(decoded)


def _is_pair(plain: object) -> bool:
    return type(plain) is list and len(plain) == 2


def _is_marked(plain: Any) -> bool:
    return type(plain) is list and plain[:1] == [_PAIRS] and all(map(_is_pair, plain[1:]))


class _OtherKey(Mismatch):
    """An untyped dict has a key that is not a str."""


class _TextKey(Converter):
    """The key of a mapping whose annotation does not give the type of its keys."""

    name, is_text = "str", True

    def encode(self, value: Any) -> Any:
        if not isinstance(value, str):
            raise _OtherKey(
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

    name, stays_hashable = "Any", False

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
            return _BYTES.to_bytes(value)
        if isinstance(value, datetime) and value.utcoffset() is not None:
            return _DATETIME.encode(value)
        if isinstance(value, float) or is_numpy(value, "floating"):
            return exact_float(value)
        if is_numpy(value, "generic") and value.dtype.kind in "biu":
            return value.item()
        if is_lazy_text(value):
            return str.__str__(str(value))
        if is_numpy(value, "ndarray"):
            return {MARKER: "ndarray", **any_array().encode(value)}
        advice = large_data_advice(type(value)) or (
            f"annotate the value as {type_name(value)}, or pass None, bool, int, float, str, "
            "bytes, list or dict"
        )
        raise Mismatch(f"cannot store {type_name(value)} without its type; {advice}")

    def decode(self, plain: Any) -> Any:
        if type(plain) is list:
            return plain if _CONTAINERS.isdisjoint(map(type, plain)) else _each(self.decode, plain)
        if type(plain) is not dict or _CONTAINERS.isdisjoint(map(type, plain.values())):
            return plain
        if MARKER in plain and is_marked_array(plain):
            return _as_sent(plain)
        return {key: self.decode(item) for key, item in plain.items()}


def _as_sent(array: dict[str, Any]) -> Any:
    """Bytes or a list may have travelled as an array, which must not change their type."""
    if array[MARKER] == "bytes":
        return bytes(read_vector(array)[1])
    return numbers_of(array) if array[MARKER] == "list" else any_array().decode(array)


class _PlainKey(Untyped):
    """An untyped key that need not be text."""

    stays_hashable = True

    def encode(self, value: Any) -> Any:
        if isinstance(value, tuple):
            raise Mismatch("a tuple needs an annotation, such as dict[tuple[int, int], ...]")
        return super().encode(value)


class _Loose(Untyped):
    """An untyped value inside a list that begins with `_PAIRS`, where dicts can have any keys."""

    def encode(self, value: Any) -> Any:
        if isinstance(value, dict) and not all(isinstance(key, str) for key in value):
            return [_PAIRS, *_each_entry(_PLAIN_KEY.encode, self.encode, value.items())]
        plain = super().encode(value)
        if _is_marked(plain):
            raise Mismatch(f"a list that begins with {_PAIRS!r} would arrive as a dict")
        return plain

    def decode(self, plain: Any) -> Any:
        if _is_marked(plain):
            try:
                return {key: self.decode(item) for key, item in plain[1:]}
            except TypeError as error:  # A key is not hashable.
                raise self.rejected(error) from None
        return super().decode(plain)


_TEXT_KEY = _TextKey()
_PLAIN_KEY = _PlainKey()
_LOOSE = _Loose()
_INT = Int(int)
_BYTES = Binary(bytes)
_DATETIME = DateTime()
UNTYPED = Untyped()
