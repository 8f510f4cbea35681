"""Raises the limit of open files, of which a node may use half for its clients' connections."""

import contextlib
import resource

# This is enough for the most connections that a node keeps. The programs that tasks start inherit
# the limit, and some of them take very long with a limit of many millions.
_WANTED = 65_536


def raise_file_limit() -> int:
    """Raises the soft limit as far as the hard limit allows, and returns the earlier soft limit."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft < _WANTED:
        set_file_limit(min(_WANTED, hard))
    return soft


def set_file_limit(soft: int) -> None:
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with contextlib.suppress(OSError, ValueError):  # A sandbox may refuse the change.
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
