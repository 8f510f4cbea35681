"""Looks up facts in the pages, the source and the program, so that tests can compare them."""

import os
import re
import sys

from page import ROOT
from processes import run_command


def read(pattern):
    """The text of all files that match, of which there must be at least one."""
    files = sorted(ROOT.glob(pattern))
    assert files, f"there is no {pattern}"
    return "".join(file.read_text() for file in files)


def find(pattern, text):
    """All matches. Finding none means that the source has changed its form."""
    found = re.findall(pattern, text, re.MULTILINE)
    assert found, f"nothing matches {pattern}"
    return found


def rows(markdown):
    """The cells of each table row, without the headings."""
    tables = re.findall(r"^\|---.*\n((?:\|.*\n)+)", markdown, re.MULTILINE)
    lines = "".join(tables).splitlines()
    return [[cell.strip() for cell in line[1:-1].split("|")] for line in lines]


def run(programs, *arguments):
    env = os.environ | {"VIRTUAL_ENV": sys.prefix}  # for `headrace worker`
    return run_command([programs / "headrace", *arguments], env=env, code=None)
