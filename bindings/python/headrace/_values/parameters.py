"""Maps the arguments of a call to a job's parameters, and back."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping, Sequence
from inspect import Parameter
from typing import Any

from .._annotations import signature_of
from .compiler import IMPORT_ADVICE, Compiler, Scope, nullable
from .containers import UNTYPED, Items
from .converter import Converter, Mismatch, Unsupported
from .corrections import KEY, move_from_parameter, move_to_parameter
from .decorators import Supplied, supplied_arguments
from .metadata import in_order, with_order
from .passing import PARTS
from .scalars import Choice, Enumeration
from .unions import Nullable

_BY_POSITION = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
_BY_NAME = (Parameter.POSITIONAL_OR_KEYWORD, Parameter.KEYWORD_ONLY)


class Parameters:
    """The converters of a function. The constructor raises Unsupported.

    Each argument is stored under its parameter's name. `*args` is a list under its own name, and
    the items of `**kwargs` stand beside the other arguments. Defaults are not stored.
    """

    def __init__(self, function: Callable[..., Any], local_names: Mapping[str, Any]) -> None:
        try:
            self._signature, supplied = _callers_signature(function)
        except ValueError as error:
            raise Unsupported(f"cannot read the signature: {error}") from None
        compiler = Compiler(local_names, for_result=False)
        scope = _scope_of(function, local_names)

        def compile(what: str, annotation: Any, compiler: Compiler = compiler) -> Converter:
            if annotation is Parameter.empty:
                return UNTYPED
            try:
                return compiler.compile(annotation, scope)
            except Unsupported as error:
                raise Unsupported(f"{what}: {error}") from None
            except NameError as error:  # A `type` statement or a type variable's bound is lazy.
                raise Unsupported(f"{what}: {error}; {IMPORT_ADVICE}") from None

        result = self._signature.return_annotation
        self.result = compile("the result", result, Compiler(local_names, for_result=True))
        self._converters: dict[str, Converter] = {}
        self._more_positions: str | None = None  # The name of *args.
        self._more_keywords: Converter | None = None  # The converter of the values of **kwargs.
        parameters = self._signature.parameters.values()
        for each in parameters:
            if each.kind is Parameter.VAR_KEYWORD and "Unpack[" in str(each.annotation):
                raise Unsupported(f"{each.name}: take the TypedDict as a parameter, not as Unpack")
            try:
                converter = compile(each.name, each.annotation)
            except Unsupported as error:
                if not supplied.includes(each):
                    raise
                converter = _Unusable(str(error).removeprefix(f"{each.name}: "))
                compiler.forget()
            if each.kind is Parameter.VAR_KEYWORD:
                self._more_keywords = converter
            elif each.kind is Parameter.VAR_POSITIONAL:
                self._more_positions = each.name
                self._converters[each.name] = Items("tuple", (tuple,), tuple, converter)
            else:
                allows_none = each.default is None
                self._converters[each.name] = nullable(converter) if allows_none else converter

        self._positions = [each.name for each in parameters if each.kind in _BY_POSITION]
        # A decorator that was not understood may put such arguments before the caller's.
        self.assumption = ""
        """The end of the message for a call that does not fit."""
        while supplied.is_unknown and self._begins_with_unusable():
            name = self._positions.pop(0)
            why = self._converters[name].name
            self.assumption += f"; a decorator is assumed to supply {name!r} ({why})"
        self._supplied = {each.name for each in parameters if supplied.includes(each)}
        self._has_models = compiler.has_models
        self._keywords = {each.name for each in parameters if each.kind in _BY_NAME}
        self._required = set(_required(self._signature, supplied))
        self._takes_all_by_name = self._keywords == self._converters.keys()
        # The classes whose instances need no decoding.
        self._plain = {name: each.cls for name, each in self._converters.items() if each.is_plain}
        self._is_flat = self._more_keywords is None and len(self._plain) == len(self._converters)
        # An int needs a check of its range.
        self._as_given = {name: cls for name, cls in self._plain.items() if cls is not int}

    @property
    def positions(self) -> Sequence[str]:
        """The names of the parameters that a caller's positional arguments belong to."""
        return self._positions

    def has_one_spelling(self, name: str) -> bool:
        """Whether a stored string or integer is the argument itself, unlike that of a UUID."""
        converter = self._converters[name]
        if isinstance(converter, Nullable):
            converter = converter.other
        if isinstance(converter, Enumeration):
            return all(type(member.value) in (str, int) for member in converter.cls)
        names = set(converter.name.split(" | "))
        return isinstance(converter, Choice) or names <= {"str", "int", "None", "Any"}

    def _begins_with_unusable(self) -> bool:
        if not self._positions:
            return False
        first = self._signature.parameters[self._positions[0]]
        return first.default is first.empty and isinstance(self._converters[first.name], _Unusable)

    def first_converter(self) -> Converter:
        """Returns the converter of the parameter that a workflow supplies, or raises Mismatch."""
        if not self._positions:
            raise Mismatch("the function has no positional parameter for the results of its parts")
        return self._converters[self._positions[0]]

    def encode(
        self, args: Sequence[Any], kwargs: Mapping[str, Any], after_first: bool = False
    ) -> dict[str, Any]:
        """Raises TypeError if the arguments do not bind, and Mismatch for a wrong value."""
        if after_first:
            if not self._positions:
                raise TypeError(
                    "has no positional parameter for the value that the workflow passes; to pass "
                    "nothing, use task.bind(...) in the place of the task"
                )
            args = (None, *args)
        arguments = dict(zip(self._positions, args, strict=False))
        if len(args) > len(self._positions):
            if self._more_positions is None:
                raise TypeError(
                    f"takes {len(self._positions)} positional arguments, but got {len(args)}"
                )
            arguments[self._more_positions] = tuple(args[len(self._positions) :])
        for name, value in kwargs.items():
            if name in arguments:
                raise TypeError(f"got multiple values for argument {name!r}")
            if name not in self._keywords:
                self._check_extra_keyword(name)
            arguments[name] = value
        if not arguments.keys() >= self._required:
            raise TypeError(f"is missing the argument {self._missing(arguments)}")
        if after_first:
            del arguments[self._positions[0]]

        for name, value in arguments.items():
            if type(value) is self._as_given.get(name):
                continue
            converter = self._converters.get(name) or self._more_keywords or UNTYPED
            try:
                arguments[name] = converter.encode(value)
            except Mismatch as mismatch:
                mismatch.inside(name)
                raise
        if self._is_flat:
            return arguments
        extras = [name for name in kwargs if name not in self._keywords] if kwargs else []
        params = move_to_parameter(arguments) if self._has_models else arguments
        return with_order(params, len(extras) > 1 and extras != sorted(extras))

    def decode_by_name(self, params: Mapping[str, Any]) -> dict[str, Any]:
        """Raises Mismatch. Every job passes through this method, so it avoids calls."""
        if KEY in params:
            params = in_order(params)
            if self._has_models and KEY in params:
                params = move_from_parameter(params)
        arguments = {}
        plain = self._plain
        for name, value in params.items():
            if type(value) is plain.get(name):
                arguments[name] = value
            elif not name.startswith("$"):  # Schedules add $schedule and $due.
                converter = self._converters.get(name) or self._more_keywords
                if converter is None:
                    raise Mismatch(f"the function has no parameter {name!r:.80}")
                try:
                    arguments[name] = converter.decode(value)
                except Mismatch as mismatch:
                    mismatch.inside(name)
                    raise
        if not arguments.keys() >= self._required:
            given = {**arguments, **dict.fromkeys(self._positions[:1] if PARTS in params else ())}
            if missing := self._missing(given):
                raise Mismatch(f"the job lacks the parameter {missing}")
        return arguments

    def decode(
        self, params: Mapping[str, Any], passed: tuple[Any, ...] = ()
    ) -> tuple[tuple[Any, ...], dict[str, Any]]:
        """Returns the positional and the keyword arguments. `passed` may hold the first one."""
        arguments = self.decode_by_name(params)
        if passed:
            arguments[self._positions[0]] = passed[0]
        if self._takes_all_by_name:
            return (), arguments
        parameters = self._signature.parameters
        args = []
        for name in self._positions:
            if (
                name in self._supplied
                and name not in arguments
                and not self._needs(name, arguments)
            ):
                break
            args.append(arguments.pop(name, parameters[name].default))
        if self._more_positions is not None:
            args += arguments.pop(self._more_positions, ())
        return tuple(args), arguments

    def _needs(self, name: str, arguments: Mapping[str, Any]) -> bool:
        """Whether the default of `name` must be passed, so that later arguments are in place."""
        has_default = self._signature.parameters[name].default is not Parameter.empty
        return has_default and not arguments.keys() & self._converters.keys() <= self._keywords

    def _missing(self, arguments: Mapping[str, Any]) -> str:
        names = (name for name in self._converters if name in self._required - arguments.keys())
        return ", ".join(map(repr, names))

    def _check_extra_keyword(self, name: str) -> None:
        if self._more_keywords is None:
            raise TypeError(f"got an unexpected keyword argument {name!r}{self._advice(name)}")
        if not isinstance(name, str) or name in self._converters or name.startswith("$"):
            raise TypeError(f"cannot store the keyword argument {name!r}; choose another name")

    def _advice(self, keyword: str) -> str:
        """Users of other libraries pass job options beside the arguments."""
        from .._hints import hint  # noqa: PLC0415 - only needed for the error
        from .._task_options import USING_KEYWORDS  # noqa: PLC0415

        if keyword in self._converters:
            return "; pass it by position"
        own = hint(str(keyword), sorted(self._keywords))
        if not own.startswith("did you mean"):
            for option in USING_KEYWORDS:
                if hint(str(keyword), [option]).startswith("did you mean"):
                    return f"; to set a job option, call using({option}=...) before enqueue()"
        return f"; {own}"


