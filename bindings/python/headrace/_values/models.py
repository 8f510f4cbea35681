"""Reads back the values whose classes run code when they are rebuilt. See corrections.py."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from .converter import Converter, Mismatch
from .corrections import KEY, attach, detach
from .differences import Differences, corrected, is_same
from .records import Record, originals


def read_back(read: Callable[[Any], Any], form: Any) -> Any:
    """Returns the value that the receiver would build, before any correction."""
    if detach(form)[0] is not form:
        raise Mismatch(f"the key {KEY!r} is reserved; choose another name")
    try:
        return read(form)
    except Mismatch as mismatch:
        mismatch.why = f"the receiver would refuse the stored form: {mismatch.why}"
        raise
    except RecursionError:
        raise
    except Exception as error:
        raise Mismatch(f"the receiver would fail to read the stored form: {error!r}") from error


def changed_on_arrival(converter: Converter) -> Mismatch:
    return Mismatch(
        f"the {converter.name} would arrive changed, because its validators or its constructor "
        "run again; make them leave a valid value as it is"
    )


class ConstructedRecord(Record):
    """A record whose `__post_init__()` or own constructor may change its fields."""

    def encode(self, value: Any) -> Any:
        outer = originals.get()
        token = originals.set({} if outer is None else outer)
        try:
            return self._encode(value)
        finally:
            originals.reset(token)

    def _encode(self, value: Any) -> Any:
        form = super().encode(value)
        arrived = read_back(super().decode, form)
        changed = [name for name in self.fields if self._is_changed(name, value, arrived, form)]
        if not changed:
            return form
        differences = Differences(self.cls)
        differences.compare_fields(value, arrived, changed, [])
        plain = attach(form, differences.stored())
        arrived = self.decode(plain)
        if any(self._is_changed(name, value, arrived, form) for name in changed):
            raise changed_on_arrival(self)
        return plain

    def decode(self, plain: Any) -> Any:
        form, corrections = detach(plain)
        value = super().decode(form)
        return value if corrections is None else corrected(self.cls, value, corrections)

    def _is_changed(self, name: str, sent: Any, arrived: Any, form: dict[str, Any]) -> bool:
        """A field's own converter may change the value as documented, such as a tuple to a list."""
        value = getattr(arrived, name)
        return not is_same(getattr(sent, name), value) and not is_same(
            self.fields[name].decode(form[name]), value
        )
