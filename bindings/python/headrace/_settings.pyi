"""The cluster settings. At run time this class is in `_headrace`."""

from collections.abc import Iterator, KeysView, Mapping, ValuesView
from typing import Any

from ._types import Seconds

class Settings(Mapping[str, Any]):
    """The cluster settings, available as `node.settings`.

    It is a `Mapping` that also supports assignment and `del`, and it is true even when empty. A
    name has 1 to 255 bytes and no white space. A value has up to 64 KiB. After `OutcomeUnknown`, it
    is safe to repeat a change. See docs/reference/settings.md.
    """

    def get(self, name: str, default: Any = None, timeout: Seconds = 5.0) -> Any:
        """Returns the value of a setting, or `default` if it does not exist."""

    def set(self, name: str, value: Any, timeout: Seconds = 30.0) -> None:
        """Sets a value, and returns when it is on disk."""

    def remove(self, name: str, timeout: Seconds = 30.0) -> None:
        """Removes a setting, or raises `NotFound`."""

    def items(  # type: ignore[override]
        self, prefix: str = "", timeout: Seconds = 5.0
    ) -> list[tuple[str, Any]]:
        """Returns `(name, value)` for each name that starts with `prefix`, sorted by name."""

    def keys(self) -> KeysView[str]:
        """Returns the current names, sorted."""

    def values(self) -> ValuesView[Any]:
        """Returns the current values, sorted by name."""

    def __len__(self) -> int: ...
    def __bool__(self) -> bool: ...
    def __iter__(self) -> Iterator[str]: ...
    def __getitem__(self, name: str) -> Any: ...
    def __setitem__(self, name: str, value: Any) -> None: ...
    def __delitem__(self, name: str) -> None: ...
    def __contains__(self, name: str) -> bool: ...  # type: ignore[override]
