"""Declares the app again when a new store has replaced all stores that knew the app."""

from __future__ import annotations

import time
from collections.abc import Callable

from .. import _log
from .._headrace import Error, Forbidden, Node
from .._threads import NativeThread

_LOOK_EVERY = 2.0


class NewStoreWatch:
    """A store on an empty directory lacks the app's queues, hooks and schedules, unless that store
    has joined an earlier one. The list of members does not show that, because a killed store counts
    as alive for some seconds, and a leaf can serve stores that have never met. So once all stores
    that knew the app are offline, this class looks for them in the cluster settings.
    """

    def __init__(self, node: Node, declare: Callable[[], None]) -> None:
        self._node = node
        self._declare = declare
        self._informed = self._live_stores()
        self._look_at = time.monotonic() + _LOOK_EVERY
        self._thread: NativeThread | None = None

    def check(self) -> None:
        """Call this often. The declarations run on another thread."""
        if time.monotonic() < self._look_at or (self._thread and self._thread.is_alive):
            return
        self._look_at = time.monotonic() + _LOOK_EVERY
        stores = self._live_stores()
        if stores and not stores & self._informed:
            self._thread = NativeThread(lambda: self._inform(stores), "headrace-declare")

    def _live_stores(self) -> set[str]:
        try:
            members = self._node.members()
        except Error:
            return set()
        return {one.id for one in members if one.has_store and one.state == "alive"}

    def _has_met_informed_store(self) -> bool:
        """The setting of a forgotten store is false, whether or not the stores have met."""
        try:
            return any(self._node.settings.get(f"$store.{store}") for store in self._informed)
        except Forbidden:  # The role worker cannot tell, and repeating its declarations is safe.
            return False

    def _inform(self, stores: set[str]) -> None:
        try:
            if not self._has_met_informed_store():
                self._declare()
                _log.warning(
                    "worker.store_replaced",
                    "the stores at which this worker has declared its app are offline, so the "
                    "worker has declared its queues, tasks and schedules again; a new store lacks "
                    "the changes that you made by hand, such as the removal of a schedule; run "
                    "`headrace status` to see whether jobs wait in an old store",
                )
        except Error:
            return  # The node may still wait for its old owner. `status` reports that owner.
        self._informed |= stores
