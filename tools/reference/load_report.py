"""Runs the benchmarks of the performance page's section "Under load", and prints one report.

docs/internals/benchmarks.md#under-load has the commands that turn the report into tables.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
PARTS = ["neighbours", "tags", "producers", "sizes"]
KINDS = ["waiting", "delayed", "finished", "unique", "keyed"]


def commands(options: argparse.Namespace) -> dict[str, list[list[str]]]:
    """Returns the arguments of `headrace bench` for each measurement of each part."""

    def size(name: str, usual: int) -> str:
        return f"--{name}={max(1, usual // options.shrink)}"

    plain = ["jobs", "--type=unordered", size("count", 200_000)]
    tagged = ["backlog", "--kind=tagged", "--runs=1"]
    python = [f"--python={options.python}"] if options.python else []
    return {
        "neighbours": [["neighbours", f"--rounds={options.rounds}", f"--shrink={options.shrink}"]],
        "tags": [plain, [*plain, "--tag"], [*plain, "--tag"], plain] * options.rounds
        + [[*tagged, size("count", count)] for count in (50_000, 500_000)],
        "producers": [["tasks", "--celery", "--processes=2", size("count", 2000), *python]],
        "sizes": [
            ["backlog", "--status", f"--kind={kind}", size("count", count), size("runs", 500_000)]
            for count in (1_000_000, 10_000_000)
            for kind in KINDS
        ],
    }


def machine() -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text(encoding="utf-8"))
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    processor = model[1] if model else os.uname().machine
    return f"{len(os.sched_getaffinity(0))} cores ({processor}) and {memory:.0f} GiB of memory"


def measure(command: list[str], deadline: float, failures: list[str]) -> Any:
    """Returns the command's report, or None if the command has printed no report."""
    began = time.monotonic()
    title = " ".join(command[1:])
    try:
        done = subprocess.run(
            [*command, "--json"], stdout=subprocess.PIPE, timeout=deadline - began, check=False
        )
    except subprocess.TimeoutExpired:
        failures.append(f"`{title}` did not end within the time of --minutes")
        return None
    print(f"{time.monotonic() - began:4.0f} s  {title}", file=sys.stderr)
    if done.returncode:
        failures.append(f"`{title}` failed")
    return json.loads(done.stdout) if done.stdout else None


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--only", action="append", choices=PARTS, help="measure only this part; may be repeated")
    add("--program", default=str(ROOT / "build/release/bin/headrace"), help="the program to run")
    add("--python", help="an interpreter that has headrace and celery[redis]")
    add("--rounds", type=int, default=3, help="the rounds of the parts neighbours and tags")
    add("--shrink", type=int, default=1, help="divide each size by this number, for a trial")
    add("--minutes", type=float, default=60, help="stop then, and report the finished figures")
    options = parser.parse_args()
    deadline = time.monotonic() + 60 * options.minutes
    failures: list[str] = []
    parts: dict[str, list[Any]] = {}
    for part in options.only or PARTS:
        for words in commands(options)[part]:
            if report := measure([options.program, "bench", *words], deadline, failures):
                parts.setdefault(part, []).append(report)
    skipped = [note for report in parts.get("neighbours", []) for note in report["skipped"]]
    run = {"machine": machine(), "only": options.only or [], "shrink": options.shrink}
    print(json.dumps({"load": parts, **run, "skipped": skipped, "failed": failures}))
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main()
