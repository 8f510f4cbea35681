"""Adds and lists the registrations of a daemon, and publishes events for them."""

from __future__ import annotations

import json
import pathlib
import signal
from typing import Any

from commands import at
from processes import Daemon, run


def register(node: Daemon, *what: str) -> int:
    return int(run("register", "add", *what, *at(node)).stdout)


def publish(node: Daemon, topic: str, *more: str, **options: Any) -> None:
    run("pub", topic, *more, *at(node), **options)


def kept(node: Daemon) -> list[dict[str, Any]]:
    return json.loads(run("register", "list", "--json", *at(node)).stdout)


def row(node: Daemon, number: int | None) -> dict[str, Any]:
    return next(row for row in kept(node) if row["number"] == number)


def lines_of(file: pathlib.Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []


def restarted(node: Daemon, *more: str, signum: int = signal.SIGKILL) -> Daemon:
    node.stop(signum)
    node.close()
    return Daemon("--data", node.data, *more)


def table(topic: str, **settings: str) -> str:
    lines = [f'{key} = "{value}"' for key, value in {"topic": topic, **settings}.items()]
    return "\n".join(["[[register]]", *lines, ""])


FROM = "from=me@example.org"
