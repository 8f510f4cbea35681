"""Single files of a store that another program deletes while the node runs."""

# ruff: noqa: F811 - the tests take the imported fixture `cluster`

import contextlib
from pathlib import Path

import headrace
import pytest
from processes import ANY_PORT, Daemon, run
from replica_sets import Cluster, cluster  # noqa: F401
from waiting import wait_for


def delete(folder: Path, pattern: str) -> None:
    files = list(folder.glob(pattern))
    assert files
    for file in files:
        file.unlink()


def rotate(folder: Path, pattern: str) -> None:
    logs = list(folder.glob(pattern))
    assert logs
    for log in logs:
        log.rename(f"{log}.1")
        log.touch()


def test_rotating_the_logs_of_a_stopped_store_or_its_backup_loses_nothing(tmp_path: Path) -> None:
    data, backup = tmp_path / "data", tmp_path / "backup"
    with Daemon("--data", data) as daemon, headrace.connect(daemon.endpoint) as client:
        client.jobs.add_many([{"topic": "work"}] * 20)
        run("store", "backup", backup, "--data", data)
    rotate(tmp_path, "*/db/*.log")
    for folder in (data, backup):
        with headrace.Node(data=folder, beacon=False, moved=folder == backup) as node:
            assert node.jobs.count() == 20


def test_a_log_that_was_rotated_after_a_crash_is_refused(tmp_path: Path) -> None:
    data = tmp_path / "data"
    with Daemon("--data", data) as daemon, headrace.connect(daemon.endpoint) as client:
        client.jobs.add("work")
        daemon.kill()
        daemon.wait()
    rotate(data, "db/*.log")
    assert "emptied" in run("store", "check", data, code=1).stdout
    assert "emptied" in run("node", "--data", data, "--listen", ANY_PORT, code=1).stderr
    assert "incomplete" in run("store", "backup", tmp_path / "copy", "--data", data, code=1).stderr


@pytest.mark.parametrize("rest", ["", "\n"])
def test_a_backup_after_a_log_was_emptied_is_whole_or_refused(tmp_path: Path, rest: str) -> None:
    data, backup = tmp_path / "data", tmp_path / "backup"
    with Daemon("--data", data) as daemon, headrace.connect(daemon.endpoint) as client:
        client.jobs.add_many([{"topic": "work"}] * 10)
        for log in data.glob("db/*.log"):
            log.write_text(rest)
        wait_for(lambda: run("store", "backup", backup, "--data", data, code=None).returncode == 0)
    with headrace.Node(data=backup, beacon=False, moved=True) as node:
        assert node.jobs.count() == 10


def test_a_deleted_log_loses_no_job_even_in_a_crash(tmp_path: Path) -> None:
    with Daemon("--data", tmp_path) as daemon, headrace.connect(daemon.endpoint) as client:
        client.jobs.add_many([{"topic": "work"}] * 200)
        delete(tmp_path, "db/*.log")
        client.jobs.add("work")
        daemon.wait_for_log("store.files_restored")
        daemon.kill()
        daemon.wait()
        with headrace.Node(data=tmp_path, beacon=False) as node:
            assert node.jobs.count() == 201


@pytest.mark.parametrize("pattern", ["db/*.log", "db/MANIFEST-*", "db/*", "identity.key"])
def test_a_closing_node_saves_its_deleted_files(tmp_path: Path, pattern: str) -> None:
    with headrace.Node(data=tmp_path, beacon=False) as node:
        identity, job = node.id, node.jobs.add("work").id
        delete(tmp_path, pattern)
    with headrace.Node(data=tmp_path, beacon=False) as node:
        assert (node.id, node.jobs.get(job).state) == (identity, "QUEUED")


def test_a_node_goes_on_after_the_loss_of_all_files_in_db(tmp_path: Path) -> None:
    with headrace.Node(data=tmp_path, beacon=False) as node:
        job = node.jobs.add("work")
        delete(tmp_path, "db/*")

        def accepts_jobs() -> bool:
            with contextlib.suppress(headrace.Error):
                return bool(node.jobs.add("work"))
            return False

        wait_for(accepts_jobs)
        assert job.info().state == "QUEUED"


@pytest.mark.slow
def test_a_replica_set_outlasts_the_loss_of_every_log(cluster: Cluster) -> None:
    cluster.create()
    with headrace.connect(cluster.primary().endpoint) as client:
        client.jobs.add("work")
        delete(cluster.folder, "*/replica/db/*.log")
        client.jobs.add("work")
    for host in cluster.hosts:
        host.stop()
        rotate(host.data, "replica/db/*.log")
        run("store", "check", host.data)
    for host in cluster.hosts:
        host.start()
    with headrace.connect(cluster.primary().endpoint) as client:
        assert client.jobs.count() == 2
