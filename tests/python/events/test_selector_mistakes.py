"""Selectors order strings, and refuse a comparison that can never be true."""

from datetime import datetime, timezone

import headrace
import pytest
from processes import Daemon, run


def test_a_negated_order_selects_only_the_values_that_have_that_order(node):
    days = "2026-12-30", "2027-01-05", 20270106, datetime(2027, 1, 7, tzinfo=timezone.utc)
    for day in days:
        node.jobs.add("report", {"day": day})
    for where in "NOT (day >= '2027-01-01')", "day NOT BETWEEN '2027-01-01' AND '2027-12-31'":
        assert [job.params["day"] for job in node.jobs.find(where=where)] == ["2026-12-30"]


def test_each_interface_refuses_a_comparison_that_is_never_true(tmp_path):
    where = "NOT ($time >= '2027-01-01')"
    with (
        Daemon("--data", tmp_path / "daemon") as daemon,
        headrace.connect(daemon.endpoint) as client,
        headrace.Node(data=tmp_path / "node") as node,
    ):
        for use in (
            lambda: node.subscribe("a", where=where),
            lambda: node.register("a", print, where=where, durable="d"),
            lambda: client.subscribe("a", where=where),
            lambda: client.jobs.count(where=where),
            lambda: client.queues["q"].set(nodes="gpu > TRUE"),
        ):
            with pytest.raises(headrace.Invalid, match="never true"):
                use()
        with pytest.raises(headrace.Invalid, match="no headers of jobs"):
            client.jobs.count(where="$header.trace = 'x'")
        with pytest.raises(headrace.Invalid, match="only the tags"):
            client.queues["q"].set(nodes="$node IS NOT NULL")
        for command in (
            ["register", "add", "a", "null", f"where={where}"],
            ["job", "remove", "--where", where, "--yes"],
        ):
            assert "never true" in run(*command, "--node", daemon.endpoint, code=2).stderr
