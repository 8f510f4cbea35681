"""Refuses a handler or callback that could never run, at the time that it is registered.

Every check errs on the side of accepting: a function is refused only if each call must fail.
"""

from __future__ import annotations

import ast
import inspect
import textwrap
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from types import FunctionType, MethodType
from typing import Any

from ._annotations import signature_of
from ._headrace import Invalid


def check(function: Callable[..., object], what: str, arguments: str) -> None:
    """Raises `Invalid` unless a thread can call `function(arguments)`.

    `what` names the parameter that received the function.
    """
    if is_async(function):
        raise Invalid(
            f"{what}: an async function is not supported here; register it with "
            "headrace.aio.Node, or pass a regular function"
        )
    check_signature(function, what, arguments)


def check_signature(function: Callable[..., object], what: str, arguments: str) -> None:
    """Raises `Invalid` unless `function` takes `arguments`, such as `"event, **params"`."""
    inner = python_function(function)
    # A declared signature need not be the one that a call must match.
    if inner is None or hasattr(inner, "__signature__") or hasattr(function, "__signature__"):
        return
    try:
        # A decorator may supply arguments, so only the outermost function counts.
        signature = signature_of(function, follow_wrapped=False)
    except (TypeError, ValueError):
        return
    try:
        (signature.bind_partial if "**" in arguments else signature.bind)(None)
    except TypeError:
        name = arguments.partition(",")[0]
        # The values of defaults may be secrets.
        raise Invalid(
            f"{what}: {inner.__name__}({', '.join(signature.parameters)}) cannot be called with "
            f"the {name} as its argument; define it as {inner.__name__}({arguments}), and read the "
            f"values from {name}.params"
        ) from None


def python_function(function: Any) -> FunctionType | None:
    """Returns the Python function that a call of `function` enters, if that is known."""
    while True:
        if type(function) is partial:
            function = function.func
        elif type(function) is MethodType:
            function = function.__func__
        elif type(function) is FunctionType:
            return function
        else:
            call = inspect.getattr_static(type(function), "__call__", None)
            return call if type(call) is FunctionType else None


def is_async(function: Any, depth: int = 0) -> bool:
    """Returns whether a call of `function` only creates a coroutine."""
    if inspect.iscoroutinefunction(function):
        return True
    inner = python_function(function)
    if inner is None or depth > 10:  # A closure can refer to itself.
        return False
    if inspect.iscoroutinefunction(inner):
        return True
    for name, cell in zip(inner.__code__.co_freevars, inner.__closure__ or (), strict=True):
        with suppress(ValueError):  # The cell is empty.
            wrapped = cell.cell_contents
            if (
                type(wrapped) is FunctionType
                and wrapped is not inner
                and is_async(wrapped, depth + 1)
                and _only_forwards(inner, name)
            ):
                return True
    return False


def _only_forwards(wrapper: FunctionType, name: str) -> bool:
    """Returns whether `wrapper` always returns the result of `name(...)`, without using it.

    This tells a decorator that passes a coroutine on from a decorator that runs the coroutine.
    """
    try:
        definition = ast.parse(textwrap.dedent(inspect.getsource(wrapper.__code__))).body[0]
    except Exception:  # The source is missing, or has changed since the import.
        return False
    if not isinstance(definition, ast.FunctionDef):
        return False
    nodes = list(ast.walk(definition))
    if any(isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) for node in nodes[1:]):
        return False  # A `return` may belong to the inner function.

    def is_name(node: ast.AST | None, expected: str) -> bool:
        return isinstance(node, ast.Name) and node.id == expected

    def is_the_call(node: ast.AST | None) -> bool:
        return isinstance(node, ast.Call) and is_name(node.func, name)

    def holds_the_call(variable: ast.AST | None) -> bool:
        if not isinstance(variable, ast.Name):
            return False
        stores = [
            node.targets[0]
            for node in nodes
            if isinstance(node, ast.Assign) and len(node.targets) == 1 and is_the_call(node.value)
        ]
        uses = [node for node in nodes if is_name(node, variable.id)]
        return any(use in stores for use in uses) and all(use in stores + returned for use in uses)

    returned: list[Any] = [node.value for node in nodes if isinstance(node, ast.Return)]
    return bool(returned) and all(is_the_call(each) or holds_the_call(each) for each in returned)
