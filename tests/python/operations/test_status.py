"""`headrace status` on good and bad days. The tests run the commands that it suggests.

tests/unit/daemon/status_test.cc covers the troubles that are hard to cause with real nodes.
"""

# ruff: noqa: F811 - the tests take the imported fixture `machine`

import json
import os
import shlex
import subprocess

import headrace
import pytest
from commands import in_terminal
from durable_site import callbacks_raise
from processes import DEADLINE, closed_port, run_command
from sandbox import LOOPBACK, machine, needs_root  # noqa: F401
from status_output import hosts, row, troubles
from waiting import first_that, wait_for

EXIT_CODES = {"ok": 0, "warning": 1, "critical": 2}
PATIENT = ("--timeout", "20s")


class Site:
    """A daemon named birch, through which every command goes."""

    def __init__(self, machine):
        self.machine = machine
        self.birch = machine.daemon("birch", *LOOPBACK, "--cluster", "farm")

    def join(self, name):
        at = ("--cluster", "farm", "--join", self.birch.endpoint)
        daemon = self.machine.daemon(name, *LOOPBACK, *at)
        self.wait(lambda status: hosts(status).get(name, {}).get("state") == "up")
        return daemon

    def run(self, line, at=None, code=0):
        endpoint = (at or self.birch).endpoint
        return self.machine.run(*shlex.split(line), "--node", endpoint, code=code).stdout

    def add(self, topic, count=1, at=None):
        lines = self.machine.folder / "jobs.jsonl"
        lines.write_text("{}\n" * count)
        self.run(f"job add {topic} --lines {lines}", at)

    def worker(self, name, topic, *command, at=None):
        place = ("--node", (at or self.birch).endpoint)
        worker = self.machine.start(
            name.replace("/", "-"), "job", "run", topic, "--name", name, *place, "--", *command
        )
        worker.wait_for_log(f"runs the jobs at {topic}")
        return worker

    def status(self, *arguments):
        at = ("--node", self.birch.endpoint)
        done = self.machine.run("status", "--json", *PATIENT, *at, *arguments, code=None)
        status = json.loads(done.stdout)
        assert done.returncode == EXIT_CODES.get(status["status"]), done.stderr
        return status

    def text(self, arguments=""):
        return self.run(f"status {shlex.join(PATIENT)} {arguments}", code=None)

    def wait(self, holds, *arguments):
        return first_that(holds, lambda: self.status(*arguments))

    def expect(self, *codes, options=("--max-wait", "0s")):
        """Waits until exactly these troubles are shown, and returns them by code."""
        return troubles(self.wait(lambda status: set(troubles(status)) == set(codes), *options))

    def unconsumed(self, reason):
        """Waits for the owner's reason, which follows the trouble within a second."""
        self.wait(lambda status: reason in str(status), "--max-wait=0s")
        return self.expect("jobs.unconsumed")["jobs.unconsumed"]

    def apply(self, trouble, words, *more):
        """Runs the one remedy that has these words."""
        (command,) = (one["command"] for one in trouble["remedies"] if words in one["command"])
        program, *arguments = shlex.split(command)
        assert program == "headrace"
        return self.machine.run(*arguments, *more).stdout


@pytest.fixture
def site(machine):
    return Site(machine)


def test_a_healthy_cluster_shows_its_hosts_and_queues(site):
    cedar = site.join("cedar")
    site.worker("render", "frame", "true", at=cedar)
    site.run("queue set spare topics=spare")
    site.run("job add frame --wait 50")
    status = site.wait(lambda status: hosts(status)["cedar"]["workers"] == 1)
    assert (status["cluster"], status["node"], troubles(status)) == ("farm", "birch", {})
    assert list(hosts(status)) == ["birch", "cedar"]
    birch = hosts(status)["birch"]
    assert 0 < birch["disk_free"] <= birch["disk_size"]
    assert (birch["version"], birch["owns"], birch["workers"]) == (headrace.__version__, 0, 0)
    assert [queue["succeeded_last_hour"] for queue in status["queues"]] == [1, 0]

    for word in "status", "ping", "info":
        text = site.run(f"{word} {shlex.join(PATIENT)}", code=EXIT_CODES[status["status"]])
        assert text.startswith(f"farm: {status['status'].upper()}")
    assert row(text, "default") == ["default", "0", "-", "0", "1", "0", "-"]
    assert "never" in row(text, "birch")
    assert text.endswith(
        "1 more queue is idle.\nSchedules: none.\nDurable events: 0 waiting, 0 DEAD.\n"
    )


