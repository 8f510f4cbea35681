from __future__ import annotations

import atexit
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import textwrap
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

import headrace

# Tests import helpers from support/ and from the tests of other folders by module name, so no two
# files under tests/python may have the same name.
sys.path += sorted(str(folder) for folder in Path(__file__).parent.glob("[a-z]*") if folder.is_dir())

from databases import db, server  # noqa: E402, F401 - fixtures

# Nodes of one test find none of another's. Who tests the beacon asks for a port of its own.
os.environ["HEADRACE_BEACON"] = "off"
# A developer's own credential must not change a test.
os.environ["XDG_CONFIG_HOME"] = tempfile.mkdtemp(prefix="headrace_config_")
os.environ.pop("HEADRACE_CREDENTIAL", None)
os.environ.pop("HEADRACE_MIGRATE", None)
atexit.register(shutil.rmtree, os.environ["XDG_CONFIG_HOME"], ignore_errors=True)


def wait_for(holds: Callable[[], object], timeout: float = 20.0) -> None:
    """Until holds() is true; fails after `timeout` seconds."""
    deadline = time.monotonic() + timeout
    while not holds():
        assert time.monotonic() < deadline, f"not within {timeout} s"
        time.sleep(0.005)


def times_out(call: Callable[[], object], pattern: str) -> None:
    """Repeats a call with a short timeout until its Timeout error matches the pattern.

    On a loaded machine the call can time out at an earlier step, with another message.
    """
    deadline = time.monotonic() + 30
    while True:
        with pytest.raises(headrace.Timeout) as raised:
            call()
        if re.search(pattern, str(raised.value)):
            return
        assert time.monotonic() < deadline, f"{pattern!r} is not in: {raised.value}"


def closed_port() -> int:
    """A loopback port that refuses connections. It stays bound, so no other test can take it."""
    holder = socket.socket()
    atexit.register(holder.close)
    holder.bind(("127.0.0.1", 0))
    return holder.getsockname()[1]


def reserved_endpoint() -> str:
    """A loopback endpoint for a node that restarts. No other test gets its port in between."""
    holder = socket.socket()
    atexit.register(holder.close)
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    return f"tcp://127.0.0.1:{holder.getsockname()[1]}"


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


def run_script(
    code: str, *arguments: object, timeout: float = 60.0
) -> subprocess.CompletedProcess[str]:
    """Runs `code` as a program of its own."""
    return subprocess.run(
        [sys.executable, "-X", "faulthandler", "-c", textwrap.dedent(code), *map(str, arguments)],
        capture_output=True, text=True, timeout=timeout, check=False, cwd=Path(__file__).parent / "support",
    )  # fmt: skip
