"""Warns of tasks that `App(include=...)` misses, because their folder has no `__init__.py`."""

from __future__ import annotations

import re
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from .. import _failure, _log

_TASK = re.compile(rb"^@[\w.]+\.task\b", re.MULTILINE)
_checked: set[Path] = set()  # Eager mode and the test fixture import an app's modules repeatedly.


def warn_of_skipped_modules(packages: Mapping[str, Sequence[str]]) -> None:
    """`packages` has the folders of each package whose modules have been imported."""
    if _failure.in_worker:  # The parent process has warned.
        return
    for package, folders in packages.items():
        for folder in {Path(folder) for folder in folders} - _checked:
            _checked.add(folder)
            with suppress(OSError):
                for inner in sorted(folder.iterdir()):
                    if inner.name.isidentifier() and not (inner / "__init__.py").exists():
                        _check(f"{package}.{inner.name}", inner)


def _check(package: str, folder: Path) -> None:
    for file in sorted(folder.glob("*.py")):
        if f"{package}.{file.stem}" not in sys.modules and _TASK.search(file.read_bytes()):
            _log.warning(
                "task.module_skipped",
                "%s defines tasks, but App(include=...) skips a folder without __init__.py; "
                "create %s, or add %r to the list",
                file,
                folder / "__init__.py",
                package,
            )
            return
