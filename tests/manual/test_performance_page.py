"""The script that writes the headline table and the chart of the performance page."""

import json
import shutil
import subprocess
import sys
from xml.etree import ElementTree

from page import ROOT

FIELDS = ["group", "title", "unit", "headrace", "against", "peer", "baseline", "ratio"]
ROWS = [
    ["jobs", "Adds & runs", "per_s", 246_912, "Redis Streams", True, 123_456, 2.0],
    ["events", "Round trip", "us", 80.04, "libzmq", True, 40.02, 2.0],
    ["queues", "Keyed", "per_s", 50, "A plain queue", False, 1000, 0.05],
    ["python", "Large events", "per_s", 10, "Zenoh", True, None, None],
]
REPORT = {
    "rounds": 3,
    "shrink": 1,
    "versions": {"redis": "7.0.15"},
    "rows": [dict(zip(FIELDS, row, strict=True), small=False) for row in ROWS],
    "skipped": ["Zenoh was skipped"],
    "failed": [],
}


def rewrite(page, text):
    script = ROOT / "tools/reference/performance_page.py"
    command = [sys.executable, script, "--page", page]
    return subprocess.run(command, input=text, capture_output=True, text=True, check=False)


def test_a_report_replaces_the_table_and_the_chart(tmp_path):
    page = tmp_path / "performance.md"
    shutil.copy(ROOT / "docs/reference/performance.md", page)
    before = page.read_text()
    assert "not a report" in rewrite(page, "").stderr
    assert page.read_text() == before

    done = rewrite(page, json.dumps(REPORT))
    assert (done.returncode, done.stderr) == (0, "warning: Zenoh was skipped\n")
    head, generated, tail = page.read_text().rsplit("<!--", 2)
    assert before.startswith(head) and before.endswith(tail)
    assert "| Adds & runs | 247,000/s | Redis Streams | 123,000/s | 2.00 |" in generated
    assert "| Round trip (less is better) | 80 µs | libzmq | 40 µs | 2.00 |" in generated
    assert "| Zenoh | not measured | not measured |" in generated

    # Only measured peers get a bar, and twice the time is half the speed.
    shapes = ElementTree.parse(tmp_path / "performance.svg").findall("{*}rect")
    _, faster, slower = shapes
    assert (faster.get("class"), slower.get("class")) == ("faster", "slower")
    assert faster.get("width") == slower.get("width")
    assert float(slower.get("x")) + float(slower.get("width")) == float(faster.get("x"))


def test_a_report_of_small_events_replaces_only_their_table(tmp_path):
    page = tmp_path / "performance.md"
    shutil.copy(ROOT / "docs/reference/performance.md", page)
    before = page.read_text()
    ranges = {"headrace_range": [70.0, 1234.0], "baseline_range": [39.0, 41.5]}
    rows = [REPORT["rows"][1] | ranges | {"small": True}]
    done = rewrite(page, json.dumps(REPORT | {"rows": rows, "versions": {"nats": "2.9.10"}}))
    assert done.returncode == 0, done.stderr
    head, generated, tail = page.read_text().split("<!--", 2)
    assert before.startswith(head) and before.endswith(tail)
    assert "| 80 µs (70 to 1,230) | libzmq | 40 µs (39 to 41.5) | 2.00 |" in generated
    assert "NATS 2.9.10" in generated
    assert not (tmp_path / "performance.svg").exists()
