"""What a set measures about its hosts: their disks, their clocks and their histories."""

import contextlib
import shutil

import headrace
import pytest
from harness import Programs
from processes import run
from replica_harness import PATIENCE, SET, Cluster, rebuilt
from waiting import wait_for


@pytest.fixture
def idle(tmp_path, request):
    with (
        Programs(tmp_path) as programs,
        contextlib.closing(Cluster(programs, request.node.originalname)) as cluster,
    ):
        cluster.start()
        yield cluster


def trouble_of(info, host):
    return next(one.trouble or "" for one in info.hosts if one.name == host.name)


def test_a_hung_disk_in_an_idle_set_is_named_and_does_not_count(idle):
    primary = idle.wait_healthy()
    victim, other = idle.others(primary)
    victim.set_disk(sync_ms=3_600_000)
    info = idle.wait_until("the disk is named", lambda info: "disk" in trouble_of(info, victim))
    assert (info.state, info.survives) == ("degraded", 0)
    with pytest.raises(headrace.Invalid, match="no longer be a quorum"):
        idle.node.replicas.remove(SET, other.name)
    victim.set_disk()
    idle.wait_healthy()


def test_a_host_with_a_wrong_clock_gives_up_its_role_and_expires_nothing(idle):
    wrong = idle.wait_healthy()
    jobs = [idle.node.jobs.add("waits", expires="1d"), idle.node.jobs.add("later", delay="7d")]
    wrong.set_clock(40 * 86_400)
    successor = idle.wait_primary(idle.others(wrong))
    idle.wait_until(
        "the clock is named", lambda info: f"clock of {wrong.name} disagrees" in str(info.warnings)
    )
    with pytest.raises(headrace.Invalid, match="clock"):
        idle.promote(wrong)
    successor.kill()
    idle.wait_primary(idle.others(wrong, successor))
    states = [idle.node.jobs.get(job.id, timeout=PATIENCE).state for job in jobs]
    assert states == ["QUEUED", "DELAYED"]


def put_back_in_place(copy, folder):
    """Replaces the files and keeps the directories, as the rollback of a snapshot does."""
    for path in folder.rglob("*"):
        if path.is_file():
            path.unlink()
    shutil.copytree(copy, folder, dirs_exist_ok=True)


def test_work_that_a_rolled_back_host_has_denied_is_reported_and_its_files_are_kept(idle, tmp_path):
    holder = idle.wait_healthy()
    forgetful, absent = idle.others(holder)
    absent.kill()
    forgetful.kill()
    shutil.copytree(forgetful.data, tmp_path / "snapshot")
    forgetful.start()
    idle.node.jobs.add("before", timeout=PATIENCE)
    idle.node.jobs.add("before", timeout=PATIENCE)
    holder.kill()
    forgetful.kill()
    put_back_in_place(tmp_path / "snapshot", forgetful.data)
    forgetful.start()
    absent.start()
    idle.wait_primary([forgetful, absent])

    with rebuilt(holder):
        holder.start()
        holder.daemon.wait_for_log("replica.diverged", timeout=PATIENCE)
    wait_for(lambda: list(holder.data.glob("replica.kept-*")), PATIENCE, "the files are kept")
    idle.wait_healthy()
    assert "replica.damaged" not in holder.daemon.log()
    idle.node.jobs.add("after", timeout=PATIENCE)
    idle.promote(holder)
    assert [job.topic for job in idle.node.jobs.find(timeout=PATIENCE)] == ["after"]

    (kept,) = holder.data.glob("replica.kept-*")
    status = run("status", "--json", "--node", holder.endpoint, code=None, timeout=PATIENCE)
    assert "replicas.set_aside" in status.stdout
    run("store", "salvage", kept, "--node", holder.endpoint, timeout=PATIENCE)
    topics = [job.topic for job in idle.node.jobs.find(timeout=PATIENCE)]
    assert topics == ["after", "before", "before"]
