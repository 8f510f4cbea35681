"""Reads the CPU quota of the worker's control group, which a container usually sets."""

from __future__ import annotations

import contextlib
import math
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

from .. import _log


def warn_of_cpu_quota(processes: int, root: Path = Path("/")) -> None:
    """Warns if the default number of processes exceeds the quota."""
    quota = min(_quotas(root), default=math.inf)
    if quota <= processes - 1:
        _log.warning(
            "worker.cpu_quota",
            "the worker starts %d processes, one for each core, but its CPU quota is only %g; "
            "pass --processes %d to fit the quota",
            processes,
            quota,
            math.ceil(quota),
        )


def _quotas(root: Path) -> Iterator[float]:
    """Yields the quotas in cores, of the process's groups and of the groups above them."""
    mount = root / "sys/fs/cgroup"
    try:
        lines = (root / "proc/self/cgroup").read_text(errors="surrogateescape").splitlines()
    except OSError:
        lines = []
    groups = {PurePosixPath(".")}  # A container often has its own group at the mount point.
    for line in lines:
        controllers, _, path = line.partition(":")[2].partition(":")
        if not controllers or "cpu" in controllers.split(","):
            own = PurePosixPath(path.lstrip("/"))
            groups.update([own, *own.parents])
    for group in groups:
        yield from _read(mount / group, "cpu.max")  # Version 2.
        for name in "cpu", "cpu,cpuacct":  # Version 1.
            yield from _read(mount / name / group, "cpu.cfs_quota_us", "cpu.cfs_period_us")


def _read(folder: Path, *files: str) -> Iterator[float]:
    """A group without a quota has "max" or -1 in its place."""
    with contextlib.suppress(OSError, ValueError):
        quota, period = map(int, " ".join((folder / name).read_text() for name in files).split())
        if quota > 0 and period > 0:
            yield quota / period
