"""Declares the app again when a new store has replaced all stores that knew the app."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection

from .. import _log
from .._headrace import Error, Forbidden, Node
from .._tasks.schedules import Definitions, define_missing
from .._threads import NativeThread

_LOOK_EVERY = 2.0


class NewStoreWatch:
    """A store on an empty directory lacks the app's queues and schedules, unless that store has
    joined an earlier one. The list of members does not show that, because a killed store counts as
    alive for some seconds, and a leaf can serve stores that have never met. So this class looks for
    the declarations themselves, once all stores that had them are offline.
    """

    def __init__(
        self,
        node: Node,
        queues: Collection[str],
        schedules: Definitions,
        declare: Callable[[], None],
    ) -> None:
        self._node = node
        self._queues = set(queues) - {"default"}
        self._schedules = schedules
        self._declare = declare
        self._informed = self._live_stores()
        self._is_missing = False  # Stays true until all declarations have succeeded.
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

    def _lacks_queues(self) -> bool:
        try:
            return bool(self._queues and self._queues - set(self._node.queues))
        except Forbidden:  # The role worker can neither list nor create queues.
            return False

    def _inform(self, stores: set[str]) -> None:
        try:
            self._is_missing = (
                self._is_missing
                or self._lacks_queues()
                or define_missing(self._schedules, self._node)
            )
            if self._is_missing:
                self._declare()
        except Error:
            return  # The node may still wait for its old owner. `status` reports that owner.
        self._informed |= stores
        if self._is_missing:
            self._is_missing = False
            _log.warning(
                "worker.store_replaced",
                "the cluster's only store is a new one, so the worker has declared its queues, "
                "tasks and schedules again; run `headrace status` to see whether jobs wait in the "
                "old store",
            )