def test_the_time_of_a_backup_survives_a_restart(site):
    daily = ("--max-backup-age", "1d")
    site.apply(site.expect("backup.old", options=daily)["backup.old"], "store backup")
    age = hosts(site.status())["birch"]["backup_age"]
    site.birch.stop()
    site = Site(site.machine)
    site.expect(options=daily)
    assert hosts(site.status())["birch"]["backup_age"] > age
    site.expect("backup.old", options=("--max-backup-age", "1ms"))

    (site.machine.home() / "birch" / "last-backup").write_bytes(b"\xff" * 100)
    site.wait(lambda status: hosts(status)["birch"]["backup_age"] is None)


def test_without_an_answer_the_exit_code_is_3(machine):
    at = ("--node", f"tcp://127.0.0.1:{closed_port()}", "--timeout", "100ms")
    assert machine.run("status", *at, code=3).stdout == "NO ANSWER\n"
    done = machine.run("status", "--json", *at, code=3)
    assert json.loads(done.stdout) == {"status": "unknown"}
    assert json.loads(done.stderr)["error"]["code"] == "Unreachable"
    assert "at least 100ms" in machine.run("status", "--timeout", "99ms", code=2).stderr


def test_watching_continues_while_the_node_is_frozen(site):
    often = ("--timeout", "500ms", "--interval", "100ms", "--node", site.birch.endpoint)
    watch = site.machine.start("watch", "status", "--watch", "--json", *often)

    def read_until(answers):
        def next_matches():
            return (json.loads(watch.line())["status"] != "unknown") == answers

        wait_for(next_matches, DEADLINE)

    read_until(True)
    site.birch.pause()
    read_until(False)
    site.birch.resume()
    read_until(True)
    assert watch.stop() == 0


def test_a_frozen_owner_is_critical_and_does_not_block_the_answer(site):
    site.join("anvil").pause()
    seen = []

    def answers():
        seen.append(site.run("status --json --timeout 500ms", code=None))
        return json.loads(seen[-1])["status"] != "unknown"

    wait_for(answers, DEADLINE)
    status = json.loads(seen[-1])
    # On a slow machine, the others may already have declared the node dead.
    found = {(one["code"], one["subject"]) for one in status["troubles"]}
    assert found & {("node.silent", "anvil"), ("owner.offline", "anvil")}
    assert hosts(status)["anvil"]["disk_free"] is None


@pytest.mark.slow
def test_a_dead_owner_is_shown_with_its_last_known_jobs_and_backup(site):
    anvil = site.join("anvil")
    site.run("queue set render topics=frame scope=cluster", anvil)
    site.run("queue move render anvil", anvil)
    site.add("frame", 3, anvil)
    site.add("other", 1, anvil)
    site.run("store backup copy", anvil)
    record = f"settings get --json $owner.{hosts(site.status())['anvil']['id']}"
    wanted = ('"render":3', '"default":1', '"backup"')
    wait_for(lambda: all(map(site.run(record, code=None).__contains__, wanted)), DEADLINE)
    anvil.kill()

    trouble = site.expect("owner.offline")["owner.offline"]
    assert (trouble["severity"], trouble["subject"]) == ("critical", "anvil")
    assert "4 unfinished jobs (default 1, render 3)" in trouble["message"]
    assert "home of queue render" in trouble["message"]
    assert "Its last backup was" in trouble["message"]
    text = site.text()
    assert text.startswith("farm: CRITICAL")
    assert "home of queue render, which is stalled. Its last backup was" in " ".join(text.split())
    assert all(remedy["command"] in text for remedy in trouble["remedies"])
    assert "4?" in row(text, "anvil")
    assert (row(text, "render")[1], row(text, "render")[5]) == ("3?", "0?")

    # The survivor still knows all this after its own restart.
    site.birch.stop()
    site = Site(site.machine)
    trouble = site.expect("owner.offline")["owner.offline"]
    assert "(default 1, render 3)" in trouble["message"]
    assert hosts(site.status())["anvil"]["backup_age"] > 0


