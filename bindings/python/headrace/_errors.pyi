"""The exceptions. At run time these classes are in `_headrace`."""

from ._types import JobState

class Error(Exception):
    """The base class of the errors that Headrace raises."""

    code: int
    """The stable number of the error, listed in docs/reference/errors.md."""

class Invalid(Error, ValueError):
    """An argument is invalid."""

class Timeout(Error, TimeoutError):
    """The call did not finish in time.

    Work that the call started, such as a drain or a move, may continue. The message then says how
    to cancel it.
    """

class NotFound(Error, LookupError):
    """The job, queue, node or other object does not exist."""

class Full(Error):
    """A limit is reached or the disk is full, so try again later."""

class Unreachable(Error):
    """A node that the call needs does not answer."""

class OutcomeUnknown(Error):
    """The change may or may not have been stored.

    To avoid a duplicate job or event, repeat the call with `id=error.id`.
    """

    id: str | None
    """The ID of the job or event, if the call had one."""

class Closed(Error):
    """The node or object is closed, or was opened before this process was forked."""

class InUse(Error):
    """The port, the data directory or the name of a durable registration is in use."""

class NoStore(Error):
    """The call needs a store, but the node has no data directory and no owner node."""

class Store(Error):
    """The disk or the database failed."""

class Forbidden(Error):
    """The operation is not allowed, for example publishing to `$sys`."""

class Protocol(Error):
    """Another node violated the protocol."""

class JobFailed(Error):
    """The job finished in a state other than `SUCCEEDED`."""

    id: str | None
    """The ID of the job."""
    state: JobState | None
    """The final state of the job."""
    attempts: int | None
    """The number of failed attempts."""
    traceback: str | None
    """The traceback of the last attempt, or an empty string."""

class Internal(Error):
    """Headrace itself has a bug."""

class RequestFailed(Error):
    """The callbacks that received the request failed."""
