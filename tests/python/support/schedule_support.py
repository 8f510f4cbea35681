"""Writes schedules for the file of a daemon, and reads the output of `headrace schedule`."""

from __future__ import annotations

from commands import ask

NEVER_SOON = "at 2096-01-01 00:00"


def rows(text):
    """Of `schedule show`: the values of each label."""
    width = text.index(text.split()[1], len("schedule"))
    found = {}
    for line in text.splitlines():
        label = line[:width].strip() or next(reversed(found))
        found.setdefault(label, []).append(line[width:])
    return found


def names(node):
    return [one["name"] for one in ask(node, "schedule list")]


def table(name, when=NEVER_SOON):
    return f'[[schedule]]\nname = "{name}"\nwhen = "{when}"\njob = "work.a"\n'
