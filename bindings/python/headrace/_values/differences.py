"""Compares a value with the copy that the sender has read back from its stored form."""

from __future__ import annotations

import dataclasses
from collections import OrderedDict, deque
from collections.abc import Iterator
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from enum import Enum
from pathlib import PurePath
from typing import Any
from uuid import UUID

from .converter import Mismatch, real_class, type_name
from .corrections import Correction, Path
from .scalars import is_numpy

_SIMPLE = (str, int, bool, bytes, type(None))
# The types that JSON lacks, with their names in corrections. A datetime is also a date.
_SCALARS: dict[Any, str] = {
    **{real_class(cls): real_class(cls).__name__ for cls in (datetime, date, time, timedelta)},
    **{Decimal: "Decimal", UUID: "UUID", PurePath: "Path", bytes: "bytes", bytearray: "bytes"},
}
_KEYS: dict[Any, str] = {**_SCALARS, int: "int", float: "float"}
_COLLECTIONS: dict[Any, str] = {cls: cls.__name__ for cls in (tuple, set, frozenset, deque)}

EXCLUDED = (
    "the model does not serialize this field, so its value would be lost; leave the field at a "
    "constant default, and pass the value, or a name under which the task finds it, as a separate "
    "argument"
)


def is_model(value: object) -> bool:
    return hasattr(type(value), "__pydantic_fields_set__")


def check_same(sent: Any, arrived: Any) -> None:
    """Raises Mismatch unless the values are equal at every level.

    Private attributes do not count, and neither does which fields are set.
    """
    _Comparison(restores_types=False).compare(sent, arrived, [])


def is_same(sent: Any, arrived: Any) -> bool:
    try:
        check_same(sent, arrived)
    except Mismatch:
        return False
    return True


def corrections_for(sent: Any, arrived: Any) -> list[Correction]:
    """Raises Mismatch for a difference that no correction can undo."""
    comparison = _Comparison(restores_types=True)
    comparison.compare(sent, arrived, [])
    return comparison.corrections


class _Comparison:
    def __init__(self, restores_types: bool) -> None:
        self._restores_types = restores_types
        self.corrections: list[Correction] = []

    def compare(self, sent: Any, arrived: Any, path: Path) -> None:
        cls = type(sent)
        if sent is arrived or (cls in _SIMPLE and cls is type(arrived) and sent == arrived):
            return
        if is_model(sent) and _origin(cls) is _origin(type(arrived)):
            self._compare_models(sent, arrived, path)
        elif dataclasses.is_dataclass(cls) and cls is type(arrived):
            for name in compared_fields(cls):
                self._inside(getattr(sent, name), getattr(arrived, name), [*path, name], f".{name}")
            check_unstored_fields(sent, arrived)
        elif isinstance(sent, dict) and isinstance(arrived, dict):
            self._compare_mappings(sent, arrived, path)
        elif _are_like_sequences(sent, arrived):
            self._compare_items(sent, arrived, path)
        elif not _are_equal(sent, arrived):
            self._restore_type(sent, arrived, path)

    def _compare_models(self, sent: Any, arrived: Any, path: Path) -> None:
        mine, theirs = vars(sent), vars(arrived)
        given, read = sent.__pydantic_fields_set__, arrived.__pydantic_fields_set__
        for name, field in type(arrived).model_fields.items():
            if name not in mine:  # The model comes from model_construct().
                raise Mismatch(f"{type_name(sent)} lacks {name!r}")
            if name in read and not field.exclude:
                self._inside(mine[name], theirs[name], [*path, name], f".{name}")
            elif not _is_default(mine[name], theirs[name], name in given):
                raise Mismatch(EXCLUDED).inside(f".{name}")
        if sent.__pydantic_extra__ or arrived.__pydantic_extra__:
            self.compare(sent.__pydantic_extra__ or {}, arrived.__pydantic_extra__ or {}, path)
        if unset := read - given:
            self.corrections.append(({"unset": sorted(unset)}, path))

    def _compare_mappings(self, sent: Any, arrived: Any, path: Path) -> None:
        if isinstance(sent, OrderedDict) and isinstance(arrived, OrderedDict):
            if list(sent) != list(arrived):
                raise Mismatch(
                    "the keys would arrive in another order; use a list of pairs instead"
                )
        elif len(sent) != len(arrived):
            raise _refusal(sent, arrived)
        keys = {key: key for key in arrived}
        for key, item in sent.items():
            if key in keys:
                other = keys[key]
            elif (other := str(key)) in keys and self._restores_types and _name(_KEYS, key):
                self.corrections.append(({"key": _name(_KEYS, key)}, [*path, other]))
            else:
                raise Mismatch(
                    f"the key {key!r:.80} would arrive changed; annotate the type of the keys, and "
                    "let their validators leave a valid key as it is"
                )
            self._inside(item, arrived[other], [*path, str(other)], f"[{key!r:.80}]")

    def _compare_items(self, sent: Any, arrived: Any, path: Path) -> None:
        if len(sent) != len(arrived):
            raise _refusal(sent, arrived)
        for index, (mine, theirs) in enumerate(zip(sent, arrived, strict=True)):
            self._inside(mine, theirs, [*path, index], f"[{index}]")

    def _restore_type(self, sent: Any, arrived: Any, path: Path) -> None:
        names = _COLLECTIONS if type(arrived) is list else _SCALARS
        name = _name(names, sent)
        if not (name and self._restores_types and type(arrived) in (list, str)):
            raise _refusal(sent, arrived)
        self.corrections.append(({"type": name}, path))
        if names is _COLLECTIONS:
            self._compare_items(sent, arrived, path)

    def _inside(self, sent: Any, arrived: Any, path: Path, shown: str) -> None:
        try:
            self.compare(sent, arrived, path)
        except Mismatch as mismatch:
            mismatch.inside(shown)
            raise


