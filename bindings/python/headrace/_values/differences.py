"""Finds how a model that was read back differs from the original, and undoes the differences.

A correction is an action with the path of a part of the model. The action `{"value": TYPED_FORM}`
replaces the part. The action `{"unset": NAMES, "set": NAMES}` changes which fields of a pydantic
model count as set.
"""

from __future__ import annotations

import dataclasses
from collections import OrderedDict, deque
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime, timezone
from enum import Enum
from typing import Any

from .converter import Mismatch, real_class, type_name
from .corrections import KEY, Path, grouped, ungrouped
from .scalars import is_numpy
from .typed_forms import TypedForms, attributes_of, classes_in, is_model

_STANDARD = TypedForms([])
_SIMPLE = (str, int, bool, bytes, type(None))
_EMPTY_FACTORIES = (None, list, dict, set, frozenset, tuple, str)
_MISSING = object()
_known_forms: dict[type, TypedForms] = {}


def _forms_for(root: type) -> TypedForms:
    if root not in _known_forms:
        _known_forms[root] = TypedForms(classes_in(root))
    return _known_forms[root]


class Differences:
    """Collects the corrections for an instance of `root`."""

    def __init__(self, root: type) -> None:
        self._forms = _forms_for(root)
        self._corrections: list[tuple[Any, Path]] = []
        self.in_values = False
        """Whether a value differs, and not only which fields are set."""
        self.unset: list[tuple[Any, list[str]]] = []
        """The models that were read back, with their unset fields that have a constant default."""

    def stored(self) -> list[Any]:
        return grouped(self._corrections)

    def compare(self, sent: Any, arrived: Any, path: Path) -> None:
        """Raises Mismatch for a difference that no correction can undo."""
        cls = type(sent)
        if sent is arrived or (cls in _SIMPLE and cls is type(arrived) and sent == arrived):
            return
        if is_model(cls) and _origin(cls) is _origin(type(arrived)):
            self._compare_models(sent, arrived, path)
        elif dataclasses.is_dataclass(cls) and cls is type(arrived):
            names = [field.name for field in dataclasses.fields(sent) if field.init]
            self.compare_fields(sent, arrived, names, path)
        elif _are_like_mappings(sent, arrived):
            for key in arrived:
                step = key if type(key) is str else self._step_for(key)
                self._inside(sent[key], arrived[key], path, step, f"[{key!r:.80}]")
        elif _are_like_sequences(sent, arrived):
            for index, pair in enumerate(zip(sent, arrived, strict=True)):
                self._inside(*pair, path, index, f"[{index}]")
        elif not _are_equal(sent, arrived):
            self._replace(sent, arrived, path)
        elif isinstance(sent, set | frozenset) and any(is_model(type(item)) for item in sent):
            self._replace_if_storable(sent, path)  # No path leads to the unset fields of an item.

    def compare_fields(self, sent: Any, arrived: Any, names: list[str], path: Path) -> None:
        """Compares some fields of a dataclass or a NamedTuple."""
        before = len(self._corrections)
        for name in names:
            self._inside(getattr(sent, name), getattr(arrived, name), path, name, f".{name}")
        is_changed = any("value" in action for action, _ in self._corrections[before:])
        if is_changed and dataclasses.is_dataclass(sent):
            # The constructor may have derived the other attributes from the wrong values.
            fields = {field.name for field in dataclasses.fields(sent) if field.init}
            others = attributes_of(arrived)
            for name, value in attributes_of(sent).items():
                if name not in fields and name in others:
                    self._compare_hidden(value, others[name], [*path, name])

    def _compare_models(self, sent: Any, arrived: Any, path: Path) -> None:
        fields = type(arrived).model_fields
        mine, theirs = vars(sent), vars(arrived)
        given, read = sent.__pydantic_fields_set__, arrived.__pydantic_fields_set__
        for name, field in fields.items():
            if name not in mine:  # The model comes from model_construct().
                raise Mismatch(f"{type_name(sent)} lacks {name!r}")
            if name in read:
                self._inside(mine[name], theirs[name], path, name, f".{name}")
            else:
                self._compare_default(mine[name], theirs[name], field, [*path, name])

        extra, other_extra = sent.__pydantic_extra__ or {}, arrived.__pydantic_extra__ or {}
        if extra.keys() != other_extra.keys():
            self._replace(sent, arrived, path)
            return
        for name, value in extra.items():
            self._inside(value, other_extra[name], path, name, f".{name}")

        for name, value in (sent.__pydantic_private__ or {}).items():
            if (attribute := type(arrived).__private_attributes__.get(name)) is not None:
                other = arrived.__pydantic_private__.get(name, _MISSING)
                self._compare_hidden(value, other, [*path, name], _has_factory(attribute))

        if given != read:
            unset = sorted(read - given)
            changes = {"unset": unset, "set": sorted(given - read)}
            self._corrections.append(
                ({key: names for key, names in changes.items() if names}, path)
            )
            constant = [n for n in unset if n in fields and not _has_factory(fields[n])]
            self.unset.append((arrived, constant))

    def _compare_default(self, sent: Any, default: Any, field: Any, path: Path) -> None:
        """The form lacks the field. Its default may be shared, so only the whole is replaced."""
        try:
            if not is_same(sent, default):
                self._replace(sent, default, path)
            elif _has_factory(field):  # The receiver's factory may return something else.
                self._replace_if_storable(sent, path)
        except Mismatch as mismatch:
            mismatch.inside(f".{path[-1]}")
            raise

    def _compare_hidden(self, sent: Any, arrived: Any, path: Path, always: bool = False) -> None:
        """Leaves an attribute that cannot be stored, such as a lock, to the receiver's class."""
        with suppress(Mismatch, RecursionError):
            stored = _STANDARD.encode(sent)
            differs = not is_same(sent, arrived)
            if differs or always:
                self._corrections.append(({"value": stored}, path))
                self.in_values |= differs

    def _inside(self, sent: Any, arrived: Any, path: Path, step: Any, shown: str) -> None:
        try:
            self.compare(sent, arrived, [*path, step])
        except Mismatch as mismatch:
            mismatch.inside(shown)
            raise

    def _step_for(self, key: Any) -> Any:
        """A key that cannot be stored, such as a URL, is found by its text."""
        try:
            return self._forms.encode(key)
        except Mismatch:
            return {"text": str(key)}

    def _replace(self, sent: Any, arrived: Any, path: Path) -> None:
        try:
            self._corrections.append(({"value": self._forms.encode(sent)}, path))
        except Mismatch as mismatch:
            raise _refusal(sent, arrived, mismatch.why) from None
        self.in_values = True

    def _replace_if_storable(self, sent: Any, path: Path) -> None:
        with suppress(Mismatch, RecursionError):
            self._corrections.append(({"value": self._forms.encode(sent)}, path))


