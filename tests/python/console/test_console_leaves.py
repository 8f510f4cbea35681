"""Leaves in the console."""

# ruff: noqa: F811 - the tests take the imported fixture `ui`

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack

import headrace
import pytest
from browsing import NARROW, Ui, ui  # noqa: F401
from consoles import Server

pytestmark = pytest.mark.ci


@pytest.fixture
def gate(node: headrace.Node) -> Iterator[headrace.Node]:
    """A member without a store, in a cluster with 60 leaves on barn and 5 on shed."""
    with ExitStack() as nodes:
        for number in range(65):
            tags = {"headrace.host": "barn" if number < 60 else "shed"}
            leaf = headrace.Node(name=f"w{number:02}", leaf=True, join=[node.endpoint], tags=tags)
            nodes.enter_context(leaf).consume("work", lambda job: None, parallel=1)
        yield nodes.enter_context(headrace.Node(name="gate", join=[node.endpoint]))


def test_many_leaves_are_counted_by_host_and_listed_in_pages(ui: Ui, gate: headrace.Node) -> None:
    console: Server = ui.console(gate.endpoint)
    cluster = console.wait("cluster", lambda one: one["unlisted_leaves"] == 65)
    assert len(cluster["nodes"]) == 2 and not cluster["missing"]
    shed = console.get("cluster", host="shed")
    leaves = [one for one in shed["nodes"] if one["leaf"]]
    assert [(one["host"], one["endpoint"]) for one in leaves] == [("shed", "")] * 5
    assert shed["unlisted_leaves"] == 60

    page = ui.open(console, "/cluster", viewport=NARROW)
    ui.shows_as_text(page, "2 nodes and 65 leaves", "0 of 60 slots busy")
    ui.fits(page)
    page.get_by_role("link", name="60 leaves").click()
    rows = page.get_by_role("table", name="Nodes").locator("tbody tr")
    ui.expect(rows).to_have_count(50)
    ui.fits(page)
    page.get_by_role("button", name="Next page of Nodes").click()
    ui.expect(rows).to_have_count(10)
    page.get_by_label("Filter Nodes").fill("w07")
    ui.expect(rows).to_have_count(1)
    ui.expect(rows).to_contain_text("barn/w07")