def compared_fields(cls: Any) -> list[str]:
    """Returns the fields of a dataclass that are stored and that count for `==`."""
    return [field.name for field in dataclasses.fields(cls) if field.init and field.compare]


def check_unstored_fields(sent: Any, arrived: Any) -> None:
    """Raises Mismatch if a dataclass would arrive with another value in an `init=False` field."""
    unset = dataclasses.MISSING
    for name in (each.name for each in dataclasses.fields(sent) if each.compare and not each.init):
        if not is_same(getattr(sent, name, unset), getattr(arrived, name, unset)):
            raise Mismatch(
                "a field with init=False is not stored, and the receiver would build another value "
                "for it; remove init=False, or add compare=False if the field may be left behind"
            ).inside(f".{name}")


def _name(names: dict[Any, str], value: object) -> str | None:
    return next((name for cls, name in names.items() if isinstance(value, cls)), None)


def _origin(cls: Any) -> Any:
    """Returns Page for the model Page[Item]."""
    return getattr(cls, "__pydantic_generic_metadata__", {}).get("origin") or cls


def _is_default(sent: Any, default: Any, was_given: bool) -> bool:
    """A new lock is as good as the sender's own default, but not as one that the caller chose."""
    return is_same(sent, default) and (sent is default or not was_given or _has_equality(sent))


def _has_equality(value: object) -> bool:
    return isinstance(value, Enum) or any("__eq__" in vars(b) for b in type(value).__mro__[:-1])


def _are_like_sequences(sent: Any, arrived: Any) -> bool:
    return any(isinstance(sent, cls) and isinstance(arrived, cls) for cls in (list, tuple, deque))


def _are_equal(sent: Any, arrived: Any) -> bool:
    """Values that have no usable `==` count as equal if they have the same class."""
    alike = real_class(type(sent)) is real_class(type(arrived))
    if isinstance(sent, Iterator):
        return True
    try:
        if is_numpy(sent, "ndarray"):
            form = sent.dtype, sent.shape, sent.tobytes()
            return alike and form == (arrived.dtype, arrived.shape, arrived.tobytes())
        if sent == arrived or (sent != sent and arrived != arrived):  # NaN
            return True
        if isinstance(sent, datetime) and alike and sent.tzinfo and arrived.tzinfo:
            # In the hour that a change of the clocks repeats, == is false across time zones.
            return bool(sent.astimezone(timezone.utc) == arrived.astimezone(timezone.utc))
    except Exception:
        return alike
    return alike and not _has_equality(sent)


def _refusal(sent: Any, arrived: Any) -> Mismatch:
    """The message has no value, because the value can be a secret."""
    mine, theirs = type_name(sent), type_name(arrived)
    if mine == theirs:
        return Mismatch(
            f"the {mine} would arrive changed, because the receiver runs the validators or the "
            "constructor again; make them leave a valid value as it is, or convert the value "
            "before you pass it to the class"
        )
    if isinstance(sent, type(arrived)):
        return Mismatch(
            f"the subclass {mine} would arrive as {theirs}; annotate the field as {theirs} | {mine}"
        )
    if is_model(sent) and is_model(arrived):
        return Mismatch(
            f"the {mine} would arrive as {theirs}; give each member of the union a Literal field "
            "that tells the members apart"
        )
    return Mismatch(
        f"the {mine} would arrive as {theirs}; annotate the field with exactly that type, or "
        "convert the value first"
    )
