from __future__ import annotations

import atexit
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

import headrace

# Tests import helpers by module name from support/ and from their own folder, so no two files
# under tests/python may have the same name.
sys.path.append(str(Path(__file__).parent / "support"))

from databases import db, server  # noqa: E402, F401 - fixtures
from processes import isolate_environment  # noqa: E402

pytest.register_assert_rewrite("frozen_work")
isolate_environment()
# A command that writes a credential needs a real folder.
os.environ["XDG_CONFIG_HOME"] = tempfile.mkdtemp(prefix="headrace_config_")
os.environ["STATE_DIRECTORY"] = os.environ["XDG_CONFIG_HOME"]  # For the stores of leaf workers.
atexit.register(shutil.rmtree, os.environ["XDG_CONFIG_HOME"], ignore_errors=True)
STORE_RECORDS = Path(os.environ["STATE_DIRECTORY"], "headrace-folders")


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, exitstatus: int) -> None:
    if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and terminalreporter.config.option.markexpr:
        terminalreporter.line(
            "No case has run. If all cases of a file have the marker ci, slow, regular or long, "
            "put that marker into the file's pytestmark, so that CTest leaves the file out."
        )


@pytest.fixture(autouse=True)
def _forget_earlier_stores() -> None:
    """An earlier test may have left jobs under a name and a port that this test uses too."""
    shutil.rmtree(STORE_RECORDS, ignore_errors=True)


@pytest.fixture
def node(tmp_path: Path) -> Iterator[headrace.Node]:
    """A node with a store, alone."""
    with headrace.Node(name="alone", data=tmp_path / "alone") as opened:
        yield opened


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[tuple[headrace.Node, headrace.Node]]:
    """An owner with a store, and a node without one that has joined it."""
    with headrace.Node(name="owner", data=tmp_path / "owner") as owner:
        with headrace.Node(name="joined", join=[owner.endpoint]) as joined:
            joined.wait_ready(20)
            yield owner, joined
