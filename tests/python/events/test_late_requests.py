"""A request that is delayed on its way never starts after its timeout."""

import headrace
import pytest
from processes import Daemon
from waiting import wait_for


def test_a_request_that_waits_for_the_paused_node_of_its_client_does_not_start(tmp_path):
    seen = []

    def obey(event):
        seen.append(event.params["command"])
        if seen[-1] != "look":
            event.reply()

    with Daemon("--data", tmp_path) as daemon, headrace.Node(join=daemon.endpoint) as valve:
        valve.on("valve")(obey)
        with headrace.connect(daemon.endpoint) as client:
            wait_for(lambda: client.publish("valve", {"command": "look"}) and seen)
            daemon.pause()
            with pytest.raises((headrace.Timeout, headrace.OutcomeUnknown)):
                client.request("valve", {"command": "open"}, timeout=0.2)
            daemon.resume()
            client.request("valve", {"command": "close"}, timeout=20)
    assert [command for command in seen if command != "look"] == ["close"]
