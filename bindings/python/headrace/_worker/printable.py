"""Escapes control characters, with which the data of a job could take over a terminal."""

import re

_CONTROLS = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")
_C1_CONTROLS = re.compile(r"[\x80-\x9f]")


def printable(text: str, *, keep_ascii: bool = False) -> str:
    """Keeps line feeds and tabs. The escapes are those of JSON, so a JSON text keeps its value.

    Args:
        text: The text to print.
        keep_ascii: Whether to keep ASCII's control characters too, for example for colours.
    """
    controls = _C1_CONTROLS if keep_ascii else _CONTROLS
    return controls.sub(lambda found: f"\\u{ord(found[0]):04x}", text)