def test_an_offline_home_can_be_replaced_and_forgotten(site):
    anvil = site.join("anvil")
    site.run("queue set render topics=frame scope=cluster lease=1s", anvil)
    site.run("queue move render anvil", anvil)
    site.wait(lambda status: status["queues"][-1]["home"] == "anvil")
    anvil.stop()
    trouble = site.expect("owner.offline")["owner.offline"]
    assert trouble["severity"] == "critical"
    site.apply(trouble, "queue move")
    site.wait(lambda status: status["queues"][-1]["home"] == "birch")
    site.wait(lambda status: troubles(status)["owner.offline"]["severity"] == "warning")
    site.apply(trouble, "host forget", "--yes")
    site.expect()


def test_a_queue_whose_home_was_forgotten_is_critical_despite_a_namesake(site):
    anvil = site.join("anvil")
    site.run("queue set render topics=frame scope=cluster", anvil)
    site.run("queue move render anvil", anvil)
    site.wait(lambda status: status["queues"][-1]["home"] == "anvil")
    anvil.stop()
    empty = site.machine.folder / "empty"
    with headrace.Node(name="anvil", data=empty, cluster="farm", join=site.birch.endpoint):
        site.wait(lambda status: [host["state"] for host in status["hosts"]].count("up") == 2)
        trouble = site.expect("owner.offline")["owner.offline"]
        assert "Another node named anvil is online" in trouble["message"]
        assert "home of queue render" in trouble["message"]
        site.apply(trouble, "host forget", "--yes")
        trouble = site.expect("queue.homeless")["queue.homeless"]
        assert trouble["severity"] == "critical"
        site.apply(trouble, "queue move")
        site.expect()


@pytest.mark.slow
def test_an_owner_reports_a_job_that_has_replaced_another(site):
    site.join("cedar")
    with headrace.connect(site.birch.endpoint) as client:
        record = f"$owner.{hosts(site.status())['birch']['id']}"
        first = client.jobs.add("frame")
        wait_for(lambda: "since" in (client.settings.get(record) or {}), DEADLINE)
        since = client.settings.get(record)["since"]
        client.jobs.add("frame")
        client.jobs.remove(first.id)
        wait_for(lambda: client.settings.get(record)["since"] > since, DEADLINE)


def test_a_paused_worker_is_critical(site):
    cedar = site.join("cedar")
    site.worker("good", "frame", "true")
    broken = site.worker("broken", "frame", "sh", "-c", "no-such-renderer", at=cedar)
    site.wait(lambda status: site.add("frame", 20) or "worker.paused" in troubles(status))
    site.wait(lambda status: status["queues"][0]["queued"] + status["queues"][0]["active"] == 0)
    trouble = troubles(site.status())["worker.paused"]
    assert (trouble["severity"], trouble["subject"]) == ("critical", "cedar/broken")
    assert "no-such-renderer" in trouble["message"]
    assert "paused" in row(site.text(), "cedar")
    site.apply(trouble, "host resume")
    site.wait(lambda status: "worker.paused" not in troubles(status))
    broken.stop()


def test_no_host_is_blamed_if_all_workers_fail(site):
    site.worker("one", "frame", "false")
    site.worker("two", "frame", "false", at=site.join("cedar"))

    def compared(status):
        site.add("frame", 20)
        return "1 other host too" in troubles(status).get("worker.failing", {}).get("message", "")

    assert "host drain" not in json.dumps(site.wait(compared))


def test_a_worker_is_failing_although_its_queue_keeps_no_failed_jobs(site):
    site.run("queue set default keep_failed_count=0")
    site.worker("broken", "frame", "false")
    site.add("frame", 10)
    counts = ("queued", "delayed", "active", "unhandled")
    site.wait(lambda status: not any(status["queues"][0][count] for count in counts))
    site.expect("worker.failing")


