"""A node raises the format of each store that it opens, so that earlier releases refuse it."""

import base64
import json

import headrace
import pytest
from frozen_work import HOSTS, open_node, open_replica_set
from processes import DEADLINE, run
from releases import RELEASES
from waiting import wait_for

WITH_REPLICA_SETS = ["0.3.0", "0.4.0", "0.5.0", "0.6.0"]


def format_of(folder):
    rows = map(json.loads, run("store", "dump", folder, "--json").stdout.splitlines())
    (row,) = (row for row in rows if bytes.fromhex(row["key"]) == b"mformat")
    return int.from_bytes(base64.b64decode(row["body_base64"]), "big")


@pytest.mark.parametrize("release", RELEASES)
def test_a_store_and_its_later_backups_get_format_4(tmp_path, release):
    data = RELEASES[release].unpack(tmp_path)
    store = data / ("store" if release in WITH_REPLICA_SETS else "data")
    earlier = format_of(store)
    run("store", "backup", data / "before", "--data", store)
    assert format_of(data / "before") == format_of(store) == earlier < 4

    # The oldest stores dial the ports of their former peers, where another test may listen by now.
    with headrace.Node(data=store, cluster="released", moved=True):
        run("store", "backup", data / "after", "--data", store)
    assert format_of(data / "after") == format_of(store) == 4


@pytest.mark.ci
@pytest.mark.parametrize("release", WITH_REPLICA_SETS)
def test_a_replica_set_gets_format_4_through_its_log(tmp_path, release, caplog):
    data = RELEASES[release].unpack(tmp_path)
    earlier = format_of(data / "birch/replica")
    open_node(data, "birch").close()  # Without a quorum, only the host's own store can change.
    assert (format_of(data / "birch"), format_of(data / "birch/replica")) == (4, earlier)

    def formats():
        """A backup shows the applied entries of a running host."""
        backups = [data / f"{host}.{len(list(data.glob(f'{host}.*')))}" for host in HOSTS]
        for host, backup in zip(HOSTS, backups, strict=True):
            run("store", "backup", backup, "--data", data / host, "--yes", code=None)
        return [format_of(backup / part) for backup in backups for part in (".", "replica")]

    with open_replica_set(data, HOSTS, caplog):
        wait_for(lambda: formats() == [4] * 6, DEADLINE, formats)
