"""The interface between `App` and the in-memory store of the tests and the eager mode."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Protocol

from .._headrace import Client, Node, RunningJob
from .._values import Signature
from .jobs import JobRef
from .routes import Route


class LocalTask(Protocol):
    """The members of `Task` that an interceptor uses."""

    is_async: bool
    options: Mapping[str, Any]
    _signature: Signature

    def run_job(self, job: RunningJob) -> Any: ...
    async def arun_job(self, job: RunningJob) -> Any: ...


class LocalApp(Protocol):
    """The members of `App` that an interceptor uses."""

    @property
    def tasks(self) -> Mapping[str, LocalTask]: ...
    @property
    def _include(self) -> Sequence[str]: ...


class Interceptor(Protocol):
    """Replaces the node and the outbox table of an eager app, or of every app in a test."""

    def include(self, app: LocalApp) -> None: ...
    def route(self, app: LocalApp, db: object, parent: RunningJob | None) -> Route: ...
    def find(self, id: str) -> JobRef: ...
    def node(self) -> Node: ...


of_test: Interceptor | None = None


class Redirection:
    """Makes every app use the node of a test, and leaves the apps' own clients as they are."""

    current: Redirection | None = None

    def __init__(self, endpoint: str) -> None:
        self.endpoint = endpoint
        self.clients: dict[object, Client] = {}  # By app.

    @contextmanager
    def applied(self) -> Iterator[None]:
        before, Redirection.current = Redirection.current, self
        try:
            yield
        finally:
            Redirection.current = before
            while self.clients:
                self.clients.popitem()[1].close()