def test_failed_jobs_and_their_worker_are_warnings(site):
    broken = site.worker("broken", "frame", "false")
    site.add("frame", 10)
    found = site.expect("worker.failing", "jobs.failed")
    assert found["jobs.failed"]["message"] == (
        "10 jobs of queue default failed for good. Since the last restart, topic frame has failed "
        "most often: 10 failed and 0 succeeded."
    )
    wait_for(lambda: site.apply(found["jobs.failed"], "job list").count("GIVEN_UP") == 10)
    assert "broken" in site.apply(found["worker.failing"], "queue show")
    site.run("host drain birch")
    site.apply(found["worker.failing"], "job retry", "--yes")

    waiting = site.unconsumed("consumes frame, but its host birch is drained.")
    site.apply(waiting, "host resume")
    site.wait(lambda status: status["queues"][0]["unhandled"] == 10)
    site.apply(found["jobs.failed"], "job retry", "--yes")
    site.wait(lambda status: status["queues"][0]["unhandled"] == 10)
    site.apply(found["jobs.failed"], "job remove", "--yes")
    site.expect()
    broken.stop()
    site.expect()


def test_jobs_that_no_worker_takes_are_a_warning_after_a_while(site):
    site.worker("render", "render.frame", "true")
    site.add("rendr.frame")
    site.expect(options=("--max-wait", "1h"))
    trouble = site.unconsumed("Did you mean render.frame?")
    assert "1 job of queue default at rendr.frame" in trouble["message"]
    assert "rendr.frame" in site.apply(trouble, "queue show")
    assert "job stop" not in str(trouble)
    site.run("queue set default target_wait=1h")
    site.expect()


def test_the_last_worker_of_a_topic_is_named(site):
    worker = site.worker("birch/render", "frame", "true")
    site.worker("birch/film", "frames", "true")  # Its topic makes "frame" look like a slip.
    site.run("job add frame --wait 50")
    worker.stop()
    site.add("frame")
    trouble = site.unconsumed("its last worker, birch/render, has been gone since 20")
    assert "Did you mean" not in trouble["message"]
    assert "birch/render" in site.apply(trouble, "members --all")


def test_a_lost_worker_is_named_before_the_workers_of_other_queues(site):
    def worker(name, queue):
        tags = {"headrace.host": "birch", "headrace.queues": queue}
        node = headrace.Node(name=name, cluster="farm", join=site.birch.endpoint, tags=tags)
        node.consume("shop.mail", lambda _: None)
        return node

    site.run("queue set mail")
    with worker("general", "default") as general:
        with worker("mailer", "mail"):
            site.run("job add shop.mail --queue mail --wait 50")
        with worker("second", "default"):
            wait_for(lambda: "second" in site.run("queue show mail"), DEADLINE)
        general.jobs.add("shop.mail", queue="mail")
        trouble = site.unconsumed("the last worker for these jobs, birch/mailer, has been gone")
        assert "--queues option leaves out queue mail" in trouble["message"]


def test_a_schedule_whose_last_job_has_failed_is_not_called_well(site):
    site.worker("broken", "sweep", "false")
    site.run("queue set default max_attempts=1")
    site.run("schedule set sweep 'every 1s' --job sweep")
    wait_for(lambda: "Schedules: 0 well, 1 whose last job has failed." in site.text(), DEADLINE)


@pytest.mark.parametrize(
    ("cause", "tags", "reason", "why", "remedy"),
    [
        ("host drain birch", {}, "drained", "its host birch is drained", "host resume"),
        ("queue suspend --at shop", {}, "suspended", "its node is suspended", "queue resume"),
        ("queue set default nodes=gpu=1", {}, "nodes", "`nodes` option of queue default", None),
        (None, {"headrace.queues": "gpu"}, "queues", "--queues option leaves out", None),
        (None, {"headrace.limits": "default=0"}, "limit", "--limit gives this process no", None),
    ],
)
def test_the_owner_says_why_it_skips_a_worker(site, cause, tags, reason, why, remedy):
    tags = tags | {"headrace.host": "birch"}
    at = site.birch.endpoint
    with headrace.Node(name="shop", cluster="farm", join=at, tags=tags) as node:
        node.consume(["shop.charge", "shop.mail"], lambda _: None)
        site.wait(lambda status: hosts(status)["birch"]["workers"] == 1)
        if cause:
            site.run(cause)
        job = node.jobs.add("shop.mail")
        trouble = site.unconsumed(why)
        assert why in job.info().why
        (consumer,) = node.queues["default"].info().consumers
        assert (consumer.barred, consumer.reason, why in consumer.why) == (True, reason, True)
        assert f"gets no jobs, because {consumer.why}" in site.run("queue show default --wide")
        if remedy:
            site.apply(trouble, remedy)
            job.result(DEADLINE)


