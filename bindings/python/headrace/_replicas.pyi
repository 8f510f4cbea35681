"""Replica sets. At run time this class is in `_headrace`."""

import builtins
from collections.abc import Iterable
from typing import final

from ._replica_info import ReplicaSetInfo
from ._types import Seconds

@final
class Replicas:
    """Creates and manages replica sets, available as `node.replicas`.

    A replica set stores jobs, durable events and schedules on several hosts, so that they outlive
    any one machine. Give a node by its name or its ID. See docs/guides/replication.md.

    Each method waits until its change is complete, and may be repeated after a failure. After
    `Timeout`, a change that has begun goes on. `NotFound` means that there is no such set or node.
    `Unreachable` means that the set has no quorum, or that a node is offline. In a secure cluster,
    a change needs a credential with the role `node`.
    """

    def create(
        self,
        name: str,
        hosts: Iterable[str],
        *,
        wait: bool = True,
        force: bool = False,
        timeout: Seconds = 60.0,
    ) -> ReplicaSetInfo:
        """Creates a set on one to five running nodes with a data directory.

        Does nothing if the set exists with these hosts. Raises `InUse` if the name is taken, or if
        a node hosts another set.

        With `wait`, returns when the hosts have moved their earlier work into the set. The timeout
        starts again whenever that move makes progress. `warnings` names what stays on one disk.

        Raises `Unreachable` if a node that the hosts join has never answered, because that node
        may host a set with this name. `force` creates the set anyway.
        """

    def list(self, timeout: Seconds = 5.0) -> builtins.list[ReplicaSetInfo]:
        """Returns the sets of the cluster, sorted by name."""

    def add(
        self, name: str, host: str, *, wait: bool = True, timeout: Seconds = 600.0
    ) -> ReplicaSetInfo:
        """Adds a running node to the set, and waits until that node has a full copy.

        With `wait`, also waits until the node has moved its earlier work into the set.
        """

    def remove(
        self, name: str, host: str, *, force: bool = False, timeout: Seconds = 30.0
    ) -> ReplicaSetInfo:
        """Removes a host, which may be offline.

        Raises `Invalid` if the remaining hosts that are online would not be a quorum, or if `host`
        is offline and may have the last intact replica.

        Args:
            force: Accepts the loss of the last intact replica. If the set has no primary, makes
                the running `host` leave without asking the other hosts. Work that only this host
                has is then lost to the set.
        """

    def promote(self, name: str, host: str, *, timeout: Seconds = 30.0) -> ReplicaSetInfo:
        """Makes `host` the primary."""

    def recover(
        self, name: str, host: str | None = None, *, force: bool = False, timeout: Seconds = 600.0
    ) -> ReplicaSetInfo:
        """Restarts a set whose quorum is lost for good, with one survivor as its only host.

        Work that only the lost hosts had is lost. Raises `Invalid` if the set has a primary.

        Args:
            host: The survivor. By default, the host with the most recent log.
            force: Recovers although another survivor has a better replica, which otherwise raises
                `Invalid`, or a running host does not report its replica (`Unreachable`).
        """

    def dissolve(self, name: str, heir: str, *, timeout: Seconds = 600.0) -> None:
        """Ends the set, and hands its jobs and its queues over to the node `heir`.

        The finished jobs move with their results.
        """
