"""Converters for single values of the standard library."""

from __future__ import annotations

import math
import operator
import sys
from collections.abc import Callable, Iterable
from datetime import date, datetime, time, timedelta, timezone
from enum import Enum, Flag
from typing import Any

from .._times import parse_datetime, parse_time
from .array_form import LARGE_BYTES, as_bytes, compacted
from .converter import REJECTIONS, Converter, Mismatch, real_class, type_name


def is_numpy(value: object, kind: str) -> bool:
    """Whether `value` is an instance of the numpy class with this name."""
    numpy = sys.modules.get("numpy")
    return numpy is not None and isinstance(value, getattr(numpy, kind))


def is_lazy_text(value: object) -> bool:
    """Whether `value` is a lazy string of Django, as from gettext_lazy() or reverse_lazy()."""
    promise = getattr(sys.modules.get("django.utils.functional"), "Promise", ())
    return isinstance(value, promise) and hasattr(value, "casefold")


class Exact(Converter):
    """A type that parameters hold as it is."""

    is_plain = True

    def __init__(self, cls: type) -> None:
        self.cls = cls
        self.name = "None" if cls is type(None) else cls.__name__

    def encode(self, value: Any) -> Any:
        return self.decode(value)

    def decode(self, plain: Any) -> Any:
        if type(plain) is not self.cls:
            raise self.wrong_type(plain)
        return plain


class Bool(Exact):
    def encode(self, value: Any) -> Any:
        return bool(value) if is_numpy(value, "bool_") else self.decode(value)


class Int(Exact):
    def encode(self, value: Any) -> Any:
        if type(value) is not int:
            try:
                value = int(operator.index(value))
            except TypeError:
                raise self.wrong_type(value) from None
        if not -(2**63) <= value < 2**64:
            raise Mismatch("the int does not fit in 64 bits; pass it as a Decimal or a str")
        return value


class Float(Exact):
    """An int arrives as a float, unless that would round it."""

    def encode(self, value: Any) -> Any:
        if type(value) is float:
            return value
        if not isinstance(value, int | float) and not (
            is_numpy(value, "floating") or is_numpy(value, "integer")
        ):
            raise self.wrong_type(value)
        if isinstance(value, int) or is_numpy(value, "integer"):
            value = int(value)
            if -(2**63) <= value < 2**64 and float(value) != value:
                return value
        return exact_float(value)

    def decode(self, plain: Any) -> Any:
        if type(plain) is int:
            return float(plain) if float(plain) == plain else plain
        return super().decode(plain)


def exact_float(value: Any) -> float:
    try:
        number = float(value)
    except OverflowError:
        number = float("inf")
    if number != value and not math.isnan(number):
        raise Mismatch(f"a float cannot hold this {type_name(value)} exactly; pass float(value)")
    return number


class Str(Exact):
    is_text = True

    def encode(self, value: Any) -> Any:
        if not isinstance(value, str):
            if not is_lazy_text(value):
                raise self.wrong_type(value)
            value = str(value)
        return str.__str__(value)  # The text itself, also of an Enum.


class Binary(Converter):
    """bytes, bytearray or memoryview."""

    def __init__(self, cls: type) -> None:
        self.cls = cls
        self.name = cls.__name__
        self.is_plain = cls is bytes

    def encode(self, value: Any) -> Any:
        plain = self.to_bytes(value)
        return plain if len(plain) < LARGE_BYTES else compacted(plain)

    def to_bytes(self, value: Any) -> bytes:
        if not isinstance(value, bytes | bytearray | memoryview):
            raise self.wrong_type(value)
        # The names of a structured format stand between colons.
        if isinstance(value, memoryview) and "O" in "".join(value.format.split(":")[::2]):
            raise Mismatch("the buffer holds addresses of Python objects; pass a list instead")
        return bytes(value)

    def decode(self, plain: Any) -> Any:
        if type(plain) is not bytes and type(plain := as_bytes(plain)) is not bytes:
            raise self.wrong_type(plain, "bytes")
        return self.cls(plain)


class Complex(Converter):
    name, cls = "complex", complex

    def encode(self, value: Any) -> Any:
        if not isinstance(value, int | float | complex):
            raise self.wrong_type(value)
        return [exact_float(value.real), exact_float(value.imag)]

    def decode(self, plain: Any) -> Any:
        match plain:
            case [int() | float() as real, int() | float() as imaginary]:
                return complex(real, imaginary)
        raise self.wrong_type(plain, "a list of the real and the imaginary part")


class Text(Converter):
    """A type that is stored as its str(), such as UUID and Path."""

    is_text = True

    def __init__(self, cls: type, parse: Callable[[str], Any] | None = None) -> None:
        self.cls = cls
        self.name = cls.__name__
        self._parse = parse or cls
        # The classes whose text is known to restore the value.
        is_standard = cls.__module__.partition(".")[0] in sys.stdlib_module_names
        self._standard = {cls} if is_standard else set()
        if is_standard and cls.__name__ in ("Path", "PurePath"):
            self._standard.add(type(cls()))

    def encode(self, value: Any) -> Any:
        if type(value) in self._standard:
            return str(value)
        if not isinstance(value, self.cls):
            raise self.wrong_type(value)
        text = self.cls.__str__(value)
        arrived = self.decode(text)
        if arrived != value and arrived == arrived:  # noqa: PLR0124 - NaN is equal to nothing
            raise Mismatch(
                f"the {type_name(value)} would arrive as {arrived!r:.80}; annotate the value as "
                f"{type_name(value)}, or call headrace.register_type() for that class"
            )
        return text

    def decode(self, plain: Any) -> Any:
        if type(plain) is not str:
            raise self.wrong_type(plain, f"{self.name} as a str")
        try:
            return self._parse(plain)
        except REJECTIONS:
            raise Mismatch(f"invalid {self.name}: {plain[:80]!r}") from None


