"""The commands that ask every node, while three daemons are stopped with SIGSTOP.

The cluster declares a stopped daemon dead after some seconds, and then no command waits for that
daemon. So all commands run at once, right after the stop. tests/unit/daemon/fan_out_test.cc covers
the details of a round.
"""

import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import headrace
import pytest
from commands import ask, say
from consoles import Server
from processes import Daemon, Program
from status_output import hosts
from waiting import wait_for

FROZEN = ["cedar", "dune", "elm"]
TIMEOUT = 1.5


@pytest.fixture
def cluster(tmp_path):
    """Five daemons by name, each with one waiting job."""
    with ExitStack() as stack:
        daemons = {}
        for name in ["anvil", "birch", *FROZEN]:
            join = ("--join", daemons["anvil"].endpoint) if daemons else ()
            daemon = Daemon("--name", name, "--data", str(tmp_path / name), *join)
            stack.callback(daemon.close)
            daemons[name] = daemon
            say(daemon, "job add work.a --tag batch")
        count = ("job count --everywhere", "--json")
        wait_for(lambda: json.loads(say(daemons["anvil"], *count, code=None).stdout)["count"] == 5)
        yield daemons


def names(owners):
    return sorted(owner["name"] if isinstance(owner, dict) else owner.name for owner in owners)


def timed(call):
    start = time.monotonic()
    return call(), time.monotonic() - start


def test_three_frozen_daemons_cost_each_command_one_timeout(cluster):
    anvil = cluster["anvil"]
    say(anvil, "register add order null durable=shop")
    with (
        headrace.connect(anvil.endpoint) as client,
        Server(anvil, timeout=f"{TIMEOUT}s") as console,
    ):
        everywhere = {"everywhere": True, "timeout": TIMEOUT}
        calls = {
            "status": lambda: ask(anvil, f"status --timeout {TIMEOUT}s", code=2),
            "queues": lambda: client.queues.info(timeout=TIMEOUT),
            "queue": lambda: client.queues["default"].info(timeout=TIMEOUT),
            "search": lambda: client.jobs.find(**everywhere),
            "count": lambda: client.jobs.count(**everywhere),
            "stop": lambda: client.jobs.stop(tag="batch", **everywhere),
            "sets": client.replicas.list,
            "console queues": lambda: console.answer("/api/queues"),
            "console cluster": lambda: console.answer("/api/cluster"),
        }
        for name in FROZEN:
            cluster[name].pause()
        with ThreadPoolExecutor(len(calls) + 2) as pool:
            removal = pool.submit(say, anvil, "register remove shop", code=2)
            outboxes = pool.submit(timed, lambda: ask(anvil, "outbox list --everywhere"))
            done = dict(zip(calls, pool.map(timed, calls.values()), strict=True))

    answers = {name: answer for name, (answer, _) in done.items()}
    states = {name: host["state"] for name, host in hosts(answers["status"]).items()}
    assert states == {"anvil": "up", "birch": "up"} | dict.fromkeys(FROZEN, "silent")
    for name in ("queues", "queue", "search", "count", "stop"):
        assert names(answers[name].away) == FROZEN, name
    assert len(answers["search"]) == answers["count"] == answers["stop"] == 2
    assert answers["sets"] == []
    assert names(answers["console queues"]["away"]) == FROZEN
    assert names(answers["console cluster"]["missing"]) == FROZEN
    # A second wait for any of the three would take twice the timeout.
    assert {name: took for name, (_, took) in done.items() if took >= 2 * TIMEOUT} == {}
    listed, took = outboxes.result()
    assert names(node for node in listed if node["error"]) == FROZEN
    assert took < 2 * 5
    # A frozen daemon may keep events for the registration, so the removal needs a confirmation.
    assert "cedar has given no count" in removal.result().stderr


@pytest.mark.long
def test_waits_outlast_a_pause_of_their_own_node(tmp_path):
    release = threading.Event()
    with (
        Daemon("--name", "anvil", "--data", str(tmp_path)) as anvil,
        headrace.Node(join=anvil.endpoint, name="birch") as worker,
        ExitStack() as stack,
    ):
        stack.callback(release.set)
        worker.consume("work", lambda job: release.wait())
        job = worker.jobs.add("work", tags=["batch"])
        wait_for(lambda: job.info().state == "ACTIVE")
        waits = [
            stack.enter_context(Program(*command.split(), "--node", anvil.endpoint))
            for command in (
                "job wait --tag batch",
                "queue drain default",
                "host drain birch --wait",
            )
        ]
        waits[-1].wait_for_log("waiting for 1 job")
        anvil.wait_for_log("draining=true")
        time.sleep(1)  # The commands have got their first answers.
        anvil.pause()
        time.sleep(33)  # Longer than the timeout of each single call.
        assert all(wait.running for wait in waits)
        anvil.resume()
        release.set()
        assert waits[-1].wait() == 0
        say(anvil, "host resume birch")
        assert [wait.wait() for wait in waits] == [0, 0, 0]
