"""Runs `headrace console`, and calls its routes over plain HTTP."""

from __future__ import annotations

import http.client
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import headrace
from processes import Program
from waiting import first_that, wait_for

ROOT = Path(__file__).resolve().parents[3]
PATIENCE = 60


class Server:
    """A console for a node, or for an endpoint. Use it as a context manager."""

    def __init__(self, node: Any, *options: str, timeout: str = "20s", **popen: Any) -> None:
        endpoint = getattr(node, "endpoint", node)
        port = () if "--http" in options else ("--http", "0")
        command = ["console", "--json", "--node", endpoint, "--timeout", timeout]
        self.process = Program(*command, *port, *options, **popen)
        with self.process.starting():
            printed = json.loads(self.process.line())
            assert "url" in printed, printed
        self.url, self.address, self.token = printed["url"], printed["address"], printed["token"]
        self.port = int(self.address.rpartition(":")[2])

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *failure: Any) -> None:
        self.process.close()
        self.process.__exit__(*failure)

    def request(
        self, path: str, body: Any = None, method: str = "", **headers: str
    ) -> tuple[http.client.HTTPResponse, bytes]:
        link = http.client.HTTPConnection("127.0.0.1", self.port, timeout=2 * PATIENCE)
        try:
            headers = {"Authorization": f"Bearer {self.token}"} | headers
            link.request(method or ("GET" if body is None else "POST"), path, body, headers)
            response = link.getresponse()
            return response, response.read()
        finally:
            link.close()

    def ask(self, path: str, body: Any = None, **headers: str) -> tuple[int, Any]:
        response, text = self.request(path, body, **headers)
        return response.status, json.loads(text)

    def answer(self, path: str) -> Any:
        """Repeats a GET while it is pending or names an unknown node. The answer may be cached."""
        status, answer = first_that(lambda one: one[0] in (200, 400, 500), lambda: self.ask(path))
        assert status == 200, answer
        return answer

    def refusal(self, path: str, body: Any = None, **headers: str) -> tuple[int, str]:
        status, answer = first_that(
            lambda one: one[0] != 202, lambda: self.ask(path, body, **headers)
        )
        return status, answer["error"]["message"]

    def renew(self) -> None:
        """Empties the cache, as even a failed change does. A read-only console keeps its cache."""
        self.ask("/api/job/stop", "{}")

    def get(self, route: str, **parameters: Any) -> Any:
        """Returns a new answer, because the cache keeps a slow scan for up to ten minutes."""
        self.renew()
        return self.answer(f"/api/{route}?{urlencode(parameters)}")

    def wait(self, route: str, holds: Callable[[Any], object], **parameters: Any) -> Any:
        """Returns the first answer for which `holds` is true."""
        return first_that(holds, lambda: self.get(route, **parameters))

    def post(self, route: str, **body: Any) -> Any:
        status, answer = self.ask(f"/api/{route}", json.dumps(body))
        assert status == 200, answer
        return answer


def await_report(node: headrace.Node, owner: str, unfinished: int) -> None:
    """Waits until `node` has the report by which it remembers `owner` when `owner` is offline."""

    def reports() -> list[Any]:
        ids = [member.id for member in node.members() if member.name == owner]
        return [node.settings.get(f"$owner.{one}") or {} for one in ids]

    first_that(lambda found: any(one.get("unfinished") == unfinished for one in found), reports)


class Receiver:
    """A durable registration whose events become dead letters while `broken` is true."""

    def __init__(self, node: headrace.Node, name: str, topic: str = "", error: str = "no") -> None:
        self.node, self.name, self.topic, self.error = node, name, topic or name, error
        self.broken = True
        self.handled: list[int] = []
        node.subscribe(self.topic, self._handle, durable=headrace.Durable(name, max_attempts=1))

    def _handle(self, event: headrace.Event) -> None:
        if self.broken:
            raise ValueError(self.error)
        self.handled.append(event.params["n"])

    def dead(self) -> list[int]:
        return [row.params["n"] for row in self.node.outbox.rows(self.name, limit=1000)]

    def fail(self, *numbers: int, params: Any = None, **options: Any) -> list[str]:
        """Returns the IDs of new dead letters."""
        publish = self.node.publish
        stored = [
            publish(self.topic, {"n": n} | (params or {}), durable=True, require=1, **options)
            for n in numbers
        ]
        wait_for(lambda: set(numbers) <= set(self.dead()), PATIENCE)
        return [one.id for one in stored]
