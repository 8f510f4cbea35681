"""Owns the demo's jobs: a node with a store that prints its endpoint and runs until it is ended."""

from __future__ import annotations

import sys

import headrace

with headrace.Node(name="owner", data=sys.argv[1]) as node:
    print(f"ready listen={node.endpoint}", flush=True)
    node.run()
