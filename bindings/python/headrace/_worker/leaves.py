"""What a worker needs to run its jobs on leaves."""

from __future__ import annotations

import dataclasses
import math
import os
import time
from typing import Any

from .. import _log
from .._connect import connect
from .._headrace import Client, Member, Node, _pinned_stores, _recommend_leaf
from .channel import Assignment

_STORES = "HEADRACE_STORES"  # See with_stores_of_worker() in nodes/client/endpoint_list.h.
_MOST_ENDPOINTS = 16  # The limit of a client.
_LINK_KEYWORDS = "cluster", "credential", "migrate", "insecure"
_DURABLE_ARGUMENT = 7  # The position of `durable` in Node.publish().
_COUNT_MEMBERS_EVERY = 5.0


def with_current_stores(given: Assignment, node: Node) -> Assignment:
    """Lets a new leaf, and the clients in any task, find the cluster if the seeds have gone."""
    if given.seeds is None:
        return given
    stores = _pinned_stores(node, given.seeds)
    keywords = given.node_keywords
    if keywords["leaf"]:
        join = [seed for seed in keywords["join"] if "@" not in seed]
        keywords = keywords | {"join": [*join, *stores]}
    return dataclasses.replace(
        given,
        node_keywords=keywords,
        environment=given.environment | {_STORES: ",".join([given.seeds, *stores])},
    )


def show_stores_to_tasks(given: Assignment, node: Node) -> None:
    if given.seeds is not None and _pinned_stores(node, ""):
        os.environ[_STORES] = with_current_stores(given, node).environment[_STORES]


class LeafNode(Node):
    """A leaf that serves as `app.client`. A client of the stores does what a leaf cannot do.

    All other calls stay with the node, because only the node lends a waiting handler's slot.
    """

    def __init__(self, **keywords: Any) -> None:
        super().__init__(**keywords)
        self._seeds = keywords["join"][:_MOST_ENDPOINTS]
        self._link = {name: keywords[name] for name in _LINK_KEYWORDS}
        # By their endpoints. An outdated client stays open for the sake of its subscriptions.
        self._clients: dict[frozenset[str], Client] = {}

    def __exit__(self, *exception: Any) -> None:
        try:
            super().__exit__(*exception)
        finally:
            for client in self._clients.copy().values():
                client.close()

    def publish(self, *args: Any, **kwargs: Any) -> Any:
        if kwargs.get("durable") or any(args[_DURABLE_ARGUMENT : _DURABLE_ARGUMENT + 1]):
            return super().publish(*args, **kwargs)
        return self._client().publish(*args, **kwargs)

    def request(self, *args: Any, **kwargs: Any) -> Any:
        return self._client().request(*args, **kwargs)

    def request_all(self, *args: Any, **kwargs: Any) -> Any:
        return self._client().request_all(*args, **kwargs)

    def subscribe(self, *args: Any, **kwargs: Any) -> Any:
        return self._client().subscribe(*args, **kwargs)

    def members(self) -> list[Member]:
        return self._client().members()

    def _client(self) -> Client:
        """Prefers an earlier client that has a live store.

        This needs no lock, because a client opens nothing until its first use.
        """
        live = {f"{one.id}@{one.endpoint}" for one in super().members() if one.state == "alive"}
        stores = _pinned_stores(self, "")[:_MOST_ENDPOINTS] or self._seeds
        for endpoints, client in self._clients.copy().items():
            if not endpoints.isdisjoint(live):
                return client
        return self._clients.setdefault(frozenset(stores), connect(stores, **self._link))


class LeafAdvice:
    """Recommends `--leaf` once, if the cluster has too many members."""

    def __init__(self, node: Node, uses_leaves: bool) -> None:
        self._node = node
        self._count_at = math.inf if uses_leaves else 0.0

    def check(self) -> None:
        if time.monotonic() < self._count_at:
            return
        self._count_at = time.monotonic() + _COUNT_MEMBERS_EVERY
        if (advice := _recommend_leaf(self._node)) is not None:
            self._count_at = math.inf
            _log.warning("worker.many_members", "%s", advice)
