from typing import final

from ._durable import OutboxInfo, OutboxRow

@final
class Outbox:
    """What a node keeps for durable registrations. Calls from any thread.

    A destination is NAME@NODE for a stream, NAME/inbox for an inbox, or NAME for all of these."""

    def info(self, destination: str | None = None) -> OutboxInfo: ...
    def rows(
        self,
        destination: str | None = None,
        state: str = "DEAD",
        id: str | None = None,
        after: int = 0,
        limit: int = 100,
    ) -> list[OutboxRow]:
        """DEAD, PENDING or SENT, behind the number `after`; with payloads, if asked for by id."""

    def retry(self, destination: str | None = None, id: str | None = None) -> int:
        """DEAD rows join the end. How many."""

    def discard(self, destination: str | None = None, id: str | None = None) -> int:
        """Erases DEAD rows. How many."""

    def drop(self, destination: str) -> int:
        """Erases what waits. How many."""

    def pause(self, destination: str) -> None: ...
    def resume(self, destination: str) -> None: ...
    def remove(self, destination: str) -> None:
        """The registration, for the whole cluster, with what waits for it anywhere."""

    def relay_once(self) -> int:
        """Sends what waits, also while stopped, as far as destinations take it. How many."""

    def purge_once(self) -> int:
        """Erases SENT rows beyond `keep_sent`. How many."""

    def nudge(self) -> None:
        """What waits for its next attempt has it now."""

    def stop(self) -> None: ...
    def start(self) -> None: ...
    def is_running(self) -> bool: ...
