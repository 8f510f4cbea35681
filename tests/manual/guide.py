"""Types the command lines of the operator's guide on the farm's hosts, and checks their output."""

import re

from page import ROOT, blocks
from terminal import PATIENCE
from waiting import wait_for

PAGE = ROOT / "docs/operations/operators-guide.md"
COMMAND = re.compile(r"^(anvil|birch|cedar)# (.*)\n", re.MULTILINE)
QUESTION = "[y/N] y\n"
# These commands change nothing, so they are repeated until the farm has reached the page's state.
LOOKS = re.compile(r"headrace (status|job (list|log|show))\b")
# The other commands exit with 0.
EXIT_CODES = {"farm: WARNING": 1, "farm: CRITICAL": 2, " STOPPED ": 1}

ID = r"\b(?:[0-9a-f]{32}|[0-9a-f]{8})\b"
# The page shows one example of these values, which stands for any value of its kind.
VARYING = [
    ID,
    r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d",  # a time
    r"(?<![=\w])\d+(?:\.\d)?[smhd]\b",  # an age
    r"\b\d+(?:\.\d)? [kMGT]B\b",  # a size
    r"\b\d+\.\d+\.\d+\b",  # a version
]
SPECIAL = re.compile("|".join(f"({kind})" for kind in [*VARYING, r" ?\.\.\.(?: \.\.\.)* ?"]))


def one_line(text):
    """The width of an age or a size decides where a message wraps, so line ends do not count."""
    return " ".join(text.split())


def pattern(shown):
    """A regular expression for the output, with a group for each ID. `...` stands for any text."""
    kinds = [f"({ID})", *VARYING[1:], ".*"]
    text, parts, end = one_line(shown), [], 0
    for found in SPECIAL.finditer(text):
        parts += [re.escape(text[end : found.start()]), kinds[found.lastindex - 1]]
        end = found.end()
    return re.compile("".join([*parts, re.escape(text[end:])]))


class Guide:
    def __init__(self, reader):
        self.reader = reader
        self.blocks = [b for b in blocks(PAGE.read_text()) if "tested by" in b.directives]
        self.real_ids = {}  # By the ID that the page shows.

    def take(self, words):
        """Takes the page's next block, which must contain these words."""
        block = self.blocks.pop(0)
        assert words in block.text, f"the block at line {block.line} lacks {words!r}"
        return block.text

    def follow(self, words):
        _, *steps = COMMAND.split(self.take(words))
        while steps:
            host, command, shown, *steps = steps
            command = re.sub(ID, lambda example: self.real_ids[example[0]], command)
            self.type(host, command, shown)

    def type(self, host, command, shown):
        terminal = self.reader.terminal("", host)
        expected = pattern(shown.replace(QUESTION, QUESTION.removesuffix("y\n")))
        code = next((code for words, code in EXIT_CODES.items() if words in shown), 0)
        last = {}

        def attempt():
            terminal.start(command + ("\ny" if QUESTION in shown else ""))
            last.update(code=terminal.finish(), printed=terminal.take())
            return last["code"] == code and expected.fullmatch(one_line(last["printed"]))

        def difference():
            return (
                f"`{command}` on {host} exits with {code} and prints:\n{shown}\n"
                f"It exited with {last['code']} and printed:\n{last['printed']}"
            )

        match = (
            wait_for(attempt, PATIENCE, difference, interval=0.2)
            if LOOKS.match(command)
            else attempt()
        )
        assert match, f"the page says that {difference()}"
        self.real_ids |= dict(zip(re.findall(ID, shown), match.groups(), strict=True))
