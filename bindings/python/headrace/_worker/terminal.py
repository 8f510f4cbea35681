"""Repairs the terminal after a debugger has ended at its prompt, where echo is turned off."""

from __future__ import annotations

import contextlib
import os
import termios
from collections.abc import Iterator


@contextlib.contextmanager
def terminal_restored() -> Iterator[None]:
    """Restores the mode of the standard input at the end of the block, if that is a terminal."""
    mode = None
    with contextlib.suppress(termios.error):
        mode = termios.tcgetattr(0)
    try:
        yield
    finally:
        with contextlib.suppress(termios.error):
            if mode is not None and termios.tcgetattr(0) != mode and not _is_in_background():
                termios.tcsetattr(0, termios.TCSANOW, mode)


def _is_in_background() -> bool:
    """The mode then belongs to the shell, and changing it would suspend this process."""
    try:
        return os.tcgetpgrp(0) != os.getpgrp()
    except OSError:  # This is not the controlling terminal.
        return False
