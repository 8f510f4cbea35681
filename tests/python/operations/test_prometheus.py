"""What /metrics and `headrace metrics --prometheus` report."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterator
from pathlib import Path

import headrace
import pytest
from commands import complaint
from credentials import environment, keygen
from processes import run
from scraping import ROOT, HttpDaemon, families, needs_promtool, promtool, samples
from waiting import wait_for

SERIES_OF_A_QUEUE = 44


@pytest.fixture
def daemon(tmp_path: Path) -> Iterator[HttpDaemon]:
    with HttpDaemon(tmp_path / "data", "--name", "anvil") as started:
        yield started


@pytest.fixture
def worker(daemon: HttpDaemon) -> Iterator[headrace.Node]:
    with headrace.Node(name="worker", join=[daemon.endpoint]) as node:
        node.wait_ready(20)
        yield node


def of_queue(daemon: HttpDaemon, queue: str) -> dict[str, float]:
    """The series of one queue, under names such as `jobs_queued` and `run_seconds_bucket/2`."""
    found = {}
    for series, value in samples(daemon.scrape()).items():
        name, label, rest = series.removeprefix("headrace_queue_").partition(f'{{queue="{queue}"')
        if label:
            found[name + rest.replace(',le="', "/").strip('"}')] = value
    return found


def test_jobs_are_counted_by_queue_state_and_outcome(
    daemon: HttpDaemon, worker: headrace.Node
) -> None:
    run("queue", "set", "render", "topics=render.>", "--node", daemon.endpoint)
    assert set(of_queue(daemon, "render").values()) == {0}, "increase() needs a first sample of 0"
    for topic in ("good", "good", "good", "bad", "bad", "again"):
        worker.jobs.add(f"render.frame.{topic}")
    worker.jobs.add("render.typo")
    worker.jobs.add("render.later", delay=3600)
    worker.jobs.stop(worker.jobs.add("render.unwanted").id)

    @worker.consumer("render.frame.*")
    def render(job: headrace.RunningJob) -> None:
        if job.topic.endswith("bad"):
            raise headrace.GiveUp("no")
        if job.topic.endswith("again") and job.attempt == 1:
            raise headrace.Retry(after=0)

    expected = {
        "run_seconds_count": 7,
        "jobs_succeeded_total": 4,
        "jobs_failed_total": 2,
        "jobs_unhandled": 2,
        "jobs_retried_total": 1,
        "jobs_stopped_total": 1,
        "jobs_queued": 1,
        "jobs_unconsumed": 1,
        "jobs_delayed": 1,
        "jobs_active": 0,
        "wait_seconds_count": 7,
        "wait_seconds_bucket/+Inf": 7,
    }
    wait_for(lambda: of_queue(daemon, "render").items() >= expected.items())
    assert set(of_queue(daemon, "default").values()) == {0}
    run("queue", "suspend", "render", "--node", daemon.endpoint)
    assert of_queue(daemon, "render")["suspended"] == 1


def test_waits_are_reported_in_seconds(daemon: HttpDaemon, worker: headrace.Node) -> None:
    began = time.time()
    job = worker.jobs.add("work")
    wait_for(lambda: of_queue(daemon, "default")["oldest_wait_seconds"] > 0.2)
    assert of_queue(daemon, "default")["oldest_wait_seconds"] <= time.time() - began
    worker.consumer("work")(lambda _: None)
    job.result(timeout=30)
    now = of_queue(daemon, "default")
    assert now["oldest_wait_seconds"] == 0
    assert 0.2 < now["wait_seconds_sum"] <= time.time() - began
    assert (now["wait_seconds_bucket/0.1"], now["wait_seconds_bucket/600"]) == (0, 1)


def test_topics_and_workers_add_no_series(daemon: HttpDaemon, worker: headrace.Node) -> None:
    before = daemon.scrape()
    worker.jobs.add_many([{"topic": f"secret.t{i}"} for i in range(1500)])
    worker.consumer("other")(lambda _: None)
    # One scrape looks at 512 topics, so this gauge needs several.
    wait_for(lambda: of_queue(daemon, "default")["jobs_unconsumed"] == 1500)
    after = daemon.scrape()
    assert samples(after).keys() == samples(before).keys()
    assert "secret" not in after


def test_the_most_queues_that_a_cluster_allows_are_all_reported(tmp_path: Path) -> None:
    with headrace.Node(data=tmp_path / "data") as node:
        for i in range(255):  # The default queue counts too.
            node.queues[f"q{i}"].set(concurrency=1)
        with pytest.raises(headrace.Full):
            node.queues["more"].set(concurrency=1)
        text = run("metrics", "--prometheus", "--node", node.endpoint).stdout
    assert sum("{queue=" in series for series in samples(text)) == 256 * SERIES_OF_A_QUEUE


def test_the_command_prints_what_the_endpoint_serves(
    daemon: HttpDaemon, worker: headrace.Node
) -> None:
    served = daemon.scrape()
    for member in (["--node", daemon.endpoint], ["anvil", "--node", worker.endpoint]):
        printed = run("metrics", "--prometheus", *member).stdout
        assert families(printed) == families(served)
        assert samples(printed).keys() == samples(served).keys()
    of_worker = run("metrics", "worker", "--prometheus", "--node", daemon.endpoint).stdout
    assert 'name="worker"' in of_worker
    assert samples(of_worker)["headrace_scrape_complete"] == 1
    assert "headrace_queue_" not in of_worker
    assert "anvl" in complaint("metrics", "anvl", "--prometheus", "--node", daemon.endpoint, code=1)
    assert "either" in run("metrics", "--prometheus", "--json", code=2).stderr


def test_the_reference_lists_the_series_that_only_prometheus_gets(daemon: HttpDaemon) -> None:
    page = (ROOT / "docs/reference/metrics.md").read_text().partition("## Series for Prometheus")[2]
    rows = re.findall(r"(?m)^\| `(\w+)` \| (\w+) \| (.*) \|$", page)
    served = families(daemon.scrape())
    for metric in json.loads(run("metrics", "--json", "--node", daemon.endpoint).stdout):
        assert served.pop(metric["name"]) == (metric["kind"], metric["help"])
    assert served == {name: (kind, meaning) for name, kind, meaning in rows}


@needs_promtool
def test_promtool_accepts_the_output_for_any_name(tmp_path: Path) -> None:
    with HttpDaemon(tmp_path / "data", "--name", 'a"}\\n,é{') as daemon:
        run("job", "add", "work", "--node", daemon.endpoint)
        text = daemon.scrape()
    assert r'name="a\"}\\n,é{"' in text
    promtool("check", "metrics", text=text)


def test_the_time_of_the_last_backup_survives_a_restart(tmp_path: Path) -> None:
    name = "headrace_store_last_backup_timestamp_seconds"
    began = int(time.time())
    with HttpDaemon(tmp_path / "data") as daemon:
        assert samples(daemon.scrape())[name] == 0
        run("store", "backup", str(tmp_path / "copy"), "--data", str(tmp_path / "data"))
        wait_for(lambda: samples(daemon.scrape())[name] >= began)
    with HttpDaemon(tmp_path / "data") as daemon:
        wait_for(lambda: began <= samples(daemon.scrape())[name] <= time.time())


def test_a_secure_daemon_needs_a_viewer_for_the_command_and_nothing_for_http(
    tmp_path: Path,
) -> None:
    node, viewer, client = (keygen(tmp_path, role, role) for role in ("node", "viewer", "client"))
    with HttpDaemon(tmp_path / "data", "--credential", str(node)) as daemon:
        command = ["metrics", "--prometheus", "--node", daemon.endpoint, "--credential"]
        printed = run(*command, str(viewer), env=environment(tmp_path)).stdout
        assert samples(printed).keys() == samples(daemon.scrape()).keys()
        assert "client" in complaint(*command, str(client), code=1, env=environment(tmp_path))


@pytest.mark.ci
def test_the_benchmark_measures_a_whole_scrape(tmp_path: Path) -> None:
    options = ["--queues", "2", "--topics", "5", "--scrapes", "3", "--dir", str(tmp_path)]
    report = json.loads(run("bench", "scrape", "--json", *options).stdout)
    assert report["loop_mean_us"] > 0
    assert report["series"] > 3 * SERIES_OF_A_QUEUE
