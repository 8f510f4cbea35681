"""The console's routes for durable events and schedules, over plain HTTP."""

from __future__ import annotations

import base64
import json
import subprocess
from collections.abc import Callable, Iterator
from types import SimpleNamespace
from typing import Any
from urllib.parse import urlencode

import headrace
import pytest
from consoles import PATIENCE, Receiver, Server
from durable_site import callbacks_raise
from processes import PROGRAM
from waiting import wait_for


def outbox_node(answer: Any, name: str) -> Any:
    return next((one for one in answer["nodes"] if one["name"] == name), {})


def await_outbox(server: Server, name: str, holds: Callable[[Any], object] = bool) -> None:
    def ready(answer: Any) -> object:
        outbox = outbox_node(answer, name).get("outbox")
        return outbox and holds(outbox)

    server.wait("durable", ready)


def destination(outbox: Any, label: str) -> Any:
    return next((one for one in outbox["destinations"] if one["label"] == label), {})


@pytest.fixture(scope="module")
def farm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SimpleNamespace]:
    """The console is a client of anvil, and the receivers are at office."""
    data = tmp_path_factory.mktemp("durable")
    with (
        headrace.Node(name="anvil", data=data / "anvil") as anvil,
        headrace.Node(name="office", data=data / "office", join=anvil.endpoint) as office,
        Server(anvil) as server,
    ):
        await_outbox(server, "office")
        yield SimpleNamespace(anvil=anvil, office=office, server=server)


@callbacks_raise
def test_the_dead_letters_of_another_node_are_listed_in_pages(farm: Any) -> None:
    ids = Receiver(farm.office, "listed").fail(1, 2, 2**63 - 1, payload=b"\xff\x00")
    await_outbox(
        farm.server, "office", lambda box: destination(box, "listed/inbox").get("dead") == 3
    )
    inbox = {"node": "office", "destination": "listed/inbox"}
    first = farm.server.get("durable/rows", **inbox, limit=2)
    rest = farm.server.get("durable/rows", **inbox, limit=100, after=first["next"])
    assert [row["params"]["n"] for row in first["rows"] + rest["rows"]] == [1, 2, 2**63 - 1]
    assert rest["next"] is None
    assert farm.server.get("durable/rows", **inbox, limit=3)["next"] is None
    row = farm.server.get("durable/row", **inbox, number=first["rows"][1]["number"])
    assert base64.b64decode(row["payload"]["$bytes"]) == b"\xff\x00"
    show = [PROGRAM, "outbox", "show", ids[1], "--json", "--node", farm.office.endpoint]
    assert row == json.loads(subprocess.check_output(show, timeout=2 * PATIENCE))
    assert farm.server.ask(f"/api/durable/row?{urlencode(inbox)}&number=9")[0] == 404


@callbacks_raise
def test_no_more_dead_letters_change_than_were_confirmed(farm: Any) -> None:
    receiver = Receiver(farm.office, "counted")
    ids = receiver.fail(*range(1, 8))
    receiver.broken = False
    inbox = {"node": farm.office.id, "destination": "counted/inbox"}
    assert farm.server.post("durable/discard", **inbox, count=2) == {"discarded": 2}
    assert farm.server.post("durable/retry", **inbox, id=ids[5]) == {"retried": 1}
    assert farm.server.post("durable/retry", **inbox, count=2) == {"retried": 2}
    assert farm.server.post("durable/discard", **inbox, id=ids[6]) == {"discarded": 1}
    wait_for(lambda: receiver.handled == [6, 3, 4], PATIENCE)
    assert receiver.dead() == [5]
    assert farm.server.post("durable/discard", **inbox, count=9) == {"discarded": 1}


def test_a_backlog_waits_until_delivery_is_resumed_and_started(farm: Any) -> None:
    receiver = Receiver(farm.office, "slow")
    receiver.broken = False
    await_outbox(farm.server, "anvil", lambda box: destination(box, "slow@office"))
    stream = {"node": "anvil", "destination": "slow@office"}
    assert farm.server.post("durable/pause", **stream) == {"paused": True}
    farm.anvil.publish("slow", {"n": 1}, durable=True, require=1)
    (row,) = farm.server.get("durable/rows", **stream, state="pending")["rows"]
    assert (row["state"], row["params"]) == ("PENDING", {"n": 1})
    farm.anvil.outbox.stop()
    farm.server.post("durable/resume", **stream)
    await_outbox(farm.server, "anvil", lambda box: not box["running"])
    assert receiver.handled == []
    assert farm.server.post("durable/start", node="anvil") == {"started": True}
    wait_for(lambda: receiver.handled == [1], PATIENCE)


@pytest.mark.parametrize(
    ("path", "body", "status", "words"),
    [
        ("durable/rows?node=office&destination=billing", None, 400, "NAME/inbox"),
        ("durable/rows?node=office&destination=a/inbox&limit=101", None, 400, "100"),
        ("durable/rows?node=office&destination=a/inbox", None, 404, "a/inbox"),
        ("durable/rows?node=nobody&destination=a/inbox", None, 404, "nobody"),
        ("durable/row?node=office&destination=a/inbox", None, 400, "number"),
        ("durable/discard", {"node": "office", "destination": "a/inbox"}, 400, "`count`"),
        ("durable/discard", {"node": "office", "destination": "a/inbox", "count": 0}, 400, "count"),
        ("durable/discard", {"node": "office", "count": 1}, 400, "destination"),
        ("schedule?name=never", None, 404, "never"),
        ("schedule/run", {"name": "never"}, 404, "never"),
    ],
)
def test_a_wrong_request_says_why(farm: Any, path: str, body: Any, status: int, words: str) -> None:
    request = (f"/api/{path}", body and json.dumps(body))

    def refused() -> bool:
        found, message = farm.server.refusal(*request)
        return found == status and words in message

    wait_for(refused, PATIENCE)


def test_a_schedule_is_listed_run_suspended_and_resumed(farm: Any) -> None:
    farm.anvil.schedules.set("yearly", "yearly 03-01 03:00", job="report.unconsumed")
    assert farm.server.post("schedule/suspend", name="yearly")["state"] == "suspended"
    assert farm.server.post("schedule/resume", name="yearly")["state"] == "active"
    run = farm.server.post("schedule/run", name="yearly")
    assert farm.anvil.jobs.handle(run["id"]).info().topic == "report.unconsumed"
    assert farm.server.post("schedule/run", name="yearly") == run | {"skipped": True}
    shown = farm.server.get("schedule", name="yearly")
    assert (len(shown["next"]), shown["last_firing"]["id"]) == (12, run["id"])
    (listed,) = farm.server.get("schedules")["schedules"]
    assert (listed["name"], listed["next"][0]) == ("yearly", shown["next"][0])
