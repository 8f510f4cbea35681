"""The console's routes for queues, jobs, tags and failures, over plain HTTP."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

import headrace
import pytest
from commands import ask
from consoles import PATIENCE, Server, await_report
from processes import Daemon
from waiting import wait_for


class Farm(Server):
    """The console of a node whose jobs at `fail.>` fail with the error in their parameters."""

    def __init__(self, node: headrace.Node) -> None:
        super().__init__(node)
        self.node = node

    def fail(self, tag: str, errors: list[str]) -> list[str]:
        """Returns the IDs of new failed jobs. The jobs fail in the order of `errors`."""
        jobs = [self.node.jobs.add("fail.x", {"error": error}, tags=tag) for error in errors]
        wait_for(lambda: all(job.info().finished for job in jobs), PATIENCE)
        return [str(job.id) for job in jobs]


@pytest.fixture(scope="module")
def farm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Farm]:
    with headrace.Node(name="anvil", data=tmp_path_factory.mktemp("anvil")) as node:

        @node.consumer("fail.>", parallel=1)
        def fail(job: headrace.RunningJob) -> None:
            if node.jobs.handle(job.id).info().retry_of is None:
                raise headrace.GiveUp(job.params["error"])

        with Farm(node) as started:
            yield started


def test_a_search_filters_counts_and_continues(farm: Farm) -> None:
    for frame in range(5):
        farm.node.jobs.add("idle.frame", {"frame": frame, "big": 2**63 - 1}, tags="search")
    search = {"topic": "idle.*", "tag": "search", "state": "queued,active", "where": "frame > 1"}
    first = farm.get("jobs", **search, limit=2)
    rest = farm.get("jobs", **search, limit=2, after=first["cursor"])
    assert [job["params"]["frame"] for job in first["jobs"] + rest["jobs"]] == [4, 3, 2]
    assert rest["cursor"] is None
    assert farm.get("jobs/count", **search)["count"] == 3
    (oldest,) = farm.get("jobs", tag="search", oldest=1, limit=1)["jobs"]
    assert oldest["params"] == {"frame": 0, "big": 2**63 - 1}
    assert first["names"][oldest["owner"]] == "anvil"
    assert [job["id"] for job in farm.get("jobs", id=oldest["id"][-12:])["jobs"]] == [oldest["id"]]
    assert "needs quotes" in farm.get("jobs", where="scene = intro", limit=200)["hints"][0]


def test_a_workflow_is_summarized_as_by_job_show_and_stopped_whole(farm: Farm) -> None:
    words = "job add idle.part --lines - --then idle.root"
    root = ask(farm.node, words, input="{}\n{}\n")["id"]
    summary = farm.get("workflow", id=root)
    shown = ask(farm.node, "job show", root)["workflow_summary"]
    assert {key: summary[key] for key in shown} == shown
    assert {"topic": "idle.part", "states": {"QUEUED": 2}} in summary["topics"]
    assert "no node consumes idle.part" in summary["why"]
    farm.post("job/stop", id=root)
    stopped = farm.get("workflow", id=summary["oldest"]["id"])
    assert {"topic": "idle.part", "states": {"STOPPED": 2}} in stopped["topics"]
    assert (stopped["oldest"], stopped["why"]) == (None, None)
    status, message = farm.refusal(f"/api/workflow?id={farm.node.jobs.add('idle.plain').id}")
    assert status == 400 and "not in a workflow" in message


@pytest.mark.parametrize(
    ("path", "status", "words"),
    [
        ("jobs?state=lost", 400, "'failed'"),
        ("jobs?where=a%3D%3D1", 400, "expected a value"),
        ("jobs?limit=201", 400, "200"),
        ("job?id=12ab", 400, "all 32 hex digits"),
        ("job?id=" + "7" * 32, 404, "7777"),
        ("queue?name=nowhere", 404, "nowhere"),
    ],
)
def test_a_wrong_request_says_why(farm: Farm, path: str, status: int, words: str) -> None:
    wait_for(lambda: farm.ask(f"/api/{path}")[0] == status, PATIENCE)
    assert words in farm.refusal(f"/api/{path}")[1]


def test_one_job_is_stopped_retried_once_and_removed(farm: Farm) -> None:
    job = str(farm.node.jobs.add("idle.one").id)
    assert farm.ask("/api/job/retry", json.dumps({"id": job}))[0] == 400
    assert farm.post("job/stop", id=job)["stopped"]
    assert farm.get("job", id=job)["job"]["state"] == "STOPPED"
    copy = farm.post("job/retry", id=job)["id"]
    assert farm.post("job/retry", id=job)["id"] == copy
    assert farm.get("job", id=copy)["job"]["retry_of"] == job
    farm.post("job/remove", id=job)
    assert farm.ask(f"/api/job?id={job}")[0] == 404


def test_a_queue_is_listed_suspended_and_resumed(farm: Farm) -> None:
    farm.node.queues["images"].set(topics="image.>")
    farm.node.jobs.add("image.resize")
    farm.post("queue/suspend", name="images")
    queue = farm.get("queue", name="images")
    assert (queue["queued"], queue["options"]["suspended"]) == (1, True)
    farm.fail("queue", ["no disk"])
    assert list(farm.get("queue", name="default")["names"].values()) == ["anvil"]
    farm.post("queue/resume", name="images")
    (listed,) = [one for one in farm.get("queues")["queues"] if one["name"] == "images"]
    assert not listed["options"].get("suspended")


def test_errors_that_differ_only_in_numbers_or_ids_form_one_group(farm: Farm) -> None:
    groups = {
        "frame_#.exr took #s": ["frame_0001.exr took 2s", "frame_12.exr took 1.25s"],
        "no order #": [
            "no order 123e4567-e89b-12d3-abcd-426614174000",
            "no order 3fa1c07e",
            "no order 01ARZ3NDEKTSV4RRFFQ69G5FAV",
            "no order 0x7f",
        ],
        "cannot reach #:#": ["cannot reach 10.0.0.7:80"],
        "no face": ["no face"],
        "no cafe": ["no cafe"],
    }
    farm.fail("groups", [error for errors in groups.values() for error in errors])
    answer = farm.get("failures", tag="groups")
    counts = {group["key"]: group["count"] for group in answer["by_error"]}
    assert counts == {key: len(errors) for key, errors in groups.items()}
    assert list(counts.values()) == [4, 2, 1, 1, 1]
    assert [(group["key"], group["count"]) for group in answer["by_worker"]] == [("anvil", 9)]
    assert farm.get("failures", tag="groups", search="NO ORDER", since="7d")["count"] == 4
    assert farm.get("failures", tag="groups", worker="birch")["count"] == 0


@pytest.mark.parametrize(
    ("change", "grouping"), [("retry", "by_error"), ("remove", "by_error"), ("retry", "by_worker")]
)
def test_a_change_reaches_only_the_confirmed_jobs(farm: Farm, change: str, grouping: str) -> None:
    tag = change + grouping
    farm.fail(tag, [f"disk {number} is full" for number in range(3)])
    (group,) = farm.get("failures", tag=tag)[grouping]
    (later,) = farm.fail(tag, ["disk 9 is full"])
    confirmed = {"tag": tag} | {name: group[name] for name in ("group", "first", "last")}
    assert farm.ask(f"/api/failures/{change}", json.dumps(confirmed))[0] == 400
    # The count and the time each limit the change, and a repeated request changes nothing more.
    for count, changed in [(2, 2), (3, 1), (3, 0)]:
        tally = farm.post(f"failures/{change}", **confirmed, count=count)
        assert (tally["count"], len(tally["ids"])) == (changed, changed * (change == "retry"))
    left = farm.get("failures/group", tag=tag, group=group["group"])
    assert [job["id"] for job in left["jobs"]] == [later]
    assert farm.get("jobs/count", tag=tag)["count"] == (7 if change == "retry" else 1)


def test_a_large_group_is_changed_in_several_calls(farm: Farm) -> None:
    farm.node.queues["short"].set(topics="short")
    farm.node.jobs.add_many([{"topic": "short", "expires": 0.001}] * 1001)
    wait_for(lambda: farm.node.jobs.count(queue="short", failed=True) == 1001, PATIENCE)
    (group,) = farm.get("failures", queue="short")["by_worker"]
    assert (group["key"], group["count"]) == ("", 1001)
    assert len(farm.get("failures/group", queue="short", group=group["group"])["jobs"]) == 200
    confirmed = {name: group[name] for name in ("group", "count", "first", "last")}
    assert farm.post("failures/remove", queue="short", **confirmed)["count"] == 1001


def test_a_tag_has_its_remaining_time_at_the_first_look(farm: Farm) -> None:
    release = threading.Event()
    jobs = [farm.node.jobs.add("shot", {"frame": frame}, tags="shot") for frame in range(10)]
    before = farm.get("tag", name="shot")
    assert (before["waiting"], before["remaining"]) == (10, None)
    assert before["why"]

    @farm.node.consumer("shot", parallel=1, hwm=1)
    def render(job: headrace.RunningJob) -> None:
        if job.params["frame"] == 4:
            release.wait(4 * PATIENCE)

    try:
        wait_for(lambda: jobs[3].info().finished and jobs[4].info().started, PATIENCE)
        with Server(farm.node) as second:
            tag = second.answer("/api/tag?name=shot")
            assert second.answer("/api/tags")["tags"] == [{"tag": "shot", "active": 1}]
        done = farm.get("jobs", tag="shot", state="succeeded", oldest=1)["jobs"]
    finally:
        release.set()
    assert [tag[key] for key in ("total", "succeeded", "active", "waiting")] == [10, 4, 1, 5]
    # The pace lies between the average run and the average time for each finished job.
    runs = [[datetime.fromisoformat(job[key]) for key in ("started", "finished")] for job in done]
    fastest = sum((finished - started).total_seconds() for started, finished in runs) / 4
    slowest = (runs[-1][1] - runs[0][0]).total_seconds() / 4
    assert 5 * fastest - 1e-4 <= tag["remaining"] <= 6 * slowest + 1e-4


def test_each_route_names_an_offline_owner(tmp_path: Path) -> None:
    with headrace.Node(name="birch", data=tmp_path / "birch") as node, Server(node) as server:
        arguments = ["--data", str(tmp_path / "cedar"), "--name", "cedar", "--join", node.endpoint]
        with Daemon(*arguments) as cedar:
            with headrace.connect(cedar.endpoint) as client:
                client.jobs.add("idle", tags="far")
            await_report(node, "cedar", unfinished=1)
        server.wait("queues", lambda answer: answer["away"])
        for path in [
            "jobs",
            "jobs/count",
            "jobs/states",
            "failures",
            "queues",
            "queue?name=default",
        ]:
            assert [one["name"] for one in server.answer(f"/api/{path}")["away"]] == ["cedar"]
        assert server.answer("/api/tag?name=far")["offline"] == "cedar"
