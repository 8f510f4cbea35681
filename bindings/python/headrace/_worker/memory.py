"""Reads sizes, and measures the memory of this process for `--max-memory`."""

from __future__ import annotations

import os
import re

_SIZE = re.compile(r"(\d{1,18}(?:\.\d+)?) ?(?:([kmgt])(i?b?)|b|bytes?)?")


def parse_size(text: str) -> int | None:
    """Returns the bytes, or `None`. The units are the daemon's, and those of Kubernetes: `Mi`."""
    if (found := _SIZE.fullmatch(text.strip().lower())) is None:
        return None
    number, prefix, suffix = found.groups()
    unit = (1000 if suffix == "b" else 1024) ** ("kmgt".index(prefix) + 1) if prefix else 1
    return int(float(number) * unit)


def format_size(size: int) -> str:
    return f"{size / 2**20:.0f} MiB"


def resident_bytes() -> int:
    """Returns the resident set size, which `ps` shows as RSS."""
    with open("/proc/self/statm", "rb", buffering=0) as file:
        return int(file.read(256).split()[1]) * os.sysconf("SC_PAGE_SIZE")
