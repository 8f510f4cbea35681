"""Failure hooks, retries and queues of an app in real workers, through restarts and a failover."""

import json

import headrace
import pytest
from processes import Daemon, reserved_endpoint
from replica_sets import cluster  # noqa: F401 - a fixture
from waiting import wait_for
from worker_site import DEADLINE, site  # noqa: F401 - a fixture

# ruff: noqa: F811 - the fixtures are arguments

APP = "hooked_app:app"


def reported(site, *jobs):
    """Waits until the hook has seen the jobs. Returns their states, attempts and errors."""
    file = site.folder / "failures"

    def read():
        lines = file.read_text().split("\n")[:-1] if file.exists() else []
        found = {id: rest for id, *rest in map(json.loads, lines)}
        return [found[job.id] for job in jobs] if all(job.id in found for job in jobs) else None

    return wait_for(read, DEADLINE)


def test_the_hook_runs_after_an_exception_a_time_limit_and_a_crash(site):
    _, client = site.back_end(app=APP)
    assert client.queues["work"].info().options == {"max_crashes": 1, "backoff": "1h"}
    final = client.jobs.add("site.fail", {"order": 1})
    retried = client.jobs.add("site.fail", {"order": 2, "is_transient": True})
    found = reported(site, final, retried)
    found += reported(site, client.jobs.add("site.hang"))
    found += reported(site, client.jobs.add("site.crash"))
    assert [state for state, _, _ in found] == ["GIVEN_UP"] * 4
    assert [attempts for _, attempts, _ in found[:3]] == [1, 3, 1]
    for (_, _, error), words in zip(
        found, ("declined", "reset", "time limit", "crash"), strict=True
    ):
        assert words in error


@pytest.mark.slow
def test_the_hook_runs_for_jobs_that_expire_while_no_worker_is_up(site):
    endpoint = reserved_endpoint()

    def start_daemon():
        return Daemon("--data", site.folder / "data", listen=endpoint)

    with start_daemon() as daemon, headrace.connect(endpoint) as client:
        before_any_worker = client.jobs.add("site.fail", {"order": 1}, expires=0.001)
        wait_for(lambda: before_any_worker.info().state == "EXPIRED")
        worker = site.start("--node", endpoint, app=APP)
        reported(site, before_any_worker)
        assert worker.stop() == 0
        before_kill = client.jobs.add("site.fail", {"order": 2}, expires=0.001)
        wait_for(lambda: before_kill.info().state == "EXPIRED")
        during_restart = client.jobs.add("site.fail", {"order": 3}, expires=0.5)
        daemon.kill()
    with start_daemon(), headrace.connect(endpoint) as client:
        wait_for(lambda: client.jobs.get(during_restart.id).state == "EXPIRED")
        site.start("--node", endpoint, app=APP)
        assert [one[0] for one in reported(site, before_kill, during_restart)] == ["EXPIRED"] * 2
    assert len((site.folder / "failures").read_text().splitlines()) == 3


@pytest.mark.ci
def test_the_hook_and_the_backoff_survive_a_failover(site, cluster):
    cluster.create()

    def start_worker():
        node = ",".join(cluster.endpoints)
        return site.start("--node", node, "--owner=main", app=APP, env=cluster.environment)

    assert start_worker().stop() == 0
    with headrace.connect(cluster.endpoints, cluster=cluster.name, owner="main") as client:
        before = client.jobs.add("site.fail", {"order": 1}, expires=0.001)
        wait_for(lambda: before.info().state == "EXPIRED", DEADLINE)
        after = client.jobs.add("site.fail", {"order": 2, "is_transient": True})
    primary = cluster.primary()
    primary.kill()
    cluster.primary(other_than=primary)
    start_worker()
    assert [one[:2] for one in reported(site, before, after)] == [["EXPIRED", 0], ["GIVEN_UP", 3]]