def test_a_full_queue_is_only_a_note_while_its_jobs_succeed_in_time(site):
    site.worker("mail", "mail", "true")
    site.run("queue set mail topics=mail max_length=1 rate=1/h target_wait=1h")
    site.run("job add mail --wait 50")
    site.add("mail")
    site.wait(lambda status: "queue.full" in [note["code"] for note in status.get("notes", [])])
    site.expect()
    site.run("queue set mail target_wait=1ms")
    site.expect("queue.full", "queue.late")


def test_a_queue_that_drops_its_oldest_jobs_is_a_note(site):
    site.run("queue set default max_length=2 overflow=drop_oldest")
    for _ in range(5):
        site.add("frame")
    status = site.wait(lambda status: "dropped or stopped 3 jobs" in str(status["notes"]))
    assert [note["code"] for note in status["notes"]] == ["queue.dropping"]
    assert not troubles(status)


def test_the_remedy_for_a_daemon_that_was_started_by_hand_names_no_service(site):
    site.join("cedar").stop()
    trouble = site.expect("owner.offline")["owner.offline"]
    assert "headrace node --data" in str(trouble)
    assert "systemctl" not in str(trouble)


def test_a_backlog_is_a_warning_only_past_the_target_of_its_queue(site):
    worker = site.worker("mail", "mail", "sleep", "600")
    site.run("queue set mail topics=mail concurrency=1 target_wait=1h")
    site.add("mail", 2)
    site.expect()
    site.run("queue set mail target_wait=1ms")
    assert "at its concurrency of 1" in site.expect("queue.late")["queue.late"]["message"]
    site.run("job stop --topic mail --yes")
    site.expect()
    worker.stop()


@pytest.mark.slow
def test_the_time_without_a_worker_counts_and_not_the_age_of_the_jobs(site):
    site.run("queue suspend default")
    site.add("frame")
    patient = ("--max-wait", "5s")
    site.expect("queue.suspended", options=patient)
    site.run("queue resume default")
    assert "jobs.unconsumed" not in troubles(site.status(*patient))
    site.expect("jobs.unconsumed", options=patient)


def test_queues_that_hold_or_refuse_jobs_are_warnings(site):
    site.run("queue set render topics=frame max_length=1")
    site.run("queue suspend render")
    site.expect()
    site.add("frame")
    found = site.expect("queue.suspended", "queue.full")
    site.apply(found["queue.full"], "queue set")
    site.apply(found["queue.suspended"], "queue resume")
    site.expect("jobs.unconsumed")
    site.run("queue drain render --timeout 1ms", code=None)
    site.apply(site.expect("jobs.unconsumed", "queue.draining")["queue.draining"], "queue resume")
    site.expect("jobs.unconsumed")


def test_schedules_that_do_not_run_are_warnings(site):
    site.run("schedule set clean 'every 1s' --job scratch.clean")
    site.run("queue set gone")
    site.run("schedule set yearly @yearly --job report --queue gone")
    site.run("queue remove gone")
    found = site.expect("schedule.late", "schedule.blocked", "jobs.unconsumed")
    assert "scratch.clean" in site.apply(found["schedule.late"], "schedule show")
    assert "there is no queue gone" in site.apply(found["schedule.blocked"], "schedule show")
    site.run("schedule suspend yearly")
    assert "Schedules: 0 well, 1 in trouble, 1 suspended." in site.text("--max-wait 0s")


@callbacks_raise
def test_dead_and_stalled_durable_events_are_warnings(site):
    def refuse(event):
        raise ValueError("the ledger is closed")

    data = site.machine.folder / "billing"
    with headrace.Node(
        name="billing", cluster="farm", data=data, join=[site.birch.endpoint]
    ) as node:
        node.subscribe("order", refuse, durable=headrace.Durable("bills", max_attempts=1))
        wait_for(lambda: "bills@billing" in site.run("outbox list"), DEADLINE)
        site.run("pub order --durable")
        trouble = site.expect("durable.dead")["durable.dead"]
        assert trouble["subject"] == "bills/inbox"
        counts = {"pending": 0, "dead": 1, "complete": True}
        site.wait(lambda status: status["durable_events"] == counts)
        assert "the ledger is closed" in site.apply(trouble, "outbox rows")
        site.apply(trouble, "outbox retry")
        site.apply(site.expect("durable.dead")["durable.dead"], "outbox discard", "--yes")
        site.expect()

        for halt, remedy in ("pause bills@billing", "resume"), ("stop", "start"):
            site.run(f"outbox {halt}")
            site.run("pub order --durable")
            stalled = site.wait(
                lambda status: "durable.stalled" in troubles(status), "--max-wait=0s"
            )
            site.apply(troubles(stalled)["durable.stalled"], f"outbox {remedy}")
            site.wait(lambda status: status["durable_events"]["pending"] == 0)


