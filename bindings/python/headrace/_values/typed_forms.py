"""Stores the values of corrections with their types, as `[NAME, FORM]` in JSON.

A name stands for a type of the standard library, or for a class that the model's annotations
mention. A job therefore cannot make a worker import a module or call a function of its choice.
"""

from __future__ import annotations

import base64
import dataclasses
import typing
from collections import Counter, OrderedDict, deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from pathlib import PosixPath, PurePosixPath
from typing import Any, get_args, get_origin
from uuid import UUID

from .converter import Mismatch, real_class, type_name
from .scalars import Enumeration

_Pair = tuple[Callable[[Any], Any], Callable[[Any], Any]]


def _base64(cls: type) -> _Pair:
    return lambda value: base64.b64encode(value).decode(), lambda text: cls(base64.b64decode(text))


_SCALARS: dict[type, _Pair] = {
    **{cls: (str, cls) for cls in (int, complex, Decimal, UUID, PosixPath, PurePosixPath)},
    **{cls: _base64(cls) for cls in (bytes, bytearray)},
    **{real_class(cls): (str, real_class(cls).fromisoformat) for cls in (date, time, datetime)},
    timedelta: (lambda v: [v.days, v.seconds, v.microseconds], lambda form: timedelta(*form)),
}
_COLLECTIONS = (list, tuple, set, frozenset, deque)
_MAPPINGS = (dict, OrderedDict, Counter)


def is_model(cls: type) -> bool:
    return hasattr(cls, "__pydantic_fields_set__")


def is_named_tuple(cls: type) -> bool:
    return issubclass(cls, tuple) and hasattr(cls, "_fields")


def _is_constant_of_root_model(cls: type, name: str) -> bool:
    return name.startswith("__pydantic_") and getattr(cls, name) is None


def attributes_of(value: Any) -> dict[str, Any]:
    """Returns the fields and the other attributes of a dataclass."""
    names = [field.name for field in dataclasses.fields(value) if hasattr(value, field.name)]
    return {name: getattr(value, name) for name in [*names, *getattr(value, "__dict__", ())]}


def classes_in(root: type) -> list[type]:
    """Returns the enums, models and records that the annotations of `root` lead to."""
    found: list[type] = []
    seen: dict[int, object] = {}

    def visit(annotation: Any) -> None:
        if id(annotation) in seen:
            return
        seen[id(annotation)] = annotation
        cls = type(annotation) if isinstance(annotation, Enum) else get_origin(annotation)
        cls = cls or annotation
        parts = list(get_args(annotation))
        if not isinstance(cls, type):  # An alias, a NewType or a type variable.
            parts += [getattr(cls, f"__{name}__", None) for name in ("value", "supertype", "bound")]
        elif is_model(cls):
            found.append(cls)
            parts += [field.annotation for field in getattr(cls, "model_fields", {}).values()]
        elif issubclass(cls, Enum):
            found.append(cls)
        elif dataclasses.is_dataclass(cls) or issubclass(cls, tuple | dict):
            if dataclasses.is_dataclass(cls) or is_named_tuple(cls):
                found.append(cls)
            with suppress(NameError, TypeError):
                parts += typing.get_type_hints(cls).values()
        for part in parts:
            visit(part)

    visit(root)
    return list(dict.fromkeys(found))


class TypedForms:
    """Converts the values of the standard types and of some classes, and runs no validator."""

    def __init__(self, classes: list[type]) -> None:
        self._classes: dict[str, Any] = {}
        for cls in (*_SCALARS, *_COLLECTIONS, *_MAPPINGS, *classes):
            name = cls.__name__
            while name in self._classes:
                name += "'"
            self._classes[name] = cls
        self._names = {cls: name for name, cls in self._classes.items()}

    def encode(self, value: Any) -> Any:
        """Raises Mismatch for any other class."""
        cls = real_class(type(value))
        if value is None or cls in (bool, float, str) or (cls is int and abs(value) < 2**63):
            return value
        if cls not in self._names:
            raise Mismatch(f"cannot store {type_name(value)} without its type")
        return [self._names[cls], self._form(cls, value)]

    def decode(self, stored: Any) -> Any:
        if type(stored) is not list:
            return stored
        name, form = stored
        cls = self._classes[name]
        if cls in _SCALARS:
            return _SCALARS[cls][1](form)
        if issubclass(cls, Enum):
            return Enumeration(cls).decode(form)
        if cls in _MAPPINGS:
            return cls({self.decode(key): self.decode(item) for key, item in form})
        if cls in _COLLECTIONS:
            return cls(map(self.decode, form))
        if is_named_tuple(cls):
            return tuple.__new__(cls, map(self.decode, form))
        fields = {name: self.decode(item) for name, item in form.items()}
        if is_model(cls):
            extra, private, given = (fields.pop(f"${key}") for key in ("extra", "private", "set"))
            fields = {
                "__dict__": fields,
                "__pydantic_extra__": extra,
                "__pydantic_private__": private,
                "__pydantic_fields_set__": given,
            }
        value = object.__new__(cls)
        for name, item in fields.items():
            if item is not None or not _is_constant_of_root_model(cls, name):
                object.__setattr__(value, name, item)
        return value

    def _form(self, cls: Any, value: Any) -> Any:
        if cls in _SCALARS:
            return _SCALARS[cls][0](value)
        if issubclass(cls, Enum):
            return Enumeration(cls).encode(value)
        if cls in _MAPPINGS:
            return [[self.encode(key), self.encode(item)] for key, item in value.items()]
        if cls in (set, frozenset):
            return sorted(map(self.encode, value), key=repr)
        if cls in _COLLECTIONS or is_named_tuple(cls):
            return [self.encode(item) for item in value]
        fields: Mapping[str, Any]
        if is_model(cls):
            fields = {name: item for name, item in vars(value).items() if name in cls.model_fields}
            fields |= {
                "$extra": value.__pydantic_extra__,
                "$private": value.__pydantic_private__,
                "$set": value.__pydantic_fields_set__,
            }
        else:
            fields = attributes_of(value)
        return {name: self.encode(item) for name, item in fields.items()}
