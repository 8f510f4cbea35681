"""`headrace bench events|jobs --python` and `bench tasks` at a tiny size: that it measures, not how fast."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

BIN = os.environ.get("HEADRACE_BIN")
pytestmark = pytest.mark.skipif(BIN is None, reason="HEADRACE_BIN names no folder of programs")


def bench(*arguments: str, what: str = "events", **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [Path(BIN or ".") / "headrace", "bench", what, *arguments],
        capture_output=True, text=True, timeout=60, check=False, env=os.environ | environment,
    )  # fmt: skip


@pytest.mark.parametrize("style", [[], ["--asyncio"]])
def test_events_cross_between_two_python_programs(style: list[str]) -> None:
    done = bench(f"--python={sys.executable}", "--size", "50", "--count", "2000", "--pin", "--json", *style)
    assert (done.returncode, done.stderr) == (0, "")
    report = json.loads(done.stdout)
    assert report.pop("delivered_per_s") > 0 and report.pop("publisher_ns") > 0
    assert report.pop("asyncio") is bool(style)
    assert report == {
        "size": 50, "count": 2000, "pin": True, "python": sys.executable, "dropped": 0, "lost": 0
    }  # fmt: skip


def test_an_interpreter_without_headrace_is_named(tmp_path: Path) -> None:
    (tmp_path / "headrace.py").write_text("raise ImportError('not here')")
    done = bench(f"--python={sys.executable}", "--json", PYTHONPATH=str(tmp_path))
    assert (done.returncode, done.stdout) == (1, "")
    assert f"{sys.executable} cannot import headrace (not here)" in done.stderr
    assert done.stderr.count("\n") == 1


def test_an_interpreter_that_is_none_is_named() -> None:
    done = bench("--python=/nowhere/python", "--json")
    assert done.returncode == 1 and "cannot start /nowhere/python" in done.stderr
    done = bench("--python=true", "--json")
    assert done.returncode == 1 and "is it a Python?" in done.stderr


def test_options_that_mean_nothing_there_are_refused() -> None:
    done = bench("--python", "--topics", "2")
    assert done.returncode == 2 and "--size, --count and --pin only" in done.stderr
    assert "--asyncio needs --python" in bench("--asyncio").stderr


def test_a_python_worker_runs_jobs() -> None:
    done = bench(f"--python={sys.executable}", "--count", "1500", "--json", what="jobs")
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    assert figures["runs_per_s"] > 0 and figures["repeated"] == 0
    assert "does not go with" in bench("--python", "--client", what="jobs").stderr


def test_tasks_are_enqueued_and_run_by_a_worker() -> None:
    done = bench(f"--python={sys.executable}", "--count", "100", "--json", what="tasks")
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    assert [figures.pop(key) for key in ("count", "processes", "python")] == [100, 1, sys.executable]
    assert set(figures) == {
        "bare_runs_per_s", "task_runs_per_s", "task_runs_logged_per_s", "async_runs_per_s",
        "async_runs_logged_per_s", "enqueue_per_s", "aenqueue_per_s", "enqueue_many_per_s",
        "first_enqueue_ms",
    }  # fmt: skip
    assert min(figures.values()) > 0
    assert "processes 0" in bench("--processes", "0", what="tasks").stderr
