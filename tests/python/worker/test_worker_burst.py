"""--burst runs the waiting jobs, and its exit code says whether a ready job is left."""

import contextlib
import os
import signal
import sqlite3

import headrace
import pytest
from headrace import outbox
from headrace._worker.backlog import BacklogSurvey
from processes import Daemon
from replica_sets import Cluster
from waiting import wait_for
from worker_site import DEADLINE, LOOPBACK, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

BURST = ("worker_app:app", "--burst", "--processes=1")


@pytest.fixture
def owner(tmp_path):
    with headrace.Node(name="anvil", data=tmp_path / "anvil") as node:
        yield node


def burst(site, owner, *arguments):
    return site.run(*BURST, "--node", owner.endpoint, *arguments)


@pytest.mark.parametrize(
    "mode", ["--processes=2", pytest.param("--foreground", marks=pytest.mark.long)]
)
def test_a_burst_runs_all_that_follows_and_leaves_what_is_not_ready(site, owner, mode):
    owner.queues["slow"].set(rate="2/s")
    owner.queues["retries"].set(backoff="1h")
    owner.queues["other"].set()
    owner.jobs.add("site.relay_race", {"laps": 40})
    workflow = owner.jobs.add("site.fan_out", {"parts": 20})
    for _ in range(3):
        owner.jobs.add("site.pid", {"name": "paced"}, queue="slow")
    left = {
        owner.jobs.add("site.pid", delay="1h"): "DELAYED",
        owner.jobs.add("site.fail", queue="retries"): "DELAYED",
        owner.jobs.add("site.fail", max_attempts=1): "GIVEN_UP",
        owner.jobs.add("site.pid", queue="other"): "QUEUED",
        owner.jobs.add("unknown.task"): "QUEUED",
    }
    done = burst(site, owner, mode, "--queues=default,slow,retries")
    assert done.returncode == 0, done.stderr
    assert (len(site.marks("laps")), len(site.marks("paced"))) == (40, 3)
    assert (workflow.info().state, workflow.info().result) == ("SUCCEEDED", 20)
    assert {job: job.info().state for job in left} == left
    assert "a retry or their parts: 2; jobs at other workers: 0" in done.stderr


@pytest.mark.slow
def test_a_suspended_queue_fails_the_burst_without_a_wait(site, owner):
    owner.queues["mail"].set(suspended=True)
    owner.jobs.add("site.pid", queue="mail")
    other = owner.jobs.add("site.pid")
    done = burst(site, owner, "--max-wait=1h")
    assert (done.returncode, other.info().state) == (1, "SUCCEEDED")
    assert "jobs at site.pid wait (1): queue mail is suspended" in done.stderr


@pytest.mark.slow
def test_blocked_jobs_and_offline_owners_are_named_after_max_wait(site, owner):
    owner.queues["gpu"].set(nodes="gpu = true")
    owner.jobs.add("site.pid", queue="gpu")
    with Daemon("--name=birch", "--data", site.folder / "birch", "--join", owner.endpoint) as birch:
        wait_for(lambda: len(owner.queues["gpu"].info().owners) == 2, DEADLINE)
        birch.kill()
    done = burst(site, owner, "--max-wait=1s")
    assert done.returncode == 1
    assert "the `nodes` option of queue gpu excludes it" in done.stderr
    assert "the store birch is offline" in done.stderr


@pytest.mark.ci
def test_an_offline_host_counts_if_its_replica_set_does_not_work(site):
    with Cluster(site.folder) as cluster:
        cluster.start("a", "b")
        cluster.run("replicas", "create", "main", "a", "b")
        options = {"cluster": cluster.name, "data": site.folder / "own", "owner": "own"}
        with headrace.Node(name="own", join=cluster["a"].endpoint, **options) as node:
            survey = BacklogSurvey(node, ["site.pid"], [])
            wait_for(lambda: survey.measure([]).open_work == [], DEADLINE)
            wait_for(lambda: len(node.queues["default"].info().owners) == 4, DEADLINE)
            cluster["b"].kill()
            offline = "the store b is offline or does not answer"
            wait_for(lambda: offline in survey.measure([]).open_work, DEADLINE, interval=0.2)


