"""The alert rules and the dashboard in tools/monitoring."""

from __future__ import annotations

import json
import re
from pathlib import Path

from scraping import ROOT, HttpDaemon, needs_promtool, promtool, samples
from waiting import wait_for

RULES = ROOT / "tools/monitoring/headrace-alerts.yml"
STATUS_RULES = RULES.with_name("headrace-status-alerts.yml")
DASHBOARD = ROOT / "tools/monitoring/headrace-dashboard.json"
RULE_TESTS = sorted(Path(__file__).parent.glob("alert_rules_*.yml"))


@needs_promtool
def test_the_rules_are_valid() -> None:
    promtool("check", "rules", "--lint-fatal", RULES, STATUS_RULES)


@needs_promtool
def test_the_rules_fire_when_they_should() -> None:
    promtool("test", "rules", *RULE_TESTS)


def test_each_rule_is_tested_and_documented() -> None:
    alerts = set(re.findall(r"alert: (\w+)", RULES.read_text() + STATUS_RULES.read_text()))
    tests = "".join(file.read_text() for file in RULE_TESTS)
    assert alerts == set(re.findall(r'alertname="(\w+)"', tests))
    page = (ROOT / "docs/operations/monitoring.md").read_text()
    assert alerts == set(re.findall(r"`(Headrace\w+)`", page))


@needs_promtool
def test_the_queries_of_the_dashboard_are_valid(tmp_path: Path) -> None:
    panels = json.loads(DASHBOARD.read_text())["panels"]
    queries = [target["expr"] for panel in panels for target in panel.get("targets", [])]
    assert queries
    rules = [
        {"record": f"query_{i}", "expr": query.replace("$__rate_interval", "1m")}
        for i, query in enumerate(queries)
    ]
    (tmp_path / "queries.yml").write_text(json.dumps({"groups": [{"name": "a", "rules": rules}]}))
    promtool("check", "rules", tmp_path / "queries.yml")


def test_a_daemon_reports_each_metric_that_the_rules_and_the_dashboard_name(tmp_path: Path) -> None:
    named = set(re.findall(r"headrace_\w+", RULES.read_text() + DASHBOARD.read_text()))
    # Only a host of a replica set has these. test_replica_status.py looks for them.
    named = {name for name in named if not name.startswith("headrace_replica_")}
    (tmp_path / "shop.db").touch()
    with HttpDaemon(tmp_path / "data", "--database", f"sqlite:{tmp_path / 'shop.db'}") as daemon:
        wait_for(lambda: "headrace_relay_" in daemon.scrape())
        reported = {series.partition("{")[0] for series in samples(daemon.scrape())}
    assert named
    assert named - reported == set()
