"""Work that stands still although every process runs: `status`, /readyz, the alerts and the log.

Each case has a cluster of its own. The cases mostly wait, so they all run at the same time.
"""

import concurrent.futures
import contextlib
import json
import sqlite3
import sys
import threading
import time

import headrace
import pytest
from processes import Process, run
from scraping import ROOT, needs_promtool, promtool, samples
from shim_control import overwrite
from stall_causes import STALLS, hang_after_quick_successes, run_until_stopped
from stall_farm import HUNG, MAX_WAIT, NAMED_WITHIN, PATIENCE, Farm
from waiting import wait_for


def stall_gauges(daemon):
    status, text = daemon.get("/metrics")
    assert status == 200, text
    kinds = ("headrace_stalled_", "headrace_failing_topic_", "headrace_discarded_work_")
    return {name: age for name, age in samples(text).items() if name.startswith(kinds)}


def check_alerts(farm, gauges, alert):
    """Gives the rules these gauges, as they would grow in ten more minutes."""
    expected = [{"labels": f'{{alertname="Headrace{alert}"}}', "value": 1}]
    firing = 'sum by (alertname) (ALERTS{alertstate="firing"})'
    test = {
        "interval": "1m",
        "input_series": [
            {"series": name, "values": f"{age}+{60 if age else 0}x10"}
            for name, age in gauges.items()
        ],
        "promql_expr_test": [{"expr": firing, "eval_time": "10m", "exp_samples": expected}],
    }
    rules = str(ROOT / "tools/monitoring/headrace-alerts.yml")
    (farm.folder / "alerts.yml").write_text(json.dumps({"rule_files": [rules], "tests": [test]}))
    promtool("test", "rules", farm.folder / "alerts.yml")


def check_stall(farm, stall):
    daemon, cure = stall.cause(farm)
    troubles = farm.expect(stall.troubles, stall.named_within)
    assert (daemon.get("/readyz")[0] == 200) == stall.is_ready
    assert daemon.get("/healthz")[0] == 200
    # `status` also knows the age of a durable event, and the gauge follows within a second.
    wait_for(lambda: any(stall_gauges(daemon).values()), 5, interval=0.2)
    check_alerts(farm, stall_gauges(daemon), stall.alert)
    if stall.is_logged_at_once:
        daemon.wait_for_log("progress.stalled")
    cure(troubles)
    farm.expect([], PATIENCE)
    wait_for(lambda: daemon.get("/readyz") == (200, "ok\n"), PATIENCE, interval=0.1)
    assert not any(stall_gauges(daemon).values())
    if stall.is_logged_at_once:
        daemon.wait_for_log("progress.resumed")


def check_busy_farm(farm, seconds):
    """Long jobs fill all slots, and other jobs wait behind them at two owners."""
    anvil, birch, done = farm.ready_daemon("anvil"), farm.ready_daemon("birch"), threading.Event()
    node = farm.worker(lambda _: done.wait() and None, parallel=2)
    farm.callback(done.set)
    for _ in range(20):
        node.jobs.add("frame")
    run("job", "add", "frame", "--node", birch.endpoint)
    end = time.monotonic() + seconds

    def stays_well():
        assert farm.troubles() == {}
        assert not any(age for one in (anvil, birch) for age in stall_gauges(one).values())
        return time.monotonic() > end

    wait_for(stays_well, seconds + PATIENCE, interval=2)


def check_restarting_worker(farm):
    farm.ready_daemon("anvil")
    for _ in range(5):
        farm.run("job add frame")

    def is_named_during_a_run():
        with farm.worker(run_until_stopped(farm.event()), parallel=1):
            time.sleep(2)
            return "queue.stalled" in farm.troubles()

    wait_for(is_named_during_a_run, PATIENCE)


def check_long_runs_that_have_succeeded_before(farm):
    """A run makes its schedule skip, and a callback delays its inbox."""
    anvil, ended = farm.ready_daemon("anvil"), []

    def take_long(_):
        over.wait(MAX_WAIT + 4)
        ended.append(True)

    node = headrace.Node(data=farm.folder / "office", join=anvil.endpoint, beacon=False)
    farm.enter_context(node).subscribe("report", take_long, durable="printer")
    farm.worker(take_long)
    over = farm.event()
    for _ in range(3):
        node.publish("report", durable=True)
    farm.run("schedule set long 'every 1s' --job frame")
    wait_for(lambda: len(ended) == 2, PATIENCE)
    farm.expect([], PATIENCE)

    def stays_well():
        assert farm.troubles() == {}
        return len(ended) >= 4

    wait_for(stays_well, PATIENCE, interval=1)


def check_trouble_after_a_failover(farm, cause, code, record, patience):
    hosts = {name: farm.ready_daemon(name) for name in ("anvil", "birch", "cedar")}
    farm.run("replicas create main anvil birch cedar", timeout=PATIENCE)
    cause()
    farm.expect([code], patience)
    wait_for(lambda: record in farm.run("settings list --prefix $owner."), PATIENCE, interval=0.5)

    def name_of_primary():
        status = json.loads(farm.run("status --json", code=None))
        (replicas,) = status.get("replica_sets") or [{}]
        return replicas.get("primary")

    primary = hosts[wait_for(name_of_primary, PATIENCE, interval=0.5)]
    farm.daemons.remove(primary)
    primary.kill()
    wait_for(lambda: "replicas.degraded" in farm.troubles(), PATIENCE, interval=1)
    wait_for(lambda: code in farm.troubles(), PATIENCE, interval=1)


