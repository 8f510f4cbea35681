"""The conversion of one function's arguments and result."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from types import FrameType
from typing import TYPE_CHECKING, Any

from .._headrace import Invalid
from .converter import Mismatch, Unsupported

if TYPE_CHECKING:
    from .parameters import Parameters

# The flags of code objects, as in the module inspect, which is slow to import.
_COROUTINE = 0x80
_ANY_GENERATOR = 0x20 | 0x200


class Signature:
    """Converts as the annotations of a function direct. All methods are thread-safe.

    The annotations are resolved at first use, so they can name classes that are defined later. Each
    method raises Invalid for a value that does not fit, and for an unusable annotation.
    """

    def __init__(self, function: Callable[..., Any]) -> None:
        self.function = function
        self.name: str = getattr(function, "__name__", type(function).__name__)
        flags = _code_flags(function)
        if flags & _ANY_GENERATOR:
            raise Invalid(f"{self.name}() is a generator, so it cannot be a task; return a list")
        self.is_async = bool(flags & _COROUTINE)
        self._local_names = _enclosing_locals(function)
        self._parameters: Parameters | None = None

    def resolve(self) -> Parameters:
        """Builds the converters, unless that has been done."""
        if self._parameters is None:
            from .parameters import Parameters  # noqa: PLC0415 - inspect is slow to import

            try:
                self._parameters = Parameters(self.function, self._local_names)
            except Unsupported as error:
                raise Invalid(f"{self.name}(): {error}") from None
        return self._parameters

    def required_names(self) -> list[str]:
        """Returns the parameters without a default, and does not resolve annotations."""
        from .parameters import required_names  # noqa: PLC0415 - inspect is slow to import

        return required_names(self.function)

    def encode_arguments(
        self, args: Sequence[Any], kwargs: Mapping[str, Any], after_first: bool = False
    ) -> dict[str, Any]:
        """Returns the parameters of a job. Raises TypeError if the arguments do not bind.

        With `after_first`, a workflow passes the first argument, and `args` follow that argument.
        """
        parameters = self._parameters or self.resolve()
        try:
            return parameters.encode(args, kwargs, after_first)
        except TypeError as error:
            raise TypeError(f"{self.name}() {error}{parameters.assumption}") from None
        except (Mismatch, RecursionError) as error:
            raise Invalid(f"{self._invalid(error, '')}{parameters.assumption}") from error.__cause__

    def decode_arguments(
        self, params: Mapping[str, Any], passed: tuple[Any, ...] = ()
    ) -> tuple[tuple[Any, ...], dict[str, Any]]:
        """Returns the positional and the keyword arguments for the parameters of a job."""
        try:
            return (self._parameters or self.resolve()).decode(params, passed)
        except Mismatch as error:
            raise self._invalid(error, "") from error.__cause__

    def decode_by_name(self, params: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the arguments that a job's parameters hold, by name."""
        try:
            return self.resolve().decode_by_name(params)
        except Mismatch as error:
            raise self._invalid(error, "") from error.__cause__

    def encode_result(self, value: Any) -> Any:
        try:
            return (self._parameters or self.resolve()).result.encode(value)
        except (Mismatch, RecursionError) as error:
            raise self._invalid(error, "result") from error.__cause__

    def decode_result(self, plain: Any) -> Any:
        try:
            return (self._parameters or self.resolve()).result.decode(plain)
        except Mismatch as error:
            raise self._invalid(error, "result") from error.__cause__

    def _invalid(self, error: Exception, root: str) -> Invalid:
        if not isinstance(error, Mismatch):
            return Invalid(f"{self.name}(): a value contains itself, or is nested too deeply")
        path = root + error.path
        return Invalid(f"{self.name}(): {path}{': ' if path else ''}{error.why}")


def _code_flags(function: Any) -> int:
    while isinstance(function, partial):
        function = function.func
    code = getattr(function, "__code__", None) or getattr(type(function).__call__, "__code__", None)
    return code.co_flags if code else 0


def _enclosing_locals(function: Any) -> dict[str, Any]:
    """Returns the variables of the function that is defining `function`, for string annotations."""
    while hasattr(function, "__wrapped__"):
        function = function.__wrapped__
    if "<locals>" not in getattr(function, "__qualname__", ""):
        return {}
    code = getattr(function, "__code__", None)
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and not any(code is each for each in frame.f_code.co_consts):
        frame = frame.f_back
    return dict(frame.f_locals) if frame and code else {}
