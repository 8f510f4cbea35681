"""Prints docs/reference/metrics.md, made from the definitions of the metrics in the C++ source."""

import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
NAME = r'\s*"(?P<name>headrace_\w+)",\s*'
HELP = r'(?P<help>(?:"[^"]*"\s*)+)'
# A call of a MetricList. The value stands between the name and the help text.
NODE_METRIC = re.compile(rf'\.(?P<kind>counter|gauge)\({NAME}[^"]*{HELP}')
# A definition in scrape.cc, whose table of histograms names no kind.
SCRAPED_METRIC = re.compile(rf'{NAME}(?:"(?P<kind>counter|gauge|histogram)",\s*)?{HELP}')

INTRODUCTION = """\
<!-- Do not edit. Regenerate with: python3 tools/reference/metrics_page.py > \
docs/reference/metrics.md -->
# Metrics

This page lists the metrics of a node with their help texts. The status reference explains
[how to read metrics, and their labels](status.md#metrics).
"""
STORES = "Only a node with a data directory reports these metrics."
# The title, the beginnings of the names after "headrace_", and the introduction of each section.
SECTIONS = [
    ("Jobs on their owner node", "job|workflow", STORES),
    ("Jobs on their consumer node", "consumer", ""),
    (
        "Stalls",
        "stalled|failing|discarded",
        "Each gauge shows the node's longest current [stall](status.md#stalls).",
    ),
    ("Best-effort events", "event|shared_memory", ""),
    ("Durable events", "durable", STORES),
    ("Schedules and cluster settings", "schedule|settings", STORES),
    ("Store", "store", STORES),
    ("Replica sets", "replica", "Only a host of a replica set reports these metrics."),
    ("Members and calls", "calls|client|clock|leaf|leaves|loop|member", ""),
    ("Network", "beacons|connections|frames|link|messages|socket", ""),
    ("Daemon actions", "action", "Only a daemon reports these metrics."),
    ("Database relays", "relay", "These totals over all relays appear once a relay has started."),
]
SCRAPED = """\
Only `/metrics` and `headrace metrics --prometheus` report these metrics. See their
[labels and buckets](status.md#metrics)."""


def table_rows(definition: re.Pattern[str], *globs: str) -> dict[str, str]:
    """The row of each metric that the matching files define, by name."""
    source = "".join(file.read_text("utf-8") for glob in globs for file in ROOT.glob(glob))
    rows = {}
    for metric in definition.finditer(source):
        name, kind = metric["name"], metric["kind"] or "histogram"
        meaning = "".join(re.findall(r'"([^"]*)"', metric["help"]))
        rows[name] = f"| `{name}` | {kind} | {meaning} |\n"
    return dict(sorted(rows.items()))


def section(title: str, introduction: str, rows: list[str]) -> str:
    table = "| Name | Kind | Meaning |\n|---|---|---|\n" + "".join(rows)
    return "\n\n".join(part for part in (f"\n## {title}", introduction, table) if part)


def page() -> str:
    rows = table_rows(NODE_METRIC, "core/**/*.cc", "transport/**/*.cc", "nodes/**/*.cc")
    text = INTRODUCTION
    for title, prefixes, introduction in SECTIONS:
        names = [name for name in rows if re.match(f"headrace_({prefixes})", name)]
        text += section(title, introduction, [rows.pop(name) for name in names])
    if rows:
        sys.exit(f"no section has {', '.join(rows)}; add a prefix to SECTIONS in {__file__}")
    scraped = table_rows(SCRAPED_METRIC, "nodes/daemon/http/scrape.cc")
    return text + section("Series for Prometheus", SCRAPED, list(scraped.values()))


if __name__ == "__main__":
    sys.stdout.buffer.write(page().encode())
