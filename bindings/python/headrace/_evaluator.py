"""A reference to a named filter function."""

from typing import Any


class Evaluator:
    """A filter function's name and parameters, for `evaluate=` in `Node.register()`.

    A program offers the function with `Node.offer_evaluator()`.
    """

    __slots__ = ("name", "params")
    name: str
    """The name under which the function is offered."""
    params: dict[str, Any]
    """The keyword arguments that the function receives."""

    def __init__(self, name: str, /, **params: Any) -> None:
        self.name = name
        self.params = params

    def __repr__(self) -> str:
        params = "".join(f", {key}={value!r}" for key, value in self.params.items())
        return f"Evaluator({self.name!r}{params})"
