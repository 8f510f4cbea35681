"""Converters for classes with named fields, and for the types that users have registered."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextvars import ContextVar
from typing import Any

from .array_form import ReceivedPayload, event_payload, guesses_member, own_forms_only
from .containers import UNTYPED
from .converter import REJECTIONS, Converter, Mismatch

originals: ContextVar[dict[tuple[type, str], Any] | None] = ContextVar("originals", default=None)
"""The values of registered types by their forms, while a sender reads a record back.

The user's `decode` function must not run at the sender, because it may query a database.
"""


class Record(Converter):
    """A dataclass or a NamedTuple, stored as a map.

    The fields are added after construction, so that a field can refer to the record itself.
    """

    stays_hashable = False

    def __init__(self, cls: type) -> None:
        self.cls = self._build = cls
        self.name = cls.__name__
        self.fields: dict[str, Converter] = {}
        self.required: set[str] = set()
        self.literals: list[str] = []

    def encode(self, value: Any) -> Any:
        self.check_exact_class(value)
        form = self._convert({name: getattr(value, name) for name in self.fields}, encoding=True)
        return dict(sorted(form.items()))  # The order of a sorted map need not be stored.

    def decode(self, plain: Any) -> Any:
        if type(plain) is not dict:
            raise self.wrong_type(plain, f"{self.name} as a dict")
        if self.literals and guesses_member.get():
            token = guesses_member.set(False)  # The literals tell which member was sent.
            try:
                return Record.decode(self, plain)
            finally:
                guesses_member.reset(token)
        fields = self._convert(plain, encoding=False)
        try:
            return self._build(**fields)
        except REJECTIONS as error:
            raise self.rejected(error) from error

    def _convert(self, given: Mapping[str, Any], encoding: bool) -> dict[str, Any]:
        if not given.keys() >= self.required:
            missing = ", ".join(map(repr, sorted(self.required - given.keys())))
            raise Mismatch(f"{self.name} lacks {missing}")
        converted = dict.fromkeys(given)
        items: Iterable[tuple[str, Any]] = given.items()
        if self.literals:
            # A union tries each member. If a wrong member first converted its nested values, the
            # time for a tree would double with each level.
            items = [*((name, given[name]) for name in self.literals if name in given), *items]
        for name, value in items:
            field = self.fields.get(name)
            if field is None:
                if not _skips_unknown_fields():
                    raise Mismatch(f"{self.name} has no field {name!r:.80}")
                del converted[name]
                continue
            try:
                converted[name] = field.encode(value) if encoding else field.decode(value)
            except Mismatch as mismatch:
                mismatch.inside(f".{name}")
                raise
        return converted


def _skips_unknown_fields() -> bool:
    """A subscriber does so, except where the fields alone tell the members of a union apart.

    There, an unknown member would be mistaken for one with fewer fields.
    """
    is_event = type(event_payload.get()) is ReceivedPayload
    return is_event and not own_forms_only.get() and not guesses_member.get()


class TypedKeys(Record):
    """A TypedDict."""

    def __init__(self, cls: type) -> None:
        super().__init__(cls)
        self.cls = dict

    def encode(self, value: Any) -> Any:
        if not isinstance(value, Mapping):
            raise self.wrong_type(value)
        return self._convert(value, encoding=True)


class Registered(Converter):
    def __init__(
        self, cls: type, encode: Callable[[Any], Any], decode: Callable[[Any], Any]
    ) -> None:
        self.cls = cls
        self.name = cls.__name__
        self._encode = encode
        self._decode = decode

    def encode(self, value: Any) -> Any:
        if not isinstance(value, self.cls):
            raise self.wrong_type(value)
        try:
            plain = UNTYPED.encode(self._encode(value))
        except Mismatch as mismatch:
            raise Mismatch(
                f"the encode= function of {self.name} must return only None, bool, int, float, "
                "str, bytes, numpy arrays, lists, and dicts with str keys"
            ) from mismatch
        except REJECTIONS as error:
            raise self.rejected(error) from error
        if (known := originals.get()) is not None:
            known[self.cls, repr(plain)] = value
        return plain

    def decode(self, plain: Any) -> Any:
        if (known := originals.get()) and (self.cls, repr(plain)) in known:
            return known[self.cls, repr(plain)]
        try:
            return self._decode(UNTYPED.decode(plain))
        except REJECTIONS as error:
            raise self.rejected(error) from error

    def may_read(self, plain: Any) -> bool:
        return True  # The user's function must not be called with the forms of other types.
