"""The role worker, tried with real processes at a secure daemon on loopback."""

import json
import sqlite3
import sys
import textwrap
from contextlib import closing

import headrace
import pytest
from credentials import keygen
from headrace import outbox
from processes import DEADLINE, Process, run
from secure_machines import machines  # noqa: F401 - a fixture
from waiting import wait_for

pytestmark = pytest.mark.ci

# ruff: noqa: F811 - the tests take the imported fixture as an argument

REFUSAL = "the credential 'farm' has the role worker for 'shop', so it may not "
RETAINED_SHARE = 4096

BUSY_LEAF = """
import headrace, sys, threading, time
stopped = threading.Event()
with headrace.Node(join=sys.argv[1]) as node:
    @node.consumer("shop.slow")
    def slow(job):
        print("started", flush=True)
        while not job.stopping:
            time.sleep(0.01)
        print("stopped", flush=True)
        stopped.set()

    try:
        node.run()
    except headrace.Forbidden as error:
        stopped.wait()  # The revocation must stop the handler, before close() would.
        print(error, flush=True)
"""


@pytest.fixture
def daemon(machines):
    machines.issue("anvil")
    keygen(machines.admin, "farm", "worker", ["shop"])
    return machines.start("anvil")


@pytest.fixture
def farm(machines, daemon):
    """The path of a credential with the role worker for the topic `shop`."""
    return str(machines.admin / "farm.cred")


def show(machines, daemon, job):
    return json.loads(machines.command(daemon, "job", "show", job, "--json"))


def test_a_worker_runs_the_jobs_of_its_topics_and_is_refused_elsewhere(machines, daemon, farm):
    foreign = machines.command(daemon, "job", "add", "pay.out").strip()
    with headrace.Node(join=daemon.endpoint, credential=farm, name="picker") as node:
        node.consumer("shop.order")(lambda job: job.add(job.params["next"]))
        node.wait_ready(DEADLINE)
        assert machines.members(daemon, "leaf") == {"anvil": False, "picker": True}

        next_id = node.jobs.add("shop.order", {"next": "shop.mail"}).result(DEADLINE)
        assert node.jobs.get(next_id).topic == "shop.mail"
        forged = node.jobs.add("shop.order", {"next": "pay.out"}, max_attempts=1)
        with pytest.raises(headrace.JobFailed, match=REFUSAL + "use the topic 'pay.out'"):
            forged.result(DEADLINE)

        for refused in (
            lambda: node.consumer("pay.out")(print),
            lambda: node.consumer("*")(print),
            lambda: node.jobs.add("pay.out"),
            lambda: node.jobs.get(foreign),
            node.jobs.find,
            node.queues["shop"].set,
            lambda: node.settings.get("colour"),
        ):
            with pytest.raises(headrace.Forbidden, match=REFUSAL):
                refused()

        listed = run("members", "--json", "--node", daemon.endpoint, env=machines.env("farm"))
        assert [row["name"] for row in json.loads(listed.stdout)] == ["anvil"]
    assert show(machines, daemon, foreign)["state"] == "QUEUED"
    assert machines.command(daemon, "job", "count", "--topic", "pay.out").strip() == "1"


def test_a_worker_cannot_name_a_schedule_so_that_its_runs_get_the_ids_of_another(
    machines, daemon, farm
):
    # The two names have the same 64-bit FNV-1a hash, from which the IDs of runs follow.
    taken, colliding = "shop.b0apaa0q1aaA00aa", "shop.cZi0lejL0gzG6Iee"
    with headrace.Node(join=daemon.endpoint, credential=farm) as node:
        node.wait_ready(DEADLINE)
        node.schedules.set(taken, "@yearly", job="shop.order")
        with pytest.raises(headrace.Forbidden, match=REFUSAL + "use a name that has the hash of"):
            node.schedules.set(colliding, "@yearly", job="shop.order")
        assert colliding not in node.schedules
        node.schedules.set(colliding + "e", "@yearly", job="shop.order")


def test_the_retained_events_of_a_handler_count_for_the_share_of_the_worker(machines, daemon, farm):
    def retain(job):
        for number in range(*job.params["numbers"]):
            job.publish(f"shop.price{number}", {"cents": 1}, retain=True)

    with headrace.Node(join=daemon.endpoint, credential=farm) as node:

        def run_job(*numbers):
            node.jobs.add("shop.retain", {"numbers": numbers}, max_attempts=1).result(DEADLINE)

        node.consumer("shop.retain")(retain)
        node.wait_ready(DEADLINE)
        run_job(RETAINED_SHARE)
        with pytest.raises(headrace.JobFailed, match="'farm' has used up its share"):
            run_job(RETAINED_SHARE, RETAINED_SHARE + 1)
        run_job(1)  # A topic that the credential already holds needs no further share.


