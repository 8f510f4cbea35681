"""The command `headrace worker`. docs/internals/worker.md describes its design."""

from .command import main

__all__ = ["main"]
