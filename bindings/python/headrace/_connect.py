"""Creates a client, for programs that neither join the cluster nor store anything."""

from __future__ import annotations

from ._headrace import Client, _open_client

TYPE_CHECKING = False
if TYPE_CHECKING:
    import os

    from ._types import Seconds


def connect(
    node: str | None = None,
    *,
    cluster: str | None = None,
    credential: str | os.PathLike[str] | None = None,
    migrate: bool = False,
    insecure: bool = False,
    timeout: Seconds = 5.0,
) -> Client:
    """Returns a `Client` of a running node, such as a daemon or `headrace worker --data`.

    The client opens nothing until its first use, so you can create it at import time, also before
    a web server forks.

    Args:
        node: The node's endpoint, as `tcp://HOST:PORT` or `HOST:PORT`. By default,
            `HEADRACE_NODE`, or else `tcp://127.0.0.1:7420`. If that last address belongs to
            another ordinary user, the client warns on standard error.
        cluster: The cluster that the node must belong to. By default, any cluster.
        credential: The path or the text of a credential. By default, `HEADRACE_CREDENTIAL`, or else
            the credential that `headrace pair` has stored.
        migrate: Lets a client with a credential use a node that listens in plain text, during a
            rolling upgrade.
        insecure: Lets a client with a credential use a node that listens in plain text.
        timeout: How long to wait for a host that neither accepts nor refuses the connection.

    Raises:
        Invalid: The endpoint is malformed.
    """
    return _open_client(node, cluster, credential, migrate, insecure, timeout)
