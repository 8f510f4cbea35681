"""The only store restarts on an empty directory, as when its volume is not mounted."""

# ruff: noqa: F811 - the tests take the imported fixture `site`

import contextlib
import json
import shlex
import sqlite3

import headrace
import pytest
from headrace import outbox
from processes import Daemon, reserved_endpoint, run
from status_output import troubles
from waiting import wait_for
from worker_site import DEADLINE, site  # noqa: F401

pytestmark = pytest.mark.slow

APP = """
import headrace
app = headrace.App("shop")

@app.task(schedule="every 1s")
def tick() -> None: ...

@app.task
def mail() -> None: ...
"""


@pytest.mark.parametrize(
    ("name", "leaf", "is_killed"),
    [("anvil", (), False), ("birch", (), True), ("birch", ("--leaf",), True)],
    ids=["same name", "same address", "leaf"],
)
def test_the_old_store_is_reported_and_the_worker_goes_on_once_it_is_given_up(
    site, name, leaf, is_killed
):
    address, database = reserved_endpoint(), site.folder / "shop.db"
    (site.folder / "shop.py").write_text(APP)
    database.touch()

    def status():
        done = run("status", "--json", "--timeout", "20s", "--node", address, code=None)
        return json.loads(done.stdout)

    def replaced_store():
        """For a few seconds, a killed store may be reported as merely offline."""
        trouble = troubles(status()).get("owner.offline")
        return trouble if trouble and "another data directory" in trouble["message"] else None

    def has_run(topic):
        with headrace.connect(address) as client:
            return client.jobs.count(topic=topic, state="SUCCEEDED")

    with Daemon("--name", "anvil", "--data", site.folder / "right", listen=address) as first:
        options = ("--node", address, "--processes=1", "--database", f"sqlite:{database}")
        site.start(*options, leaf=leaf, app="shop:app")
        wait_for(lambda: has_run("shop.tick"), DEADLINE)
        if is_killed:
            first.kill()
    with Daemon("--name", name, "--data", site.folder / "empty", listen=address):
        trouble = wait_for(replaced_store, DEADLINE, interval=0.3)
        assert trouble["severity"] == "critical"
        assert "old data directory" in trouble["remedies"][0]["purpose"]
        run(*shlex.split(trouble["remedies"][-1]["command"])[1:], "--yes")
        with contextlib.closing(sqlite3.connect(database, timeout=DEADLINE)) as db, db:
            outbox.create(db)
            outbox.add(db, "shop.mail")
        wait_for(lambda: has_run("shop.tick") and has_run("shop.mail"), DEADLINE, interval=0.2)
        assert not troubles(status())
