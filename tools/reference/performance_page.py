"""Writes the generated tables of docs/reference/performance.md and its chart, performance.svg.

headrace bench all --json | python3 tools/reference/performance_page.py
headrace bench all --lan --json | python3 tools/reference/performance_page.py

docs/internals/benchmarks.md#under-load has the commands for the tables of load_report.py.

A table stays as it is if the report has no row for it. With `--only small`, the report therefore
replaces only the table of small events. With `--lan`, the report replaces only the LAN tables.
"""

import argparse
import json
import math
import sys
from html import escape
from pathlib import Path
from statistics import median
from typing import Any

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/performance.md"
BEGIN = "<!-- Begin of the {} that tools/reference/performance_page.py writes. -->\n"
END = "<!-- End of the generated part. -->\n"

Row = dict[str, Any]

GROUPS = {
    "jobs": "Jobs",
    "queues": "Queue features",
    "events": "Events",
    "python": "Python",
    "secure": "Secure links",
    "replicas": "Replica sets",
}
SYSTEMS = {"redis": "Redis", "zenoh": "Zenoh", "jetstream": "NATS"}
FRAME_SYSTEMS = {"pyzmq": "pyzmq", "zenoh": "Zenoh"}
SMALL_SYSTEMS = {"nats": "NATS"}
LAN_SYSTEMS = {"redis": "Redis", "nats": "NATS", "jetstream": "NATS"}
UNITS = {"us": " µs", "per_s": "/s", "mbit_per_s": " Mbit/s", "ms": " ms", "s": " s", "mb": " MB"}
STORES = {"owner": "One owner node", "redis": "Redis Streams", "replicas": "A replica set"}
HEAVY_WORK = {
    "quiet": "None",
    "flood_of_adds": "500,000 adds in batches",
    "large_payloads": "30 adds of 15 MB",
    "add_workflow": "The add of a workflow with 100,000 parts",
    "count_by_tag": "2,000 counts by an unused tag",
    "stop_by_tag": "Stopping 100,000 jobs by their tag",
    "backup": "A backup",
    "purge": "A purge or trim",
    "flood_of_events": "1,000,000 events",
    "large_results": "30 results of 15 MB",
}
KINDS = {
    "waiting": "Waiting",
    "delayed": "Delayed",
    "unique": "Each with a deduplication key",
    "keyed": "Each with its own ordering key",
    "finished": "Finished and retained",
}

# The chart's layout, in pixels. The space for the bars begins at LEFT.
WIDTH, LEFT, BAR_SPACE, LINE = 760, 300, 390, 24
# The chart has a background of its own, so it is readable even if the page has the other theme.
STYLE = """
text { font: 13px sans-serif; fill: #1f2328 }
.heading { font-weight: bold }
.ground { fill: #ffffff; stroke: #d1d9e0 }
.faster { fill: #2f6fbd }
.slower { fill: #c9701c }
.level { stroke: #59636e; stroke-dasharray: 4 3 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .ground { fill: #0d1117; stroke: #3d444d }
  .faster { fill: #5c9ded }
  .slower { fill: #e8964a }
  .level { stroke: #9198a1 }
}
"""


