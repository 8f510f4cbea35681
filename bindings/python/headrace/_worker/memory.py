"""Measures the memory of this process for `--max-memory`."""

from __future__ import annotations

import os


def format_size(size: int) -> str:
    return f"{size / 2**20:.0f} MiB"


def resident_bytes() -> int:
    """Returns the resident set size, which `ps` shows as RSS."""
    with open("/proc/self/statm", "rb", buffering=0) as file:
        return int(file.read(256).split()[1]) * os.sysconf("SC_PAGE_SIZE")
