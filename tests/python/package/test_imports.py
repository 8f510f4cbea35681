"""The package imports little at first, and still offers every name to programs and checkers."""

from __future__ import annotations

import subprocess
import sys

import headrace
import pytest
from processes import run_script

SLOW = "asyncio concurrent.futures dataclasses inspect json logging re typing uuid zoneinfo"
PROGRAM = """
from collections.abc import Mapping
from typing import TypedDict

import headrace
import numpy

class Order(TypedDict):
    number: int

def use(node: headrace.Node, order: Order, mapping: Mapping[str, int]) -> headrace.JobState:
    node.publish("t", mapping, numpy.zeros(3))
    jobs = [{"topic": "t", "params": {"n": n}} for n in range(3)]
    node.jobs.add_many(jobs)
    headrace.outbox.add(None, "t", order, numpy.zeros(3))
    settings: Mapping[str, object] = node.settings
    node.publish("t", settings, "text")  # type: ignore[call-overload]
    headrace.Nod  # type: ignore[attr-defined]
    return node.jobs.add("t", order, numpy.zeros(3)).info().state
"""


def test_importing_the_package_imports_no_slow_module():
    done = run_script(
        """
        import sys
        before = set(sys.modules)
        import headrace
        print(*set(sys.modules) - before)
        print(headrace.outbox.TABLE)
        """
    )
    imported, table = done.stdout.splitlines()
    assert set(imported.split()) & {*SLOW.split(), "headrace.outbox"} == set()
    assert table == "headrace_outbox"


def test_lazy_names_behave_like_other_names():
    done = run_script(
        """
        import headrace
        assert set(headrace.__all__) <= set(dir(headrace))
        from headrace import *
        print(Retry.__name__)
        """
    )
    assert done.stdout == "Retry\n", done.stderr
    with pytest.raises(AttributeError, match="module 'headrace' has no attribute 'Nod'"):
        _ = headrace.Nod


def test_mypy_accepts_mappings_lists_of_dicts_and_arrays(tmp_path):
    (tmp_path / "program.py").write_text(PROGRAM)
    command = [sys.executable, "-m", "mypy", "--strict", "program.py"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
