"""The interface of converters, and their errors."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any

REJECTIONS = (ValueError, TypeError, LookupError, ArithmeticError)
"""The exceptions with which a constructor or a user's function rejects a value."""


class Mismatch(Exception):
    """A value does not fit its annotation. Each enclosing converter extends the path."""

    def __init__(self, why: str) -> None:
        super().__init__(why)
        self.why = why
        self.path = ""

    def inside(self, step: str) -> Mismatch:
        self.path = step + self.path
        return self


class Unsupported(Exception):
    """An annotation has no converter."""


class Converter(ABC):
    """Converts the values of one annotation. Both methods raise Mismatch."""

    name: str
    """The annotation, for messages and for the tags of unions."""
    cls: Any = None
    """The class of the decoded values, or None if they can have several."""
    is_plain = False
    """Whether decoding returns an instance of exactly `cls` unchanged."""
    is_text = False
    """Whether the stored form is always a str, which can be the key of a map."""
    stays_hashable = True
    """Whether a hashable value is certain to arrive hashable. An untyped tuple does not."""

    @abstractmethod
    def encode(self, value: Any) -> Any:
        """Returns the stored form of a value."""

    @abstractmethod
    def decode(self, plain: Any) -> Any:
        """Returns the value for a stored form."""

    def may_read(self, plain: Any) -> bool:
        """Whether `decode()` accepts a stored form."""
        try:
            self.decode(plain)
        except Mismatch:
            return False
        return True

    def wrong_type(self, value: object, expected: str | None = None) -> Mismatch:
        return Mismatch(f"expected {expected or self.name}, found {type_name(value)}")

    def rejected(self, error: Exception) -> Mismatch:
        mismatch = Mismatch(f"invalid {self.name}: {error}")
        mismatch.__cause__ = error
        return mismatch

    def check_exact_class(self, value: object) -> None:
        """Refuses an instance of a subclass too, because it would arrive as the base class."""
        if type(value) is self.cls:
            return
        if self.cls is not None and isinstance(value, self.cls):
            found = type_name(value)
            raise Mismatch(
                f"the subclass {found} would arrive as {self.name}; annotate the value as "
                f"{self.name} | {found}"
            )
        raise self.wrong_type(value)


def type_name(value: object) -> str:
    return "None" if value is None else real_class(type(value)).__name__


def large_data_advice(cls: type) -> str:
    """Returns what to do with a table of pandas or Polars, and nothing for any other class."""
    if cls.__name__ not in ("DataFrame", "Series"):
        return ""
    return 'save it in a file and pass the path, as in "Large data" in docs/guides/tasks.md'


def real_class(cls: type) -> Any:
    """Returns date or datetime for the subclass that freezegun puts in its place."""
    return cls.__mro__[1] if cls.__module__ == "freezegun.api" else cls
