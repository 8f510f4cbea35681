"""Chooses the ports of the worker's nodes, to which all other nodes must be able to connect."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from .._headrace import InUse, Node

# The firewall rules of docs/operations/network.md admit these ports. Each node takes three.
_FIRST_PORTS = range(23550, 24000, 3)
_LOOPBACK = re.compile(r"tcp://(localhost|127(\.\d+){3}|\[::1\])")


def open_on_admitted_ports(
    keywords: dict[str, Any], open_node: Callable[[dict[str, Any]], Node]
) -> Node:
    """Opens the node. If any port on the network would do, prefers the ports of the rules."""
    listen = keywords.get("listen") or ("tcp://*:*" if keywords.get("lan") else "")
    address, _, port = listen.rpartition(":")
    if port in ("*", "0") and not _LOOPBACK.fullmatch(address):
        # Processes that start together begin their search at different ports.
        start = os.getpid() % len(_FIRST_PORTS)
        for first in (*_FIRST_PORTS[start:], *_FIRST_PORTS[:start]):
            with suppress(InUse):
                return open_node(keywords | {"listen": f"{address}:{first}"})
    return open_node(keywords)
