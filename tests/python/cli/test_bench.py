"""`headrace bench events|jobs --python` and `bench tasks` at a tiny size: that it measures, not how fast."""

from __future__ import annotations

import importlib.util
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import headrace
import pytest
from processes import run

pytestmark = pytest.mark.ci


def bench(*arguments: str, what: str = "events", **environment: str) -> subprocess.CompletedProcess[str]:
    return run("bench", what, *arguments, code=None, env=os.environ | environment)


@pytest.mark.parametrize("style", [[], ["--asyncio"]])
def test_events_cross_between_two_python_programs(style: list[str]) -> None:
    done = bench(f"--python={sys.executable}", "--size", "50", "--count", "2000", "--pin", "--json", *style)
    assert (done.returncode, done.stderr) == (0, "")
    report = json.loads(done.stdout)
    assert report.pop("delivered_per_s") > 0 and report.pop("publisher_ns") > 0
    assert report.pop("asyncio") is bool(style)
    assert report.pop("view") is False
    assert report == {
        "size": 50, "count": 2000, "pin": True, "python": sys.executable, "dropped": 0, "lost": 0
    }  # fmt: skip


@pytest.mark.skipif(not hasattr(headrace.Event, "view"), reason="the package has no Event.view")
@pytest.mark.parametrize("style", [[], ["--asyncio"]])
def test_the_subscriber_reads_a_view(style: list[str]) -> None:
    done = bench(f"--python={sys.executable}", "--view", "--size", "1048576", "--count", "20", "--json", *style)
    assert done.returncode == 0, done.stderr
    report = json.loads(done.stdout)
    assert report["view"] and report["lost"] == 0 and report["delivered_per_s"] > 0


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


def test_the_cost_of_tracing_is_measured() -> None:
    done = bench("--traceparent", "--count", "100", "--json", what="jobs")
    assert (json.loads(done.stdout)["traceparent"], json.loads(done.stdout)["ran"]) == (True, 100)
    done = bench(f"--python={sys.executable}", "--traced", "--count", "100", "--json", what="tasks")
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    assert min(figures[f"{name}_runs_per_s"] for name in ("task", "sdk", "traced")) > 0


def test_changes_of_many_jobs_are_measured() -> None:
    done = bench("--count", "1500", "--keys", "7", "--json", what="changes")
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    assert (figures["count"], figures["keys"]) == (1500, 7)
    assert figures["half_s"] > 0 and figures["all_s"] > 0 and figures["longest_pause_ms"] >= 5
    assert "count 0" in bench("--count", "0", what="changes").stderr


SMALL_WORKFLOW = ["--count", "50", "--rounds", "1", "--json"]


def test_a_workflow_is_measured_beside_plain_jobs() -> None:
    done = bench(*SMALL_WORKFLOW, what="workflows")
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    assert (figures["count"], figures["baseline"]) == (50, "plain jobs")
    assert figures["ratio"] == pytest.approx(50 / figures["total_s"] / figures["baseline_per_s"])
    assert 0 < figures["add_s"] < figures["total_s"]
    assert figures["longest_pause_ms"] >= 5 and figures["rss_mb"] > 0
    assert figures["slow_iterations"] >= 0
    assert "count 120000" in bench("--count", "120000", what="workflows").stderr
    assert "--celery needs --python" in bench("--celery", what="workflows").stderr


def test_a_workflow_of_tasks_is_measured() -> None:
    done = bench(f"--python={sys.executable}", *SMALL_WORKFLOW, what="workflows")
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    assert figures["parts_per_s"] == pytest.approx(50 / figures["total_s"]) and "ratio" not in figures


@pytest.mark.long
def test_a_celery_chord_is_measured() -> None:
    if not shutil.which("redis-server") or importlib.util.find_spec("celery") is None:
        pytest.skip("needs the package redis-server and the Python package celery[redis]")
    done = bench(f"--python={sys.executable}", "--celery", *SMALL_WORKFLOW, what="workflows")
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    assert figures["baseline"] == "Celery chord" and figures["ratio"] > 0


@pytest.mark.long
def test_tasks_are_measured_beside_celery() -> None:
    if not shutil.which("redis-server") or importlib.util.find_spec("celery") is None:
        pytest.skip("needs the package redis-server and the Python package celery[redis]")
    done = bench(f"--python={sys.executable}", "--celery", "--count", "20", "--json", what="tasks")
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    for row, count in {"batch": 20, "one_by_one": 10, "round_trip": 5, "producers": 64}.items():
        ours, theirs = figures[f"{row}_per_s"], figures[f"{row}_celery_per_s"]
        assert figures[f"{row}_ratio"] == pytest.approx(ours / theirs) and ours > 0
        assert figures[f"{row}_count"] == count
    assert figures["producers_p99_ms"] > 0 and figures["producers_celery_p99_ms"] > 0
    assert "pass only one" in bench("--celery", "--traced", what="tasks").stderr


