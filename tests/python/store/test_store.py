"""What a node keeps: copies of it, for how long, and where."""

import json
import os

import headrace
import pytest
from commands import complaint
from processes import ANY_PORT, Daemon, Program, run
from waiting import wait_for


def test_a_backup_of_a_busy_daemon_is_the_same_node_with_all_acknowledged_jobs(tmp_path):
    data, copy = str(tmp_path / "data"), str(tmp_path / "copy")
    with Daemon("--data", data) as daemon:
        with headrace.Node(join=[daemon.endpoint]) as node:
            done = [job.result(20) for job in add_done(node, 50)]
            assert done == list(range(50))
            waiting = [node.jobs.add("later", {"n": n}).id for n in range(50)]
            node.settings["colour"] = "red"
            told = json.loads(run("store", "backup", copy, "--data", data, "--json").stdout)
            assert told["dir"] == copy and told["rows"] > 100
            lost = node.jobs.add("later").id
        assert "already exists" in complaint("store", "backup", copy, "--data", data, code=2)
    with Daemon("--data", copy, "--yes") as restored:
        assert restored.ready["id"] == daemon.ready["id"]
        with headrace.Node(join=[restored.endpoint]) as node:
            assert [job.id for job in node.jobs.find(topic="later")] == waiting
            assert len(node.jobs.find(state="SUCCEEDED")) == 50
            assert node.settings["colour"] == "red"
            with pytest.raises(headrace.NotFound):
                node.jobs.get(lost)
            assert node.jobs.add("later").id != lost


def add_done(node, count):
    node.consume("now", lambda job: job.params["n"])
    return node.jobs.add_many([{"topic": "now", "params": {"n": n}} for n in range(count)])


def test_results_are_kept_for_as_long_and_as_many_as_asked_for(tmp_path):
    with headrace.Node(data=tmp_path, keep_results_count=3) as node:
        jobs = []
        node.consume("now", lambda job: job.params["n"])
        for n in range(10):
            jobs.append(node.jobs.add("now", {"n": n}))
            assert jobs[-1].result(20) == n
        wait_for(lambda: len(node.jobs.find()) <= 4)
        assert jobs[-1].result(20) == 9
        with pytest.raises(headrace.NotFound, match="newer jobs have replaced it"):
            jobs[0].result(20)
    with headrace.Node(data=tmp_path, keep_results=0.001) as node:
        node.jobs.add("none")
        wait_for(lambda: [job.topic for job in node.jobs.find()] == ["none"])
    for wrong in ({"keep_results": -1}, {"keep_results_count": -1}):
        with pytest.raises(headrace.Invalid, match=next(iter(wrong))):
            headrace.Node(**wrong)


def test_an_id_that_comes_with_other_parameters_is_refused(node):
    first = node.jobs.add("work", {"n": 1}, id="0" * 31 + "1")
    assert node.jobs.add("work", {"n": 1}, id=first.id).id == first.id
    for topic, params in (("work", {"n": 2}), ("other", {"n": 1})):
        with pytest.raises(headrace.Invalid, match=first.id):
            node.jobs.add(topic, params, id=first.id)


@pytest.mark.parametrize("start", ["~", "$HOME"])
def test_a_data_directory_may_begin_at_home(tmp_path, start, monkeypatch):
    home = tmp_path / "my home"
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.chdir(tmp_path)
    with headrace.Node(data=f"{start}/a"):
        assert (home / "a/db").is_dir()
    config = tmp_path / "node.toml"
    config.write_text(f'data = "{start}/b"\n')
    with Daemon("--config", str(config)) as daemon:
        assert daemon.line() == f"data={home / 'b'}"
    with Program("node", "--data", f"{start}/c", "--listen", ANY_PORT, "--json") as daemon:
        assert json.loads(daemon.line())["data"] == str(home / "c")
    assert sorted(os.listdir(tmp_path)) == ["my home", "node.toml"]
