"""Replica sets in a browser."""

# ruff: noqa: F811 - the tests take the imported fixture `ui`

from __future__ import annotations

from pathlib import Path

import pytest
from browsing import NARROW, Ui, ui  # noqa: F401
from replica_sets import Cluster

pytestmark = pytest.mark.ci


def test_a_set_shows_its_hosts_and_a_lost_quorum(ui: Ui, tmp_path: Path) -> None:
    with Cluster(tmp_path) as cluster:
        cluster.start("a", "b")
        cluster.create()
        page = ui.open(ui.console(cluster["a"].endpoint), "/", viewport=NARROW)
        sets = page.get_by_role("table", name="Replica sets")
        for word in ("main", "Healthy", "Primary", "Backup", "No failure"):
            ui.expect(sets).to_contain_text(word)
        ui.expect(page.get_by_role("table", name="Hosts")).not_to_contain_text("main")
        ui.fits(page)

        cluster.start("c")
        cluster.run("job", "add", "idle", at=cluster["c"])
        ui.expect(
            page.get_by_role("link", name="c has 1 unfinished job on one disk")
        ).to_be_visible()
        ui.expect(page.get_by_role("heading", name="1 note")).to_be_visible()

        cluster["b"].kill()
        page.get_by_role("link", name="it has no quorum").click()
        ui.expect(page.get_by_role("heading", name="main")).to_be_visible()
        ui.expect(sets).to_contain_text("Unavailable")
        ui.expect(sets).to_contain_text("Offline")
        ui.expect(page.get_by_role("button", name="Drain")).to_have_count(0)
