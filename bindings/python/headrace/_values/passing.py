"""The parameter `$parts`, which tells a task to take its first argument from its job's parts.

The value is a map. `as` is `"list"` for the results of all parts, or `"one"` for the result of the
only part. `topics` names the tasks of the parts, because each result is stored as the return
annotation of its own task directs. If there are several topics, `order` has one character for each
part, where "0" stands for the first topic and each later code point for the next topic.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from .converter import Mismatch

PARTS = "$parts"
_FIRST = ord("0")


def describe_parts(topics: Sequence[str], *, as_list: bool) -> dict[str, Any]:
    """Returns the value of `$parts` for parts with these topics."""
    codes = {topic: chr(_FIRST + number) for number, topic in enumerate(dict.fromkeys(topics))}
    description: dict[str, Any] = {"as": "list" if as_list else "one", "topics": list(codes)}
    if len(codes) > 1:
        description["order"] = "".join([codes[topic] for topic in topics])
    return description


class Passing:
    """Reads a value of `$parts`. The constructor raises Mismatch."""

    def __init__(self, description: Any) -> None:
        if type(description) is not dict or description.get("as") not in ("list", "one"):
            raise Mismatch(f'{PARTS}: expected a map whose "as" is "list" or "one"')
        self.as_list: bool = description["as"] == "list"
        self.topics: list[str] = description.get("topics", [])
        self._order: str = description.get("order", "")
        if type(self.topics) is not list or type(self._order) is not str:
            raise Mismatch(f'{PARTS}: "topics" must be a list, and "order" a string')

    def topic_of(self, index: int) -> str | None:
        """Returns the topic of a part, if the description has it."""
        number = ord(self._order[index]) - _FIRST if index < len(self._order) else 0
        return str(self.topics[number]) if 0 <= number < len(self.topics) else None