class DecimalText(Text):
    def decode(self, plain: Any) -> Any:
        # The command line and SQL write numbers.
        return super().decode(str(plain) if type(plain) in (int, float) else plain)


class Date(Text):
    def __init__(self) -> None:
        super().__init__(real_class(date), real_class(date).fromisoformat)

    def encode(self, value: Any) -> Any:
        if isinstance(value, datetime):
            raise Mismatch("expected date, found datetime; pass its date()")
        return super().encode(value)


class Time(Text):
    def __init__(self) -> None:
        super().__init__(time, parse_time)

    def encode(self, value: Any) -> Any:
        if isinstance(value, time) and value.tzinfo is not None and value.utcoffset() is None:
            raise Mismatch("a time cannot keep a named time zone; pass a datetime")
        return super().encode(value)


class DateTime(Text):
    """An aware datetime is a timestamp, which selectors can compare. A naive datetime is text."""

    is_text = False

    def __init__(self) -> None:
        super().__init__(real_class(datetime), parse_datetime)

    def encode(self, value: Any) -> Any:
        if type(value) is not self.cls:
            if not isinstance(value, datetime):
                raise self.wrong_type(value)
            _refuse_nanoseconds(getattr(value, "nanosecond", 0))
        if value.utcoffset() is None:
            return datetime.isoformat(value)
        try:
            return value.astimezone(timezone.utc)
        except OverflowError as error:
            raise self.rejected(error) from None

    def decode(self, plain: Any) -> Any:
        return plain if isinstance(plain, datetime) else super().decode(plain)


class TimeDelta(Converter):
    name, cls = "timedelta", timedelta

    def encode(self, value: Any) -> Any:
        if type(value) is not timedelta:
            if not isinstance(value, timedelta):
                raise self.wrong_type(value)
            _refuse_nanoseconds(getattr(value, "nanoseconds", 0))
        if value.microseconds and abs(value.days) > 200 * 365:
            raise Mismatch("a timedelta of more than 200 years must have whole seconds")
        return value.total_seconds()

    def decode(self, plain: Any) -> Any:
        if type(plain) not in (int, float):
            raise self.wrong_type(plain, "timedelta as a number of seconds")
        try:
            return timedelta(seconds=plain)
        except REJECTIONS as error:
            raise self.rejected(error) from None


def _refuse_nanoseconds(nanoseconds: object) -> None:
    """The subclasses of pandas are finer than their bases."""
    if nanoseconds:
        raise Mismatch('the nanoseconds would be lost; round the value, as with round("us")')


class Enumeration(Converter):
    """Stores a member's value, or its name if the class has values that are not plain."""

    def __init__(self, cls: type[Enum]) -> None:
        self.cls = self._enum = cls
        self.name = cls.__name__
        kinds = {type(member.value) for member in cls.__members__.values()}
        self._by_name = not kinds <= {str, int, float, bool, bytes, type(None)}
        self._kinds = {str} if self._by_name else kinds
        self.is_text = self._kinds == {str}

    def encode(self, value: Any) -> Any:
        if type(value) is not self._enum:
            self.check_exact_class(value)
        return value.name if self._by_name else value.value

    def decode(self, plain: Any) -> Any:
        try:
            if type(plain) in self._kinds:
                return self._enum[plain] if self._by_name else self._enum(plain)
        except REJECTIONS:
            pass
        if issubclass(self._enum, Flag):
            raise Mismatch(f"invalid {self.name}: {plain!r:.80}")
        raise _not_one_of(map(self.encode, self._enum), plain)


class Choice(Converter):
    """A Literal."""

    def __init__(self, choices: Iterable[object]) -> None:
        self._pairs = [
            (each, Enumeration(type(each)).encode(each) if isinstance(each, Enum) else each)
            for each in choices
        ]
        self.name = f"Literal[{', '.join(repr(plain) for _, plain in self._pairs)}]"
        self.is_text = all(type(plain) is str for _, plain in self._pairs)
        self._has_twins = len({(type(plain), plain) for _, plain in self._pairs}) < len(self._pairs)

    def encode(self, value: Any) -> Any:
        for choice, plain in self._pairs:
            if type(choice) is type(value) and choice == value:
                if self._has_twins and (twin := self.decode(plain)) != value:
                    raise Mismatch(f"{value!r} would arrive as {twin!r}, which has the same form")
                return plain
        raise _not_one_of((choice for choice, _ in self._pairs), value)

    def decode(self, plain: Any) -> Any:
        for choice, stored in self._pairs:
            if type(stored) is type(plain) and stored == plain:
                return choice
        raise _not_one_of((stored for _, stored in self._pairs), plain)


def _not_one_of(choices: Iterable[object], found: object) -> Mismatch:
    return Mismatch(f"expected one of {', '.join(map(repr, choices)):.200}, found {found!r:.80}")
