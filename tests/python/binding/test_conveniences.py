"""Small things that a Python programmer expects of the binding's objects."""

from __future__ import annotations

import gc
import sqlite3
import warnings
from collections.abc import Mapping
from contextlib import closing
from types import MappingProxyType

import headrace
import pytest
from expectations import times_out
from processes import run_script
from waiting import wait_for


def test_a_node_that_is_dropped_while_open_warns_and_closes(tmp_path):
    with pytest.warns(ResourceWarning, match="unclosed headrace.Node dropped"):
        headrace.Node(name="dropped", data=tmp_path)
    with warnings.catch_warnings(record=True) as caught:
        gc.collect()
        warnings.simplefilter("always")
        headrace.Node(data=tmp_path).close()
    assert caught == []


def test_a_node_that_is_open_at_exit_does_not_warn():
    done = run_script(
        "import headrace, warnings; warnings.simplefilter('error'); node = headrace.Node()"
    )
    assert (done.returncode, done.stderr) == (0, "")


def test_json_parses_the_payload_of_a_job_and_of_an_event(node):
    node.consume("t", lambda job: job.json())
    with node.subscribe("t") as events:
        for encoding in "utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32":
            payload = '{"city": "Köln"}'.encode(encoding)
            assert node.jobs.add("t", payload=payload).result(20) == {"city": "Köln"}
            node.publish("t", payload=payload)
            assert events.next(20).json() == {"city": "Köln"}
        node.publish("t")
        with pytest.raises(ValueError, match="Expecting value"):
            events.next(20).json()


def test_the_settings_are_a_mapping(node):
    settings = node.settings
    assert isinstance(settings, Mapping)
    assert len(settings) == 0
    assert settings
    settings["b"], settings["a"] = 2, 1
    assert settings == dict(settings) == {**settings} == {"a": 1, "b": 2}
    assert settings != {"a": 1}
    assert (list(settings.keys()), list(settings.values())) == (["a", "b"], [1, 2])
    assert {settings: "hashable"}[settings] == "hashable"
    match settings:
        case {"a": value}:
            assert value == 1
        case _:
            pytest.fail("the settings match no mapping pattern")


def test_any_mapping_serves_as_parameters(node):
    params = MappingProxyType({"n": 1})
    assert node.jobs.add("t", params).info().params == {"n": 1}
    (job,) = node.jobs.add_many([MappingProxyType({"topic": "t", "params": params})])
    assert job.info().params == {"n": 1}
    with closing(sqlite3.connect(":memory:")) as db:
        headrace.outbox.create(db)
        headrace.outbox.add(db, "t", params)
        assert db.execute("SELECT params FROM headrace_outbox").fetchall() == [('{"n": 1}',)]


def error_of(call):
    with pytest.raises(headrace.Error) as raised:
        call()
    return str(raised.value)


def test_a_misspelled_cluster_name_is_named_as_a_cause(node):
    with headrace.Node(join=node.endpoint, cluster="defualt") as stranger:
        times_out(lambda: stranger.wait_ready(0.1), "cluster name")
        # On a loaded machine, the call can time out before it learns the cause.
        wait_for(lambda: "cluster name" in error_of(lambda: stranger.jobs.add("t", timeout=0.1)))


def test_a_second_node_on_a_directory_learns_that_its_own_process_has_the_first(node, tmp_path):
    with pytest.raises(headrace.InUse, match="this process's ID; close the node that"):
        headrace.Node(data=tmp_path / "alone")
