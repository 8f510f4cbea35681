"""Reads the output of `headrace status`."""

from __future__ import annotations


def troubles(status):
    """The troubles by code. The disk of the machine that runs the tests may really be low."""
    return {one["code"]: one for one in status["troubles"] if one["code"] != "disk.low"}


def hosts(status):
    return {host["name"]: host for host in status["hosts"]}


def row(text, first):
    (line,) = (line for line in text.splitlines() if line.startswith(f"{first}  "))
    return line.split()
