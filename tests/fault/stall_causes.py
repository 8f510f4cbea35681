"""The ways in which a test makes work stand still, and what `status` must then report."""

import contextlib
import http.server
import shlex
import sqlite3
import threading
import time
from collections.abc import Callable
from typing import NamedTuple

import headrace
from headrace import outbox
from processes import run
from shim_control import overwrite
from stall_farm import HUNG, MAX_WAIT, NAMED_WITHIN, PATIENCE
from waiting import wait_for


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
    farm.run("schedule set clean 'every 1s' --event cleaned --require 0")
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
    outbox.publish(shop, "order.paid", require=0)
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


def suspended_queue_that_drops_jobs(farm):
    anvil, over = farm.ready_daemon("anvil"), threading.Event()
    farm.run("queue set camera topics=frame max_length=1 overflow=drop_oldest")
    farm.run("queue suspend camera")
    node = farm.worker(lambda _: None)

    def add():
        while not over.wait(1):
            node.jobs.add("frame")

    thread = threading.Thread(target=add)
    thread.start()
    farm.callback(thread.join)
    farm.callback(over.set)
    return anvil, lambda troubles: apply(troubles["work.discarded"], 1)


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
    Stall(suspended_queue_that_drops_jobs, ("work.discarded",), "WorkDiscarded"),
    Stall(
        forgotten_host, ("host.forgotten",), "HostStalled", is_ready=False, is_logged_at_once=True
    ),
]
