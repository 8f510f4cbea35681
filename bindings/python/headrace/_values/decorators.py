"""Finds the arguments that a function's decorators supply, such as a database session.

`functools.wraps` gives a wrapper the signature of the inner function, so only the wrapper's source
code shows which arguments the wrapper adds. A wrapper that is not understood may supply any.
"""

from __future__ import annotations

import ast
import inspect
import textwrap
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from inspect import Parameter
from typing import Any


@dataclass
class Supplied:
    by_position: list[str] = field(default_factory=list)
    """The parameters that a caller cannot pass, because decorators fill their positions."""
    by_name: set[str] = field(default_factory=set)
    is_unknown: bool = False

    def includes(self, parameter: Parameter) -> bool:
        """Whether a caller may leave out the argument."""
        is_single = parameter.kind not in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)
        return is_single and (self.is_unknown or parameter.name in self.by_name)


def supplied_arguments(function: Any, signature: inspect.Signature) -> Supplied:
    supplied, wrappers = Supplied(), []
    while not hasattr(function, "__signature__"):
        if hasattr(function, "__wrapped__"):
            wrappers.append(function)
            function = function.__wrapped__
        elif isinstance(function, partial):
            supplied.by_name.update(function.keywords)
            function = function.func
        else:
            break
    for wrapper in reversed(wrappers):
        _add(supplied, wrapper, signature)
    parameters = signature.parameters
    if any(each.kind is Parameter.VAR_POSITIONAL for each in parameters.values()) and all(
        parameters[name].annotation is Parameter.empty for name in supplied.by_position
    ):
        # Release 0.3.0 stores the first items of *args under these names, and passes them in order.
        supplied.by_name.update(supplied.by_position)
        supplied.by_position = []
    return supplied


def _add(supplied: Supplied, wrapper: Any, signature: inspect.Signature) -> None:
    kinds = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
    positions = [
        name
        for name, each in signature.parameters.items()
        if each.kind in kinds and name not in supplied.by_position
    ]
    definition = _definition(wrapper)
    calls = _calls_of_inner(wrapper, definition) if definition else []
    if definition is None or not calls:
        supplied.is_unknown = True
        return
    own = definition.args
    named = [each.arg for each in (*own.posonlyargs, *own.args)]
    if own.vararg is None:  # The wrapper lists the arguments that callers pass.
        if own.kwarg is not None or not set(named) <= set(positions):
            supplied.is_unknown = True
            return
        taken = {*named, *(each.arg for each in own.kwonlyargs)}
        last = max((positions.index(name) for name in named), default=0)
        supplied.by_position += [name for name in positions[:last] if name not in taken]
        supplied.by_name |= signature.parameters.keys() - named[: len(named) - len(own.defaults)]
        return

    counts = {_leading(call, own.vararg.arg) for call in calls}
    names = [node for node in ast.walk(definition) if isinstance(node, ast.Name)]
    uses = [node for node in names if node.id == own.vararg.arg]
    is_rebound = any(not isinstance(node.ctx, ast.Load) for node in uses)
    count = counts.pop() if len(counts) == 1 and not is_rebound else None
    if count is not None and not named:
        supplied.by_position += positions[:count]
    elif count != len(named):
        supplied.is_unknown = True

    passed = [keyword for call in calls for keyword in call.keywords]
    supplied.by_name.update(keyword.arg for keyword in passed if keyword.arg)
    # Any other mapping, and any use of **kwargs that is not known to only read, can add a keyword.
    unpacked = {keyword.value for keyword in passed if not keyword.arg}
    readers = filter(_only_reads, ast.walk(definition))
    read = {part for node in readers for part in ast.iter_child_nodes(node)}
    if unpacked != {node for node in names if own.kwarg and node.id == own.kwarg.arg} - read:
        supplied.is_unknown = True


def _only_reads(node: ast.AST) -> bool:
    """Whether an expression leaves its operands as they are, as a log statement does."""
    match node:
        case (
            ast.FormattedValue()
            | ast.Compare()
            | ast.Subscript(ctx=ast.Load())
            | ast.Attribute(attr="get" | "items" | "keys" | "values")
            | ast.Call(func=ast.Name(id="print" | "repr" | "str" | "len"))
            | ast.Call(
                func=ast.Attribute(attr="debug" | "info" | "warning" | "error" | "exception")
            )
        ):
            return True
    return False


def _definition(wrapper: Any) -> ast.FunctionDef | ast.AsyncFunctionDef | None:
    with suppress(Exception):  # The source can be missing, or a deploy can have replaced it.
        code = wrapper.__code__
        node = ast.parse(textwrap.dedent(inspect.getsource(code))).body[0]
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name == code.co_name:
            return node
    return None


def _calls_of_inner(wrapper: Any, definition: ast.AST) -> list[ast.Call]:
    names = set()
    for name, cell in zip(wrapper.__code__.co_freevars, wrapper.__closure__ or (), strict=True):
        with suppress(ValueError):  # The cell is empty.
            if cell.cell_contents is wrapper.__wrapped__:
                names.add(name)
    calls = (node for node in ast.walk(definition) if isinstance(node, ast.Call))
    return [call for call in calls if isinstance(call.func, ast.Name) and call.func.id in names]


def _leading(call: ast.Call, vararg: str) -> int | None:
    """Returns the number of arguments before `*args`, or None if `*args` is not the last one."""
    match call.args:
        case [*first, ast.Starred(value=ast.Name(id=name))] if name == vararg:
            return None if any(isinstance(each, ast.Starred) for each in first) else len(first)
    return None