def check_failing_task_after_a_failover(farm):
    def cause():
        farm.run("queue set default backoff=1h")
        farm.worker(lambda _: 1 // 0).jobs.add_many([{"topic": "frame"}] * 3)

    check_trouble_after_a_failover(farm, cause, "jobs.failing", "failing", PATIENCE)


def check_hung_run_after_a_failover(farm):
    def cause():
        unlocked = threading.Event()
        node = farm.worker(lambda job: job.params and unlocked.wait() and None, parallel=1)
        farm.callback(unlocked.set)
        hang_after_quick_successes(node, 3)

    check_trouble_after_a_failover(farm, cause, "queue.stalled", "hanging", 300)


def check_one_status_of_an_idle_store(farm):
    anvil = farm.ready_daemon("anvil")
    overwrite(anvil.disk, HUNG)
    # A sync proves for a second that the disk works.
    wait_for(farm.troubles, 5, interval=1.1)
    assert set(farm.troubles()) == {"store.stalled"}


def check_slow_disk(farm):
    anvil = farm.ready_daemon("anvil")
    overwrite(anvil.disk, 1100)
    farm.expect(["disk.slow"], PATIENCE)
    overwrite(anvil.disk, 0)
    farm.expect([], PATIENCE)
    series, syncs = samples(anvil.scrape()), "headrace_store_sync_seconds"
    assert series[f"{syncs}_count"] - series[f'{syncs}_bucket{{le="0.5"}}'] >= 3


def check_paused_relay(farm):
    """A process that stands still says nothing about its relay."""
    path = farm.folder / "shop.db"
    path.touch()
    anvil = farm.ready_daemon("anvil", "--database", f"sqlite:{path}")
    farm.expect([], PATIENCE)
    with contextlib.closing(sqlite3.connect(path, timeout=PATIENCE)) as shop:
        shop.execute("BEGIN EXCLUSIVE")  # The relay cannot hide the pause with a quick pass.
        anvil.pause()
        time.sleep(NAMED_WITHIN - 5)
        anvil.resume()
        assert not any(stall_gauges(anvil).values())


def check_readiness_of_a_set(farm):
    hosts = [farm.ready_daemon(name) for name in ("anvil", "birch", "cedar")]
    farm.run("replicas create main anvil birch cedar", timeout=PATIENCE)

    def becomes(host, status):
        wait_for(lambda: host.get("/readyz")[0] == status, PATIENCE, interval=0.2)

    for host in hosts:
        becomes(host, 200)
    overwrite(hosts[2].disk, HUNG)
    wait_for(lambda: "store.stalled" in farm.troubles(), PATIENCE, interval=1)
    becomes(hosts[2], 200)
    run("job", "add", "frame", "--node", hosts[2].endpoint)
    overwrite(hosts[2].disk, 0)
    for host in hosts[1:]:
        host.kill()
    becomes(hosts[0], 503)
    wait_for(lambda: "has no primary" in hosts[0].get("/readyz")[1], PATIENCE, interval=0.2)


CHECKS = {
    **{one.cause.__name__: lambda farm, one=one: check_stall(farm, one) for one in STALLS},
    "busy_farm": lambda farm: check_busy_farm(farm, NAMED_WITHIN - 5),
    "one_status_of_an_idle_store": check_one_status_of_an_idle_store,
    "slow_disk": check_slow_disk,
    "long_runs_that_have_succeeded_before": check_long_runs_that_have_succeeded_before,
    "failing_task_after_a_failover": check_failing_task_after_a_failover,
    "hung_run_after_a_failover": check_hung_run_after_a_failover,
    "restarting_worker": check_restarting_worker,
    "paused_relay": check_paused_relay,
    "readiness_of_a_set": check_readiness_of_a_set,
}


@pytest.fixture(scope="module")
def outcomes(request, tmp_path_factory):
    def check(name, folder):
        with Farm(folder) as farm:
            CHECKS[name](farm)

    items = [one for one in request.session.items if one.originalname == test_progress.__name__]
    names = [one.callspec.params["name"] for one in items]
    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        yield {name: pool.submit(check, name, tmp_path_factory.mktemp(name)) for name in names}


@needs_promtool
@pytest.mark.timeout(400)
@pytest.mark.parametrize("name", CHECKS)
def test_progress(outcomes, name):
    outcomes[name].result()


@pytest.mark.long
@pytest.mark.timeout(900)
def test_a_farm_with_jobs_of_ten_minutes_raises_nothing(tmp_path):
    with Farm(tmp_path) as farm:
        check_busy_farm(farm, 600)
        assert "progress.stalled" not in "".join(one.log() for one in farm.daemons)


SHOP = """
import time, headrace
app = headrace.App("shop")
@app.task
def batch() -> None: time.sleep(0.1)
@app.task
def behind() -> None: pass
@app.task
def film() -> None: time.sleep(25)
"""


@pytest.mark.long
@pytest.mark.timeout(900)
def test_a_batch_with_long_jobs_recycling_and_deploys_raises_nothing(tmp_path):
    (tmp_path / "shop.py").write_text(SHOP)
    with Farm(tmp_path) as farm:
        anvil = farm.ready_daemon("anvil")
        client = farm.enter_context(headrace.connect(anvil.endpoint))
        for _ in range(100):
            client.jobs.add_many([{"topic": "shop.film"}] + [{"topic": "shop.batch"}] * 200)
        client.jobs.add("shop.behind")

        def start_worker():
            options = ("--processes=1", "--max-jobs=20", "--leaf", "--node", anvil.endpoint)
            command = (sys.executable, "-m", "headrace", "worker", "shop:app", *options)
            worker = farm.enter_context(Process(command, cwd=tmp_path))
            farm.callback(worker.terminate)
            return worker

        workers = [start_worker(), start_worker()]
        for call in range(100):
            assert farm.troubles() == {}
            if call % 20 == 10:
                workers.pop(0).terminate()
                workers.append(start_worker())
            time.sleep(1)
        assert client.jobs.count(state="SUCCEEDED") > 200
