"""Runs commands of the program `headrace` at a node, and reads their output."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from contextlib import contextmanager
from typing import Any

import pytest
from processes import PROGRAM, Daemon, Program, Terminal, run

ID = re.compile(r"[0-9a-f]{32}")
TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z")


def complaint(*arguments: str, code: int, **options: Any) -> str:
    """The one line on stderr of a run that must fail, with nothing on stdout."""
    done = run(*arguments, code=code, **options)
    assert done.stdout == ""
    lines = done.stderr.splitlines()
    assert len(lines) == 1, lines
    return lines[0]


def at(node: Daemon) -> tuple[str, str]:
    return "--node", node.endpoint


def say(node, words, *more, **options):
    return run(*words.split(), *more, *at(node), **options)


def ask(node, words, *more, **options):
    return json.loads(say(node, words, *more, "--json", **options).stdout)


def worker(node, script, *more, **options):
    return Program("job", "run", "work.>", *at(node), *more, "--", "sh", "-c", script, **options)


def with_file(folder, text):
    """The options of a daemon with that file."""
    (folder / "node.toml").write_text(text)
    return "--config", str(folder / "node.toml"), "--data", str(folder / "data")


def consume(action, **settings):
    settings = {"topic": "work.a", "action": action, **settings}
    return "[[consume]]\n" + "".join(f"{k} = {json.dumps(v)}\n" for k, v in settings.items())


def in_terminal(*arguments: str, columns: int) -> list[str]:
    """The lines that a command prints in a terminal."""
    env = os.environ | {"COLUMNS": str(columns)}
    with Terminal([PROGRAM, *arguments], ["stdout"], stdin=subprocess.DEVNULL, env=env) as terminal:
        assert terminal.wait() == 0
    return terminal.stdout.text().splitlines()


def reply_at_terminal(reply: str, *arguments: object, code: int, **options: Any) -> str:
    """Runs a command in a terminal, and replies to its question. Returns what the screen shows."""
    with Terminal([PROGRAM, *arguments], **options) as terminal:
        terminal.stdout.wait_for_match(r"\? \[y/N\]")
        terminal.type(reply + "\n")
        assert terminal.wait() == code, terminal.report()
    return str(terminal.stdout.text())


@contextmanager
def watch_terminal(node, words):
    """Runs a command in a terminal of 80 columns. Yields a function that awaits some output."""
    command = [PROGRAM, *words.split(), *at(node)]
    env = os.environ | {"COLUMNS": "80"}
    with Terminal(command, ["stdout", "stderr"], stdin=subprocess.DEVNULL, env=env) as terminal:
        yield lambda text: terminal.stdout.wait_for_match(re.escape(text)).string


Command = tuple[str, ...]
ENVIRONMENT = {"VIRTUAL_ENV": sys.prefix}  # `headrace worker` looks for the package there.
# Only the optimized build has the benchmarks, and the marker `ci` makes a case run there.
WITHOUT_AND_WITH_BENCH = [
    pytest.param(False, id="own"),
    pytest.param(True, id="bench", marks=pytest.mark.ci),
]


def read_pages(command: Command = ()) -> dict[Command, str]:
    text = run(*command, "--help", env=os.environ | ENVIRONMENT).stdout
    pages = {command: text}
    if (
        text.startswith(" ".join(("usage: headrace", *command, "COMMAND ")))
        or "\nCommands:\n" in text
    ):
        for name in re.findall(r"^  ([a-z][\w-]*)  ", text, re.MULTILINE):
            pages |= read_pages((*command, name))
    return pages
