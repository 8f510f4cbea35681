"""The pytest plugin of Headrace. See docs/guides/tasks.md.

pytest loads this module in every test run of the environment. It is therefore outside the package
`headrace`, which is imported only when a test asks for a fixture.
"""

from __future__ import annotations

import socket
from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from headrace import Node
    from headrace.testing import AppTester


@pytest.fixture
def headrace_node(
    tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Node]:
    """A Headrace node with an empty store, which only the nodes of this test discover.

    During the test, every App uses this node. HEADRACE_NODE names the node, so headrace.connect()
    and subprocesses use it by default. A node with `lan=True` stays on loopback.
    """
    from headrace import Node  # noqa: PLC0415
    from headrace._tasks.interception import Redirection  # noqa: PLC0415

    with socket.socket(type=socket.SOCK_DGRAM) as beacon:
        # With SO_REUSEADDR before the bind, the kernel could choose the port of another test.
        beacon.bind(("127.0.0.1", 0))
        beacon.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        monkeypatch.setenv("HEADRACE_BEACON", f"test:{beacon.getsockname()[1]}")
        with Node(data=tmp_path_factory.mktemp("headrace")) as node:
            monkeypatch.setenv("HEADRACE_NODE", node.endpoint)
            with Redirection(node.endpoint).applied():
                yield node


@pytest.fixture
def headrace_app() -> Iterator[AppTester]:
    """Collects the jobs of all Headrace apps in `.jobs`, until `.run_all()` runs them."""
    from headrace.testing import AppTester  # noqa: PLC0415

    with AppTester() as tester:
        yield tester
