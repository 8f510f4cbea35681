"""What a worker needs to run its jobs on leaves."""

from __future__ import annotations

import math
import time
from typing import Any

from .. import _log
from .._connect import connect
from .._headrace import Client, Member, Node, Unreachable, _recommend_leaf

_MOST_ENDPOINTS = 16  # The limit of a client.
_LINK_KEYWORDS = "cluster", "credential", "migrate", "insecure"
_DURABLE_ARGUMENT = 7  # The position of `durable` in Node.publish().
_COUNT_MEMBERS_EVERY = 5.0


def live_stores(node: Node) -> list[str]:
    """Returns the endpoints of the live stores, as many as a client takes."""
    stores = (one for one in Node.members(node) if one.has_store and one.state == "alive")
    return [store.endpoint for store in stores][:_MOST_ENDPOINTS]


def with_current_seeds(keywords: dict[str, Any], parent: Node) -> dict[str, Any]:
    """Lets a new leaf find the cluster even if the first seeds have gone."""
    if not keywords["leaf"]:
        return keywords
    return keywords | {"join": list(dict.fromkeys([*keywords["join"], *live_stores(parent)]))}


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
        self._client: Client | None = None

    def __exit__(self, *exception: Any) -> None:
        try:
            super().__exit__(*exception)
        finally:
            for client in self._clients.copy().values():
                client.close()

    def publish(self, *args: Any, **kwargs: Any) -> Any:
        if kwargs.get("durable") or any(args[_DURABLE_ARGUMENT : _DURABLE_ARGUMENT + 1]):
            return super().publish(*args, **kwargs)
        return self._through_client("publish", *args, **kwargs)

    def request(self, *args: Any, **kwargs: Any) -> Any:
        return self._through_client("request", *args, **kwargs)

    def request_all(self, *args: Any, **kwargs: Any) -> Any:
        return self._through_client("request_all", *args, **kwargs)

    def subscribe(self, *args: Any, **kwargs: Any) -> Any:
        return self._through_client("subscribe", *args, **kwargs)

    def members(self) -> list[Member]:
        members: list[Member] = self._through_client("members")
        return members

    def _through_client(self, method: str, /, *args: Any, **kwargs: Any) -> Any:
        client = self._client or self._choose_client()
        try:
            return getattr(client, method)(*args, **kwargs)
        except Unreachable:  # Nothing was sent, and the stores may have changed.
            if (current := self._choose_client()) is client:
                raise
        return getattr(current, method)(*args, **kwargs)

    def _choose_client(self) -> Client:
        """Needs no lock, because a client opens nothing until its first use."""
        endpoints = live_stores(self) or self._seeds
        new = connect(endpoints, **self._link)
        self._client = client = self._clients.setdefault(frozenset(endpoints), new)
        return client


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
            code, text = advice
            _log.warning(code, "%s", text)
