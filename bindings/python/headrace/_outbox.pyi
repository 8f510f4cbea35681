"""The node's outbox of durable events. At run time this class is in `_headrace`."""

from datetime import datetime
from typing import final

from ._durable import OutboxInfo, OutboxRow, Replayed

@final
class Outbox:
    """The durable events that a node stores, available as `node.outbox`.

    The outbox has one entry (row) for each event and destination. A `destination` is `NAME@NODE`
    for the delivery stream to a durable registration, `NAME/inbox` for the inbox of this node's
    registration, or `NAME` for all of these. `None` selects every destination. See
    docs/guides/durable-events.md.

    For the table in your own database, see the module `headrace.outbox`.
    """

    def info(self, destination: str | None = None) -> OutboxInfo:
        """Returns the state and the counters of the destinations."""

    def rows(
        self,
        destination: str | None = None,
        state: str = "DEAD",
        id: str | None = None,
        after: int = 0,
        limit: int = 100,
    ) -> list[OutboxRow]:
        """Returns entries in the state `"DEAD"` (dead letters), `"PENDING"` or `"SENT"`.

        Args:
            id: Returns only this event's entries, with their payloads.
            after: Returns only entries with a higher `number`.
            limit: The page size, up to 10,000.
        """

    def retry(self, destination: str | None = None, id: str | None = None) -> int:
        """Queues `DEAD` entries again, after the pending ones, and returns their number."""

    def discard(self, destination: str | None = None, id: str | None = None) -> int:
        """Deletes `DEAD` entries and returns their number."""

    def drop(self, destination: str) -> int:
        """Deletes the pending entries, undelivered, and returns their number.

        `"TOPIC/unmatched"` names the events that are kept until a durable registration matches.
        `TOPIC` may be a pattern.
        """

    def forward(self, source: str, target: str) -> int:
        """Moves the pending entries of one stream to another, in order, and returns their number.

        Both are written `NAME@NODE`, and their registrations need the same name and topic. Entries
        that were stored for both streams are not moved, but deleted from `source`. Raises `InUse`
        if the receiver of `source` is online and its stream is not paused.
        """

    def replay(self, registration: str, since: datetime) -> Replayed:
        """Delivers the handled events that were published at or after `since` again, in order.

        `registration` is `NAME` or `NAME@NODE`, and may be on any node. Only the events that its
        `keep_sent` has kept can be replayed, so compare `oldest` in the result with `since`. The
        call returns when the events have joined the end of the inbox. After `OutcomeUnknown`, the
        replay may go on, also through a restart.
        """

    def pause(self, destination: str) -> None:
        """Pauses delivery until `resume()`, even through restarts."""

    def resume(self, destination: str) -> None:
        """Resumes delivery after `pause()` or a freeze."""

    def remove(self, destination: str) -> None:
        """Removes a durable registration, and deletes its undelivered events on all nodes."""

    def relay_once(self) -> int:
        """Sends the pending entries now, even after `stop()`, and returns the number sent."""

    def purge_once(self) -> int:
        """Deletes `SENT` entries older than `keep_sent`, and returns their number."""

    def nudge(self) -> None:
        """Ends the backoff of the entries that wait for their next attempt."""

    def stop(self) -> None:
        """Stops sending on all delivery streams, until `start()` or the node's next start."""

    def start(self) -> None:
        """Undoes `stop()`."""

    def is_running(self) -> bool:
        """Returns `False` while sending is stopped by `stop()`."""
