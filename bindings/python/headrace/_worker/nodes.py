"""Opens the parent's node, which stores the jobs or joins the node that does."""

from __future__ import annotations

import dataclasses
import math
import os
import re
import time
from typing import Any

from .. import _log
from .._headrace import (
    InUse,
    Node,
    Timeout,
    Unreachable,
    _complete_address,
    _open_service,
    _StoreList,
)
from .._reasons import OTHER_VERSION, reason_of
from .._tasks.app import App
from .errors import UsageError, WorkerError
from .leaves import LeafNode
from .options import Options
from .ports import open_on_admitted_ports
from .queue_limits import limits_tag

_DEFAULT_ENDPOINT = "tcp://127.0.0.1:7420"
_LOOPBACK = re.compile(r"tcp://(localhost|127(\.\d+){3}|\[::1\]):\d+")
_QUEUES_TAG = "headrace.queues"  # kQueuesTag in core/queue/queue_spec.h
_JOIN_WITHIN = 30.0
_ASK_AGAIN = 0.25


def open_node(options: Options, app: App) -> tuple[Node, dict[str, Any], _StoreList | None]:
    """Returns the parent's node, the keywords for each child's node, and the known stores."""
    named = options.node or app.endpoint or os.environ.get("HEADRACE_NODE")
    cluster = options.cluster or app.connect_options.get("cluster")
    options = dataclasses.replace(options, owner=options.owner or app.connect_options.get("owner"))
    if options.data is None:
        stores = _StoreList(named, cluster)
        node, keywords = _join(options, stores, cluster)
        return node, keywords, stores
    first = (named or _DEFAULT_ENDPOINT).partition(",")[0]
    return *_open_store(options, _complete_address(first), cluster), None


def _wait_for_node(options: Options, stores: _StoreList) -> dict[str, Any]:
    """Asks the node how to join it, until the node answers or `--wait` is over."""
    given = {"leaf": options.leaf, **_shared_keywords(options), **_own_keywords(options)}
    deadline, has_told = time.monotonic() + options.wait, False
    while True:
        try:
            return stores.options_to_join(**given)
        except (Unreachable, Timeout) as error:
            if time.monotonic() >= deadline:
                raise
            if not has_told:
                has_told = True
                limit = "" if options.wait == math.inf else f" for up to {options.wait:g} s"
                _log.warning("worker.waiting_for_node", "waiting%s (--wait): %s", limit, error)
        time.sleep(_ASK_AGAIN)


def _join(options: Options, stores: _StoreList, cluster: str | None) -> tuple[Node, dict[str, Any]]:
    try:
        keywords = _wait_for_node(options, stores)
    except (Unreachable, Timeout) as error:
        has_answered = reason_of(error) == OTHER_VERSION
        if has_answered or not _LOOPBACK.match(stores.seeds) or stores.knows_other_store:
            # The advice to pass --data would lead to a second store.
            raise WorkerError(f"cannot join the cluster: {error}") from None
        raise WorkerError(
            f"no node answers at {stores.seeds}; pass --data DIR to store the jobs in this worker, "
            f"start a daemon with `headrace node`, or name a running node with --node ({error})"
        ) from None
    endpoint = stores.seeds
    if cluster not in (None, keywords["cluster"]):
        raise WorkerError(
            f"the node at {endpoint} belongs to the cluster {keywords['cluster']!r}, not "
            f"{cluster!r}; check --node and --cluster"
        )
    # The first connection shows how slow the link or the node is, and a join needs several more.
    patience = _JOIN_WITHIN + 4 * stores.time_to_reach
    if keywords["leaf"]:
        return _open_leaf(keywords, patience, runs_jobs=options.foreground), keywords
    node = open_on_admitted_ports(keywords, lambda chosen: Node(**chosen))
    try:
        node.wait_ready(patience)
    except Timeout:
        node.close()
        raise WorkerError(
            f"the node at {endpoint} cannot reach this worker at {node.endpoint}; check the "
            "firewall, or choose another address with --listen or --lan, or pass --leaf"
        ) from None
    # Through the parent, a new child finds the cluster even if the first seed has gone.
    keywords["join"] = [*keywords["join"], node.endpoint]
    if keywords.get("listen"):
        keywords["listen"] = re.sub(r":\d+$", ":*", keywords["listen"])
    return node, keywords


def _open_leaf(keywords: dict[str, Any], patience: float, runs_jobs: bool) -> Node:
    node = (LeafNode if runs_jobs else Node)(**keywords)
    try:
        node.wait_ready(patience)
    except Timeout:
        node.close()
        raise WorkerError(
            "no store has admitted this leaf, which has joined through "
            f"{keywords['join'][0]}; check that a store runs, and that this machine reaches "
            "all its ports at the address that `headrace members` shows"
        ) from None
    return node


def _open_store(
    options: Options, client_endpoint: str, cluster: str | None
) -> tuple[Node, dict[str, Any]]:
    shared = _shared_keywords(options)
    keywords = shared | _own_keywords(options)
    keywords["replica_listen"] = options.replica_listen
    keywords["force"] = options.yes
    keywords |= {"listen": _listen_endpoint(options, client_endpoint), "private": True}
    keywords |= {"data": options.data, "cluster": cluster or "default"}
    try:
        node = _open_service(Node, keywords)
    except InUse as error:
        raise WorkerError(
            f"{error}; to add a worker to a running daemon or worker, leave out --data"
        ) from None
    try:
        return node, _StoreList(node.endpoint, None).options_to_join(leaf=options.leaf, **shared)
    except BaseException:
        node.close()
        raise


def _listen_endpoint(options: Options, client_endpoint: str) -> str:
    if options.listen is not None:
        if options.lan and not re.match(r"tcp://(\*|0\.0\.0\.0|\[::\]):", options.listen):
            raise UsageError(
                f"--lan listens on all interfaces, but --listen names only {options.listen}; "
                "leave out --lan, or pass --listen 'tcp://*:PORT'"
            )
        return options.listen
    endpoint = client_endpoint if _LOOPBACK.fullmatch(client_endpoint) else _DEFAULT_ENDPOINT
    address, _, port = endpoint.removeprefix("tcp://").rpartition(":")
    return f"tcp://{'*' if options.lan else address}:{port}"


def _link_keywords(options: Options) -> dict[str, Any]:
    return {
        "credential": options.credential,
        "migrate": options.migrate,
        "insecure": options.insecure,
    }


def _shared_keywords(options: Options) -> dict[str, Any]:
    """Returns the keywords that the parent and the children have in common."""
    pairs = (tag.partition("=") for tag in options.tag)
    tags = {key: text if sign else "true" for key, sign, text in pairs}
    if options.queues:
        tags[_QUEUES_TAG] = ",".join(options.queues)
    tags |= limits_tag(options.limit)
    shared = {"tags": tags, "beacon": not options.no_beacon, "owner": options.owner}
    return _link_keywords(options) | shared


def _own_keywords(options: Options) -> dict[str, Any]:
    return {
        "name": options.name,
        "listen": options.listen,
        "lan": options.lan,
        "join": options.join,
        "private": options.private,
        "allow_users": options.allow_user,
    }
