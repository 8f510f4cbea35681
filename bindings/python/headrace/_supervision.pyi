"""What only `headrace worker` needs. At run time these names are in `_headrace`."""

from typing import Any, NoReturn

from ._headrace import Node
from ._replicas import Replicas
from ._reports import OwnerInfo
from ._types import Seconds

__all__ = [
    "_Service",
    "_StoreList",
    "_check_may_consume",
    "_hide_urls_in_process_list",
    "_complete_address",
    "_dropped_lines",
    "_kill_child",
    "_kill_own_process",
    "_memory_file",
    "_take_next_mark",
    "_track_programs",
    "_is_sending",
    "_open_service",
    "_open_supervised",
    "_start_heartbeat",
    "_write_or_drop",
    "_owners_with_hidden_jobs",
    "_parse_size",
    "_pinned_stores",
    "_recommend_leaf",
]

def _complete_address(address: str, /) -> str: ...
def _parse_size(size: str, /) -> int: ...
def _owners_with_hidden_jobs(replicas: Replicas, offline: list[OwnerInfo], /) -> list[str]: ...
def _pinned_stores(node: Node, seeds: str, /) -> list[str]: ...

# See nodes/client/store_list.h. `endpoint` has the forms and the default of `connect()`.
class _StoreList:
    def __init__(self, endpoint: str | None, cluster: str | None, /) -> None: ...
    @property
    def seeds(self) -> str: ...
    @property
    def knows_other_store(self) -> bool: ...
    @property
    def time_to_reach(self) -> float: ...
    def save(self, leaf: Node, /) -> None: ...
    def options_to_join(self, **node_keywords: Any) -> dict[str, Any]:
        """Completes a worker's keywords. It blocks and fails like the first call of a client."""

def _recommend_leaf(node: Node, /) -> str | None:
    """Returns the advice to use leaves if the node sees too many members."""

def _check_may_consume(node: Node, topic: str, /) -> None:
    """Raises `Forbidden` if the node's credential does not cover the topic."""

def _hide_urls_in_process_list() -> None:
    """Overwrites the URLs in the arguments that `ps` shows. `sys.argv` keeps them."""

# Opens the store of `headrace worker --data`. See core/context/installation.h.
def _open_service(node_class: type[Node], keywords: dict[str, Any], /) -> Node: ...

# Opens the node of a worker process. See nodes/runtime/supervisor.h.
def _open_supervised(
    node_class: type[Node],
    keywords: dict[str, Any],
    socket: int,
    key: bytes,
    drain: Seconds,
    cancellable: list[str],
    stack_signal: int,
    /,
) -> Node: ...

# Sends heartbeats until the next call. The socket must stay open until the process ends.
def _start_heartbeat(socket: int, node: Node | None, /) -> None: ...
def _write_or_drop(descriptor: int, data: bytes | memoryview, /) -> int: ...
def _is_sending(node: Node) -> bool: ...
def _dropped_lines() -> int: ...

# See bindings/python/worker/job_programs.h. `marks` is a file in memory, which begins empty.
def _memory_file() -> int: ...
def _track_programs(marks: int, lifeline: int, /) -> None: ...
def _take_next_mark() -> int: ...
def _kill_own_process() -> NoReturn: ...
def _kill_child(pid: int, marks: int, /) -> None: ...

# Serves --http and notifies systemd for a worker. See bindings/python/worker/worker_service.cc.
class _Service:
    def __init__(self) -> None: ...
    def listen(self, address: str, /) -> str: ...
    def watch(self, node: Node, /) -> None: ...
    def ready(self, status: str, has_store: bool, /) -> None: ...
    def set_trouble(self, text: str, /) -> None: ...
    def renew(self, valid_for: Seconds, /) -> None: ...
    def stopping(self, status: str, /) -> None: ...
    def close(self) -> None: ...
