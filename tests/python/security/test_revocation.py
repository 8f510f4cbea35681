"""Revocations in a cluster of secure daemons on loopback.

Each program has a home of its own, so a revocation can reach a daemon only over the network.
"""

import contextlib
import json
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from credentials import environment, keygen
from processes import DEADLINE, Daemon, Program, run
from waiting import wait_for


class Machines(contextlib.ExitStack):
    """Machines with credentials of one authority. A machine has the name of its credential."""

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.folder = folder
        self.admin = folder / "admin"

    def issue(self, *names: str, role: str = "node") -> None:
        for name in names:
            keygen(self.admin, name, role)

    def env(self, name: str) -> dict[str, str]:
        credential = self.admin / f"{name}.cred"
        return environment(self.folder / name) | {"HEADRACE_CREDENTIAL": str(credential)}

    def start(self, name: str, *seeds: Daemon) -> Daemon:
        joins = [word for seed in seeds for word in ("--join", seed.endpoint)]
        data = str(self.folder / name / "data")
        return self.enter_context(
            Daemon("--name", name, "--data", data, *joins, env=self.env(name))
        )

    def subscribe(self, name: str, topic: str, node: Daemon) -> Program:
        client = Program("sub", topic, "--json", "--node", node.endpoint, env=self.env(name))
        self.enter_context(client).stderr.line_with("subscribed")
        return client

    def command(self, node: Daemon, *arguments: str) -> str:
        return run(*arguments, "--node", node.endpoint, env=environment(self.admin)).stdout

    def members(self, node: Daemon, key: str = "state") -> dict[str, str]:
        rows = json.loads(self.command(node, "members", "--json"))
        return {row["name"]: row[key] for row in rows}

    def wait_until_met(self, *nodes: Daemon) -> None:
        def met(node: Daemon) -> bool:
            return list(self.members(node, "security").values()) == ["secure"] * len(nodes)

        wait_for(lambda: all(map(met, nodes)), DEADLINE)

    def refuses(self, node: Daemon, name: str) -> bool:
        """Whether the node refuses a new client with that credential as revoked."""
        done = run("members", "--node", node.endpoint, env=self.env(name), code=None)
        return done.returncode != 0 and "revoked" in done.stderr

    @contextlib.contextmanager
    def traffic(self, node: Daemon, topic: str) -> Iterator[None]:
        """Publishes events through the node until the block ends."""
        done = threading.Event()

        def publish() -> None:
            while not done.is_set():
                self.command(node, "pub", topic)

        thread = threading.Thread(target=publish)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()


def read_until(client: Program, topic: str) -> None:
    while json.loads(client.line())["topic"] != topic:
        pass


def remaining_output(client: Program) -> str:
    client.stop()
    return client.stdout.rest()


@pytest.fixture
def machines(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    # Error messages may quote paths, so the folder is not named after the test.
    with Machines(tmp_path_factory.mktemp("machines")) as started:
        yield started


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


def test_a_repeated_revocation_is_saved_after_a_failed_attempt(machines: Machines) -> None:
    machines.issue("a", "stolen")
    a = machines.start("a")
    file = Path(a.data) / "revoked"
    file.mkdir()
    machines.command(a, "revoke", "stolen")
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

    machines.command(a, "revoke", "stolen")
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
