"""The commands that ask every node, while the disk of one owner hangs.

Unlike a frozen daemon, such an owner answers pings. So the cluster never declares it dead, and a
command waits for its whole timeout.
"""

from contextlib import contextmanager

import headrace
import pytest
from commands import ask, at, consume, say, with_file
from processes import PROGRAM, Daemon, Terminal
from shim_control import overwrite, shim_in
from waiting import first_that, wait_for

# A program with a sanitizer cannot preload the shim, and the count of a bulk change waits for 30 s.
pytestmark = pytest.mark.ci

HUNG = 3_600_000


@pytest.fixture
def anvil(tmp_path):
    with Daemon("--name", "anvil", "--data", str(tmp_path / "anvil")) as daemon:
        yield daemon


@pytest.fixture
def birch(anvil, tmp_path):
    """A second owner, which consumes work.a. Its handler does not finish."""
    disk = tmp_path / "disk"
    overwrite(disk, 0, 0, 0)
    shim = ("env", f"LD_PRELOAD={shim_in(tmp_path)}", f"DISK_STATE={disk}")
    options = with_file(tmp_path, consume("exec", command="exec sleep 600"))
    options += ("--name", "birch", "--join", anvil.endpoint, "--drain", "0.1")
    with Daemon(*options, prefix=shim) as daemon:
        daemon.disk = disk
        yield daemon


@contextmanager
def hung_disk(daemon):
    overwrite(daemon.disk, HUNG)
    try:
        with headrace.connect(daemon.endpoint) as client, pytest.raises(headrace.OutcomeUnknown):
            client.jobs.add("unsynced", timeout=1)
        yield
    finally:
        overwrite(daemon.disk, 0)


def test_a_queue_shows_the_load_of_a_consumer_whose_disk_hangs(anvil, birch):
    say(anvil, "job add work.a")
    with headrace.connect(anvil.endpoint) as client:

        def show():
            report = client.queues["default"].info(timeout=2)
            loads = [(one.running, one.hwm > 0) for one in report.consumers]
            return [owner.name for owner in report.away], loads

        first_that(lambda shown: shown == ([], [(1, True)]), show)
        with hung_disk(birch):
            assert show() == (["birch"], [(1, True)])


def test_a_bulk_change_includes_an_owner_that_returns_during_the_prompt(anvil, birch):
    for owner in (anvil, birch):
        say(owner, "job add idle --tag batch")
    wait_for(lambda: ask(anvil, "job count --everywhere", code=None)["count"] == 2)
    command = [PROGRAM, "job", "stop", "--tag", "batch", "--everywhere", *at(anvil)]
    with hung_disk(birch), Terminal(command) as terminal:
        terminal.stdout.wait_for_match(r"stop up to 1 job\? \[y/N\]")
        overwrite(birch.disk, 0)
        terminal.type("y\n")
        assert terminal.wait() == 0
    assert "stopped 2" in terminal.stdout.text()
