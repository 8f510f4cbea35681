# mypy: disable-error-code="import-untyped"
"""The failure hooks of Django tasks."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, overload

from .._task_options import FAILURE_HOOK_KEYWORDS, check_keywords, checked_task_options
from ._backend import Backend
from ._framework import backends

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from .._task_options import FailureHookOptions
    from .._tasks.app import _FailureHook


@overload
def on_failure(
    hook: _FailureHook, /, *, backend: str = "default", **options: Unpack[FailureHookOptions]
) -> _FailureHook: ...
@overload
def on_failure(
    hook: None = None, /, *, backend: str = "default", **options: Unpack[FailureHookOptions]
) -> Callable[[_FailureHook], _FailureHook]: ...
def on_failure(hook: Any = None, /, *, backend: str = "default", **options: Any) -> Any:
    """Registers a failure hook for the Django tasks of a backend, like `App.on_failure()`.

    `backend` is an alias in the setting `TASKS`. Other kinds of backends ignore the hook.
    """
    check_keywords("on_failure", options, FAILURE_HOOK_KEYWORDS)
    name = options.pop("name", None)
    options = {**checked_task_options(options), "name": name}
    if hook is None:
        return partial(on_failure, backend=backend, **options)
    if isinstance(ours := backends[backend], Backend):
        if options.get("name") is None and hasattr(hook, "__name__"):
            options["name"] = f"{ours.prefix}.{hook.__module__}.{hook.__name__}"
        ours.app.on_failure(hook, **options)
    return hook
