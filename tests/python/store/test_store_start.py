"""What a store says at its start, and what it keeps from its last start."""

import logging

import headrace
import pytest
from expectations import records
from processes import Daemon, reserved_endpoint, run
from waiting import wait_for


def test_a_daemon_says_after_ready_whether_its_store_is_new(tmp_path):
    data = str(tmp_path / "data")
    with Daemon("--data", data) as first:
        first.wait_for_log(f"created a new store in {data}")
        for _ in range(2):
            run("job", "add", "work", "--node", first.endpoint)
    with Daemon("--data", data) as second:
        second.wait_for_log(f"opened the store in {data}, with 2 unfinished jobs")
        assert "created" not in second.log()


def test_a_store_is_still_new_after_a_start_that_has_failed(node, tmp_path):
    data = str(tmp_path / "data")
    run("node", "--data", data, "--listen", node.endpoint, code=1)
    with Daemon("--data", data) as daemon:
        daemon.wait_for_log("created a new store")


def test_a_store_keeps_the_name_of_its_last_start(tmp_path, caplog):
    caplog.set_level(logging.INFO, "headrace")
    names = []
    for name in None, None, "anvil", None, "birch", None:
        with headrace.Node(name=name, data=tmp_path) as node:
            names.append(node.name)
    assert names == [names[0], names[0], "anvil", "anvil", "birch", "birch"]
    assert sum("created a new store" in one for one in records(caplog, logging.INFO)) == 1


@pytest.mark.slow
@pytest.mark.parametrize(("name", "shared"), [("anvil", "name"), ("birch", "address")])
def test_a_store_in_the_wrong_folder_hears_of_its_namesake(tmp_path, name, shared):
    address = reserved_endpoint()
    with headrace.Node(join=address) as camera:
        with Daemon("--name", "anvil", "--data", str(tmp_path / "right"), listen=address) as first:
            wait_for(lambda: len(camera.members()) == 2)
        with Daemon("--name", name, "--data", str(tmp_path / "wrong"), listen=address) as second:
            second.wait_for_log(f"with this store's {shared}, which has the ID {first.ready['id']}")
