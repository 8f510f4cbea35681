"""The files of one host are damaged or out of date, while its replica set is under load."""

import contextlib
import os
import shutil

import headrace
import pytest
from replica_harness import rebuilt


def flip(path):
    data = bytearray(path.read_bytes())
    for at in range(min(10, len(data) // 2), len(data), 500):
        data[at] ^= 0x55
    path.write_bytes(data)


def truncate(path):
    os.truncate(path, path.stat().st_size // 2)


def start_and_try_to_promote(cluster, host):
    with rebuilt(host):
        host.start()
        with contextlib.suppress(headrace.Error):
            cluster.promote(host)
    cluster.wait_healthy()
    cluster.promote(host)  # The ledger reads the rebuilt replica.


@pytest.mark.parametrize(
    ("files", "damage"),
    [
        ("*.ldb", flip),
        ("*.log", truncate),
        pytest.param("*.ldb", truncate, marks=pytest.mark.long),
        pytest.param("*.log", flip, marks=pytest.mark.long),
        ("MANIFEST-*", flip),
        pytest.param("MANIFEST-*", truncate, marks=pytest.mark.long),
        pytest.param("CURRENT", flip, marks=pytest.mark.long),
        ("CURRENT", truncate),
    ],
)
def test_a_damaged_replica_is_rebuilt_and_spreads_no_damage(cluster, load, files, damage):
    victim = cluster.others(cluster.wait_healthy())[0]
    victim.kill()
    victim.start()  # Opening a store turns its log into a table.
    cluster.wait_healthy()
    load.goes_on()
    load.goes_on()
    victim.kill()
    paths = list(victim.replica.rglob(files))
    assert paths
    victim.note(f"{damage.__name__} {files}")
    for path in paths:
        damage(path)
    start_and_try_to_promote(cluster, victim)
    load.verify()


@pytest.mark.parametrize("damage", [flip, truncate])
def test_a_host_whose_remembered_configuration_is_damaged_stays_in_the_set(cluster, load, damage):
    victim = cluster.others(cluster.wait_healthy())[0]
    victim.kill()
    victim.note(f"{damage.__name__} replica.config")
    damage(victim.data / "replica.config")
    victim.start()
    cluster.wait_healthy()
    cluster.promote(victim)
    load.verify()


@pytest.mark.regular
def test_a_replica_that_was_restored_from_a_copy_is_rebuilt(cluster, load, tmp_path):
    victim = cluster.others(cluster.wait_healthy())[0]
    victim.kill()
    shutil.copytree(victim.replica, tmp_path / "copy")
    victim.start()
    cluster.wait_healthy()
    load.goes_on()
    victim.kill()
    victim.lose_replica()
    shutil.copytree(tmp_path / "copy", victim.replica)
    start_and_try_to_promote(cluster, victim)
    load.verify()
