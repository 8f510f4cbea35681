"""Builds the converter for an annotation."""

from __future__ import annotations

import collections
import dataclasses
import inspect
import sys
import types
import typing
from collections import abc
from collections.abc import Iterator, Mapping
from datetime import date, datetime, time, timedelta
from enum import Enum
from typing import Any, ForwardRef, NamedTuple, TypeVar, get_args, get_origin

from .._annotations import annotations_of, signature_of
from .._headrace import Ext, JobFailed
from . import scalars
from .containers import UNTYPED, Entries, Failure, FixedTuple, Items, Paged
from .converter import Converter, Unsupported, large_data_advice, real_class
from .corrections import without_corrections
from .numpy_values import numpy_converter
from .records import Record, Registered, TypedKeys
from .registry import registered
from .unions import Deferred, Nullable, OneOf

_NONE = scalars.Exact(type(None))
_FAILURE = Failure()
_SCALARS: dict[type, Converter] = {
    object: UNTYPED,
    type(None): _NONE,
    bool: scalars.Bool(bool),
    int: scalars.Int(int),
    float: scalars.Float(float),
    complex: scalars.Complex(),
    str: scalars.Str(str),
    bytes: scalars.Binary(bytes),
    bytearray: scalars.Binary(bytearray),
    memoryview: scalars.Binary(memoryview),
    real_class(date): scalars.Date(),
    time: scalars.Time(),
    real_class(datetime): scalars.DateTime(),
    timedelta: scalars.TimeDelta(),
    Ext: scalars.Exact(Ext),
    JobFailed: _FAILURE,
}
# For each annotation: the classes that a caller may pass, and the class that the task receives.
_COLLECTIONS: dict[type, tuple[tuple[type, ...], type]] = {
    list: ((list, tuple), list),
    tuple: ((list, tuple), tuple),
    set: ((abc.Set,), set),
    frozenset: ((abc.Set,), frozenset),
    collections.deque: ((collections.deque,), collections.deque),
    abc.Set: ((abc.Set,), set),
    abc.MutableSet: ((abc.Set,), set),
    abc.Sequence: ((abc.Sequence,), list),
    abc.MutableSequence: ((abc.Sequence,), list),
    abc.Collection: ((abc.Collection,), list),
}
_PAGED = (abc.Iterable, abc.AsyncIterable)
_MAPPINGS: dict[type, type] = {
    dict: dict,
    abc.Mapping: dict,
    abc.MutableMapping: dict,
    collections.OrderedDict: collections.OrderedDict,
    collections.Counter: collections.Counter,
}
# Special forms are recognized by name, because typing_extensions has its own copies of some.
_QUALIFIERS = ("Annotated", "Final", "Required", "NotRequired", "ReadOnly")
IMPORT_ADVICE = "define or import its names at run time, not only under TYPE_CHECKING"


class Scope(NamedTuple):
    """Where an annotation was written."""

    globals: dict[str, Any]
    locals: Mapping[str, Any]
    variables: Mapping[Any, Converter]
    """The converters that type variables stand for."""


def nullable(converter: Converter) -> Converter:
    return converter if converter is UNTYPED or converter is _NONE else Nullable(converter)


