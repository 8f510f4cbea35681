"""The console under stress: wrong changes, frozen and restarted nodes, and a viewer's reads."""

from __future__ import annotations

import json
import signal
import socket
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import headrace
import pytest
from consoles import PATIENCE, Server
from credentials import environment, keygen
from job_support import give_up
from processes import Daemon, Program, reserved_endpoint
from waiting import first_that, wait_for


@pytest.fixture(scope="module")
def anvil(tmp_path_factory: pytest.TempPathFactory) -> Iterator[headrace.Node]:
    with headrace.Node(name="anvil", data=tmp_path_factory.mktemp("anvil")) as node:

        @node.consumer("fail")
        def fail(job: headrace.RunningJob) -> None:
            raise headrace.GiveUp("the disk is full")

        yield node


@pytest.fixture(scope="module")
def server(anvil: headrace.Node) -> Iterator[Server]:
    with Server(anvil) as started:
        yield started


def failed_job(node: headrace.Node, tag: str) -> str:
    job = node.jobs.add("fail", tags=tag)
    wait_for(lambda: job.info().finished, PATIENCE)
    return str(job.id)


def confirmation(server: Server, tag: str) -> dict[str, Any]:
    (group,) = server.get("failures", tag=tag)["by_error"]
    return {name: group[name] for name in ("group", "count", "first", "last")}


@pytest.mark.parametrize(
    ("path", "body", "words"),
    [
        ("/api/jobs?tag=a&tag=b", None, "'tag' takes one value"),
        ("/api/job/remove", '{"id": ["1", "2"]}', "'id' takes one value"),
        ("/api/failures/remove", '{"tag": []}', "'tag' takes one value"),
        ("/api/failures/remove", '{"tag": ""}', "'tag' is empty"),
    ],
)
def test_a_list_and_an_empty_value_are_refused(
    server: Server, path: str, body: str | None, words: str
) -> None:
    status, message = server.refusal(path, body)
    assert (status, words in message) == (400, True), message


def test_a_change_needs_the_filter_that_listed_the_group(
    anvil: headrace.Node, server: Server
) -> None:
    other, wanted = failed_job(anvil, "other"), failed_job(anvil, "wanted")
    confirmed = confirmation(server, "wanted")
    for wrong in [{}, {"tag": None}, {"tag": "other"}]:
        status, message = server.refusal("/api/failures/remove", json.dumps(confirmed | wrong))
        assert (status, "same filter" in message) == (400, True), message
    # A link to the group still works with another filter.
    listed = server.get("failures/group", tag="other", group=confirmed["group"])
    assert [job["id"] for job in listed["jobs"]] == [other]
    assert server.post("failures/remove", tag="wanted", **confirmed)["count"] == 1
    assert [server.ask(f"/api/job?id={one}")[0] for one in (other, wanted)] == [200, 404]


def test_a_change_leaves_out_failures_before_the_first(
    anvil: headrace.Node, server: Server
) -> None:
    older = failed_job(anvil, "first")
    failed_job(anvil, "first")
    confirmed = confirmation(server, "first")
    # The console gives this answer if the older job is beyond the failures that it reads.
    confirmed |= {"count": 1, "first": confirmed["last"]}
    for changed in [1, 0]:
        assert server.post("failures/remove", tag="first", **confirmed)["count"] == changed
    assert [job["id"] for job in server.get("jobs", tag="first")["jobs"]] == [older]


def test_a_change_leaves_out_a_store_that_was_offline_at_the_listing(tmp_path: Path) -> None:
    def store(name: str, *join: str) -> headrace.Node:
        node = headrace.Node(name=name, data=tmp_path / name, join=list(join))
        node.consume("fail." + name, give_up)
        return node

    def fail_at(node: headrace.Node) -> str:
        job = node.jobs.add("fail." + node.name)
        wait_for(lambda: job.info().finished, PATIENCE)
        return str(job.id)

    with store("near") as near, Server(near) as server:
        fail_at(near)
        with store("far", near.endpoint) as far:
            unseen = fail_at(far)
            server.wait("failures", lambda answer: answer["count"] == 2)
        fail_at(near)
        (group,) = server.wait("failures", lambda answer: answer["away"])["by_error"]
        confirmed = {name: group[name] for name in ("group", "count", "first", "last")}
        with store("far", near.endpoint):
            server.wait("failures", lambda answer: answer["count"] == 3)
            assert server.post("failures/remove", **confirmed)["count"] == 2
            assert [job["id"] for job in server.get("jobs")["jobs"]] == [unseen]


