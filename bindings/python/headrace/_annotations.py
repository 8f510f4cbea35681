"""Reads signatures and annotations in the same way on every version of Python.

Python 3.14 evaluates annotations when they are first read. That fails for a name that is imported
only under TYPE_CHECKING, or is not defined yet. These functions then return the annotations as
strings, as if the module had `from __future__ import annotations`.

This module imports `inspect`, which is slow.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable
from typing import Any

if sys.version_info >= (3, 14):
    from annotationlib import Format


def signature_of(function: Callable[..., Any], follow_wrapped: bool = True) -> inspect.Signature:
    """Raises TypeError or ValueError if `function` has no signature."""
    try:
        return inspect.signature(function, follow_wrapped=follow_wrapped)
    except Exception:  # An annotation can be any expression.
        if sys.version_info >= (3, 14):
            return inspect.signature(
                function, follow_wrapped=follow_wrapped, annotation_format=Format.STRING
            )
        raise


def annotations_of(cls: type) -> dict[str, Any]:
    """Returns the annotations of the class itself. Those of a TypedDict include its bases."""
    try:
        return inspect.get_annotations(cls)
    except Exception:
        if sys.version_info >= (3, 14):
            return inspect.get_annotations(cls, format=Format.STRING)
        raise
