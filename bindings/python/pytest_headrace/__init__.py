"""The pytest plugin of Headrace. See docs/guides/tasks.md.

pytest loads this module in every test run of the environment. It is therefore outside the package
`headrace`, which is imported only when a test asks for a fixture.
"""

from __future__ import annotations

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
    """A Headrace node with an empty store, which discovers no other node.

    HEADRACE_NODE names the node, so headrace.connect() and subprocesses use it by default.
    """
    from headrace import Node  # noqa: PLC0415

    with Node(data=tmp_path_factory.mktemp("headrace"), beacon=False) as node:
        monkeypatch.setenv("HEADRACE_NODE", node.endpoint)
        yield node


@pytest.fixture
def headrace_app() -> Iterator[AppTester]:
    """Collects the jobs of all Headrace apps in `.jobs`, until `.run_all()` runs them."""
    from headrace.testing import AppTester  # noqa: PLC0415

    with AppTester() as tester:
        yield tester
