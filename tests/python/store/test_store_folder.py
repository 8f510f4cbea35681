"""A store does not start in a folder in which it would hide or repeat other work."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import headrace
import pytest
from commands import ENVIRONMENT, complaint
from processes import Daemon, reserved_endpoint, run
from waiting import wait_for

APP = """
import headrace
app = headrace.App("shop")

@app.task
def mail() -> None: ...
"""

Work = Callable[[headrace.Node], object]


def add_job(node: headrace.Node) -> None:
    node.jobs.add("pay")


def add_delayed_job(node: headrace.Node) -> None:
    node.jobs.add("pay", delay="1h")


def add_job_to_a_set(node: headrace.Node) -> None:
    node.replicas.create("main", [node.name])
    node.jobs.add("pay")


def leave_event(node: headrace.Node) -> None:
    with headrace.Node(data=Path("billing"), join=node.endpoint) as billing:
        billing.wait_ready(20)
        billing.subscribe("order", lambda _: None, durable="billing")
    node.publish("order.paid", durable=True, require=1)


def finish_all_work(node: headrace.Node) -> None:
    seen: list[headrace.Event] = []
    node.subscribe("order", seen.append, durable="billing")
    node.publish("order.paid", durable=True, require=1)
    node.consume("pay", lambda _: None)
    node.jobs.add("pay").result(20)
    wait_for(lambda: seen)


@pytest.fixture
def anvil(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """The options of a store, apart from its directory."""
    monkeypatch.chdir(tmp_path)
    return {"name": "anvil", "listen": reserved_endpoint()}


def leave_store(options: dict[str, Any], work: Work = add_job) -> None:
    with headrace.Node(data="right", **options) as node:
        work(node)


@pytest.mark.parametrize(
    "work",
    [add_job, add_delayed_job, leave_event, pytest.param(add_job_to_a_set, marks=pytest.mark.slow)],
)
def test_a_new_store_does_not_replace_unfinished_work(anvil: dict[str, Any], work: Work) -> None:
    leave_store(anvil, work)
    with pytest.raises(headrace.Invalid, match="right still holds unfinished work.*force"):
        headrace.Node(data="wrong", **anvil)
    assert not Path("wrong").exists()
    headrace.Node(data="wrong", force=True, **anvil).close()
    for data in ("wrong", "right"):  # Neither store is new now.
        headrace.Node(data=data, **anvil).close()


def test_a_store_without_work_or_folder_is_replaced(anvil: dict[str, Any]) -> None:
    leave_store(anvil, finish_all_work)
    with headrace.Node(data="second", **anvil) as second:
        add_job(second)
    shutil.rmtree("second")
    headrace.Node(data="third", **anvil).close()


def test_another_name_address_or_cluster_is_another_store(anvil: dict[str, Any]) -> None:
    leave_store(anvil)
    for other in ({"name": "birch"}, {"listen": reserved_endpoint()}, {"cluster": "other"}):
        headrace.Node(data=next(iter(other)), **anvil | other).close()
    with pytest.raises(headrace.Invalid, match="unfinished work"):
        headrace.Node(data="wrong", **anvil)


def test_a_store_without_a_name_is_refused_only_at_a_relative_path(anvil: dict[str, Any]) -> None:
    del anvil["name"]
    leave_store(anvil)
    with pytest.raises(headrace.Invalid, match="unfinished work"):
        headrace.Node(data="wrong", **anvil)
    headrace.Node(data=Path("chosen").absolute(), **anvil).close()


def test_a_start_that_has_failed_leaves_the_store_new(anvil: dict[str, Any]) -> None:
    with headrace.Node(data="right", **anvil) as node:
        add_job(node)
        with pytest.raises(headrace.InUse):
            headrace.Node(data="wrong", **anvil)
    with pytest.raises(headrace.Invalid, match="unfinished work"):
        headrace.Node(data="wrong", **anvil)


def test_a_moved_store_is_not_new(anvil: dict[str, Any]) -> None:
    leave_store(anvil)
    shutil.copytree("right", "copy")
    with headrace.Node(data="copy", **anvil) as copy:
        assert copy.jobs.count() == 1


def test_a_daemon_needs_yes(tmp_path: Path) -> None:
    with Daemon("--name", "anvil", "--data", tmp_path / "right") as first:
        run("job", "add", "pay", "--node", first.endpoint)
    wrong = "--name", "anvil", "--data", tmp_path / "wrong"
    refusal = complaint("node", *wrong, "--listen", first.endpoint, code=1)
    assert str(tmp_path / "right") in refusal and "--yes" in refusal
    with Daemon(*wrong, "--yes", listen=first.endpoint):
        pass


@pytest.mark.slow
def test_a_worker_needs_yes_to_start_on_a_backup(tmp_path: Path) -> None:
    (tmp_path / "shop.py").write_text(APP)
    headrace.Node(data=tmp_path / "data").close()
    run("store", "backup", tmp_path / "backup", "--data", tmp_path / "data")
    worker = "worker", "shop:app", "--data", "backup", "--listen", reserved_endpoint()
    options = {"cwd": tmp_path, "env": os.environ | ENVIRONMENT}
    refused = run(*worker, "--burst", code=None, **options)
    assert refused.returncode != 0 and "is a backup" in refused.stderr
    assert "Traceback" not in refused.stderr
    run(*worker, "--burst", "--processes=1", "--yes", timeout=60, **options)


def test_a_restore_drill_does_not_disable_the_original(tmp_path: Path) -> None:
    data, backup, drill = (tmp_path / name for name in ("data", "backup", "drill"))

    def refusal(folder: Path) -> str:
        return complaint("node", "--data", folder, "--listen", reserved_endpoint(), code=1)

    with Daemon("--data", data):
        run("store", "backup", backup, "--data", data)
        run("store", "restore", backup, "--data", drill)
        with Daemon("--data", drill):
            pass
    assert f"copy of the stopped store in {data}" in refusal(drill)
    with Daemon("--data", data):
        pass
    with Daemon("--data", drill, "--moved"):
        pass
    assert f"copy of the stopped store in {drill}" in refusal(data)


@pytest.mark.parametrize("rival", ["staging/data/db", "production/node.toml"])
def test_a_relative_path_in_a_file_does_not_lead_to_another_store(
    tmp_path: Path, rival: str
) -> None:
    production, config = tmp_path / "production", tmp_path / "staging" / "node.toml"
    headrace.Node(data=production / "data").close()
    config.parent.mkdir()
    config.write_text('data = "data"')
    run("store", "backup", tmp_path / "first", "--config", config, cwd=production)
    (tmp_path / rival).mkdir(parents=True)
    for command in (["node"], ["store", "backup", tmp_path / "second"]):
        refused = run(*command, "--config", config, cwd=production, code=None)
        assert refused.returncode != 0 and "write an absolute path" in refused.stderr