def digits(value: float) -> str:
    """Formats a number with three significant digits."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def figure(value: float | None, unit: str) -> str:
    if value is None:
        return "not measured"
    return digits(value) + UNITS[unit]


def ratio(value: float | None) -> str:
    if value is None:
        return "not measured"
    return f"{value:.3f}" if value < 0.1 else f"{value:.2f}"


def title_of(row: Row) -> str:
    return f"{row['title']} (less is better)" if row["unit"] == "us" else str(row["title"])


def table(rows: list[Row]) -> str:
    lines = [
        [
            GROUPS[row["group"]],
            title_of(row),
            figure(row["headrace"], row["unit"]),
            row["against"],
            figure(row["baseline"], row["unit"]),
            ratio(row["ratio"]),
        ]
        for row in rows
    ]
    return markdown("Group | Measurement | Headrace | Against | Baseline | Ratio", lines)


def figure_with_range(row: Row, side: str) -> str:
    text = figure(row[side], row["unit"])
    if row[f"{side}_range"] is None:
        return text
    lowest, highest = (digits(value) for value in row[f"{side}_range"])
    return f"{text} ({lowest} to {highest})"


def table_with_ranges(rows: list[Row]) -> str:
    lines = [
        [
            title_of(row),
            figure_with_range(row, "headrace"),
            row["against"],
            figure_with_range(row, "baseline"),
            ratio(row["ratio"]),
        ]
        for row in rows
    ]
    return markdown("Measurement | Headrace | Against | Baseline | Ratio", lines)


def link_caption(lan: dict[str, Any]) -> str:
    """Describes the link as it was measured."""
    asked, got = lan["requested"], lan["measured"]
    busiest = max((one["switch_cpu_percent"] for one in lan["traffic"].values()), default=0)
    return (
        f"The link was set to {asked['mbit_per_s']:,} Mbit/s and a round trip of"
        f" {asked['round_trip_us']:,} µs, or {asked['slow_round_trip_us']:,} µs for the slow"
        " link.\n"
        f"A plain TCP stream carried {figure(got['mbit_per_s'], 'mbit_per_s')}, with the congestion"
        f" control `{lan['congestion_control']}`.\n"
        f"A plain TCP round trip took {figure(got['round_trip_us'], 'us')}, and"
        f" {figure(got['slow_round_trip_us'], 'us')} over the slow link.\n"
        f"The emulated switch used at most {busiest:.0f}% of one processor.\n"
    )


def caption(report: dict[str, Any], names: dict[str, str]) -> str:
    rounds = report["rounds"]
    sentences = [f"The figures are medians of {rounds} rounds." if rounds > 1 else "One round ran."]
    if report["shrink"] > 1:
        sentences.append(f"The run had the option `--shrink {report['shrink']}`.")
    versions = report["versions"]
    systems = [f"{title} {versions[name]}" for name, title in names.items() if name in versions]
    if systems:
        sentences.append(f"The run used {', '.join(dict.fromkeys(systems))}.")
    return " ".join(sentences) + "\n"


def markdown(headings: str, rows: list[list[str]]) -> str:
    lines = [f"| {headings} |", "|---" * (headings.count("|") + 1) + "|"]
    return "\n".join(lines + [f"| {' | '.join(cells)} |" for cells in rows]) + "\n"


def neighbours_table(reports: list[Row]) -> str:
    [report] = reports
    times = "add_p50_ms", "add_p99_ms", "add_max_ms", "start_p99_ms"
    rows = [
        [
            title,
            STORES[row["store"]],
            *(figure(row.get(key), "ms") for key in times),
            f"{row['failed_adds']:.0f} of {sum(row['every_round']['adds']):,.0f}",
            f"{digits(row['work_per_s'])} {row['work_unit']}/s" if row["work_unit"] else "None",
        ]
        for name, title in HEAVY_WORK.items()
        for row in report["rows"]
        if row["name"] == name
    ]
    headings = "Heavy work | Store | Add, p50 | Add, p99 | Slowest add | Start, p99 | Failed adds"
    text = markdown(f"{headings} | Rate of the heavy work", rows)
    failures = "".join(f"This measurement failed: `{note}`.\n" for note in report["failed"])
    return f"{text}\n{caption(report | {'shrink': 1}, SYSTEMS)}{failures}"


def tags_table(reports: list[Row]) -> str:
    rows = []
    plain, tagged = ([r["both_per_s"] for r in reports if r.get("tag") is t] for t in (False, True))
    for title, rates in ("without a tag", plain), ("with one tag", tagged):
        if rates:
            spread = f"{len(rates)} rounds, {digits(min(rates))} to {digits(max(rates))}"
            rate = figure(median(rates), "per_s")
            rows.append([f"Jobs {title}, added and run", f"{rate} ({spread})"])
    if plain and tagged:
        rows.append(
            [
                "The rate with one tag, divided by the rate without",
                ratio(median(tagged) / median(plain)),
            ]
        )
    for key, jobs in ("count_unused_tag_ms", "no job has"), ("count_rare_tag_ms", "100 jobs have"):
        rows += [
            [f"Counting by a tag that {jobs}, among {row['count']:,} jobs", figure(row[key], "ms")]
            for row in reports
            if key in row
        ]
    return markdown("Measurement | Figure", rows) + "\nThe figures are medians.\n"


def producers_table(reports: list[Row]) -> str:
    [report] = reports
    rows = []
    for title, key, unit in (
        ("Calls of all threads", "per_s", "per_s"),
        ("One call, p50 (less is better)", "p50_ms", "ms"),
        ("One call, p99 (less is better)", "p99_ms", "ms"),
    ):
        ours, theirs = report[f"producers_{key}"], report[f"producers_celery_{key}"]
        rows.append([title, figure(ours, unit), figure(theirs, unit), ratio(ours / theirs)])
    return (
        f"{markdown('Measurement | Headrace | Celery | Ratio', rows)}\n"
        f"The figures are medians of {report['rounds']} rounds of {report['producers_count']:,}"
        f" calls.\nThe baseline is {report['celery_worker']}, on {report['celery_store']}.\n"
    )


def sizes_table(reports: list[Row]) -> str:
    units = {
        "adds_per_s": "per_s",
        "open_s": "s",
        "rss_open_mb": "mb",
        "rss_mb": "mb",
        "status_ms": "ms",
        "runs_per_s": "per_s",
    }
    found = {(row["kind"], row["count"]): row for row in reports}
    rows = []
    for kind, title in KINDS.items():
        for count in sorted({row["count"] for row in reports}):
            row = found.get((kind, count), {})
            figures = [figure(row.get(key), unit) for key, unit in units.items()]
            rows.append([title, f"{count:,}", *figures])
    headings = (
        "Jobs | Count | Filling | Opening | Memory when open | Peak memory | `status` | Running"
    )
    return markdown(headings, rows) + "\nEach row was measured once.\n"


LOAD_TABLES = {
    "neighbours": neighbours_table,
    "tags": tags_table,
    "producers": producers_table,
    "sizes": sizes_table,
}


def load_caption(report: Row) -> str:
    words = ["tools/reference/load_report.py", *(f"--only {part}" for part in report["only"])]
    if report["shrink"] > 1:
        words.append(f"--shrink {report['shrink']}")
    return f"The table is from one run of `{' '.join(words)}`,\non {report['machine']}.\n"


def speed(row: Row) -> float:
    """Headrace's speed as a multiple of the baseline's speed."""
    return float(1 / row["ratio"] if row["unit"] == "us" else row["ratio"])


def svg_text(x: float, y: int, text: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y}"{attributes}>{escape(text)}</text>'


def chart(rows: list[Row]) -> str:
    """Draws one bar for each comparison with another system."""
    by_peer: dict[str, list[Row]] = {}
    for row in rows:
        if row["peer"] and row["ratio"] is not None:
            by_peer.setdefault(row["against"], []).append(row)
    # The scale is logarithmic, so one large ratio does not flatten the other bars.
    doublings = [math.log2(speed(row)) for group in by_peer.values() for row in group]
    low, high = min([-1.0, *doublings]), max([1.0, *doublings])
    scale = BAR_SPACE / (high - low)
    level = LEFT - low * scale
    title = "The speed of Headrace as a multiple of another system's speed, on a logarithmic scale"
    parts = [svg_text(16, 28, title)]
    y = 36
    for peer, group in by_peer.items():
        y += LINE + 10
        parts.append(svg_text(16, y, f"Against {peer}", ' class="heading"'))
        top = y + 5
        for row in group:
            y += LINE
            left, right = sorted([level, level + math.log2(speed(row)) * scale])
            kind = "faster" if round(speed(row), 2) >= 1 else "slower"
            parts += [
                svg_text(28, y, row["title"]),
                f'<rect class="{kind}" x="{left:.1f}" y="{y - 13}" width="{right - left:.1f}"'
                ' height="16"/>',
                svg_text(right + 8, y, f"{speed(row):.2f}"),
            ]
        parts.append(f'<path class="level" d="M{level:.1f} {top}V{y + 9}"/>')
    parts.append(svg_text(level - 8, y + 28, "← slower", ' text-anchor="end"'))
    parts.append(svg_text(level + 8, y + 28, "faster →"))
    height = y + 42
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}"'
            f' viewBox="0 0 {WIDTH} {height}" role="img">',
            f"<title>{escape(title)}</title>",
            f"<style>{STYLE}</style>",
            f'<rect class="ground" x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}"'
            ' rx="6"/>',
            *parts,
            "</svg>\n",
        ]
    )


def with_part(text: str, name: str, part: str) -> str:
    begin = BEGIN.format(name)
    before, _, rest = text.partition(begin)
    _, end, after = rest.partition(END)
    if not end:
        sys.exit(f"the page lacks these two lines:\n{begin}{END}")
    return f"{before}{begin}\n{part}\n{END}{after}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--page", type=Path, default=PAGE, help="the page to rewrite")
    page = parser.parse_args().page
    try:
        report = json.load(sys.stdin)
        rows = [] if "load" in report else report["rows"]
        frames = [row for row in rows if row["group"] == "frames"]
        rows = [row for row in rows if row not in frames]
        small = [row for row in rows if row["small"]]
        others = [row for row in rows if not row["small"]]
    except (ValueError, KeyError):
        sys.exit("the input is not a report of `headrace bench all --json` or load_report.py")
    text = page.read_text(encoding="utf-8")
    for name, reports in report.get("load", {}).items():
        part = LOAD_TABLES[name](reports) + load_caption(report)
        text = with_part(text, f"table of {name}", part)
    if frames:
        place = "on a LAN" if "lan" in report else "on one machine"
        part = f"{table_with_ranges(frames)}\n{caption(report, FRAME_SYSTEMS)}"
        text = with_part(text, f"table of frames {place}", part)
    if "lan" in report and rows:
        notes = link_caption(report["lan"]) + caption(report, LAN_SYSTEMS)
        text = with_part(text, "LAN table", f"{table_with_ranges(rows)}\n{notes}")
        small = others = []
    if small:
        part = f"{table_with_ranges(small)}\n{caption(report, SMALL_SYSTEMS)}"
        text = with_part(text, "table of small events", part)
    if others:
        text = with_part(text, "headline table", f"{table(others)}\n{caption(report, SYSTEMS)}")
        page.with_suffix(".svg").write_text(chart(others), encoding="utf-8")
    page.write_text(text, encoding="utf-8")
    for note in report["skipped"] + report["failed"]:
        print(f"warning: {note}", file=sys.stderr)


if __name__ == "__main__":
    main()
