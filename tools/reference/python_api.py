"""Reads the definitions of the package headrace from its sources, without importing it."""

import ast
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[2] / "bindings/python/headrace"

Function = ast.FunctionDef | ast.AsyncFunctionDef


@dataclass
class Definition:
    """A class, function, property, field, constant or type alias."""

    name: str
    doc: str = ""
    type: str = ""
    """The type of a property or field."""
    value: str = ""
    """The value of a constant or alias, or the default of a field."""
    overloads: list[Function] = field(default_factory=list)
    """The one or more declarations of a function."""
    bases: list[str] = field(default_factory=list)
    members: dict[str, "Definition"] = field(default_factory=dict)


def code(node: ast.AST | None) -> str:
    """Returns the source of an annotation or a value, as a user would write it."""
    return ast.unparse(node).replace("'", '"').replace("builtins.", "") if node else ""


def attribute_doc(following: ast.stmt | None) -> str:
    """Returns the string that follows an assignment, or an empty string."""
    match following:
        case ast.Expr(ast.Constant(str(text))):
            return text
    return ""


def definitions(body: list[ast.stmt]) -> dict[str, Definition]:
    """Returns the definitions in the body of a module or class, in their order."""
    found: dict[str, Definition] = {}
    for item, following in zip(body, [*body[1:], None], strict=True):
        match item:
            case ast.ClassDef(name):
                found[name] = Definition(
                    name,
                    ast.get_docstring(item) or "",
                    bases=[code(base) for base in item.bases],
                    members=definitions(item.body),
                )
            case ast.FunctionDef(name) | ast.AsyncFunctionDef(name):
                function = found.setdefault(name, Definition(name))
                function.doc = function.doc or ast.get_docstring(item) or ""
                decorators = list(map(code, item.decorator_list))
                if "property" in decorators:
                    function.type = code(item.returns)
                elif "overload" in decorators or not function.overloads:
                    function.overloads.append(item)
            case ast.AnnAssign(ast.Name(name), annotation, value):
                doc = attribute_doc(following)
                found[name] = Definition(name, doc, type=code(annotation), value=code(value))
            case ast.Assign([ast.Name(name)], value):
                found[name] = Definition(name, attribute_doc(following), value=code(value))
    return found


def parameters(function: Function) -> Iterator[tuple[str, str]]:
    """Yields each annotated parameter with its default, and the markers `/` and `*`."""
    arguments = function.args
    positional = arguments.posonlyargs + arguments.args
    defaults = [None] * (len(positional) - len(arguments.defaults)) + arguments.defaults
    for parameter, default in zip(positional, defaults, strict=True):
        if parameter.arg != "self":
            yield code(parameter), code(default)
        if parameter in arguments.posonlyargs[-1:]:
            yield "/", ""
    if arguments.vararg or arguments.kwonlyargs:
        yield f"*{code(arguments.vararg)}", ""
    for parameter, default in zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True):
        yield code(parameter), code(default)
    if arguments.kwarg:
        yield f"**{code(arguments.kwarg)}", ""


def parse(file: str | Path) -> ast.Module:
    return ast.parse((PACKAGE / file).read_bytes())


def module_doc(file: str) -> str:
    return ast.get_docstring(parse(file)) or ""


def exported(file: str) -> list[str]:
    """Returns a module's `__all__`."""
    return list(ast.literal_eval(definitions(parse(file).body)["__all__"].value))


def read_modules(*patterns: str) -> dict[str, Definition]:
    found: dict[str, Definition] = {}
    for file in sorted(file for pattern in patterns for file in PACKAGE.glob(pattern)):
        found |= definitions(parse(file).body)
    return found


def read_package() -> dict[str, Definition]:
    """Returns the top-level definitions of all modules except those of headrace.aio, by name.

    The public module outbox.py sorts last, so its names replace those of private helpers.
    """
    django = "django/_backend.py", "django/_declarations.py", "django/_failure_hooks.py"
    tasks = "_tasks/app.py", "_tasks/completion.py", "_tasks/handle.py", "_tasks/workflow.py"
    nested = "_sql/sources.py", "_values/registry.py", "testing/*.py"
    found = read_modules("*.py", "*.pyi", "_tasks/producer.py", *nested, *tasks, *django)
    task, base = found["Task"], found.pop("TaskProducer")  # Users see one class.
    task.bases, task.members = base.bases, base.members | task.members
    return found
