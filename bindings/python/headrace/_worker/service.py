"""Serves --http and notifies systemd, with the code of the daemon."""

from __future__ import annotations

import contextlib
import math
import os
from collections.abc import Iterator

from .._headrace import Node, _Service

_HEALTHY_FOR = 30.0


class Service:
    """Create it before the app is imported, which may start threads or processes."""

    def __init__(self, http: str | None) -> None:
        self._service = _Service()
        # The constructor has removed these variables too, but Python keeps a copy.
        for name in ("NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC"):
            os.environ.pop(name, None)
        self._http = http
        self.url: str | None = None

    @contextlib.contextmanager
    def serving(self) -> Iterator[None]:
        """Answers requests inside the block, so also while a large store opens."""
        with contextlib.closing(self._service):
            if self._http is not None:
                self.url = self._service.listen(self._http)
            yield

    @contextlib.contextmanager
    def watching(self, node: Node) -> Iterator[None]:
        """Feeds the watchdog while the node's loop answers. The node must outlast the block."""
        with contextlib.closing(self._service):
            self._service.watch(node)
            yield

    def ready(self, status: str, has_store: bool) -> None:
        self._service.ready(status, has_store)

    def set_trouble(self, text: str) -> None:
        """Makes /healthz and /readyz answer 503 with this text, unless the text is empty."""
        self._service.set_trouble(text)

    def renew(self, expires: bool) -> None:
        """If this sign of life `expires`, the health checks and the watchdog need another soon."""
        self._service.renew(_HEALTHY_FOR if expires else math.inf)

    def stopping(self) -> None:
        self._service.stopping("Waiting for running jobs")