@pytest.mark.slow
def test_one_slow_scan_does_not_delay_the_next(tmp_path: Path) -> None:
    path = "/api/jobs/count"
    with (
        Daemon("--data", str(tmp_path / "a")) as near,
        Daemon("--data", str(tmp_path / "b"), "--join", near.endpoint) as frozen,
        Server(near) as server,
    ):
        server.wait("status", lambda status: len(status["hosts"]) == 2)
        # The pause after a scan of 0.3 s is 30 s. After a scan of 1 s, it would outlast the test.
        wait_for(lambda: server.ask(f"{path}?fresh=1")[1].get("answer_age", 1) < 0.3, PATIENCE)
        frozen.pause()
        server.ask(f"{path}?fresh=1")
        frozen.resume()
        thawed = time.monotonic()
        # Waits for a scan that began after the slow one, however long that scan takes.
        wait_for(lambda: time.monotonic() - server.answer(path)["answer_age"] > thawed, 90)


def test_all_tails_continue_after_a_restart_of_the_node(tmp_path: Path) -> None:
    def read(number: int, after: int = 0) -> Any:
        return server.answer(f"/api/tail?topic=t.{number}&keep=120&after={after}")

    options, endpoint = ["--data", str(tmp_path)], reserved_endpoint()
    with (
        Daemon(*options, listen=endpoint) as old,
        Server(old) as server,
    ):
        cursors = [read(number)["cursor"] for number in range(16)]
        old.kill()
        server.renew()
        wait_for(lambda: server.ask("/api/session")[0] == 503, PATIENCE)
        with Daemon(*options, listen=endpoint), headrace.connect(endpoint) as client:
            for number, cursor in enumerate(cursors):
                assert read(number, cursor)["entries"] == [{"gap": "restarted", "missed": None}]
            client.publish("t.0", payload=b"after")
            (entry,) = first_that(bool, lambda: read(0)["entries"])
            assert entry["event"]["payload"] == "after"


def test_a_tail_that_waits_for_a_frozen_node_does_not_block_the_shutdown(tmp_path: Path) -> None:
    with Daemon("--data", str(tmp_path)) as frozen, Server(frozen, timeout="10m") as server:
        server.answer("/api/tail?topic=running")
        frozen.pause()
        with socket.create_connection(("127.0.0.1", server.port)) as waiting:
            headers = f"Host: localhost\r\nAuthorization: Bearer {server.token}\r\n\r\n"
            waiting.sendall(f"GET /api/tail?topic=new HTTP/1.1\r\n{headers}".encode())
            assert server.request("/vendor/chart.js")[0].status == 200
            server.process.send_signal(signal.SIGHUP)  # The console then checks its tails.
            assert server.process.stop(signal.SIGINT) == 0


def test_a_viewer_reads_all_nodes_of_a_secure_cluster(tmp_path: Path) -> None:
    viewer = str(keygen(tmp_path, "viewer", "viewer"))
    secure = "--credential", str(keygen(tmp_path, "nodes"))
    env = environment(tmp_path)
    with (
        Daemon("--data", str(tmp_path / "a"), *secure, env=env) as near,
        Daemon(
            "--data",
            str(tmp_path / "b"),
            "--name",
            "far",
            "--join",
            near.endpoint,
            *secure,
            env=env,
        ) as far,
        Program("job", "add", "idle", "--tag", "shot", "--node", far.endpoint, env=env) as adding,
        Server(near, "--credential", viewer, env=env) as server,
    ):
        job = adding.line().strip()

        def read(route: str, key: str, holds: Any) -> None:
            first_that(lambda answer: holds(answer[key]), lambda: server.answer(f"/api/{route}"))

        read("queues", "queued", bool)
        read("durable", "nodes", lambda nodes: [one["error"] for one in nodes] == [None, None])
        for route in ["history", "cluster", "topics", "host?name=far"]:
            read(route, "missing", lambda missing: not missing)
        read(f"job?id={job}", "job", bool)
        read("jobs?fresh=1", "jobs", bool)
        read("tag?name=shot&fresh=1", "why", bool)
        for route in ["tail?topic=a", "queue?name=default", "failures", "tags", "schedules"]:
            server.answer(f"/api/{route}")
