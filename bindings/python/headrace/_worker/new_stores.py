"""Declares the app again when a new store has replaced all stores that knew the app."""

from __future__ import annotations

import time
from collections.abc import Callable

from .. import _log
from .._headrace import Error, Node
from .._threads import NativeThread

_LOOK_EVERY = 2.0


class NewStoreWatch:
    """Stores that run at the same time share their records. A store on an empty directory has
    none, so without this class its cluster would lack the app's queues, tasks and schedules.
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
        if stores & self._informed or not self._informed:
            self._informed |= stores
        elif stores:
            self._thread = NativeThread(lambda: self._inform(stores), "headrace-declare")

    def _live_stores(self) -> set[str]:
        try:
            members = self._node.members()
        except Error:
            return set()
        return {one.id for one in members if one.has_store and one.state == "alive"}

    def _inform(self, stores: set[str]) -> None:
        try:
            self._declare()
        except Error:
            return  # The node may still wait for its old owner. `status` reports that owner.
        self._informed |= stores
        _log.warning(
            "worker.store_replaced",
            "the cluster's only store is a new one, so the worker has declared its queues, tasks "
            "and schedules again; run `headrace status` to see whether jobs wait in the old store",
        )