class Compiler:
    """Builds the converters for the arguments or the result of one function.

    Each method may raise Unsupported.
    """

    def __init__(self, local_names: Mapping[str, Any], for_result: bool) -> None:
        self.has_models = False
        """Whether a converter can attach corrections to its form."""
        self._for_result = for_result
        self._local_names = local_names
        self._known: dict[object, Converter] = {}
        self._in_progress: dict[object, Deferred] = {}

    def compile(self, annotation: Any, scope: Scope) -> Converter:
        if isinstance(annotation, str | ForwardRef):
            text, scope = _reference(annotation, scope)
            key = text, id(scope.globals), tuple(scope.variables.items())
            return self._alias(key, text, _evaluate(text, scope), scope)
        if annotation is None:
            return _NONE
        if isinstance(annotation, TypeVar):
            return scope.variables.get(annotation) or self._unbound(annotation, scope)
        if hasattr(annotation, "__supertype__"):  # NewType
            return self.compile(annotation.__supertype__, self._scope_of(annotation))

        origin, arguments = get_origin(annotation) or annotation, get_args(annotation)
        form = _special_form(origin)
        if form in ("Any", "NoReturn", "Never") or (form == "Final" and not arguments):
            return UNTYPED
        if form in _QUALIFIERS:
            return self.compile(arguments[0], scope)
        if form == "LiteralString":
            return _SCALARS[str]
        if form == "Literal":
            return scalars.Choice(arguments)
        if form == "Union" or origin is types.UnionType:
            return self._union(arguments, scope)
        if self._for_result and _is_workflow(origin):
            return self.compile(_result_of(annotation), scope)
        if type(origin).__name__ == "TypeAliasType":
            return self._type_alias(origin, arguments, scope)
        if not isinstance(origin, type):
            raise Unsupported(f"{annotation!r} is not a type whose values can be stored")
        origin = real_class(origin)
        if origin in registered:
            return Registered(origin, *registered[origin])
        if origin is tuple and annotation not in (tuple, typing.Tuple) and ... not in arguments:  # noqa: UP006
            items = () if arguments == ((),) else arguments  # Python 3.10 writes tuple[()] so.
            return FixedTuple(tuple(self.compile(item, scope) for item in items))
        return numpy_converter(origin, arguments) or self._class(origin, arguments, scope)

    def forget(self) -> None:
        """Drops the records that a failed `compile()` has left without some of their fields."""
        self._known.clear()

    def _alias(self, key: object, name: str, value: Any, scope: Scope) -> Converter:
        """Compiles the value of a name, which may refer to the name itself."""
        if key in self._in_progress:
            return self._in_progress[key]
        deferred = self._in_progress[key] = Deferred(name)
        try:
            deferred.target = self.compile(value, scope)
        finally:
            del self._in_progress[key]
        return deferred.target

    def _type_alias(self, alias: Any, arguments: tuple[Any, ...], scope: Scope) -> Converter:
        """Compiles an alias from a `type` statement."""
        if alias.__module__.startswith("numpy.") and arguments:  # NDArray needs the class itself.
            return self.compile(alias.__value__[arguments], scope)
        converters = tuple(self.compile(argument, scope) for argument in arguments)
        variables = dict(zip(alias.__type_params__, converters, strict=False))
        inner = self._scope_of(alias)._replace(variables=variables)
        return self._alias((alias, converters), alias.__name__, alias.__value__, inner)

    def _unbound(self, variable: TypeVar, scope: Scope) -> Converter:
        if variable.__constraints__:
            return self._union(variable.__constraints__, scope)
        return UNTYPED if variable.__bound__ is None else self.compile(variable.__bound__, scope)

    def _union(self, annotations: tuple[Any, ...], scope: Scope) -> Converter:
        if self._for_result and (results := tuple(map(_result_of, annotations))) != annotations:
            # Union removes duplicates, so that `Workflow[int] | int` is stored like `int`.
            union: Any = typing.Union
            return self.compile(union[results], scope)
        members = [self.compile(annotation, scope) for annotation in annotations]
        members = [member for member in members if member is not _FAILURE]
        others = [member for member in members if member is not _NONE]
        if not others:
            return _NONE if members else _FAILURE
        converter = others[0] if len(others) == 1 else OneOf(others, self._bare)
        return converter if len(others) == len(members) else nullable(converter)

    def _bare(self, plain: Any) -> Any:
        return without_corrections(plain) if self.has_models else plain

    def _class(self, cls: type, arguments: tuple[Any, ...], scope: Scope) -> Converter:
        if cls in _SCALARS:
            return _SCALARS[cls]
        if issubclass(cls, Enum):
            return scalars.Enumeration(cls)
        if cls not in (*_COLLECTIONS, *_PAGED, *_MAPPINGS) and not _is_record(cls):
            return _standard_class(cls) or self._pydantic_class(cls)

        inner = tuple(self.compile(each, scope) for each in arguments if each is not ...)
        key = cls, inner
        if key in self._known:
            return self._known[key]
        first, second, *_ = *inner, UNTYPED, UNTYPED
        if cls in _COLLECTIONS:
            self._known[key] = Items(cls.__name__, *_COLLECTIONS[cls], first)
        elif cls in _PAGED:
            self._known[key] = Paged(first, is_async=cls is abc.AsyncIterable)
        elif cls in _MAPPINGS:
            self._known[key] = Entries(cls.__name__, _MAPPINGS[cls], first, second)
        else:
            record = self._known[key] = self._record(cls)
            if inner:
                record.name += f"[{', '.join(each.name for each in inner)}]"
            self._add_fields(record, cls, inner)
            if not issubclass(cls, dict):
                record.stays_hashable = all(each.stays_hashable for each in record.fields.values())
        return self._known[key]

    def _record(self, cls: type) -> Record:
        if issubclass(cls, dict):
            return TypedKeys(cls)
        if not _has_own_constructor(cls):
            return Record(cls)
        from .models import ConstructedRecord  # noqa: PLC0415 - slow to import

        return ConstructedRecord(cls)

    def _pydantic_class(self, cls: type) -> Converter:
        if "pydantic" in sys.modules:
            from .pydantic_values import pydantic_converter  # noqa: PLC0415 - it imports json

            if converter := pydantic_converter(cls, self._for_result):
                self.has_models = True
                return converter
        raise Unsupported(f"cannot store values of type {cls.__name__}; {_register_advice(cls)}")

    def _add_fields(self, record: Record, cls: Any, arguments: tuple[Converter, ...]) -> None:
        annotations = {
            name: (annotation, scope)
            for base, scope in self._bases(cls, arguments)
            for name, annotation in annotations_of(base).items()
        }
        for name, required in _fields(cls).items():
            annotation, scope = annotations.get(name, (Any, self._scope_of(cls)))
            try:
                record.fields[name] = self.compile(annotation, scope)
            except Unsupported as error:
                raise Unsupported(f"{cls.__name__}.{name}: {error}") from None
            if isinstance(record.fields[name], scalars.Choice):
                record.literals.append(name)
            if _is_required(annotation, scope, default=required):
                record.required.add(name)

    def _bases(self, cls: Any, arguments: tuple[Converter, ...]) -> Iterator[tuple[type, Scope]]:
        """Yields the bases of a class and then the class, each with its type variables."""
        variables = dict(zip(getattr(cls, "__parameters__", ()), arguments, strict=False))
        scope = self._scope_of(cls)._replace(variables=variables)
        generic = {get_origin(base): base for base in vars(cls).get("__orig_bases__", ())}
        for base in reversed(cls.__bases__):
            if _is_record(base):
                given = get_args(generic.get(base))
                yield from self._bases(base, tuple(self.compile(each, scope) for each in given))
        yield cls, scope

    def _scope_of(self, definition: Any) -> Scope:
        module = sys.modules.get(definition.__module__)
        local_names = {each.__name__: each for each in getattr(definition, "__type_params__", ())}
        if isinstance(definition, type):
            members = vars(definition).items()
            local_names |= {name: value for name, value in members if isinstance(value, type)}
            local_names.setdefault(definition.__name__, definition)
            if "<locals>" in definition.__qualname__:
                local_names = {**self._local_names, **local_names}
        return Scope(vars(module) if module else {}, local_names, {})


