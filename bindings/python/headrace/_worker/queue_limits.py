"""Divides the limits of `--limit` between the processes of a worker."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping

from .. import _process_index
from .channel import Assignment


def limits_tag(limits: Mapping[str, int], index: int = 0, processes: int = 1) -> dict[str, str]:
    """Returns the node tag with the shares of one process. See core/queue/node_limits.h.

    The places are dealt out in turn, so two small limits do not compete for one process.
    """
    shares, dealt = [], 0
    for queue, most in limits.items():
        shares.append(f"{queue}={len(range((index - dealt) % processes, most, processes))}")
        dealt += most
    return {"headrace.limits": ",".join(shares)} if shares else {}


def for_process(given: Assignment, index: int, processes: int) -> Assignment:
    tags = given.node_keywords["tags"] | limits_tag(given.limits, index, processes)
    return dataclasses.replace(
        given,
        index=index,
        environment=given.environment | {_process_index.VARIABLE: str(index)},
        node_keywords=given.node_keywords | {"tags": tags},
    )
