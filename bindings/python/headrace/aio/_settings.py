"""The async form of `Settings`."""

from __future__ import annotations

from .. import _headrace
from ._calls import pooled


class Settings:
    """The async form of `headrace.Settings`. It is not a mapping, because each access waits."""

    def __init__(self, sync: _headrace.Settings) -> None:
        self._sync = sync

    get = pooled(_headrace.Settings.get)
    set = pooled(_headrace.Settings.set)
    remove = pooled(_headrace.Settings.remove)
    items = pooled(_headrace.Settings.items)