def _is_workflow(origin: object) -> bool:
    """Recognizes the class Workflow by a mark, because its module depends on this package."""
    return isinstance(origin, type) and "_is_workflow" in vars(origin)


def _result_of(annotation: Any) -> Any:
    """Returns R for `Workflow[R]`, and any other annotation unchanged."""
    if not _is_workflow(get_origin(annotation) or annotation):
        return annotation
    return (get_args(annotation) or (Any,))[0]


def _special_form(origin: object) -> str | None:
    is_typing = getattr(origin, "__module__", None) in ("typing", "typing_extensions")
    return getattr(origin, "__name__", None) if is_typing else None


def _reference(annotation: str | ForwardRef, scope: Scope) -> tuple[str, Scope]:
    """Returns the text of a string annotation, and the scope of the module that wrote it."""
    if isinstance(annotation, str):
        return annotation, scope
    if module := sys.modules.get(annotation.__forward_module__ or ""):
        scope = scope._replace(globals=vars(module))
    return annotation.__forward_arg__, scope


def _evaluate(text: str, scope: Scope) -> Any:
    try:
        return eval(text, scope.globals, scope.locals)
    except (NameError, AttributeError, SyntaxError, TypeError) as error:
        raise Unsupported(
            f"cannot evaluate the annotation {text!r}: {error}; {IMPORT_ADVICE}"
        ) from None


