"""Today's console shows a cluster that has nodes of earlier releases."""

import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import headrace
import pytest
from consoles import PATIENCE, Server
from processes import Process
from releases import RELEASES, since
from waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.released]


def reasons(answer: Any) -> dict[str, str]:
    return {node["name"]: node["reason"] for node in answer["missing"]}


def outbox_node(answer: Any, name: str) -> Any:
    return next((one for one in answer["nodes"] if one["name"] == name), {})


def dead_letters(answer: Any, name: str) -> dict[str, int]:
    outbox = outbox_node(answer, name).get("outbox") or {}
    return {one["label"]: one["dead"] for one in outbox.get("destinations", ())}


RELEASED_NODE = """
import sys, headrace
with headrace.Node(name="old", data=sys.argv[1], join=[sys.argv[2]]) as node:
    exec(sys.argv[3])
    print(node.endpoint, flush=True)
    sys.stdin.read()
"""


@contextmanager
def released_node(release: str, folder: Path, seed: headrace.Node, code: str = "") -> Iterator[str]:
    """Runs the node `old` of a release such as "0.2", and yields its endpoint after `code`."""
    command = [sys.executable, "-c", RELEASED_NODE, folder / "old", seed.endpoint, code]
    with Process(command, env=RELEASES[release].environment) as old:
        yield old.line()


@pytest.mark.parametrize("release", since("0.3.0"))
def test_a_node_of_a_release_with_a_console_is_shown_in_full(node, tmp_path, release):
    code = 'node.consume("work", lambda job: None, hwm=6, lwm=3); node.jobs.add("work").result(60)'
    with released_node(release, tmp_path, node, code) as endpoint:
        for asked in (node, endpoint):
            with Server(asked) as server:
                cluster = server.wait(
                    "cluster", lambda c: len(c["nodes"]) == 2 and not c["missing"]
                )
                assert [one["hwm"] for one in cluster["nodes"][1]["consumers"]] == [6]
                history = server.wait("history", lambda h: not h["missing"])
                assert sum(filter(None, history["succeeded"])) == 1
                server.wait("jobs", lambda j: [one["topic"] for one in j["jobs"]] == ["work"])
                assert server.get("queues")["older_owners"] == []


@pytest.mark.released("0.3.0")
def test_release_0_3_opens_a_store_with_a_history_and_keeps_it(node, tmp_path):
    with headrace.Node(name="old", data=tmp_path / "old") as first:
        first.consume("work", lambda job: None)
        first.jobs.add("work").result(PATIENCE)
    code = 'assert node.jobs.count(state="SUCCEEDED") == 1'
    with released_node("0.3.0", tmp_path, node, code), Server(node) as server:
        server.wait("history", lambda week: reasons(week) == {"old": "released"}, range="7d")
    with headrace.Node(name="old", data=tmp_path / "old") as again, Server(again) as server:
        server.wait("history", lambda week: sum(filter(None, week["succeeded"])) == 1, range="7d")


@pytest.mark.parametrize("release", ["0.1", "0.2"])
def test_an_owner_of_an_earlier_release_is_searched_or_named(
    node: headrace.Node, tmp_path: Path, release: str
) -> None:
    with released_node(release, tmp_path, node) as endpoint, Server(node) as server:
        with headrace.connect(endpoint) as client:
            job = str(client.jobs.add("idle").id)

        def named() -> list[str]:
            queues = server.answer("/api/queues")
            return queues["older_owners"] + [one["name"] for one in queues["away"]]

        wait_for(lambda: "old" in named(), PATIENCE)
        found = server.answer("/api/jobs")
        seen = [one["id"] for one in found["jobs"]], [one["name"] for one in found["away"]]
        assert seen == (([job], []) if release == "0.2" else ([], ["old"]))
        assert server.answer("/api/failures")["count"] == 0


@pytest.mark.parametrize("release", ["0.1", "0.2"])
def test_a_node_of_an_earlier_release_is_named_as_missing(node, tmp_path, release):
    consume = 'node.consume("work", lambda job: None, hwm=6, lwm=3)'
    with released_node(release, tmp_path, node, consume) as endpoint, Server(node) as routes:
        for route in ("history", "topics", "cluster"):
            routes.wait(route, lambda answer: reasons(answer) == {"old": "released"})
        watermarks = [6] if release == "0.2" else []
        routes.wait(
            "cluster",
            lambda c: [one["hwm"] for one in c["nodes"][1]["consumers"] or ()] == watermarks,
        )
        both = {"alone": "released", "old": "released"}
        with Server(endpoint) as server:
            through_old = server.wait("history", lambda h: reasons(h) == both)
        assert set(through_old["succeeded"]) == {None}


@pytest.mark.released("0.1")
def test_no_tail_runs_beside_release_0_1(node: headrace.Node, tmp_path: Path) -> None:
    with released_node("0.1", tmp_path, node):
        wait_for(lambda: any(one.version == "0.1" for one in node.members()), PATIENCE)
        with Server(node) as server:
            host = server.wait("host", lambda one: one["active"] or one["missing"], name="old")
            assert host["missing"] or host["active"]["jobs"] == []
            assert "old runs release 0.1" in server.refusal("/api/tail?topic=a")[1]


RELEASED_RECEIVER = """
node.subscribe("order", lambda event: 1 / 0, durable=headrace.Durable("old", max_attempts=1))
for n in range(3):
    node.publish("order", {"n": n}, durable=True, require=1)
"""


@pytest.mark.released("0.2")
def test_the_dead_letters_of_a_node_of_release_0_2_are_reached(node: Any, tmp_path: Path) -> None:
    with released_node("0.2", tmp_path, node, RELEASED_RECEIVER) as endpoint:
        inbox = {"node": "old", "destination": "old/inbox"}
        with Server(endpoint) as server:
            server.wait("durable", lambda one: dead_letters(one, "old").get("old/inbox") == 3)
            # That node would answer with its own outbox, whichever node the call names.
            server.wait(
                "durable", lambda one: "upgrade" in outbox_node(one, "alone").get("error", "")
            )
        with Server(node) as server:
            assert len(server.get("durable/rows", **inbox)["rows"]) == 3
            status, message = server.refusal(
                "/api/durable/discard", json.dumps(inbox | {"count": 2})
            )
            assert (status, "now has 3" in message) == (409, True)
            assert server.post("durable/discard", **inbox, count=3) == {"discarded": 3}


@pytest.mark.released("0.3.0")
def test_a_store_of_release_0_3_is_a_trouble_only_while_leaves_run(node, tmp_path):
    def unserved(status):
        return [one["subject"] for one in status["troubles"] if one["code"] == "leaf.unserved"]

    with released_node("0.3.0", tmp_path, node) as endpoint, Server(node) as server:
        with headrace.Node(name="leaf", leaf=True, join=[node.endpoint]):
            server.wait("status", lambda status: unserved(status) == ["old"])
            # The old node passes on the lists of the other stores, but reaches no leaf.
            with Server(endpoint) as through_old:
                status = through_old.wait("status", lambda one: len(one["hosts"]) == 3)
                assert "node.silent" not in [one["code"] for one in status["troubles"]]
        server.wait("status", lambda status: not unserved(status))
