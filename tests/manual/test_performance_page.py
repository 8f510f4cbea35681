"""The script that writes the headline table and the chart of the performance page."""

import json
import re
import shutil
import subprocess
import sys
from xml.etree import ElementTree

from page import ROOT

PERFORMANCE = ROOT / "docs/reference/performance.md"
BENCHMARKS = ROOT / "docs/internals/benchmarks.md"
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


def split_at(page, name):
    """Returns the text before a generated part, the part, and the text after it."""
    head, rest = page.read_text().split(f"<!-- Begin of the {name} that")
    return head, *rest.split("<!--", 1)


def test_a_report_replaces_the_table_and_the_chart(tmp_path):
    page = tmp_path / "performance.md"
    shutil.copy(PERFORMANCE, page)
    before = page.read_text()
    assert "not a report" in rewrite(page, "").stderr
    assert page.read_text() == before

    done = rewrite(page, json.dumps(REPORT))
    assert (done.returncode, done.stderr) == (0, "warning: Zenoh was skipped\n")
    head, generated, tail = split_at(page, "headline table")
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
    shutil.copy(PERFORMANCE, page)
    before = page.read_text()
    ranges = {"headrace_range": [70.0, 1234.0], "baseline_range": [39.0, 41.5]}
    rows = [REPORT["rows"][1] | ranges | {"small": True}]
    done = rewrite(page, json.dumps(REPORT | {"rows": rows, "versions": {"nats": "2.9.10"}}))
    assert done.returncode == 0, done.stderr
    head, generated, tail = split_at(page, "table of small events")
    assert before.startswith(head) and before.endswith(tail)
    assert "| 80 µs (70 to 1,230) | libzmq | 40 µs (39 to 41.5) | 2.00 |" in generated
    assert "NATS 2.9.10" in generated
    assert not (tmp_path / "performance.svg").exists()


def test_a_report_of_a_lan_replaces_only_its_table_and_states_the_measured_link(tmp_path):
    page = tmp_path / "performance.md"
    large = ["events", "Large events", "mbit_per_s", 847.2, "TCP", False, 941.3, 0.9]
    ranges = {"headrace_range": [800, 850], "baseline_range": None, "small": False}
    lan = {
        "requested": {"mbit_per_s": 1000, "round_trip_us": 500, "slow_round_trip_us": 5000},
        "measured": {"mbit_per_s": 941.3, "round_trip_us": 612.4, "slow_round_trip_us": 5140},
        "congestion_control": "cubic",
        "traffic": {"a": {"switch_cpu_percent": 9.0}, "b": {"switch_cpu_percent": 21.2}},
    }
    rows = [dict(zip(FIELDS, large, strict=True), **ranges)]
    versions = {"nats": "2.9.10", "jetstream": "2.9.10"}
    report = json.dumps(REPORT | {"rows": rows, "lan": lan, "versions": versions})
    page.write_text("# Performance\n")
    assert "Begin of the LAN table" in rewrite(page, report).stderr

    before = (
        "# Performance\n"
        "<!-- Begin of the LAN table that tools/reference/performance_page.py writes. -->\n"
        "<!-- End of the generated part. -->\nThe rest.\n"
    )
    page.write_text(before)
    done = rewrite(page, report)
    assert done.returncode == 0, done.stderr
    head, generated, tail = split_at(page, "LAN table")
    assert before.startswith(head) and before.endswith(tail)
    assert "| Large events | 847 Mbit/s (800 to 850) | TCP | 941 Mbit/s | 0.90 |" in generated
    for words in "carried 941 Mbit/s", "took 612 µs, and 5,140 µs", "21%", "used NATS 2.9.10.":
        assert words in generated
    assert not (tmp_path / "performance.svg").exists()


def test_a_load_report_replaces_only_its_tables_and_names_the_machine(tmp_path):
    page = tmp_path / "performance.md"
    page.write_text(PERFORMANCE.read_text() + BENCHMARKS.read_text())  # Each has two of the tables.
    others = [split_at(page, name)[1] for name in ("headline table", "table of producers")]
    purge = {"store": "redis", "name": "purge", "work_per_s": 1234, "work_unit": "jobs"}
    purge |= {"add_p50_ms": 1, "add_p99_ms": 2, "add_max_ms": 3, "start_p99_ms": 4}
    purge |= {"failed_adds": 1, "every_round": {"adds": [5, 6, 7]}}
    load = {
        "neighbours": [REPORT | {"rows": [purge]}],
        "tags": [{"tag": False, "both_per_s": 200}, {"tag": True, "both_per_s": 170}],
        "sizes": [{"kind": "delayed", "count": 1000, "adds_per_s": 50, "open_s": 0.25}],
    }
    report = REPORT | {"load": load, "machine": "7 cores", "only": [], "shrink": 10}
    done = rewrite(page, json.dumps(report))
    assert done.returncode == 0, done.stderr
    for name, words in (
        ("neighbours", "| Redis Streams | 1 ms | 2 ms | 3 ms | 4 ms | 1 of 18 | 1,230 jobs/s |"),
        ("tags", "| 0.85 |"),
        ("sizes", "| Delayed | 1,000 | 50/s | 0.25 s |"),
        ("sizes", "| Waiting | 1,000 | not measured |"),
    ):
        generated = split_at(page, f"table of {name}")[1]
        assert words in generated and "--shrink 10`,\non 7 cores." in generated
    assert others == [split_at(page, name)[1] for name in ("headline table", "table of producers")]


def test_the_performance_page_quotes_the_generated_tables_of_the_benchmarks_page():
    page = PERFORMANCE.read_text()
    section = page.partition("### A small add beside heavy work")[2].partition("\n#")[0]
    times = re.findall(r"\| [\d.]+ ms", section)
    neighbours = split_at(BENCHMARKS, "table of neighbours")[1]
    assert times and [time for time in times if time not in neighbours] == []
    (ratio,) = re.findall(r"([\d.]+) of the rate without", page)
    assert f"| {ratio} |" in split_at(BENCHMARKS, "table of tags")[1]