@needs_root
@pytest.mark.parametrize("folder", [".", "replica/db"])
def test_a_full_disk_is_critical(machine, folder):
    disk = machine.home() / "birch"
    disk.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", "size=100m,mode=700", "tmpfs", disk]
    if subprocess.run(mount, capture_output=True, check=False).returncode != 0:
        pytest.skip("this test cannot mount a file system")
    machine.cleanup.callback(subprocess.run, ["umount", "--lazy", disk], check=True)
    site = Site(machine)
    assert site.status()["status"] == "ok"
    (disk / folder).mkdir(parents=True, exist_ok=True)

    def leave_free(megabytes):
        about = os.statvfs(disk)
        with (disk / folder / "filler").open("ab") as filler:
            filler.write(bytes(about.f_bavail * about.f_frsize - (megabytes << 20)))

    leave_free(15)
    site.wait(lambda status: [one["code"] for one in status["troubles"]] == ["disk.low"])
    leave_free(7)
    site.run("job add frame", code=None)  # A write makes the store look at its disk at once.
    trouble = site.expect("disk.full", options=("--max-wait", "1h"))["disk.full"]
    assert trouble["severity"] == "critical"
    assert "!" in row(site.text(), "birch")
    # Deleting jobs can make room only if the store or the replica is what fills the disk.
    remedy, *others = trouble["remedies"]
    assert ["job remove" in one["command"] for one in others] == ([] if folder == "." else [True])
    assert str(disk) in run_command(["sh", "-c", remedy["command"]]).stdout
    (disk / folder / "filler").unlink()
    site.wait(lambda status: status["status"] == "ok", "--max-wait", "1h")


def test_members_marks_nodes_and_hides_former_workers(site):
    cedar = site.join("cedar")
    site.worker("former", "frame", "true").stop()
    site.worker("render", "frame", "true")
    site.run("queue suspend --at render")
    cedar.stop()

    def names(arguments):
        return {line.split()[0] for line in site.run(f"members {arguments}").splitlines()[1:]}

    wait_for(lambda: names("--alive") == {"birch", "render"}, DEADLINE)
    assert names("") == {"birch", "render", "cedar", "former"}
    members = ("members", "--node", site.birch.endpoint)
    assert "former" not in "".join(in_terminal(*members, columns=80))
    assert "former" in "".join(in_terminal(*members, "--all", columns=80))
    assert len(json.loads(site.run("members --json"))) == 4
    text = site.run("members")
    assert row(text, "render")[3:6] == ["birch", "suspended", headrace.__version__]
    assert row(text, "cedar")[3:5] == ["cedar", "owner"]
    site.machine.run("--node", site.birch.endpoint, "members", "remove", "cedar", "--yes")
    site.expect()


def test_a_viewer_gets_the_status_of_a_secure_cluster(machine):
    node = ("--credential", machine.keygen("node"))
    birch = machine.daemon("birch", *LOOPBACK, *node)
    machine.daemon("cedar", *LOOPBACK, *node, "--join", birch.endpoint)
    ask = ("status", "--json", *PATIENT, "--node", birch.endpoint, "--credential")
    viewer = machine.keygen("screen", role="viewer")

    def sees_cedar():
        status = json.loads(machine.run(*ask, viewer, code=None).stdout)
        return hosts(status).get("cedar", {}).get("disk_size") and not troubles(status)

    wait_for(sees_cedar, DEADLINE)
    refused = machine.run(*ask, machine.keygen("shop", role="client"), code=3)
    assert json.loads(refused.stderr)["error"]["code"] == "Forbidden"
