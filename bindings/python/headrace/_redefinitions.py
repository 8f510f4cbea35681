"""Replaces a handler when its notebook cell runs again, so that the old code does not run on.

A handler is replaced only in an interactive session, and only by a new definition that has the same
name, node and topic. One function that is registered twice is no new definition, and neither are
two closures of one definition.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable
from types import CodeType
from typing import Any, TypeVar
from weakref import WeakKeyDictionary

from ._handler_checks import python_function

_Handle = TypeVar("_Handle")

# For each node: the code and the handle of each handler, by its kind, topic and name. No entry
# refers to a function, because a function may refer to its node and would then keep the node open.
_registered: WeakKeyDictionary[object, dict[tuple[str, str, str], list[tuple[CodeType, Any]]]] = (
    WeakKeyDictionary()
)


def definition(function: object) -> CodeType | None:
    """Returns the code of a function that an interactive session has defined, or else `None`."""
    # The prompt is set by Python's own shell, by IPython and by Jupyter, but never for a script.
    if not hasattr(sys, "ps1"):
        return None
    inner = python_function(function)
    inner = inner and python_function(inspect.unwrap(inner))
    if inner is None or inner.__module__ not in ("__main__", "__console__"):
        return None
    return inner.__code__


def redefines(new: CodeType | None, old: CodeType | None) -> bool:
    """Returns whether `new` is a later definition of the function `old`."""
    if new is None or old is None or new is old or _name(new) != _name(old):
        return False
    same_cell = new.co_filename == old.co_filename
    if new.co_name in ("<lambda>", "_"):
        return same_cell and new == old
    # Two definitions on different lines of one cell are both intended.
    return not same_cell or new.co_firstlineno == old.co_firstlineno


def log_replacement(code: CodeType, topic: str) -> None:
    from . import _log  # noqa: PLC0415 - logging is slow to import

    _log.warning(
        "handler.replaced",
        "the new definition of %s replaces the earlier one at %s; to run both, use two names",
        code.co_name,
        topic,
    )


def replace(node: object, end: str, topic: str, function: object) -> Callable[[_Handle], _Handle]:
    """Ends the earlier definitions of `function` by calling the method `end` of their handles.

    Pass the new handle to the returned function, which records and returns it.
    """
    code = definition(function)
    if code is None:
        return lambda handle: handle
    entries = _registered.setdefault(node, {}).setdefault((end, topic, _name(code)), [])
    replaced = [handle for old, handle in entries if redefines(code, old)]
    entries[:] = [entry for entry in entries if entry[1] not in replaced]
    for handle in replaced:
        if getattr(handle, end)() is not False:  # False: the program had unregistered it.
            log_replacement(code, topic)

    def remember(handle: _Handle) -> _Handle:
        entries.append((code, handle))
        return handle

    return remember


def _name(code: CodeType) -> str:
    return getattr(code, "co_qualname", code.co_name)  # Python 3.10 has no qualified name here.