@pytest.mark.long
def test_an_owner_that_dies_before_it_has_the_outcome_fails_the_burst(site):
    with Daemon("--data", site.folder / "data") as daemon:
        with headrace.connect(daemon.endpoint) as client:
            client.jobs.add("site.hold", {"name": "held"})
        worker = site.start("--burst", "--max-wait=1s", "--drain=0", "--node", daemon.endpoint)
        site.started("held")
        daemon.kill()
    site.release("held")
    assert worker.wait() == 1
    assert "work may be left" in worker.log()


@pytest.mark.ci
def test_a_job_of_another_worker_counts_only_if_that_worker_is_lost(site, owner):
    other = site.start("--node", owner.endpoint)
    owner.queues["short"].set(lease="4s")
    job = owner.jobs.add("site.hold", {"name": "held"}, queue="short")
    child = site.started("held")
    done = burst(site, owner, "--foreground")
    assert done.returncode == 0 and "jobs at other workers: 1" in done.stderr

    other.pause()
    os.kill(child, signal.SIGSTOP)
    site.release("held")
    assert burst(site, owner, "--foreground").returncode == 0
    assert job.info().state == "SUCCEEDED"


@pytest.mark.slow
def test_a_burst_with_a_store_continues_after_a_signal_and_relays_the_outbox(site):
    store = "--data=data", *LOOPBACK, "--database=sqlite:shop.db"
    with contextlib.closing(sqlite3.connect(site.folder / "shop.db")) as database:
        outbox.create(database)
        outbox.add(database, "site.obey", {"name": "obeying"})
        outbox.add(database, "site.relay_race", {"laps": 3})
        database.commit()
    first = site.launch("--burst", "--drain=0", *store)
    site.started("obeying")
    assert first.stop() == 1
    assert "a signal has stopped the worker" in first.log()

    with headrace.Node(data=site.folder / "data") as node:
        assert node.jobs.remove(topic="site.obey") == 1
    assert site.run(*BURST, *store).returncode == 0
    assert len(site.marks("laps")) == 3


@pytest.mark.long
def test_rows_that_cannot_be_relayed_fail_the_burst(site, owner):
    owner.queues["closed"].set(draining=True)
    with contextlib.closing(sqlite3.connect(site.folder / "shop.db")) as database:
        outbox.create(database)
        outbox.add(database, "site.pid", queue="closed")
        database.commit()
    done = burst(site, owner, "--database=sqlite:shop.db", "--max-wait=1s", "--foreground")
    assert done.returncode == 1 and "rows wait in the outbox table (1)" in done.stderr


@pytest.mark.long
def test_a_job_is_found_among_more_topics_than_a_queue_lists(site, owner):
    owner.queues["default"].suspend()
    owner.jobs.add_many([{"topic": f"a.{number}"} for number in range(1001)])
    owner.jobs.add("site.pid")
    assert "site.pid" not in owner.queues["default"].info().topics
    done = burst(site, owner, "--foreground")
    assert done.returncode == 1 and "jobs at site.pid wait (1)" in done.stderr


@pytest.mark.ci
def test_a_burst_outlasts_the_failover_of_a_replica_set(site):
    with Cluster(site.folder) as cluster:
        cluster.start("a", "b", "c")
        primary = cluster[cluster.create()["primary"]]
        survivor = next(host for host in cluster.hosts if host is not primary)
        with headrace.connect(survivor.endpoint) as client:
            client.jobs.add("site.hold", {"name": "held"})
            workflow = client.jobs.add("site.fan_out", {"parts": 5})
            worker = site.start("--burst", "--max-memory=1G", "--node", survivor.endpoint)
            site.started("held")
            primary.kill()
            site.release("held")
            assert worker.wait() == 0
            assert workflow.info().result == 5
