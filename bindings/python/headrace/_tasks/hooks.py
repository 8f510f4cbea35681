"""The hooks of an app, which are context managers around each job, enqueue or worker process."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager
from typing import Any


class Hook:
    """A function that returns a context manager, or a generator function that yields once."""

    def __init__(self, decorator: str, function: Callable[..., Any], *parameters: str) -> None:
        import inspect  # noqa: PLC0415 - slow to import

        from .._annotations import signature_of  # noqa: PLC0415

        self._description = f"the {decorator} hook {getattr(function, '__name__', function)}"
        if not callable(function) or inspect.iscoroutinefunction(function):
            raise TypeError(
                f"{self._description} must be a function that yields once, or a function that "
                "returns a context manager"
            )
        try:
            signature_of(function).bind(*parameters)
        except TypeError:
            takes = f"one argument, the {parameters[0]}" if parameters else "no arguments"
            if len(parameters) > 1:
                takes = f"the arguments ({', '.join(parameters)})"
            raise TypeError(f"{self._description} must take {takes}") from None

        self.is_async = inspect.isasyncgenfunction(inspect.unwrap(function)) or (
            hasattr(function, "__aenter__") and not hasattr(function, "__enter__")
        )
        if inspect.isgeneratorfunction(function):
            function = contextmanager(function)
        elif inspect.isasyncgenfunction(function):
            function = asynccontextmanager(function)
        self._function = function

    def enter(self, stack: ExitStack | AsyncExitStack, *arguments: object) -> None:
        """Enters a hook that is not async."""
        manager = self._function(*arguments)
        if not hasattr(manager, "__enter__"):
            raise TypeError(
                f"{self._description} returned {type(manager).__name__}, which is not a context "
                "manager; write the hook as a `def` or `async def` function that yields once"
            )
        stack.enter_context(manager)

    async def aenter(self, stack: AsyncExitStack, *arguments: object) -> None:
        """Enters a hook of either kind."""
        if self.is_async:
            await stack.enter_async_context(self._function(*arguments))
        else:
            self.enter(stack, *arguments)


shared_job_hooks: list[Hook] = []
"""The hooks of integrations such as `headrace.sentry`, which enclose the job hooks of every app."""
