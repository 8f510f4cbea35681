"""The console's routes for hosts and tails, over plain HTTP."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import headrace
import pytest
from consoles import PATIENCE, Server, await_report
from waiting import wait_for


@pytest.fixture(scope="module")
def anvil(tmp_path_factory: pytest.TempPathFactory) -> Iterator[headrace.Node]:
    with headrace.Node(name="anvil", data=tmp_path_factory.mktemp("anvil")) as node:
        yield node


@pytest.fixture(scope="module")
def server(anvil: headrace.Node) -> Iterator[Server]:
    with Server(anvil) as started:
        yield started


class Reader:
    """Follows a tail, which outlasts any pause of the test."""

    def __init__(self, server: Server, topic: str, **parameters: Any) -> None:
        self.server = server
        self.parameters = {"topic": topic, "keep": 120, **parameters}
        self.entries: list[Any] = []
        self.read()

    def read(self) -> list[Any]:
        self.answer = self.server.answer(f"/api/tail?{urlencode(self.parameters)}")
        self.parameters["after"] = self.answer["cursor"]
        self.entries += self.answer["entries"]
        return self.entries

    def wait(self, count: int) -> list[Any]:
        wait_for(lambda: len(self.read()) >= count, PATIENCE)
        return self.entries


def tails_at(node: headrace.Node, topic: str) -> int:
    return sum(one.topic == topic for one in node.registrations())


def test_a_host_lists_only_its_own_active_jobs(anvil: headrace.Node, server: Server) -> None:
    release = threading.Event()

    def render(job: headrace.RunningJob) -> None:
        job.log("first")
        job.log("last")
        release.wait(2 * PATIENCE)

    with headrace.Node(name="gpu", join=[anvil.endpoint], tags={"headrace.host": "birch"}) as gpu:
        gpu.consume("render", render)
        try:
            job = anvil.jobs.add("render")
            wait_for(lambda: len(job.info().log) == 2, PATIENCE)
            host = server.wait(
                "host", lambda one: (one["active"] or {}).get("jobs"), name="birch/gpu"
            )
            (active,) = host["active"]["jobs"]
            assert (host["host"], host["at_stake"]) == ("birch", [])
            assert (active["id"], active["log_dropped"]) == (str(job.id), 1)
            assert active["log"] == job.info().log[1:]
            idle = server.wait("host", lambda one: one["active"], name="anvil")
            assert idle["active"]["jobs"] == []
        finally:
            release.set()


def test_a_host_is_drained_and_resumed(anvil: headrace.Node, server: Server) -> None:
    body = json.dumps({"name": "anvil"})
    status, answer = server.ask("/api/host/drain", body)
    assert (status, answer["draining"], answer["jobs"]) == (200, True, 0)
    resumed = {"host": "anvil", "was_drained": True, "pauses_lifted": 0}
    assert server.ask("/api/host/resume", body) == (200, resumed)
    for request in [("/api/host?name=anvl",), ("/api/host/drain", '{"name": "anvl"}')]:
        status, message = server.refusal(*request)
        assert (status, "anvil" in message) == (404, True)


def test_an_offline_host_has_its_jobs_at_stake(node: headrace.Node, tmp_path: Path) -> None:
    with Server(node) as server:
        with headrace.Node(name="cedar", data=tmp_path / "cedar", join=[node.endpoint]) as cedar:
            cedar.jobs.add_many([{"topic": "unconsumed"}] * 3)
            await_report(node, "cedar", unfinished=3)
        (losses,) = server.wait("host", lambda host: host["at_stake"], name="cedar")["at_stake"]
    assert (losses["unfinished"], losses["queues"]) == (3, {"default": 3})


def test_a_tail_selects_events_and_claims_none(anvil: headrace.Node, server: Server) -> None:
    claimed: list[int] = []
    anvil.on("sensor")(lambda event: claimed.append(event.params["n"]))
    readers = [Reader(server, "sensor.hall", where="n > 1") for _ in range(2)]
    assert tails_at(anvil, "sensor.hall") == 1
    for number in [1, 2, 2**63 - 1]:
        anvil.publish("sensor.hall", {"n": number})
    for reader in readers:
        assert [entry["event"]["params"]["n"] for entry in reader.wait(2)] == [2, 2**63 - 1]
        assert reader.answer["names"][reader.entries[0]["event"]["node"]] == "anvil"
    wait_for(lambda: claimed == [1, 2, 2**63 - 1], PATIENCE)


def test_a_tail_cuts_large_events(anvil: headrace.Node, server: Server) -> None:
    reader = Reader(server, "large")
    anvil.publish("large", payload=b"\xff" * 2048)
    anvil.publish("large", {"text": "x" * 4096}, payload=("€" * 683).encode())
    whole, cut = reader.wait(2)
    assert ("payload_base64" in whole["event"], whole["payload_cut"]) == (True, False)
    assert (cut["payload_bytes"], cut["payload_cut"], cut["params_omitted"]) == (2049, True, True)
    assert (cut["event"]["payload"], cut["event"]["params"]) == ("€" * 682, {})


def test_a_tail_counts_what_a_slow_reader_missed(anvil: headrace.Node, server: Server) -> None:
    slow = Reader(server, "burst")
    for number in range(203):
        anvil.publish("burst", {"n": number})
    end = slow.answer["cursor"] + 203
    wait_for(lambda: Reader(server, "burst").answer["cursor"] == end, PATIENCE)
    gap, *events = slow.read()
    assert gap == {"gap": "overflow", "missed": 3}
    assert [entry["event"]["params"]["n"] for entry in events] == list(range(3, 203))


@pytest.mark.slow
def test_a_tail_takes_a_break_from_a_flood(anvil: headrace.Node, server: Server) -> None:
    def registrations() -> set[int]:
        return {one.id for one in anvil.registrations() if one.topic == "flood"}

    reader = Reader(server, "flood")
    first = registrations()
    anvil.publish("flood", payload=bytes((4 << 20) + 1))
    assert reader.wait(2)[1] == {"gap": "busy", "missed": None}
    wait_for(lambda: len(now := registrations()) == 1 and now != first, PATIENCE)
    anvil.publish("flood", payload=b"after")
    assert reader.wait(3)[2]["event"]["payload"] == "after"


def test_an_unread_tail_ends_and_says_so_later(anvil: headrace.Node, server: Server) -> None:
    reader = Reader(server, "unread", keep=0.05)
    wait_for(lambda: tails_at(anvil, "unread") == 0, PATIENCE)
    assert reader.read() == [{"gap": "restarted", "missed": None}]


def test_a_tail_explains_mistakes(server: Server) -> None:
    for query, words in [
        ("", "'topic' is missing"),
        ("topic=a.%23", "use `*`"),
        ("topic=a&where=n+%3D%3D+1", "="),
        ("topic=a&keep=121", "limit"),
    ]:
        status, message = server.refusal(f"/api/tail?{query}")
        assert (status, words in message) == (400, True), message
    assert "scene = 'intro'" in Reader(server, "a", where="scene = intro").answer["hint"]


def test_tails_are_limited_and_let_the_console_exit(node: headrace.Node) -> None:
    with Server(node, "--read-only") as server:
        for number in range(16):
            Reader(server, "many", where=f"n = {number}")
        assert server.refusal("/api/tail?topic=many")[0] == 429
        assert tails_at(node, "many") == 16
        assert server.process.stop() == 0