def is_same(sent: Any, arrived: Any) -> bool:
    """Whether two values are equal, at every level and apart from which fields are set."""
    differences = Differences(object)
    try:
        differences.compare(sent, arrived, [])
    except Mismatch:
        return False
    return not differences.in_values


def corrected(root: type, value: Any, corrections: Any) -> Any:
    """Applies stored corrections to a new instance of `root`."""
    forms = _forms_for(root)
    try:
        for action, path in ungrouped(corrections):
            value = _apply(forms, value, action, path)
    except (AttributeError, LookupError, TypeError, ValueError, ArithmeticError) as error:
        raise Mismatch(f"{KEY} does not fit {root.__name__}: {error!r}") from None
    return value


def _apply(forms: TypedForms, value: Any, action: Any, path: Path) -> Any:
    if not path:
        if "value" in action:
            return forms.decode(action["value"])
        value.__pydantic_fields_set__.difference_update(action.get("unset", ()))
        value.__pydantic_fields_set__.update(action.get("set", ()))
        return value
    step, rest = path[0], path[1:]
    if is_model(cls := type(value)):
        if step in cls.model_fields:
            holder = vars(value)
        elif step in cls.__private_attributes__:
            holder = value.__pydantic_private__
        elif value.__pydantic_extra__ is not None:
            holder = value.__pydantic_extra__
        else:  # The field has been removed from the class, which ignores unknown fields.
            return value
        holder[step] = _apply(forms, holder.get(step), action, rest)
    elif isinstance(value, tuple):
        items = list(value)
        index = cls._fields.index(step) if isinstance(step, str) else step
        items[index] = _apply(forms, items[index], action, rest)
        return tuple.__new__(cls, items)
    elif dataclasses.is_dataclass(value):
        object.__setattr__(value, step, _apply(forms, attributes_of(value)[step], action, rest))
    else:
        by_text = type(step) is dict
        key = {str(key): key for key in value}[step["text"]] if by_text else forms.decode(step)
        value[key] = _apply(forms, value[key], action, rest)
    return value


def _origin(cls: Any) -> Any:
    """Returns Page for the model Page[Item]."""
    return getattr(cls, "__pydantic_generic_metadata__", {}).get("origin") or cls


def _has_factory(field: Any) -> bool:
    """Whether the default of a field can differ between two calls."""
    return field.default_factory not in _EMPTY_FACTORIES


def _are_like_mappings(sent: Any, arrived: Any) -> bool:
    if isinstance(sent, OrderedDict) and isinstance(arrived, dict):
        return list(sent) == list(arrived)
    return isinstance(sent, dict) and isinstance(arrived, dict) and sent.keys() == arrived.keys()


def _are_like_sequences(sent: Any, arrived: Any) -> bool:
    kinds = (list, tuple, deque)
    alike = any(isinstance(sent, kind) and isinstance(arrived, kind) for kind in kinds)
    return alike and len(sent) == len(arrived)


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
    is_comparable = isinstance(sent, Enum) or any(
        "__eq__" in vars(b) for b in type(sent).__mro__[:-1]
    )
    return alike and not is_comparable


def _refusal(sent: Any, arrived: Any, why: str) -> Mismatch:
    mine, theirs = type_name(sent), type_name(arrived)
    if mine == theirs:
        return Mismatch(
            f"the {mine} would arrive changed ({why}); check that the class's serializers and "
            "validators restore the value, or pass it as a separate argument"
        )
    if isinstance(sent, type(arrived)):
        return Mismatch(
            f"the subclass {mine} would arrive as {theirs}; annotate the field as {theirs} | {mine}"
        )
    return Mismatch(
        f"the {mine} would arrive as {theirs} ({why}); annotate the field with its type and do not "
        "exclude it, or pass the value as a separate argument"
    )
