"""What calls return. At run time these are classes of _headrace, too."""

from datetime import datetime
from typing import Any, final

from ._reports import Progress
from ._types import JobState, Level, MemberState, Overflow

@final
class Published:
    """What became of a publish."""

    @property
    def id(self) -> str: ...
    @property
    def destinations(self) -> int:
        """Nodes it went to, this one included."""

    @property
    def dropped(self) -> int:
        """Nodes it did not go to for want of room."""

class JobInfo:
    """A job at one moment, as its owner had it. Times are UTC, by the owner's clock."""

    @property
    def id(self) -> str: ...
    @property
    def topic(self) -> str: ...
    @property
    def queue(self) -> str: ...
    @property
    def state(self) -> JobState: ...
    @property
    def level(self) -> Level: ...
    @property
    def priority(self) -> int: ...
    @property
    def attempt(self) -> int:
        """Runs that have failed, and the one that runs."""

    @property
    def max_attempts(self) -> int:
        """2**32 - 1: unlimited."""

    @property
    def deliveries(self) -> int:
        """Dispatches, those handed back unrun not counted."""

    @property
    def owner(self) -> str: ...
    @property
    def consumer(self) -> str | None:
        """The node that runs it, or ran it last."""

    @property
    def added(self) -> datetime: ...
    @property
    def not_before(self) -> datetime | None:
        """While it waits for its time."""

    @property
    def started(self) -> datetime | None:
        """Of the last dispatch."""

    @property
    def finished(self) -> datetime | None: ...
    @property
    def result(self) -> Any:
        """Of a job that succeeded. find() leaves out those above 1 MiB."""

    @property
    def error(self) -> str:
        """Of the last attempt that failed, or why it was given up."""

    @property
    def errors(self) -> list[str]:
        """Of the newest attempts, oldest first."""

    @property
    def traceback(self) -> str:
        """Of the last attempt, if that failed; empty in a list."""

    @property
    def params(self) -> dict[str, Any] | None:
        """find() leaves out those above 16 KiB."""

    @property
    def payload_bytes(self) -> int: ...
    @property
    def added_by(self) -> str | None:
        """The node whose program or handler added it; with `by_client`, whose client."""

    @property
    def by_client(self) -> bool: ...
    @property
    def key(self) -> str | None: ...
    @property
    def unique(self) -> str | None: ...
    @property
    def title(self) -> str | None: ...
    @property
    def tags(self) -> list[str]: ...
    @property
    def expires(self) -> datetime | None: ...
    @property
    def progress(self) -> Progress | None: ...
    @property
    def log(self) -> list[str]:
        """The newest lines of all attempts; `log_dropped` came before."""

    @property
    def log_dropped(self) -> int: ...
    @property
    def kept(self) -> dict[str, Any]:
        """By its handler; empty in a list."""

    @property
    def probation(self) -> bool:
        """Twice it ended without a word: it runs alone now, and `crashes` counts."""

    @property
    def crashes(self) -> int: ...
    @property
    def stopping(self) -> bool:
        """It was stopped or removed, and ends when its handler does."""

    @property
    def retry_of(self) -> str | None: ...
    @property
    def retried_as(self) -> str | None: ...
    @property
    def why(self) -> str | None:
        """It is QUEUED still, in a sentence; None in a list."""

class Member:
    """A node of the cluster, as this node believes it to be."""

    @property
    def id(self) -> str: ...
    @property
    def name(self) -> str: ...
    @property
    def state(self) -> MemberState: ...
    @property
    def endpoint(self) -> str: ...
    @property
    def incarnation(self) -> int: ...
    @property
    def tags(self) -> dict[str, str]: ...
    @property
    def data_endpoint(self) -> str: ...
    @property
    def advert_version(self) -> int:
        """Of what it says it consumes and listens to."""

    @property
    def since(self) -> datetime:
        """When it came into that state, by this machine's clock."""

    @property
    def round_trip(self) -> float | None:
        """Seconds, of pings, smoothed. None: of this node itself, or none was answered yet."""

    @property
    def clock_skew(self) -> float | None:
        """Seconds that its clock is ahead of this node's. None: as for `round_trip`."""

class RegistrationInfo:
    """A registration of a node, and its counters: events since it was made."""

    @property
    def id(self) -> int: ...
    @property
    def topic(self) -> str: ...
    @property
    def sink(self) -> bool: ...
    @property
    def where(self) -> str: ...
    @property
    def group(self) -> str: ...
    @property
    def overflow(self) -> Overflow: ...
    @property
    def queue(self) -> int | None: ...
    @property
    def offered(self) -> int: ...
    @property
    def acted(self) -> int:
        """Calls that have ended."""

    @property
    def failed(self) -> int:
        """Those that raised."""

    @property
    def dropped(self) -> int:
        """Because it was too slow."""

    @property
    def left(self) -> int | None:
        """Evaluations, if they are counted."""