def _is_record(cls: type) -> bool:
    return (
        dataclasses.is_dataclass(cls)
        or (issubclass(cls, tuple) and hasattr(cls, "_fields"))
        or (issubclass(cls, dict) and hasattr(cls, "__required_keys__"))
    )


def _has_own_constructor(cls: Any) -> bool:
    """Whether constructing a record runs code that can change the values of its fields."""
    if issubclass(cls, tuple):
        return "_fields" not in next(vars(base) for base in cls.__mro__ if "__new__" in vars(base))
    source = getattr(getattr(cls.__init__, "__code__", None), "co_filename", "")
    names = (field.name for field in dataclasses.fields(cls))
    attributes = (inspect.getattr_static(cls, name, None) for name in names)
    return (
        source != "<string>"  # dataclasses has not generated the constructor.
        or hasattr(cls, "__post_init__")
        or any(field.compare and not field.init for field in dataclasses.fields(cls))
        or not (cls.__dataclass_params__.frozen or cls.__setattr__ is object.__setattr__)
        or any(
            hasattr(each, "__set__") and not inspect.ismemberdescriptor(each) for each in attributes
        )
    )


def _fields(cls: Any) -> dict[str, bool]:
    """Returns the names of a record's fields, and whether each is required."""
    if issubclass(cls, dict):
        return {name: name in vars(cls)["__required_keys__"] for name in annotations_of(cls)}
    parameters = signature_of(cls).parameters
    if issubclass(cls, tuple):
        return {name: parameters[name].default is inspect.Parameter.empty for name in parameters}
    fields = {
        field.name: field.default is field.default_factory is dataclasses.MISSING
        for field in dataclasses.fields(cls)
        if field.init
    }
    for name, parameter in parameters.items():
        is_named = parameter.kind not in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD)
        if is_named and parameter.default is parameter.empty and name not in fields:
            raise Unsupported(
                f"the constructor of {cls.__name__} needs {name!r}, which is not a field; "
                + _register_advice(cls)
            )
    return fields


def _is_required(annotation: Any, scope: Scope, default: bool) -> bool:
    """TypedDict does not notice Required and NotRequired in string annotations."""
    if isinstance(annotation, str | ForwardRef):
        annotation = _evaluate(*_reference(annotation, scope))
    while (form := _special_form(get_origin(annotation))) in _QUALIFIERS:
        if form in ("Required", "NotRequired"):
            return form == "Required"
        annotation = get_args(annotation)[0]
    return default


def _standard_class(cls: type) -> Converter | None:
    """A module that the program has not imported cannot have defined `cls`."""

    def is_from(module: str, name: str) -> bool:
        return module in sys.modules and issubclass(cls, getattr(sys.modules[module], name))

    if is_from("decimal", "Decimal"):
        return scalars.DecimalText(cls)
    if is_from("uuid", "UUID") or is_from("pathlib", "PurePath"):
        return scalars.Text(cls)
    return None


def _register_advice(cls: type) -> str:
    return large_data_advice(cls) or (
        f"pass an ID instead, or call headrace.register_type({cls.__name__}, encode=..., "
        "decode=...)"
    )
