"""A cell that runs again replaces its handlers, and nothing else replaces a handler."""

from __future__ import annotations

import sys
import textwrap
import weakref

import headrace
import pytest

SUBSCRIBE = """
    def show(event): pass
    node.subscribe("t", show)
"""


@pytest.fixture
def cell(node, monkeypatch):
    """Runs code as Jupyter does, where the text of a cell determines its file name."""
    monkeypatch.setattr(sys, "ps1", "In : ", raising=False)
    names = {"__name__": "__main__", "node": node}

    def run(code, **more):
        names.update(more)
        exec(compile(textwrap.dedent(code), f"<cell {hash(code)}>", "exec"), names)

    return run


def replacements(caplog):
    return [one for one in caplog.records if one.headrace_code == "handler.replaced"]


def test_only_the_latest_definition_of_a_job_handler_runs(node, cell, caplog):
    for version in 1, 2:
        cell(f"""
            @node.consumer("t")
            def work(job):
                return {version}
        """)
    assert {job.result(20) for job in node.jobs.add_many([{"topic": "t"}] * 50)} == {2}
    (record,) = replacements(caplog)
    assert "work replaces the earlier one at t" in record.getMessage()


@pytest.mark.parametrize(
    "code",
    [
        SUBSCRIBE,
        "@node.on('t')\ndef show(event): pass",
        "@node.on('t', durable='d')\ndef show(event): pass",
        "node.subscribe('t', lambda event: None)",
    ],
)
def test_a_cell_that_runs_twice_leaves_one_callback(node, cell, code):
    cell(code)
    (first,) = node.registrations()
    cell(code)
    (second,) = node.registrations()
    assert second.id != first.id


def test_a_scheduled_function_can_be_redefined(node, cell):
    for version in 1, 2:
        cell(f"""
            @node.schedule("0 3 1 1 *")
            def yearly(job):
                return {version}
        """)
    assert node.schedules["yearly"].run().result(20) == 2


@pytest.mark.parametrize(
    "cells",
    [
        [SUBSCRIBE, "node.subscribe('t', show)"],
        [SUBSCRIBE, SUBSCRIBE.replace('"t"', '"other"')],
        [SUBSCRIBE, SUBSCRIBE.replace("show", "log")],
        [SUBSCRIBE + SUBSCRIBE],
        ["for n in 1, 2:\n def show(event, n=n): pass\n node.subscribe('t', show)"],
        ["node.subscribe('t', lambda event: 1)", "node.subscribe('t', lambda event: 2)"],
    ],
    ids=["one function", "two topics", "two names", "one cell", "closures", "lambdas"],
)
def test_callbacks_that_are_meant_to_run_together_stay(node, cell, cells, caplog):
    for code in cells:
        cell(code)
    assert len(node.registrations()) == 2
    assert replacements(caplog) == []


def test_a_script_replaces_nothing(node, cell, monkeypatch):
    monkeypatch.delattr(sys, "ps1")
    cell(SUBSCRIBE)
    cell(SUBSCRIBE)
    assert len(node.registrations()) == 2


def test_a_module_replaces_nothing(node, cell):
    cell(SUBSCRIBE, __name__="library")
    cell(SUBSCRIBE)
    assert len(node.registrations()) == 2


def test_the_record_of_handlers_does_not_keep_a_node_open(cell):
    cell(SUBSCRIBE, node=(other := headrace.Node()))
    reference = weakref.ref(other)
    del other
    with pytest.warns(ResourceWarning):
        cell("del node")
    assert reference() is None
