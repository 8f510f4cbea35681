"""Reports on replica sets."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True)
class ReplicaInfo:
    """One host of a replica set."""

    id: str
    """The ID of the host's node."""
    name: str
    state: Literal[
        "primary", "backup", "electing", "joining", "copying", "damaged", "recovering", "offline"
    ]
    """An `"electing"` host hears no primary. A `"joining"` host awaits a copy or catches up."""
    voter: bool
    """Whether the host counts for the quorum."""
    lag_entries: int | None
    """The number of commits by which the host trails the primary, if that is known."""
    lag_bytes: int | None
    """The size of the commits by which the host trails the primary, if that is known."""
    trouble: str | None
    """What is wrong with the host, if anything."""


@dataclass(frozen=True)
class ReplicaSetInfo:
    """The state of a replica set."""

    id: str
    """The ID of the set's node, which owns the jobs."""
    name: str
    state: Literal["healthy", "degraded", "unavailable", "forming", "dissolving"]
    """A `"degraded"` set works, but a host is missing, behind or in trouble."""
    primary: str | None
    """The name of the primary host, or `None` if the set is `"unavailable"`."""
    survives: int
    """How many more hosts may fail before the set stops."""
    term: int
    """A number that grows with each election."""
    hosts: list[ReplicaInfo]
    """The hosts, sorted by name."""
    warnings: list[str]
    """Weaknesses of the set-up, for example that two hosts share a machine."""
