"""The console's routes that change many jobs or a queue's limits, over plain HTTP."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import headrace
import pytest
from commands import ask
from consoles import PATIENCE, Server
from replica_sets import Cluster
from waiting import wait_for

SELECTION_LIMIT = 100_000
OWNER = "1" * 32


@pytest.fixture(scope="module")
def anvil(tmp_path_factory: pytest.TempPathFactory) -> Iterator[headrace.Node]:
    with headrace.Node(name="anvil", data=tmp_path_factory.mktemp("anvil")) as node:

        @node.consumer("fail")
        def fail(job: headrace.RunningJob) -> None:
            if node.jobs.handle(job.id).info().retry_of is None:
                raise headrace.GiveUp("no licence")

        yield node


@pytest.fixture(scope="module")
def server(anvil: headrace.Node) -> Iterator[Server]:
    with Server(anvil) as started:
        yield started


def change(server: Server, selection: Any, **parameters: Any) -> list[int]:
    """Sends all batches, and returns the numbers of changed, skipped and refused jobs."""
    tallies = [
        server.post("jobs/change", batch=one["batch"], **parameters) for one in selection["batches"]
    ]
    return [sum(tally[key] for tally in tallies) for key in ("count", "skipped", "refused")]


def states(server: Server, **search: Any) -> dict[str, int]:
    counts = server.get("jobs/states", **search)["states"]
    return {state: count for state, count in counts.items() if count}


def test_only_selected_jobs_that_still_match_are_changed(
    anvil: headrace.Node, server: Server
) -> None:
    first, older, moved, last = (anvil.jobs.add("idle", tags="exact") for _ in range(4))
    for job in first, moved, last:
        anvil.jobs.stop(job.id)
    search = {"action": "remove", "tag": "exact", "state": "stopped", "retried": False}
    selection = server.post("jobs/select", **search)
    assert (selection["count"], selection["states"]) == (3, {"STOPPED": 3})
    # One job begins to match between the selected jobs, and one selected job ceases to match.
    anvil.jobs.stop(older.id)
    anvil.jobs.retry(moved.id)
    assert change(server, selection, **search) == [2, 1, 0]
    assert change(server, selection, **search) == [0, 3, 0]
    assert states(server, tag="exact") == {"STOPPED": 2, "QUEUED": 1}
    assert older.info().state == moved.info().state == "STOPPED"


def test_a_retry_takes_failed_jobs_unless_a_state_is_given_and_reports_refusals(
    anvil: headrace.Node, server: Server
) -> None:
    jobs = [anvil.jobs.add("fail", tags="again", unique=key) for key in ("a", "b")]
    wait_for(lambda: all(job.info().finished for job in jobs), PATIENCE)
    anvil.jobs.stop(anvil.jobs.add("idle", tags="again").id)
    anvil.jobs.add("fail", unique="b", delay=3600)
    search = {"action": "retry", "tag": "again"}
    assert server.post("jobs/select", **search, state="stopped")["states"] == {"STOPPED": 1}
    assert server.post("jobs/select", **search, state="queued")["batches"] == []
    (batch,) = server.post("jobs/select", **search)["batches"]
    assert (batch["count"], batch["owner"]) == (2, "anvil")
    tally = server.post("jobs/change", **search, batch=batch["batch"])
    assert (tally["count"], tally["refused"], "unique key" in tally["why"]) == (1, 1, True)
    assert server.post("jobs/select", **search)["count"] == 1


def test_ids_select_jobs_far_apart_and_count_the_roots_of_workflows(
    anvil: headrace.Node, server: Server
) -> None:
    first = anvil.jobs.add("apart").id
    anvil.jobs.add_many([{"topic": "apart"}] * 9)
    root = ask(anvil, "job add apart.part --lines - --then apart.root", input="{}\n{}\n")["id"]
    unknown = [f"{number:032x}" for number in range(1, 200)]
    selection = server.post("jobs/select", action="stop", ids=",".join([first, root, *unknown[1:]]))
    assert (selection["count"], selection["parents"], selection["refused"]) == (2, 1, 0)
    assert change(server, selection, action="stop") == [2, 0, 0]
    assert states(server, topic="apart") == {"QUEUED": 9, "STOPPED": 1}
    assert states(server, topic="apart.part") == {"STOPPED": 2}
    too_many = json.dumps({"action": "stop", "ids": ",".join([first, root, *unknown])})
    assert "the limit is 200" in server.refusal("/api/jobs/select", too_many)[1]


def test_only_the_last_batch_renews_the_answers_of_other_pages(
    anvil: headrace.Node, server: Server
) -> None:
    anvil.jobs.add_many([{"topic": "many"}] * 1001)
    search = {"action": "stop", "topic": "many"}
    first, last = server.post("jobs/select", **search)["batches"]
    assert (first["count"], last["count"]) == (1000, 1)
    began = time.monotonic()
    assert server.get("jobs/count", topic="many", state="queued")["count"] == 1001
    assert server.post("jobs/change", **search, batch=first["batch"], more=True)["count"] == 1000
    shared = server.answer("/api/jobs/count?topic=many&state=queued")["count"]
    assert shared == 1001 or time.monotonic() - began > 1  # An answer lasts at least 1 s.
    server.post("jobs/change", **search, batch=last["batch"])
    assert server.answer("/api/jobs/count?topic=many&state=queued")["count"] == 0


@pytest.mark.parametrize(
    ("route", "body", "words"),
    [
        ("jobs/select", {"action": "purge"}, "unknown action 'purge'"),
        ("jobs/select", {"action": "stop", "ids": OWNER, "tag": "a"}, "not both"),
        ("jobs/select", {"action": "stop", "ids": "12ab"}, "all 32 hex digits"),
        ("jobs/select", {"action": "remove", "tag": ""}, "'tag' is empty"),
        ("jobs/select", {"action": "remove", "retried": "no"}, "give true or false"),
        ("jobs/change", {"action": "remove"}, "'batch' is missing"),
        *(
            ("jobs/change", {"action": "remove", "batch": batch}, "invalid batch")
            for batch in [OWNER, f"{OWNER},", f"{OWNER},0", f"{OWNER},1x", "0" * 32 + ",1", "a,1"]
        ),
        (
            "jobs/change",
            {"action": "remove", "batch": ",".join([OWNER, *map(str, range(1, 1002))])},
            "invalid batch",
        ),
        *(
            ("jobs/change", {"batch": f"{OWNER},1", **body}, words)
            for body, words in [
                ({"action": "priority"}, "need each other"),
                ({"action": "run_now", "priority": 1}, "need each other"),
                ({"action": "priority", "priority": 10}, "from 0 to 9"),
                ({"action": "stop", "kill_after": 1}, "needs the action kill"),
                ({"action": "kill", "kill_after": -1}, "kill_after"),
            ]
        ),
        ("queue/limits", {"name": "default"}, "no limit was given"),
        ("queue/limits", {"name": "default", "rate": "fast"}, "option rate"),
        ("queue/limits", {"name": "default", "topics": "a"}, "unknown parameter 'topics'"),
    ],
)
def test_a_wrong_change_says_why(server: Server, route: str, body: Any, words: str) -> None:
    status, message = server.refusal(f"/api/{route}", json.dumps(body))
    assert (status, words in message) == (400, True), message


def test_limits_are_set_and_reset_and_create_no_queue(anvil: headrace.Node, server: Server) -> None:
    anvil.queues["images"].set(topics="image.>", rate="5/s")
    options = server.post("queue/limits", name="images", concurrency=2, rate="default")["options"]
    assert options == {"topics": "image.>", "concurrency": "2"}
    assert server.get("queue", name="images")["options"] == options
    assert server.refusal("/api/queue/limits", '{"name": "imagse", "hwm": 2}')[0] == 404


def test_a_selection_ends_parents_before_their_parts_at_another_store(tmp_path):
    with (
        headrace.Node(name="left", data=tmp_path / "left") as left,
        headrace.Node(name="right", data=tmp_path / "right", join=left.endpoint) as right,
        Server(left) as server,
    ):
        ran, roots = [], []
        wait_for(lambda: len(left.members()) > 1 and len(right.members()) > 1, PATIENCE)
        for node in left, right:
            node.queues[node.name].set(topics=f"{node.name}.>", scope="cluster")
            node.consume(f"{node.name}.publish", lambda job: ran.append(job.id))
        wait_for(lambda: all(len(list(node.queues)) == 3 for node in (left, right)), PATIENCE)
        for here, there in (left, right), (right, left):
            part = headrace.WorkflowSpec({"topic": f"{here.name}.render"})
            inner = headrace.WorkflowSpec(
                {"topic": f"{there.name}.publish"}, [part], on_failure="run"
            )
            root = headrace.WorkflowSpec(
                {"topic": f"{here.name}.publish"}, [inner], on_failure="run"
            )
            roots.append(here.jobs.add_workflow(root))
        wait_for(lambda: left.jobs.count(topic="left.publish") == 2, PATIENCE)
        wait_for(lambda: right.jobs.count(topic="right.publish") == 2, PATIENCE)

        batches = server.post("jobs/select", action="stop")["batches"]
        assert [one["precedes_others"] for one in batches] == [True] * 4 + [False] * 2
        for one in batches:
            server.post("jobs/change", batch=one["batch"], action="stop")
        wait_for(lambda: all(root.info().state == "STOPPED" for root in roots), PATIENCE)
        assert ran == []


@pytest.mark.ci
def test_a_selection_outlasts_a_failover_and_a_restart_of_the_console(tmp_path: Path) -> None:
    with Cluster(tmp_path) as cluster:
        cluster.start("a", "b", "c")
        cluster.create()
        primary = cluster.primary()
        backup = next(host for host in cluster.hosts if host is not primary)
        for _ in range(2):
            cluster.run("job", "add", "idle", at=backup)
        with Server(backup) as server:
            selection = server.post("jobs/select", action="stop")
            server.post("queue/limits", name="default", concurrency=3)
        assert [(one["owner"], one["count"]) for one in selection["batches"]] == [("main", 2)]
        primary.kill()
        cluster.primary(other_than=primary)
        cluster.run("job", "add", "idle", at=backup)
        with Server(backup) as server:
            assert change(server, selection, action="priority", priority=0) == [2, 0, 0]
            assert [job["priority"] for job in server.get("jobs")["jobs"]] == [4, 0, 0]
            assert change(server, selection, action="stop") == [2, 0, 0]
            assert states(server) == {"STOPPED": 2, "QUEUED": 1}
            assert server.get("queue", name="default")["options"] == {"concurrency": "3"}


@pytest.mark.long
@pytest.mark.timeout(600)
def test_one_action_covers_at_most_100000_jobs(node: headrace.Node) -> None:
    for _ in range(SELECTION_LIMIT // 1000):
        node.jobs.add_many([{"topic": "idle"}] * 1000)
    with Server(node) as server:
        for more in False, True:
            selection = server.post("jobs/select", action="stop")
            assert (selection["count"], selection["more"]) == (SELECTION_LIMIT, more)
            node.jobs.add("idle")
        assert change(server, selection, action="stop") == [SELECTION_LIMIT, 0, 0]
        assert states(server) == {"STOPPED": SELECTION_LIMIT, "QUEUED": 2}
