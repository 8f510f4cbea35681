"""The topics of apps and tasks."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from importlib import import_module
from typing import Any

from .. import _headrace
from .._headrace import Invalid

_native: Any = _headrace


def check_topic(topic: str, what: str) -> None:
    try:
        _native._check_row("1" * 32, "job", topic, None, None, b"")
    except Invalid as error:
        raise Invalid(f"{what} must be a valid topic: {error}") from None


def choose_topic(
    app_name: str, function: object, given: str | None, tasks: Mapping[str, Any]
) -> str:
    """Returns the topic of a new task, or raises Invalid if one of `tasks` has that topic."""
    topic = given
    if topic is None:
        name = getattr(function, "__name__", "")
        if not name.isidentifier():
            raise Invalid(f"cannot name the task after {function!r}; pass name=")
        topic = f"{app_name}.{name}"
    check_topic(topic, "the task's name")
    if (other := tasks.get(topic)) and not _is_redefinition(other.function, function):
        raise Invalid(
            f"the topic {topic!r} already belongs to {_origin(other.function)}; pass another "
            "name= for one of the two tasks"
        )
    return topic


def _origin(function: object) -> str:
    return f"{getattr(function, '__module__', '')}.{getattr(function, '__qualname__', function)}"


def _is_redefinition(old: object, new: object) -> bool:
    """Returns whether `new` comes from running the notebook cell or module of `old` again."""
    return _origin(old) == _origin(new) and "<" not in _origin(new)


def checked_modules(include: Sequence[str]) -> list[str]:
    if isinstance(include, str):
        raise TypeError(f"include: expected a list of modules; pass [{include!r}]")
    names = list(include)
    for name in names:
        if not isinstance(name, str) or "/" in name or not all(name.split(".")):
            raise Invalid(f'include: invalid module {name!r}; give a name such as "shop.tasks"')
    return names


def import_modules(include: Sequence[str], load: Callable[[str], object] = import_module) -> None:
    """Imports the modules of `App(include=...)`, and all modules in its packages."""
    import pkgutil  # noqa: PLC0415 - a program that only enqueues does not need it

    from .skipped_modules import warn_of_skipped_modules  # noqa: PLC0415

    names, packages = list(include), {}
    while names:
        name = names.pop(0)
        packages[name] = list(getattr(load(name), "__path__", []))
        inside = pkgutil.iter_modules(packages[name])
        names += [f"{name}.{one.name}" for one in inside if one.name != "__main__"]
    warn_of_skipped_modules(packages)