def test_the_role_runs_no_member_and_no_console(machines, daemon, farm, tmp_path):
    for option in ({"data": tmp_path}, {"listen": "127.0.0.1:*"}, {"lan": True}):
        with pytest.raises(headrace.Invalid, match="the role worker runs only a leaf"):
            headrace.Node(join=daemon.endpoint, credential=farm, **option)
    console = run("console", "--node", daemon.endpoint, env=machines.env("farm"), code=1)
    assert "has the role worker, which may not list" in console.stderr


@pytest.mark.parametrize("command", ["status", "replicas list"])
def test_a_survey_is_refused_although_it_can_list_the_stores(machines, daemon, command):
    done = run(*command.split(), "--node", daemon.endpoint, env=machines.env("farm"), code=None)
    assert done.returncode != 0
    assert done.stdout == ("REFUSED\n" if command == "status" else "")
    assert REFUSAL in done.stderr


def test_a_revocation_requeues_the_running_job_and_stops_the_leaf(machines, daemon):
    command = [sys.executable, "-c", textwrap.dedent(BUSY_LEAF), daemon.endpoint]
    leaf = machines.enter_context(Process(command, env=machines.env("farm")))
    job = machines.command(daemon, "job", "add", "shop.slow").strip()
    leaf.stdout.line_with("started")
    machines.command(daemon, "revoke", "farm")
    leaf.stdout.line_with("stopped")
    leaf.stdout.line_with("'farm' has been revoked")
    assert leaf.wait() == 0
    wait_for(lambda: show(machines, daemon, job)["state"] == "QUEUED", DEADLINE)
    assert show(machines, daemon, job)["errors"] == []
    keys = {key["name"]: key for key in json.loads(machines.administer("keys", "--json").stdout)}
    assert [keys["farm"][key] for key in ("role", "topics", "revoked")] == [
        "worker",
        ["shop"],
        True,
    ]


def test_the_relay_of_a_worker_leaves_a_record_under_its_topic(machines, daemon, farm, tmp_path):
    (tmp_path / "shop.db").touch()
    with headrace.Node(join=daemon.endpoint, credential=farm) as node:
        node.wait_ready(DEADLINE)
        node.relay(f"sqlite:{tmp_path}/shop.db")
        ((_, value),) = wait_for(lambda: node.settings.items("$relay.worker:shop."))
        assert value["table"].startswith(f"headrace_outbox@{tmp_path}/shop.db:")
        for foreign in "$relay.worker:pay.1", "$relay.shop.headrace_outbox@db":
            with pytest.raises(headrace.Forbidden):
                node.settings.set(foreign, value)


def test_the_relay_of_a_worker_lets_events_pass_a_full_queue(machines, daemon, farm, tmp_path):
    machines.command(daemon, "queue", "set", "default", "--max-length", "1")
    with (
        closing(sqlite3.connect(tmp_path / "shop.db", isolation_level=None)) as db,
        headrace.Node(join=daemon.endpoint, credential=farm) as node,
    ):
        outbox.create(db)
        for write in outbox.add, outbox.add, outbox.publish:
            write(db, "shop.order")
        node.wait_ready(DEADLINE)
        with pytest.raises(headrace.Full, match="rows for all queues"):
            outbox.Relay(node, f"sqlite:{tmp_path}/shop.db", order="destination").once()
        assert db.execute("SELECT seq FROM headrace_outbox").fetchall() == [(2,)]


def test_the_refusal_of_a_queue_has_the_command_that_allows_it(machines, daemon, farm):
    with headrace.connect(daemon.endpoint, credential=farm) as client:
        with pytest.raises(headrace.Forbidden) as refusal:
            client.jobs.add("shop.receipt", queue="mail")
        command = str(refusal.value).split("`")[1]
        assert command == "headrace queue set mail topics=shop.receipt"
        machines.follow(f"{command} --node {daemon.endpoint}")
        assert client.jobs.add("shop.receipt", queue="mail").info().queue == "mail"


def test_a_limited_wait_for_a_workflow_names_the_failing_part(daemon, farm):
    spec = headrace.WorkflowSpec
    with headrace.Node(join=daemon.endpoint, credential=farm) as node:
        node.consume("shop.divide", lambda job: 1 / 0)
        node.wait_ready(DEADLINE)
        root = node.jobs.add_workflow(spec({"topic": "shop.sum"}, [spec({"topic": "shop.divide"})]))

        def timeout():
            with pytest.raises(headrace.Timeout) as raised:
                root.result(1)
            return str(raised.value)

        wait_for(lambda: "ZeroDivisionError" in timeout())
