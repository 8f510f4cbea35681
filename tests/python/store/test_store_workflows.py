"""The commands of `headrace store` on a store that has a half-finished workflow."""

import json

import headrace
import pytest
from processes import DEADLINE, run
from waiting import wait_for
from workflow_rows import add_workflow, part


def store(*arguments):
    return json.loads(run("store", *arguments, "--json").stdout)


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """The data directory and the root, of whose three parts only `late` is unfinished."""
    data = tmp_path_factory.mktemp("original")
    with headrace.Node(data=data) as node:
        node.consume("small", lambda job: 1)
        node.consume("large", lambda job: "x" * 1_000)
        root = add_workflow(node, {"topic": "merge"}, *map(part, ("small", "large", "late")))
        wait_for(lambda: len(node.jobs.find(state="SUCCEEDED")) == 2)
    return data, root


def test_check_and_dump_name_the_outcomes(original):
    data, _ = original
    text = run("store", "check", data).stdout
    assert "outcomes of parts" in text and "large results of parts" in text
    assert "note:" not in text and text.endswith("is sound\n")
    spaces = [line[0] for line in run("store", "dump", data).stdout.splitlines()]
    assert (spaces.count("W"), spaces.count("w")) == (2, 1)


def test_the_list_of_a_stopped_store_counts_the_finished_parts(original):
    data, _ = original
    listed = run("job", "list", "--data", data, "--topic", "merge", "--json").stdout
    assert json.loads(listed)[0]["parts"] == {"total": 3, "succeeded": 2, "unsuccessful": 0}


@pytest.mark.parametrize("command", ["backup", "repair"])
def test_a_workflow_goes_on_in_a_restored_copy(original, tmp_path, command):
    data, root = original
    store(command, tmp_path / "copy", "--data", data)
    store("restore", tmp_path / "copy", "--data", tmp_path / "restored")
    checked = store("check", tmp_path / "restored")
    assert [checked["spaces"][space]["rows"] for space in "Ww"] == [2, 1]
    ran = []
    with headrace.Node(data=tmp_path / "restored", moved=True) as node:
        node.consume("*", lambda job: ran.append(job.topic))
        node.jobs.handle(root).result(DEADLINE)
    assert ran == ["late", "merge"]


def test_a_restore_warns_of_a_lost_parent(tmp_path):
    data, backup = tmp_path / "data", tmp_path / "backup"
    with headrace.Node(data=data) as node:
        store("backup", backup, "--data", data)
        add_workflow(node, {"topic": "merge"}, part("render"))
    assert "include 1 parent" in run("store", "restore", backup, "--data", data, "-y").stderr
