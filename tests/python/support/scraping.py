"""A daemon with --http, and what its endpoints answer."""

from __future__ import annotations

import http.client
import re
import shutil
from contextlib import closing
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
from processes import DEADLINE, Daemon, run_command

ROOT = Path(__file__).parents[3]


def needs_promtool(test: Any) -> Any:
    missing = shutil.which("promtool") is None
    skip = pytest.mark.skipif(missing, reason="promtool is missing; run tools/setup --all")
    return pytest.mark.ci(skip(test))


def promtool(*arguments: str | Path, text: str = "") -> None:
    run_command(["promtool", *arguments], input=text)


def samples(text: str) -> dict[str, float]:
    """The value of each series. Its key is the name and the labels, as they are written."""
    lines = [line.rsplit(" ", 1) for line in text.splitlines() if not line.startswith("#")]
    values = {series: float(value) for series, value in lines}
    assert len(values) == len(lines), "a series appears twice"
    return values


def families(text: str) -> dict[str, tuple[str, str]]:
    """The type and the help of each metric."""
    found = re.findall(r"(?m)^# HELP (\S+) (.*)\n# TYPE \1 (\S+)$", text)
    return {name: (kind, meaning) for name, meaning, kind in found}


class HttpDaemon(Daemon):
    def __init__(self, data: Path, *arguments: str, **options: Any) -> None:
        super().__init__("--data", str(data), "--http", "0", *arguments, **options)
        with self.starting():
            assert self.line().startswith("data=")
            self.url = self.line().removeprefix("http=")
        self.address = ("127.0.0.1", urlsplit(self.url).port or 0)

    def request(
        self, path: str, method: str = "GET", headers: dict[str, str] | None = None
    ) -> tuple[http.client.HTTPResponse, bytes]:
        with closing(http.client.HTTPConnection(*self.address, timeout=DEADLINE)) as connection:
            connection.request(method, path, headers=headers or {})
            with connection.getresponse() as response:
                return response, response.read()

    def get(self, path: str) -> tuple[int, str]:
        response, body = self.request(path)
        return response.status, body.decode()

    def scrape(self) -> str:
        """A complete scrape. On a loaded machine, a scrape may be late or lack the queues."""
        for _ in range(10):
            status, text = self.get("/metrics")
            if status == 200 and samples(text)["headrace_scrape_complete"] == 1:
                return text
        raise AssertionError(text)
