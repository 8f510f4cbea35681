"""Where a job keeps the corrections of its pydantic models.

The JSON form of a model does not say which fields were unset, nor the types of the values in a
field of type Any. The sender reads the form back, and attaches what is missing as corrections. The
form itself stays as selectors expect it.

A correction is an action with the path of a part of the model, and never holds a value. The actions
are `{"unset": NAMES}` for a model, `{"type": NAME}` for a value, and `{"key": NAME}` for the type
of the key under which the part is found.

A map holds its corrections under `KEY`, and a list in a last item `{KEY: ...}`. The corrections of
arguments then move to the parameter `KEY`. A result has no such place.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from .converter import Mismatch

KEY = "$corrections"
Path = list[Any]
Correction = tuple[dict[str, Any], Path]


class _Attached(list[Any]):
    """Tells corrections from the user's own data under the same key."""


def grouped(pairs: Iterable[tuple[Any, Path]]) -> list[Any]:
    """Returns a list `[thing, path, path, ...]` for each distinct thing, to save space."""
    groups: dict[str, list[Any]] = {}
    for thing, path in pairs:
        groups.setdefault(repr(thing), [thing]).append(path)
    return list(groups.values())


def ungrouped(groups: Any) -> Iterator[tuple[Any, Path]]:
    return ((thing, path) for thing, *paths in groups for path in paths)


def can_attach(form: Any) -> bool:
    return type(form) in (dict, list)


def attach(form: Any, corrections: Any) -> Any:
    entry = {KEY: _Attached(corrections)}
    return form | entry if type(form) is dict else [*form, entry]


def detach(plain: Any) -> tuple[Any, Any]:
    """Returns the form, and its corrections or None."""
    if type(plain) is dict and KEY in plain:
        form = dict(plain)
        return form, form.pop(KEY)
    last = plain[-1] if type(plain) is list and plain else None
    if type(last) is dict and last.keys() == {KEY}:
        return plain[:-1], last[KEY]
    return plain, None


def without_corrections(plain: Any) -> Any:
    return _take_out(plain, [], [])


def move_to_parameter(params: dict[str, Any]) -> dict[str, Any]:
    found: list[tuple[Any, Path]] = []
    forms: dict[str, Any] = _take_out(params, [], found)
    return forms | {KEY: grouped(found)} if found else forms


def move_from_parameter(params: Any) -> dict[str, Any]:
    """Reverses `move_to_parameter()`, without changing `params`."""
    result: dict[str, Any] = _take_out(params, [], [])
    try:
        for corrections, path in ungrouped(result.pop(KEY)):
            holder: Any = result
            for step in path[:-1]:
                holder = holder[step]
            if not can_attach(holder[path[-1]]):
                raise TypeError(f"{path!r:.80} is not a map or a list")
            holder[path[-1]] = attach(holder[path[-1]], corrections)
    except (LookupError, TypeError, ValueError) as error:
        raise Mismatch(f"{KEY} does not fit the other parameters: {error!r}") from None
    return result


def _take_out(plain: Any, path: Path, found: list[tuple[Any, Path]]) -> Any:
    """Returns a copy without attached corrections, and appends those to `found`."""
    if not can_attach(plain):
        return plain
    form, corrections = detach(plain)
    if type(corrections) is _Attached:
        found.append((list(corrections), path))
        plain = form
    if type(plain) is dict:
        return {key: _take_out(item, [*path, key], found) for key, item in plain.items()}
    return [_take_out(item, [*path, index], found) for index, item in enumerate(plain)]
