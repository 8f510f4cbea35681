"""Finds the pages of the manual, and reads their code blocks.

docs/internals/contributing.md describes the blocks and the directives in front of them.
"""

import re
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DIRECTIVES = ("terminal", "machine", "await", "retry", "fails", "tested by", "not run")

FENCE = re.compile(
    r"^(?P<directives>(?:<!-- .* -->\n)*)(?P<indent> *)```(?P<language>\w*)\n"
    r"(?P<text>(?:.*\n)*?)(?P=indent)```$",
    re.MULTILINE,
)
FILE_NAME = re.compile(r"(?:#!.*\n)?(?:#|//|--) ([\w./-]+\.\w+)\n")


@dataclass
class Block:
    language: str
    text: str
    line: int
    directives: dict = field(default_factory=dict)

    @property
    def file_name(self):
        """The name under which the reader saves the block, if its first comment gives one."""
        found = FILE_NAME.match(self.text)
        return found[1] if found and self.language not in ("console", "text") else None


def pages():
    found = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("examples/**/*.md")]
    return sorted(found)


def read_directives(comments):
    directives = {}
    for comment in re.findall(r"<!-- (.*) -->", comments):
        name, _, value = comment.partition(":")
        assert name in DIRECTIVES, f"unknown directive {name!r}; there are {DIRECTIVES}"
        directives[name] = value.strip()
    return directives


def blocks(markdown):
    return [
        Block(
            found["language"],
            re.sub(rf"(?m)^{found['indent']}", "", found["text"]),
            markdown.count("\n", 0, found.start("language")) + 1,
            read_directives(found["directives"]),
        )
        for found in FENCE.finditer(markdown)
    ]


def prose(markdown):
    """The page without its code blocks."""
    return FENCE.sub("", markdown)
