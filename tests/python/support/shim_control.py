"""Controls the disk and the clock of a process that has preloaded tests/fault/shim.c."""

import os
import struct
from pathlib import Path

from processes import run_command


def shim_in(folder):
    if "HEADRACE_SHIM" in os.environ:
        return os.environ["HEADRACE_SHIM"]
    source = Path(__file__).parents[2] / "fault/shim.c"
    run_command(["cc", "-shared", "-fPIC", "-o", folder / "shim.so", source])
    return folder / "shim.so"


def overwrite(path, *numbers):
    """Changes a file that a process may have mapped."""
    path.touch()
    with path.open("r+b") as file:
        file.write(struct.pack(f"{len(numbers)}q", *numbers))
