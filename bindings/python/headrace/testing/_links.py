"""The state of a parent in a test."""

from __future__ import annotations

from typing import Generic, Literal, TypeVar

Job = TypeVar("Job")


class Wait(Generic[Job]):
    """The parts that a job waits for. `mode` is as `PartsMode` in core/call/workflow/step.h."""

    def __init__(
        self, parts: list[Job], mode: Literal["fail", "run", "stop", "take_over", "on_error"]
    ) -> None:
        self.parts = parts
        self.mode = mode
        self.unfinished = len(parts)
