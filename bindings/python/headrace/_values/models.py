"""Reads back the values whose classes run code when they are rebuilt."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from typing import Any

from .converter import Mismatch
from .differences import check_same, check_unstored_fields, compared_fields, is_same
from .records import Record, originals


def read_back(read: Callable[[Any], Any], form: Any) -> Any:
    """Returns the value that the receiver would build."""
    try:
        return read(form)
    except Mismatch as mismatch:
        mismatch.why = f"the receiver would refuse the stored form: {mismatch.why}"
        raise
    except RecursionError:
        raise
    except Exception as error:
        raise Mismatch(f"the receiver would fail to read the stored form: {error!r}") from error


class ConstructedRecord(Record):
    """A record whose `__post_init__()` or own constructor may change its fields.

    A field that the constructor does not take has the same effect.
    """

    def encode(self, value: Any) -> Any:
        outer = originals.get()
        token = originals.set({} if outer is None else outer)
        try:
            form = super().encode(value)
            arrived = read_back(self.decode, form)
            for name in compared_fields(value) if dataclasses.is_dataclass(value) else form:
                self._check(name, getattr(value, name), getattr(arrived, name), form[name])
            if dataclasses.is_dataclass(value):
                check_unstored_fields(value, arrived)
            return form
        finally:
            originals.reset(token)

    def _check(self, name: str, sent: Any, arrived: Any, form: Any) -> None:
        try:
            check_same(sent, arrived)
        except Mismatch as mismatch:
            # A field's own converter may change the value as documented, such as a tuple to a list.
            if not is_same(self.fields[name].decode(form), arrived):
                mismatch.inside(f".{name}")
                raise
