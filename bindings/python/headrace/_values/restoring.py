"""Applies corrections to a pydantic model that has been validated.

Anybody who may add a job can write corrections, so they must not get past the validation. Each
model in which a type is restored is therefore validated again, and the receiver gets the outcome.
"""

from __future__ import annotations

import dataclasses
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Mapping
from decimal import Decimal
from functools import cache
from pathlib import Path
from typing import Any
from uuid import UUID

from .corrections import Correction
from .differences import compared_fields, is_model, is_same

_TYPES: dict[str, Callable[[Any], Any]] = {
    "bytes": str.encode,
    **{cls.__name__: cls for cls in (int, float, Decimal, UUID, Path)},
    **{cls.__name__: cls for cls in (tuple, set, frozenset, deque)},
}
_TIMES = ("date", "time", "datetime", "timedelta")
_CONSTANT_FACTORIES = (list, dict, set, frozenset, tuple, str)


def changes_types(corrections: list[Correction]) -> bool:
    return any("unset" not in action for action, _ in corrections)


def corrected(value: Any, corrections: list[Correction], reading: Mapping[str, Any]) -> Any:
    """`reading` has the options for validation. Raises one of REJECTIONS, or AttributeError."""
    if types := [each for each in corrections if "unset" not in each[0]]:
        if not is_model(value) or not all(path for _, path in types):
            raise TypeError("only a field of a model can change its type")
        value = _with_types(value, types, reading)
    _mark_unset(value, (each for each in corrections if "unset" in each[0]))
    return value


def _with_types(value: Any, corrections: list[Correction], reading: Mapping[str, Any]) -> Any:
    actions, inner = _split(corrections)
    if inner:
        parts = _parts(value)
        for step in inner.keys() & parts.keys():  # The class may have lost a field since.
            parts[step] = _with_types(parts[step], inner[step], reading)
        if is_model(value):
            data = parts["root"] if value.__pydantic_root_model__ else parts
            value = type(value).model_validate(data, **reading)
        elif isinstance(value, dict):
            value = {_key(key, inner.get(str(key), ())): parts[str(key)] for key in value}
        elif isinstance(value, list | tuple):
            value = tuple(parts.values()) if isinstance(value, tuple) else list(parts.values())
        else:  # For example, pydantic does not validate an instance of a dataclass again.
            raise TypeError(f"no type can change inside a {type(value).__name__}")
    for action in actions:
        if "key" not in action and type(value) in (str, list):
            value = _parser(action["type"])(value)
    return value


def _key(key: Any, corrections: Iterable[Correction]) -> Any:
    names = (action["key"] for action, path in corrections if "key" in action and not path)
    name = next(names, None)
    return _parser(name)(key) if name and type(key) is str else key


def _new_parser(name: str) -> Callable[[Any], Any]:
    if name not in _TIMES:
        return _TYPES[name]
    from pydantic_core import SchemaValidator  # noqa: PLC0415 - pydantic is optional

    schema: Any = {"type": name}
    return SchemaValidator(schema).validate_python


_parser = cache(_new_parser)  # stubtest misreads the signature of a function with this decorator.


def _mark_unset(value: Any, corrections: Iterable[Correction]) -> None:
    actions, inner = _split(corrections)
    if inner:
        parts = _parts(value)
        for step in inner.keys() & parts.keys():
            _mark_unset(parts[step], inner[step])
    for action in actions if is_model(value) else ():
        fields = type(value).model_fields
        for name in action["unset"]:
            if name in fields and _can_be_unset(value, name, fields[name]):
                value.__pydantic_fields_set__.discard(name)


def _can_be_unset(model: Any, name: str, field: Any) -> bool:
    """Whether the field can have its present value without having been set."""
    if field.default_factory is not None or vars(model)[name] is field.default:
        return True
    is_validated = field.validate_default or model.model_config.get("validate_default")
    is_mutable = not isinstance(field.default, Hashable)
    return not field.is_required() and bool(
        is_validated or is_mutable or is_same(field.default, vars(model)[name])
    )


def _split(corrections: Iterable[Correction]) -> tuple[list[Any], dict[Any, list[Correction]]]:
    """Returns the actions for a value itself, and the corrections for each of its parts."""
    actions = []
    inner: dict[Any, list[Correction]] = {}
    for action, path in corrections:
        if path:
            inner.setdefault(path[0], []).append((action, path[1:]))
        else:
            actions.append(action)
    return actions, inner


def _parts(value: Any) -> dict[Any, Any]:
    """Returns the parts by their steps in a path. Defaults are left out, as they can be shared."""
    if is_model(value):
        given = value.__pydantic_fields_set__
        fields = {name: part for name, part in vars(value).items() if name in given}
        return fields | (value.__pydantic_extra__ or {})
    if dataclasses.is_dataclass(value):
        return {name: getattr(value, name) for name in compared_fields(value)}
    if isinstance(value, dict):
        return {str(key): part for key, part in value.items()}
    return dict(enumerate(value)) if isinstance(value, list | tuple | deque) else {}


def without_defaults(value: Any, form: Any) -> Any:
    """Returns the form of `value` without the unset fields that the receiver can fill in."""
    if is_model(value) and value.__pydantic_root_model__:
        return without_defaults(value.root, form)
    if type(form) is dict and (is_model(value) or dataclasses.is_dataclass(value)):
        return {
            name: without_defaults(getattr(value, name, None), item)
            for name, item in form.items()
            if not (is_model(value) and _has_its_default(value, name))
        }
    if type(form) is dict and isinstance(value, dict) and len(value) == len(form):
        return dict(zip(form, map(without_defaults, value.values(), form.values()), strict=True))
    if type(form) is list and isinstance(value, list | tuple | deque) and len(value) == len(form):
        return list(map(without_defaults, value, form))
    return form


def with_sorted_fields(value: Any, form: Any) -> Any:
    """Sorts the fields of each model in the form of `value`, so that only dicts have an order."""
    if type(form) not in (dict, list):
        return form
    if is_model(value) and value.__pydantic_root_model__:
        return with_sorted_fields(value.root, form)
    if type(form) is dict and (is_model(value) or dataclasses.is_dataclass(value)):
        fields = getattr(value, "__dict__", {})
        names = sorted(form) if form.keys() <= fields.keys() else form
        return {name: with_sorted_fields(fields.get(name), form[name]) for name in names}
    if type(form) is dict and isinstance(value, dict) and len(value) == len(form):
        return dict(zip(form, map(with_sorted_fields, value.values(), form.values()), strict=True))
    if type(form) is list and isinstance(value, list | tuple | deque) and len(value) == len(form):
        return list(map(with_sorted_fields, value, form))
    return form


def _has_its_default(model: Any, name: str) -> bool:
    field = type(model).model_fields.get(name)
    if field is None or name in model.__pydantic_fields_set__:
        return False
    if field.default_factory in _CONSTANT_FACTORIES:
        return is_same(vars(model)[name], field.default_factory())
    return is_same(vars(model)[name], field.default)
