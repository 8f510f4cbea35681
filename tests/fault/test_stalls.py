"""Work that stands still although every process runs: `status`, /readyz, the alerts and the log.

Each case has a cluster of its own. The cases mostly wait, so they all run at the same time.
"""

import concurrent.futures
import contextlib
import http.server
import json
import shlex
import sqlite3
import sys
import threading
import time
from collections.abc import Callable
from typing import NamedTuple

import headrace
import pytest
from headrace import outbox
from processes import Process, run
from scraping import ROOT, HttpDaemon, needs_promtool, promtool, samples
from shim_control import overwrite, shim_in
from waiting import wait_for

MAX_WAIT = 10
NAMED_WITHIN = MAX_WAIT + 15
PATIENCE = 90
HUNG = 3_600_000


class Farm(contextlib.ExitStack):
    """Daemons whose disk and clock the shim controls. The first one is asked for the status."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.shim, self.daemons = folder, shim_in(folder), []

    def daemon(self, name, *options, **more):
        disk, clock = self.folder / f"{name}.disk", self.folder / f"{name}.clock"
        overwrite(disk, 0, 0, 0)
        overwrite(clock, 0)
        shim = ("env", f"LD_PRELOAD={self.shim}", f"DISK_STATE={disk}", f"CLOCK_OFF_BY={clock}")
        options = ("--name", name, "--no-beacon", *options)
        seeds = [f"--join={one.endpoint}" for one in self.daemons[:1]]
        daemon = HttpDaemon(self.folder / name, *options, *seeds, prefix=shim, **more)
        self.enter_context(daemon)
        self.callback(overwrite, disk, 0, 0, 0)
        daemon.disk, daemon.clock = disk, clock
        self.daemons.append(daemon)
        return daemon

    def ready_daemon(self, name, *options):
        daemon = self.daemon(name, *options)
        wait_for(lambda: daemon.get("/readyz")[0] == 200, PATIENCE, interval=0.1)
        return daemon

    def worker(self, handler, tags=None, **options):
        seed = self.daemons[0].endpoint
        node = headrace.Node(name="render", join=seed, beacon=False, tags=tags or {})
        self.enter_context(node).consume("frame", handler, **options)
        return node

    def event(self):
        """An event that is set at the end, so that nothing stays blocked after a failure."""
        event = threading.Event()
        self.callback(event.set)
        return event

    def run(self, line, **options):
        return run(*shlex.split(line), "--node", self.daemons[0].endpoint, **options).stdout

    def troubles(self):
        line = f"status --json --max-wait {MAX_WAIT}s --timeout 5s"
        found = json.loads(self.run(line, code=None))["troubles"]
        # The disk of the machine that runs the tests may really be low.
        return {one["code"]: one for one in found if one["code"] != "disk.low"}

    def expect(self, codes, timeout):
        last = {}

        def shown():
            nonlocal last
            return set(last := self.troubles()) == set(codes)

        wait_for(shown, timeout, lambda: f"{codes} instead of {last}", interval=1)
        return last


def apply(trouble, count):
    """Runs the first remedies of a trouble."""
    for remedy in trouble["remedies"][:count]:
        program, *arguments = shlex.split(remedy["command"])
        assert program == "headrace"
        run(*arguments)


# Each cause returns the daemon that is affected, and a function that cures the troubles.


def hung_disk(farm):
    anvil = farm.ready_daemon("anvil")
    overwrite(anvil.disk, HUNG)
    return anvil, lambda _: overwrite(anvil.disk, 0)


def handlers_past_their_time_limit(farm):
    anvil, mount = farm.ready_daemon("anvil"), threading.Event()
    node = farm.worker(lambda _: mount.wait() and None, parallel=2)
    farm.callback(mount.set)
    for _ in range(20):
        node.jobs.add("frame", time_limit=1)
    return anvil, lambda _: mount.set()


def parents_that_hand_back(farm):
    anvil, parts_done = farm.ready_daemon("anvil"), farm.event()
    farm.run("queue set default max_backoff=2s")

    def parent(_):
        if not parts_done.is_set():
            raise headrace.HandBack

    farm.worker(parent).jobs.add("frame")
    return anvil, lambda _: parts_done.set()


def corrected_clock(farm):
    anvil = farm.ready_daemon("anvil")
    overwrite(anvil.clock, 3600)
    farm.run("schedule set clean 'every 1s' --event cleaned")
    overwrite(anvil.clock, 0)
    return anvil, lambda troubles: apply(troubles["schedule.stalled"], 2)


def hung_webhook(farm):
    repaired = threading.Event()

    class Hook(http.server.BaseHTTPRequestHandler):
        def do_POST(self):  # noqa: N802 - the name that the base class calls
            self.rfile.read(int(self.headers["Content-Length"]))
            repaired.wait()
            self.send_response(204)
            self.end_headers()

    server = farm.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Hook))
    threading.Thread(target=server.serve_forever).start()
    farm.callback(server.shutdown)
    config = farm.folder / "node.toml"
    config.write_text(
        '[[register]]\ntopic = "alarm"\ndurable = "pager"\naction = "webhook"\n'
        f'url = "http://127.0.0.1:{server.server_port}/"\n'
    )
    anvil = farm.ready_daemon("anvil", "--config", str(config))
    farm.callback(repaired.set)
    wait_for(lambda: "pager" in farm.run("outbox list"), PATIENCE)
    farm.run("pub alarm --durable --require 1")
    return anvil, lambda _: repaired.set()


def locked_outbox_table(farm):
    path = farm.folder / "shop.db"
    shop = farm.enter_context(contextlib.closing(sqlite3.connect(path, timeout=PATIENCE)))
    outbox.create(shop)
    outbox.publish(shop, "order.paid")
    shop.commit()
    farm.callback(shop.rollback)
    shop.execute("BEGIN EXCLUSIVE")
    anvil = farm.ready_daemon("anvil", "--database", f"sqlite:{path}")
    return anvil, lambda _: shop.rollback()


def relays_that_pass_the_lease(farm):
    path, config = farm.folder / "shop.db", farm.folder / "node.toml"
    path.touch()
    config.write_text(f'[[relay]]\ndatabase = "sqlite:{path}"\nlease = 1\n')
    hosts = [farm.ready_daemon(name, "--config", str(config)) for name in ("anvil", "birch")]
    for host in hosts:
        run("queue", "set", "narrow", "topics=frame", "max_length=1", "--node", host.endpoint)
        run("job", "add", "frame", "--node", host.endpoint)
    with contextlib.closing(sqlite3.connect(path, timeout=PATIENCE)) as shop, shop:
        outbox.create(shop)
        outbox.add(shop, "frame")
    return hosts[0], lambda _: farm.worker(lambda _: None)


def owner_that_takes_no_jobs(farm):
    anvil, birch = farm.ready_daemon("anvil"), farm.ready_daemon("birch")
    run("job", "add", "frame", "--node", birch.endpoint)
    assert birch.stop() == 0
    overwrite(anvil.disk, 0, 0, 1)
    wait_for(lambda: "disk.full" in farm.troubles(), PATIENCE, interval=0.5)

    def cure(_):
        ran = threading.Event()
        overwrite(anvil.disk, 0, 0, 0)
        farm.worker(lambda _: ran.set())
        assert ran.wait(PATIENCE)

    return farm.daemon("birch", "--owner", "anvil"), cure


def forgotten_host(farm):
    farm.ready_daemon("anvil")
    birch = farm.ready_daemon("birch")
    farm.run("queue set render topics=frame scope=cluster")
    ran = threading.Event()
    farm.worker(lambda _: ran.set())
    wait_for(lambda: "render" in run("queue", "list", "--node", birch.endpoint).stdout, PATIENCE)
    assert birch.stop() == 0
    farm.expect(["owner.offline"], PATIENCE)
    farm.run("host forget birch --yes")
    birch = farm.daemon("birch")
    run("job", "add", "frame", "--node", birch.endpoint)

    def cure(troubles):
        apply(troubles["host.forgotten"], 1)
        assert ran.wait(PATIENCE)

    return birch, cure


def failing_job_in_an_order(farm):
    anvil = farm.ready_daemon("anvil")
    farm.run("queue set books topics=frame type=ordered backoff=1m")
    node = farm.worker(lambda job: 1 // job.params["n"])
    first, _ = [node.jobs.add("frame", {"n": n}) for n in range(2)]

    def cure(troubles):
        assert f"job {first.id} was: ZeroDivisionError" in troubles["queue.stalled"]["message"]
        apply(troubles["queue.stalled"], 2)

    return anvil, cure


def skipping_schedule(farm, at_home=True):
    """The run of the schedule `timed` is within a time limit, which excuses its skips."""
    anvil, done = farm.ready_daemon("anvil"), threading.Event()
    if not at_home:
        birch = farm.ready_daemon("birch")
        run("queue", "set", "far", "topics=frame", "scope=cluster", "--node", birch.endpoint)
        farm.run("queue move far birch")
    farm.worker(lambda _: done.wait() and None, parallel=2)
    farm.callback(done.set)
    farm.run("schedule set timed 'every 1s' --job frame --time-limit 1h")
    farm.run("schedule set hung 'every 1s' --job frame")

    def cure(troubles):
        assert troubles["schedule.stalled"]["subject"] == "hung"
        assert "1 well, 1 in trouble" in farm.run(f"status --max-wait {MAX_WAIT}s", code=None)
        apply(troubles["schedule.stalled"], 1)
        done.set()

    return anvil, cure


def schedule_that_skips_at_another_owner(farm):
    return skipping_schedule(farm, at_home=False)


def run_until_stopped(done):
    def handle(job):
        while not done.wait(0.05):
            if job.stopping:
                raise headrace.HandBack

    return handle


def schedule_that_cancels_each_run(farm):
    anvil, done = farm.ready_daemon("anvil"), farm.event()
    farm.worker(run_until_stopped(done))
    farm.run("schedule set hasty 'every 1s' --job frame --overlap cancel")
    return anvil, lambda _: done.set()


def runs_that_miss_their_deadlines(farm):
    anvil, done = farm.ready_daemon("anvil"), farm.event()
    node = farm.worker(run_until_stopped(done), parallel=1)
    for seconds in range(1, 60):
        node.jobs.add("frame", deadline=seconds)

    def cure(_):
        done.set()
        wait_for(lambda: not node.jobs.count(state=["QUEUED", "ACTIVE"]), PATIENCE, interval=0.2)
        node.jobs.remove(failed=True)

    return anvil, cure


def beside_a_healthy_task(farm, handler, tags=None):
    """Returns a worker with the tasks `frame` and `mail`, and keeps adding jobs for `mail`."""
    node, over = farm.worker(handler, tags, parallel=2), threading.Event()
    node.consume("mail", lambda _: None)

    def add_mails():
        while not over.wait(0.5):
            node.jobs.add("mail")

    thread = threading.Thread(target=add_mails)
    thread.start()
    farm.callback(thread.join)
    farm.callback(over.set)
    return node


def task_that_always_fails(farm):
    anvil, repaired = farm.ready_daemon("anvil"), farm.event()
    farm.run("queue set default max_backoff=4s max_attempts=100")
    beside_a_healthy_task(farm, lambda _: 1 // repaired.is_set()).jobs.add("frame")

    def cure(troubles):
        assert "ZeroDivisionError" in troubles["jobs.failing"]["message"]
        assert troubles["jobs.failing"]["severity"] == "warning"
        repaired.set()

    return anvil, cure


def hang_after_quick_successes(node, count):
    for job in node.jobs.add_many([{"topic": "frame"}] * 100):
        job.result(PATIENCE)
    node.jobs.add_many([{"topic": "frame", "params": {"locks": True}}] * count)


def slots_that_hang_on_a_lock(farm):
    anvil, unlocked = farm.ready_daemon("anvil"), threading.Event()
    time.sleep(5)  # The other cases start their processes now, and would slow the successes down.
    node = beside_a_healthy_task(farm, lambda job: job.params and unlocked.wait() and None)
    farm.callback(unlocked.set)
    hang_after_quick_successes(node, 5)
    return anvil, lambda _: unlocked.set()


def run_that_hangs_at_the_limit_of_its_worker(farm):
    anvil, unlocked = farm.ready_daemon("anvil"), threading.Event()
    farm.run("queue set gpu topics=frame")
    time.sleep(5)  # As above.
    node = beside_a_healthy_task(
        farm, lambda job: job.params and unlocked.wait() and None, tags={"headrace.limits": "gpu=1"}
    )
    farm.callback(unlocked.set)
    hang_after_quick_successes(node, 2)
    return anvil, lambda _: unlocked.set()


def mistyped_registration(farm):
    anvil, over = farm.ready_daemon("anvil"), threading.Event()
    node = headrace.Node(data=farm.folder / "office", join=anvil.endpoint, beacon=False)
    farm.enter_context(node).subscribe("mail", lambda _: None, durable="mailer")
    wait_for(lambda: "mailer" in farm.run("outbox list"), PATIENCE)

    def publish():
        while not over.wait(1):
            farm.run("pub order.paid --durable")
            farm.run("pub mail.sent --durable")

    thread = threading.Thread(target=publish)
    thread.start()
    farm.callback(thread.join)
    farm.callback(over.set)

    def cure(troubles):
        assert troubles["work.discarded"]["subject"] == "order.paid"
        node.subscribe("order", lambda _: None, durable="billing")

    return anvil, cure


class Stall(NamedTuple):
    cause: Callable
    troubles: tuple[str, ...]
    alert: str
    is_ready: bool = True
    is_logged_at_once: bool = False  # The others are logged after a minute.
    named_within: int = NAMED_WITHIN


STALLS = [
    Stall(hung_disk, ("store.stalled",), "StoreStalled", is_ready=False, is_logged_at_once=True),
    Stall(handlers_past_their_time_limit, ("worker.stuck", "queue.stalled"), "QueueStalled"),
    Stall(parents_that_hand_back, ("queue.stalled",), "QueueStalled"),
    Stall(failing_job_in_an_order, ("queue.stalled",), "QueueStalled"),
    Stall(skipping_schedule, ("schedule.stalled",), "ScheduleStalled"),
    Stall(schedule_that_skips_at_another_owner, ("schedule.stalled",), "ScheduleStalled"),
    Stall(schedule_that_cancels_each_run, ("schedule.stalled",), "ScheduleStalled"),
    Stall(runs_that_miss_their_deadlines, ("queue.stalled", "jobs.failed"), "QueueStalled"),
    Stall(corrected_clock, ("schedule.stalled",), "ScheduleStalled", is_logged_at_once=True),
    Stall(hung_webhook, ("durable.stalled",), "DeliveryStalled"),
    Stall(locked_outbox_table, ("relay.stalled",), "RelayStalled"),
    Stall(
        relays_that_pass_the_lease,
        ("relay.stalled", "queue.full", "jobs.unconsumed"),
        "RelayStalled",
    ),
    Stall(
        owner_that_takes_no_jobs,
        ("host.stranded", "disk.full", "jobs.unconsumed"),
        "HostStalled",
        is_ready=False,
    ),
    Stall(task_that_always_fails, ("jobs.failing",), "TopicFailing"),
    # On a loaded machine, the longest success can take a second, which counts a hundred times.
    Stall(slots_that_hang_on_a_lock, ("queue.stalled",), "QueueStalled", named_within=300),
    Stall(
        run_that_hangs_at_the_limit_of_its_worker,
        ("queue.stalled",),
        "QueueStalled",
        named_within=300,
    ),
    Stall(mistyped_registration, ("work.discarded",), "WorkDiscarded"),
    Stall(
        forgotten_host, ("host.forgotten",), "HostStalled", is_ready=False, is_logged_at_once=True
    ),
]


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
    (replicas,) = json.loads(farm.run("status --json", code=None))["replica_sets"]
    primary = hosts[replicas["primary"]]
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
