"""Warns that `key_until="done"` does not order the workflows that a program adds.

Importing this module adds the warning to the compiled methods that add a workflow.
"""

from __future__ import annotations

import functools
import sys
import warnings

from .. import _headrace

TYPE_CHECKING = False  # Importing `typing` would slow down the start of a script.
if TYPE_CHECKING:
    from typing import Any


def warn_of_key_until(workflow: Any) -> None:
    """Accepts any object, because the caller reports an invalid workflow."""
    if not getattr(workflow, "parts", None) or getattr(workflow, "_has_checked_key", True):
        return
    job = workflow.job
    if hasattr(job, "get") and str(job.get("key_until")).lower() == "done":
        warnings.warn(
            f'key_until="done" does not order added workflows, because the parts of '
            f"{job.get('topic')} start at once, without its key; to run workflows one after the "
            'other, add a job with key and key_until="done" whose task or handler returns the '
            "workflow",
            RuntimeWarning,
            stacklevel=_level_of_caller(),
        )


def _level_of_caller() -> int:
    level, frame = 1, sys._getframe(1)
    while frame.f_back is not None and frame.f_globals.get("__name__", "").startswith("headrace."):
        level, frame = level + 1, frame.f_back
    return level


def _add_warning(owner: Any, name: str) -> None:
    method = getattr(owner, name)

    @functools.wraps(method)
    def add(self: object, /, *args: Any, **keywords: Any) -> Any:
        warn_of_key_until(args[0] if args else keywords.get("workflow"))
        return method(self, *args, **keywords)

    setattr(owner, name, add)


_add_warning(_headrace.Jobs, "add_workflow")
_add_warning(_headrace.RunningJob, "add_workflow")
