"""A node warns when it closes with jobs that other nodes would run."""

from __future__ import annotations

import headrace
import pytest
from durable_site import Site


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as opened:
        opened.daemon = opened.open("daemon")
        worker = opened.open("worker", opened.daemon, data=None)
        worker.consume("report.>", lambda job: None)
        yield opened


def run_script_node(site, *topics, **closing):
    """Opens a node, adds jobs that are not due yet, and closes without waiting for anything."""
    node = headrace.Node(name="script", data=site.folder / "script", join=site.daemon.endpoint)
    node.jobs.add_many([{"topic": topic, "delay": 3600} for topic in topics])
    node.close(**closing)


def test_the_warning_counts_the_jobs_that_others_consume_and_names_hand_over(site, caplog):
    run_script_node(site, "report.make", "report.send", "unconsumed")
    assert "closes with 2 unfinished jobs" in caplog.text
    assert "hand_over" in caplog.text


def test_there_is_no_warning_if_nobody_consumes_the_jobs_or_they_are_handed_over(site, caplog):
    run_script_node(site, "unconsumed")
    run_script_node(site, "report.make", hand_over=True)
    assert "unfinished" not in caplog.text
