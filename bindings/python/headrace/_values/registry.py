"""The types that users have added."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from .converter import real_class

T = TypeVar("T")

registered: dict[type, tuple[Callable[[Any], Any], Callable[[Any], Any]]] = {}


def register_type(
    cls: type[T], *, encode: Callable[[T], object], decode: Callable[[Any], T]
) -> None:
    """Lets the annotations of tasks use `cls`, or replaces the built-in conversion of `cls`.

    Call it in each process before a task uses the type, for example next to the class.

    Args:
        encode: Returns the stored form of an instance, a value that a job's parameters can hold.
        decode: Returns the instance for a stored form. If it raises `ValueError`, `TypeError`,
            `LookupError` or `ArithmeticError`, the job fails without a retry.
    """
    if not isinstance(cls, type):
        raise TypeError(f"register_type() expected a class, found {cls!r}")
    if not callable(encode) or not callable(decode):
        raise TypeError("register_type() expected functions for encode= and decode=")
    registered[real_class(cls)] = encode, decode
