"""Revocations in a cluster of secure daemons on loopback."""

import json
from pathlib import Path

from processes import DEADLINE, Program, run
from secure_machines import Machines, machines  # noqa: F401 - a fixture
from waiting import wait_for

# ruff: noqa: F811 - the tests take the imported fixture as an argument


def read_until(client: Program, topic: str) -> None:
    while json.loads(client.line())["topic"] != topic:
        pass


def remaining_output(client: Program) -> str:
    client.stop()
    return client.stdout.rest()


def test_members_show_their_credentials(machines: Machines) -> None:
    machines.issue("a", "b")
    a = machines.start("a")
    b = machines.start("b", a)
    machines.wait_until_met(a, b)
    assert machines.members(a, "credential") == {"a": "a", "b": "b"}
    heading, *rows = machines.command(a, "members").splitlines()
    assert heading.split()[-3:] == ["SECURITY", "CREDENTIAL", "TAGS"]
    cells = sorted(row[heading.index("SECURITY") :].split()[:2] for row in rows)
    assert cells == [["secure", "a"], ["secure", "b"]]


def test_a_revoked_client_stops_receiving_events(machines: Machines) -> None:
    machines.issue("a", "b")
    machines.issue("stolen", "witness", role="viewer")
    a = machines.start("a")
    b = machines.start("b", a)
    machines.wait_until_met(a, b)
    stolen = machines.subscribe("stolen", "news", b)
    witness = machines.subscribe("witness", "news", b)
    with machines.traffic(a, "news.tick"):
        read_until(stolen, "news.tick")
        machines.command(a, "revoke", "stolen")
        wait_for(lambda: machines.refuses(b, "stolen"), DEADLINE)
    for topic in ("news.secret", "news.last"):
        machines.command(b, "pub", topic)
        read_until(witness, topic)
    assert "news.secret" not in remaining_output(stolen)


def test_a_revoked_node_is_cut_off_from_all_members(machines: Machines) -> None:
    machines.issue("a", "b", "stolen")
    machines.issue("witness", role="viewer")
    a = machines.start("a")
    b = machines.start("b", a)
    stolen = machines.start("stolen", a)
    machines.wait_until_met(a, b, stolen)
    behind_stolen = machines.subscribe("witness", "news", stolen)
    witness = machines.subscribe("witness", "news", a)
    with machines.traffic(b, "news.tick"):
        read_until(behind_stolen, "news.tick")
        read_until(witness, "news.tick")
        machines.command(a, "revoke", "stolen")
        assert machines.refuses(a, "stolen")
        wait_for(lambda: machines.refuses(b, "stolen"), DEADLINE)
    machines.command(b, "pub", "news.secret")
    read_until(witness, "news.secret")
    expected = {"a": "alive", "b": "alive", "stolen": "dead"}
    wait_for(lambda: machines.members(a) == machines.members(b) == expected, 2 * DEADLINE)
    assert "news.secret" not in remaining_output(behind_stolen)
    assert machines.members(b, "revoked") == {"a": False, "b": False, "stolen": True}
    assert "it has crashed" not in a.log()


def test_a_repeated_revocation_is_saved_after_a_failed_attempt(machines: Machines) -> None:
    machines.issue("a", "stolen")
    a = machines.start("a")
    file = Path(a.data) / "revoked"
    file.mkdir()
    machines.command(a, "revoke", "stolen", code=1)
    a.stderr.wait_for_match("(?i)is a directory")
    file.rmdir()
    machines.command(a, "revoke", "stolen")
    a.kill()
    assert machines.refuses(machines.start("a"), "stolen")


def test_a_node_that_was_offline_learns_and_keeps_a_revocation(machines: Machines) -> None:
    machines.issue("a", "away", "stolen", "honest")
    a = machines.start("a")
    away = machines.start("away", a)
    machines.wait_until_met(a, away)
    assert not machines.refuses(away, "stolen")
    away.stop()

    machines.command(a, "revoke", "stolen", code=1)  # The node `away` cannot confirm.
    a.kill()
    a = machines.start("a")
    assert machines.refuses(a, "stolen")

    away = machines.start("away", a)
    wait_for(lambda: machines.refuses(away, "stolen"), DEADLINE)
    a.stop()
    away.stop()
    away = machines.start("away")
    assert machines.refuses(away, "stolen")
    run("members", "--node", away.endpoint, env=machines.env("honest"))
