"""A request that is delayed on its way never starts after its timeout."""

import time
from pathlib import Path

import headrace
import pytest
from processes import Daemon, Program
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
            with pytest.raises(headrace.Timeout):
                client.request("valve", {"command": "open"}, timeout=0.2)
            daemon.resume()
            client.request("valve", {"command": "close"}, timeout=20)
    assert [command for command in seen if command != "look"] == ["close"]


def test_a_request_does_not_outwait_its_timeout_in_a_subscription(node):
    with node.subscribe("valve", requests=True) as requests:
        with pytest.raises(headrace.Timeout):
            node.request("valve", {"command": "open"}, timeout=0.2)
        node.publish("valve", {"command": "close"})
        assert requests.next(20).params == {"command": "close"}
        assert requests.dropped == 1


def test_the_timeout_of_the_command_includes_the_time_to_connect(tmp_path):
    with Daemon("--data", tmp_path) as daemon:
        daemon.pause()
        words = ("request", "valve", "--timeout", "0.2s", "--node", daemon.endpoint)
        with Program(*words) as command:
            threads = Path(f"/proc/{command.pid}/task")
            wait_for(lambda: len(list(threads.iterdir())) > 1)  # It has begun to connect.
            time.sleep(0.5)
            daemon.resume()
            assert command.wait() == 3
            assert "was not sent" in command.log()
