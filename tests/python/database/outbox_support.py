"""The manual's examples, and rows for the tests of headrace.outbox."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import headrace
from headrace import outbox

MANUAL = (Path(__file__).resolve().parents[3] / "docs/guides/database-outbox.md").read_text()


def examples(language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", MANUAL, re.MULTILINE | re.DOTALL)


def jobs_at(node: headrace.Node) -> list[int]:
    """Their numbers, in the order in which they were added."""
    return [job.params["n"] for job in node.jobs.find()]


def add(connection: Any, *numbers: int) -> None:
    for n in numbers:
        outbox.add(connection, "work", {"n": n})
    connection.commit()
