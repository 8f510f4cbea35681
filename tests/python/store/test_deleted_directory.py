"""A store whose data directory disappears while its node runs."""

import shutil

import headrace
import pytest
from waiting import wait_for

CAUSE = "deleted, moved or replaced"


def refusal(node):
    try:
        node.jobs.add("work")
    except headrace.Error as error:
        return str(error)
    return None


def empty(folder):
    for entry in folder.iterdir():
        shutil.rmtree(entry) if entry.is_dir() else entry.unlink()


def replace(folder):
    shutil.rmtree(folder)
    headrace.Node(data=folder, beacon=False).close()


@pytest.mark.parametrize(
    "lose",
    [shutil.rmtree, empty, replace, lambda folder: shutil.rmtree(folder / "db")],
    ids=["deleted", "emptied", "replaced", "db deleted"],
)
def test_no_job_is_acknowledged_after_the_loss(tmp_path, lose, caplog):
    with headrace.Node(data=tmp_path / "data", beacon=False) as node:
        node.jobs.add("work")
        lose(tmp_path / "data")
        assert refusal(node)
        wait_for(lambda: "put the directory back" in caplog.text)
        assert CAUSE in refusal(node)


def test_clients_learn_the_cause(tmp_path, caplog):
    with (
        headrace.Node(data=tmp_path / "data", beacon=False) as node,
        headrace.connect(node.endpoint) as client,
    ):
        client.jobs.add("work")
        shutil.rmtree(tmp_path / "data")
        wait_for(lambda: "put the directory back" in caplog.text)
        with pytest.raises(headrace.OutcomeUnknown, match=CAUSE):
            client.jobs.add("work", timeout=3)
        with pytest.raises(headrace.Unreachable, match=CAUSE):
            headrace.connect(node.endpoint, timeout=1).members()


def test_the_node_goes_on_when_the_directory_is_back(tmp_path, caplog):
    with headrace.Node(data=tmp_path / "data", beacon=False) as node:
        job = node.jobs.add("earlier")
        (tmp_path / "data").rename(tmp_path / "elsewhere")
        assert refusal(node)
        wait_for(lambda: "put the directory back" in caplog.text)
        assert not (tmp_path / "data").exists()
        (tmp_path / "elsewhere").rename(tmp_path / "data")
        wait_for(lambda: not refusal(node))
        assert job.info().state == "QUEUED"
