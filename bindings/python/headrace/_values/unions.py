"""Converters for unions and for aliases that refer to themselves."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from .array_form import guesses_member, own_forms_only
from .converter import Converter, Mismatch

_TAGGED = {"$type", "$value"}


class Nullable(Converter):
    """The union of one type and None."""

    def __init__(self, other: Converter) -> None:
        self.name = f"{other.name} | None"
        self.stays_hashable = other.stays_hashable
        self.other = other

    def encode(self, value: Any) -> Any:
        if value is None:
            return None
        if (plain := self.other.encode(value)) is None:
            raise Mismatch(f"{value!r:.80} is stored as None, so it would arrive as None")
        return plain

    def decode(self, plain: Any) -> Any:
        return None if plain is None else self.other.decode(plain)


class OneOf(Converter):
    """A union, whose values are stored in the form of their member.

    If another member could also read that form, as str could read a Decimal, the value is stored
    as `{"$type": NAME, "$value": FORM}`. The order of the members therefore does not matter.
    """

    def __init__(self, members: Sequence[Converter], bare: Callable[[Any], Any]) -> None:
        """`bare` removes the corrections from a form, because they must not decide the member."""
        self.name = " | ".join(member.name for member in members)
        self.stays_hashable = all(member.stays_hashable for member in members)
        self._bare = bare
        self._members: dict[str, Converter] = {}
        for member in members:
            tag = member.name
            while tag in self._members:  # Classes from two modules can have the same name.
                tag += "'"
            self._members[tag] = member
        self._plain = {member.cls: member for member in members if member.is_plain}
        self._iterates = sum("Iterable[" in member.name for member in members) > 1

    def encode(self, value: Any) -> Any:
        if (member := self._plain.get(type(value))) is not None:
            return value if type(value) is bytes else member.encode(value)
        token = own_forms_only.set(True)
        try:
            return self._encode(value)
        finally:
            own_forms_only.reset(token)

    def _encode(self, value: Any) -> Any:
        mismatches = []
        is_iterator = self._iterates and isinstance(value, Iterator)
        for tag, member in sorted(self._members.items(), key=lambda each: _rank(each[1], value)):
            given = value
            if is_iterator:  # A member that fails must not use up the items.
                value, given = itertools.tee(value)
            try:
                plain = member.encode(given)
            except Mismatch as mismatch:
                mismatches.append((member, mismatch))
            else:
                return plain if self._is_clear(member, plain) else {"$type": tag, "$value": plain}
        raise self._best(mismatches, value)

    def decode(self, plain: Any) -> Any:
        if type(plain) in self._plain:
            return plain
        if _is_tagged(plain):
            member = self._members.get(str(plain["$type"]))
            if member is None:
                raise Mismatch(f"expected {self.name}, found {plain['$type']!s:.80}")
            return member.decode(plain["$value"])
        # The sender has left out the tag because only one member writes this form. Only if no
        # member does, the form may be that of another type, such as a list for an array.
        token = own_forms_only.set(True)
        try:
            return self._decode(plain)
        except Mismatch:
            if token.old_value is True:
                raise
        finally:
            own_forms_only.reset(token)
        token = guesses_member.set(True)
        try:
            return self._decode(plain)
        finally:
            guesses_member.reset(token)

    def _decode(self, plain: Any) -> Any:
        mismatches = []
        for member in self._members.values():
            try:
                return member.decode(plain)
            except Mismatch as mismatch:
                mismatches.append((member, mismatch))
        raise self._best(mismatches, plain)

    def _is_clear(self, member: Converter, plain: Any) -> bool:
        """Whether decoding without a tag would choose `member`."""
        if type(plain) in self._plain:
            return self._plain[type(plain)] is member
        plain = self._bare(plain)
        others = (other for other in self._members.values() if other is not member)
        return not _is_tagged(plain) and not any(other.may_read(plain) for other in others)

    def _best(self, mismatches: list[tuple[Converter, Mismatch]], value: object) -> Mismatch:
        """Prefers the error of the only member that came close."""
        close = [error for member, error in mismatches if error.path or member.cls is type(value)]
        return close[0] if len(close) == 1 else self.wrong_type(value)


def _rank(member: Converter, value: object) -> int:
    """Puts the members that would change the value's type last, such as float for an int."""
    if member.cls is type(value):
        return 0
    if member.cls is None:
        return 1
    return 2 if isinstance(value, member.cls) else 3


def _is_tagged(plain: object) -> bool:
    return type(plain) is dict and plain.keys() == _TAGGED


class Deferred(Converter):
    """Stands for an alias inside its own definition."""

    target: Converter
    stays_hashable = False

    def __init__(self, name: str) -> None:
        self.name = name

    def encode(self, value: Any) -> Any:
        return self.target.encode(value)

    def decode(self, plain: Any) -> Any:
        return self.target.decode(plain)
