"""Creates a client, for programs that neither join the cluster nor store anything."""

from __future__ import annotations

from ._headrace import Client, Invalid, _open_client

TYPE_CHECKING = False
if TYPE_CHECKING:
    import os
    from collections.abc import Sequence

    from ._types import Seconds


def endpoint_list(node: str | Sequence[str] | None) -> str | None:
    """Turns a list of endpoints into one comma-separated string."""
    if node is None or isinstance(node, (str, bytes)) or not hasattr(node, "__iter__"):
        return node  # type: ignore[return-value]  # The binding reports a wrong type.
    endpoints = list(node)
    if not all(isinstance(endpoint, str) for endpoint in endpoints):
        raise TypeError(f"node: each endpoint must be a str, but the list is {endpoints!r}")
    if not any(endpoints):
        raise Invalid("node: the list has no endpoint; give at least one, or None for the default")
    return ",".join(endpoints)


def connect(
    node: str | Sequence[str] | None = None,
    *,
    cluster: str | None = None,
    credential: str | os.PathLike[str] | None = None,
    migrate: bool = False,
    insecure: bool = False,
    timeout: Seconds | None = None,
    owner: str | None = None,
) -> Client:
    """Returns a `Client` of a running node, such as a daemon or `headrace worker --data`.

    The client opens nothing until its first use, so you can create it at import time, also before
    a web server forks.

    Args:
        node: The node's address, in any form of docs/reference/formats.md. For failover, a list of
            up to 16 nodes of one cluster, or a comma-separated string. By default, `HEADRACE_NODE`,
            or else the endpoints that `headrace pair` has saved, or else `tcp://127.0.0.1:7420`.
            If that address belongs to another ordinary user, calls raise `Forbidden`.
        cluster: The cluster that the node must belong to. By default, the first that is reached.
        credential: The path or the text of a credential. By default, `HEADRACE_CREDENTIAL`, or else
            the credential that `headrace pair` has stored.
        migrate: Lets a client with a credential use a node that listens in plain text, during a
            rolling upgrade.
        insecure: Lets a client with a credential use a node that listens in plain text.
        timeout: How long to wait for a host that neither accepts nor refuses the connection. By
            default, 5 s, and up to 30 s more if the node answers but is busy or far away.
        owner: The name or ID of the replica set or node that must store the client's jobs, durable
            events and schedules. If no endpoint leads there, these calls raise `Unreachable`.

    Raises:
        Invalid: The endpoint or the owner is malformed, or the saved endpoints are unusable.
    """
    return _open_client(endpoint_list(node), cluster, credential, migrate, insecure, timeout, owner)