SMALL_HEADLINE = [f"--python={sys.executable}", "--shrink", "500", "--rounds", "1", "--json"]


def test_a_peer_that_fails_costs_only_its_own_figures(tmp_path: Path) -> None:
    (tmp_path / "zenoh.py").write_text("def Config(): raise SystemExit('this Zenoh is broken')")
    (tmp_path / "eclipse_zenoh-1.2.dist-info").mkdir()
    (tmp_path / "eclipse_zenoh-1.2.dist-info/METADATA").write_text("Name: eclipse-zenoh\nVersion: 1.2\n")
    done = bench("--only", "python", *SMALL_HEADLINE, what="all", PYTHONPATH=str(tmp_path))
    assert done.returncode == 1 and "this Zenoh is broken" in done.stderr
    report = json.loads(done.stdout)
    assert report["versions"]["zenoh"] == "1.2" and len(report["failed"]) == 3
    assert all(row["baseline"] is None for row in report["rows"])
    assert report["rows"][0]["headrace"] > 0 and report["rows"][1]["headrace"] > 0


@pytest.mark.parametrize("group", ["jobs", "python"])
@pytest.mark.long
def test_an_installed_peer_is_measured(group: str) -> None:
    if group == "jobs" and not (shutil.which("redis-server") and Path("/usr/include/hiredis").is_dir()):
        pytest.skip("needs the packages redis-server and libhiredis-dev")
    if group == "python" and importlib.util.find_spec("zenoh") is None:
        pytest.skip("needs the Python package eclipse-zenoh")
    done = bench("--only", group, *SMALL_HEADLINE, what="all")
    assert done.returncode == 0, done.stderr
    assert [row["baseline"] > 0 for row in json.loads(done.stdout)["rows"]] == [True] * 3


@pytest.mark.long
@pytest.mark.skipif(os.geteuid() != 0, reason="making network namespaces needs root")
def test_every_system_is_measured_on_a_lan_with_the_requested_rate() -> None:
    done = bench("--lan", "--link-mbit", "20", "--shrink", "2", "--rounds", "1", "--json",
                 *(f"--only={name}" for name in ("small", "events_64kib_zmq", "jobs", "replicas", "worker_1ms")),
                 what="all")  # fmt: skip
    assert (done.returncode, done.stderr) == (0, "")
    report = json.loads(done.stdout)
    assert report["skipped"] == [] and all(row["ratio"] > 0 for row in report["rows"])
    # A full Ethernet frame takes 1,538 bytes on the wire, of which 1,448 are TCP data.
    assert report["lan"]["measured"]["mbit_per_s"] == pytest.approx(20 * 1448 / 1538, rel=0.1)


@pytest.mark.long
def test_core_nats_is_measured_in_turns_with_tcp_and_unix_sockets() -> None:
    done = bench("--only", "small", "--shrink", "500", "--rounds", "2", "--json", what="all")
    assert done.returncode == 0, done.stderr
    report = json.loads(done.stdout)
    assert report["skipped"] == [] and report["versions"]["nats"]
    assert {row["group"] for row in report["rows"]} == {"events", "secure"}
    expected = [
        ("Events of 100 B over TCP", "events_100b_tcp", "nats_100b"),
        ("Round trip over TCP", "round_trip_tcp_us", "nats_round_trip_us"),
        ("Events of 100 B over Unix sockets", "events_100b", "nats_100b"),
        ("Round trip over Unix sockets", "round_trip_us", "nats_round_trip_us"),
    ]
    for row, (title, ours, theirs) in zip(report["rows"][:4], expected, strict=True):
        assert (row["title"], row["against"]) == (title, "NATS over TCP")
        for side, measurement in ("headrace", ours), ("baseline", theirs):
            lowest, highest = sorted(report["every_round"][measurement])
            assert row[f"{side}_range"] == [lowest, highest] and lowest > 0
            assert row[side] == pytest.approx((lowest + highest) / 2)


def test_a_worker_starts_with_leaves_and_with_members() -> None:
    done = bench("--only=ready", "--processes=2", f"--python={sys.executable}", "--json", what="leaves")
    assert (done.returncode, done.stderr) == (0, "")
    report = json.loads(done.stdout)
    assert report["ready_s_ratio"] == pytest.approx(report["ready_s"] / report["ready_s_members"])
    assert (report["processes"], report["ready_warnings"], report["ready_warnings_members"]) == (2, 0, 0)
