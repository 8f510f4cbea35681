"""What a job's parameters say beside the arguments, such as the order of dicts.

Each entry is a group `[{NAME: VALUE}]` in the parameter `$corrections`. Such a group has no path,
so it is no correction. Limited credentials may set that parameter. See
docs/internals/jobs.md for the entries.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from .corrections import KEY

ORDER = "order"
ENQUEUED_BY = "enqueued_by"
_CONTAINERS = frozenset((dict, list))


def with_metadata(params: Mapping[str, Any], name: str, value: object) -> dict[str, Any]:
    return {**params, KEY: [*params.get(KEY, ()), [{name: value}]]}


def take_metadata(params: Mapping[str, Any], name: str) -> tuple[Mapping[str, Any], Any]:
    """Returns the parameters without an entry, and the entry's value or None."""
    groups = params.get(KEY)
    for group in groups if type(groups) is list else ():
        match group:
            case [dict(entry)] if name in entry:
                rest = {**params, KEY: [each for each in params[KEY] if each is not group]}
                if not rest[KEY]:
                    del rest[KEY]
                return rest, entry[name]
    return params, None


def with_order(params: dict[str, Any], of_names: bool = False) -> dict[str, Any]:
    """Records the order of the dicts in the arguments, unless all of them are sorted.

    With `of_names`, the order of the arguments themselves counts too.
    """
    if not of_names and _CONTAINERS.isdisjoint(map(type, params.values())):
        return params
    numbers: dict[tuple[int, ...], int] = {(): 0}  # The empty permutation leaves a map sorted.
    maps: list[int] = []

    def visit(value: Any) -> None:
        if type(value) is dict:
            names = sorted(value)
            ranks = {} if names == list(value) else {name: at for at, name in enumerate(names)}
            permutation = tuple(map(ranks.__getitem__, value)) if ranks else ()
            maps.append(numbers.setdefault(permutation, len(numbers)))
            value = [value[name] for name in names]
        for item in value:
            if type(item) in _CONTAINERS:
                visit(item)

    names = params if of_names else sorted(params)
    visit({name: params[name] for name in names if not name.startswith("$")})
    if len(numbers) == 1:
        return params
    return with_metadata(params, ORDER, [list(map(list, numbers)), " ".join(map(str, maps))])


def in_order(params: Mapping[str, Any]) -> Mapping[str, Any]:
    """Reverses `with_order()`, without changing `params`.

    A record that does not fit is ignored, because a program may have copied and edited the job.
    """
    params, record = take_metadata(params, ORDER)
    if record is None:
        return params
    reserved = {name: value for name, value in params.items() if name.startswith("$")}
    arguments = {name: value for name, value in params.items() if name not in reserved}
    try:
        permutations, maps = record
        orders = iter([permutations[int(number)] for number in str.split(maps)])
        return {**_reordered(arguments, orders), **reserved}
    except (LookupError, StopIteration, TypeError, ValueError):
        return params


def _reordered(value: Any, orders: Iterator[list[int]]) -> Any:
    if type(value) is list:
        return [_reordered(item, orders) if type(item) in _CONTAINERS else item for item in value]
    names, permutation = sorted(value), next(orders)
    places = list(range(len(names)))
    if permutation and sorted(permutation) != places:
        raise ValueError("the permutation does not fit the map")
    items = _reordered([value[name] for name in names], orders)
    return {names[at]: items[at] for at in permutation or places}