class _Unusable(Converter):
    """A parameter whose values cannot be stored, and that a decorator is expected to supply."""

    def __init__(self, why: str) -> None:
        self.name = why

    def encode(self, value: Any) -> Any:
        raise Mismatch(self.name)

    def decode(self, plain: Any) -> Any:
        raise Mismatch(self.name)


def required_names(function: Callable[..., Any]) -> list[str]:
    return _required(*_callers_signature(function))


def named_parameters(function: Callable[..., Any], skip: int = 0) -> dict[str, Parameter]:
    """Returns a caller's parameters after the first `skip`, without `*args` and `**kwargs`."""
    parameters = list(_callers_signature(function)[0].parameters.values())[skip:]
    return {each.name: each for each in parameters if each.kind in (*_BY_POSITION, *_BY_NAME)}


def positional_names(parameters: Mapping[str, Parameter]) -> list[str]:
    return [name for name, each in parameters.items() if each.kind in _BY_POSITION]


def _required(signature: inspect.Signature, supplied: Supplied) -> list[str]:
    return [
        each.name
        for each in signature.parameters.values()
        if each.default is Parameter.empty
        and each.kind in (*_BY_POSITION, *_BY_NAME)
        and not supplied.includes(each)
    ]


def _callers_signature(function: Callable[..., Any]) -> tuple[inspect.Signature, Supplied]:
    """Leaves out the parameters that decorators supply by position."""
    signature = signature_of(function)
    supplied = supplied_arguments(function, signature)
    kept = [each for each in signature.parameters.values() if each.name not in supplied.by_position]
    return signature.replace(parameters=kept), supplied


def _scope_of(function: Any, local_names: Mapping[str, Any]) -> Scope:
    while not hasattr(function := inspect.unwrap(function), "__globals__"):
        if hasattr(function, "func"):  # functools.partial
            function = function.func
        elif inspect.isfunction(type(function).__call__):
            function = type(function).__call__
        else:
            return Scope({}, local_names, {})
    variables = {each.__name__: each for each in getattr(function, "__type_params__", ())}
    return Scope(function.__globals__, {**local_names, **variables}, {})
