"""Compares what a program printed with the output that a page shows."""

import re

PAIRING_CODE = r"\b[0-9A-Z]{4}(?:-[0-9A-Z]{4}){3}\b"
# Values that differ from run to run. A page shows one example, which stands for any of its kind.
VARYING = [
    r"\b[0-9a-f]{32}\b",  # an id
    r"\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)?",  # a time
    r"(?<=:)[3-6]\d{4}\b",  # a port that the kernel chose
    PAIRING_CODE,
]
SPECIAL = re.compile("|".join(f"({kind})" for kind in [*VARYING, r"\.\.\."]))
# Log lines that arrive at unpredictable moments. Pages leave them out. The reader checks the
# reported deaths at the end of a page.
BACKGROUND_LOG = re.compile(
    r"^.*(?:Z INFO (?:member\.\w+|change\.made): | is dead: it has crashed"
    r"|: no node answers there; | is nearly full \(|still waiting for job ).*\n",
    re.MULTILINE,
)
DEATH = re.compile(r"(\S+) \([0-9a-f]{32}\) at \S+ is dead")


def tidy(text):
    """The text without empty or erased lines, and with one space between words."""
    text = re.sub(r"[^\n]*\r\x1b\[K", "", text) if "\x1b[K" in text else text
    return "".join(" ".join(line.split()) + "\n" for line in text.splitlines() if line.strip())


def line_pattern(line):
    if line == "...":
        return r"(?:.*\n)*?"
    parts, end = [], 0
    for found in SPECIAL.finditer(line):
        parts += [re.escape(line[end : found.start()]), [*VARYING, ".*"][found.lastindex - 1]]
        end = found.end()
    return "".join([*parts, re.escape(line[end:]), r"\n"])


def pattern(shown):
    """A regular expression for tidy output. `...` stands for any text, or alone for any lines."""
    return re.compile("".join(map(line_pattern, tidy(shown).splitlines())))
