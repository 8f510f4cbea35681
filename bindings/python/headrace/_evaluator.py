"""An evaluator by its name, as a registration asks for it."""

from typing import Any


class Evaluator:
    """For `evaluate`: what some program offers by Node.evaluator(name), with its parameters."""

    __slots__ = ("name", "params")

    def __init__(self, name: str, /, **params: Any) -> None:
        self.name = name
        self.params = params

    def __repr__(self) -> str:
        params = "".join(f", {key}={value!r}" for key, value in self.params.items())
        return f"Evaluator({self.name!r}{params})"
