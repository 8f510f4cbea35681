"""The only store restarts on an empty directory, as when its disk is lost or not mounted."""

# ruff: noqa: F811 - the tests take the imported fixture `site`

import contextlib
import json
import shlex
import sqlite3
import time
from functools import partial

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

@app.on_failure
def alert(failure: headrace.TaskFailure) -> None: ...
"""


def status(address):
    done = run("status", "--json", "--timeout", "20s", "--node", address, code=None)
    return json.loads(done.stdout)


def offline_store(address, words):
    """For a few seconds, a killed store may be reported as merely offline."""
    trouble = troubles(status(address)).get("owner.offline")
    return trouble if trouble and words in trouble["message"] else None


def has_run(address, topic):
    with headrace.connect(address) as client:
        return client.jobs.count(topic=topic, state="SUCCEEDED")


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

    with Daemon("--name", "anvil", "--data", site.folder / "right", listen=address) as first:
        options = ("--node", address, "--processes=1", "--database", f"sqlite:{database}")
        site.start(*options, leaf=leaf, app="shop:app")
        wait_for(lambda: has_run(address, "shop.tick"), DEADLINE)
        if is_killed:
            first.kill()
    with Daemon("--name", name, "--data", site.folder / "empty", "--yes", listen=address):
        cause = "another data directory"
        trouble = wait_for(partial(offline_store, address, cause), DEADLINE, interval=0.3)
        assert (trouble["severity"], trouble["subject"]) == ("critical", "anvil")
        assert "old data directory" in trouble["remedies"][0]["purpose"]
        run(*shlex.split(trouble["remedies"][-1]["command"])[1:], "--yes")
        with contextlib.closing(sqlite3.connect(database, timeout=DEADLINE)) as db, db:
            outbox.create(db)
            outbox.add(db, "shop.mail")
        for topic in ("shop.tick", "shop.mail"):
            wait_for(partial(has_run, address, topic), DEADLINE, interval=0.2)
        assert not troubles(status(address))


@pytest.mark.parametrize("leaf", [(), ("--leaf",)], ids=["member", "leaf"])
def test_a_store_with_another_name_and_address_reports_the_store_that_workers_wait_for(site, leaf):
    old, new = reserved_endpoint(), reserved_endpoint()
    (site.folder / "shop.py").write_text(APP)
    with Daemon("--name", "anvil", "--data", site.folder / "lost", listen=old) as first:
        worker = site.start("--node", f"{old},{new}", leaf=leaf, app="shop:app")
        wait_for(lambda: has_run(old, "shop.tick"), DEADLINE)
        first.kill()
    with Daemon("--name", "birch", "--data", site.folder / "empty", listen=new):
        hooks = "failure hooks of its workers may not apply"
        trouble = wait_for(partial(offline_store, new, hooks), DEADLINE, interval=0.3)
        assert (trouble["severity"], trouble["subject"]) == ("critical", "anvil")
        assert "another data directory" not in trouble["message"]
        run("host", "forget", "anvil", "--yes", "--node", new)
        wait_for(lambda: has_run(new, "shop.tick"), DEADLINE, interval=0.2)
        worker.wait_for_log("called no hook")
        assert not troubles(status(new))


def test_two_stores_that_only_share_a_leaf_are_reported_until_one_joins_the_other(site):
    (site.folder / "shop.py").write_text(APP)
    address = reserved_endpoint()
    options = ("--name", "anvil", "--data", site.folder / "anvil")
    with Daemon("--name", "birch", "--data", site.folder / "birch") as birch:
        with Daemon(*options, listen=address) as anvil:
            site.start("--node", f"{birch.endpoint},{address}", leaf=("--leaf",), app="shop:app")
            trouble = wait_for(
                lambda: troubles(status(birch.endpoint)).get("cluster.split"),
                DEADLINE,
                interval=0.5,
            )
            assert (trouble["severity"], trouble["subject"]) == ("warning", "anvil")
            assert address in trouble["message"]
            assert f"remove '$store.{anvil.ready['id']}'" in trouble["remedies"][0]["command"]
            assert troubles(status(address))["cluster.split"]["subject"] == "birch"
        join = shlex.split(trouble["remedies"][1]["command"])[2:]
        with Daemon(*options, *join, listen=address):
            time.sleep(12)  # A leaf reports a store after 10 s.
            assert not troubles(status(birch.endpoint))
            assert not troubles(status(address))


def test_a_forgotten_store_that_returns_alone_is_reported_and_the_advice_merges_it(site):
    (site.folder / "shop.py").write_text(APP.replace('(schedule="every 1s")', ""))
    old, new = reserved_endpoint(), reserved_endpoint()
    options = ("--name", "anvil", "--data", site.folder / "anvil")
    with Daemon(*options, listen=old) as anvil, headrace.connect(old) as client:
        worker = site.start("--node", f"{old},{new}", leaf=("--leaf",), app="shop:app")
        client.jobs.add("shop.mail", delay="8s")
        anvil.kill()
    with (
        Daemon("--name", "birch", "--data", site.folder / "birch", listen=new),
        headrace.connect(new) as client,
    ):
        wait_for(partial(offline_store, new, "anvil"), DEADLINE, interval=0.3)
        run("host", "forget", "anvil", "--yes", "--node", new)
        worker.wait_for_log("declared its queues")  # The app has neither queues nor schedules.
        assert "$hook.shop.alert" in client.settings
        with Daemon(*options, listen=old):
            trouble = wait_for(
                lambda: troubles(status(new)).get("cluster.split"), DEADLINE, interval=0.5
            )
            assert has_run(old, "shop.mail")
            worker.wait_for_log("anvil, which the cluster has retired or forgotten")
        reinstate, join = (shlex.split(remedy["command"]) for remedy in trouble["remedies"])
        run(*reinstate[1:])
        with Daemon(*options, *join[2:], listen=old):
            wait_for(lambda: not troubles(status(new)), DEADLINE, interval=0.5)
            assert not troubles(status(old))


def remove_tick(worker, store):
    """The store refuses until it knows that the worker has stopped."""
    worker.stop()
    command = "schedule", "remove", "shop.tick", "--node", store.endpoint
    wait_for(lambda: run(*command, code=None).returncode == 0, DEADLINE, interval=0.3)


def test_a_worker_that_declares_its_app_again_leaves_a_removed_schedule_alone(site):
    (site.folder / "shop.py").write_text(APP)
    with Daemon("--name", "anvil", "--data", site.folder / "anvil") as anvil:
        start = partial(site.start, "--node", anvil.endpoint, leaf=("--leaf",), app="shop:app")
        remove_tick(start(), anvil)
        worker = start()
        options = ("--name", "birch", "--data", site.folder / "birch", "--join", anvil.endpoint)
        with Daemon(*options) as birch, headrace.connect(birch.endpoint) as client:
            birch.wait_for_log("met the leaf")
            wait_for(lambda: "$hook.shop.alert" in client.settings, DEADLINE)
            anvil.stop()
            wait_for(partial(offline_store, birch.endpoint, "anvil"), DEADLINE, interval=0.3)
            run("host", "forget", "anvil", "--yes", "--node", birch.endpoint)
            worker.wait_for_log("declared its queues")
            assert not client.schedules.list()


def test_a_removal_and_a_suspension_outlast_a_workers_start(site):
    (site.folder / "shop.py").write_text(APP)
    with (
        Daemon("--data", site.folder / "anvil") as anvil,
        headrace.connect(anvil.endpoint) as client,
    ):
        start = partial(site.start, "--node", anvil.endpoint, "--processes=1", app="shop:app")
        remove_tick(start(), anvil)
        start().wait_for_log("the schedule stays removed")
        assert "shop.tick" not in client.schedules
        run("schedule", "resume", "shop.tick", "--node", anvil.endpoint)
        run("schedule", "suspend", "shop.tick", "--node", anvil.endpoint)
        start()
        assert [info.state for info in client.schedules.list()] == ["suspended"]


def test_a_worker_declares_nothing_again_at_the_successor_of_its_store(site):
    (site.folder / "shop.py").write_text(APP)
    with Daemon("--name", "anvil", "--data", site.folder / "anvil") as anvil:
        worker = site.start("--node", anvil.endpoint, leaf=("--leaf",), app="shop:app")
        options = ("--name", "birch", "--data", site.folder / "birch", "--join", anvil.endpoint)
        with Daemon(*options) as birch:
            birch.wait_for_log("met the leaf")
            run("host", "retire", "anvil", "--yes", "--node", anvil.endpoint)
            anvil.stop()
            time.sleep(6)  # The worker looks at its stores every 2 s.
            assert "declared its queues" not in worker.log()
