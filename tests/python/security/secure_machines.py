"""A cluster of secure daemons on loopback.

Each program has a home of its own, so a revocation can reach a program only over the network.
"""

import contextlib
import json
import shlex
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from credentials import environment, keygen
from processes import ANY_PORT, DEADLINE, Daemon, Program, run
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

    def start(self, name: str, *seeds: Daemon, flags=(), listen=ANY_PORT) -> Daemon:
        joins = [word for seed in seeds for word in ("--join", seed.endpoint)]
        data = str(self.folder / name / "data")
        arguments = "--name", name, "--data", data, *joins, *flags
        return self.enter_context(Daemon(*arguments, listen=listen, env=self.env(name)))

    def subscribe(self, name: str, topic: str, node: Daemon) -> Program:
        client = Program("sub", topic, "--json", "--node", node.endpoint, env=self.env(name))
        self.enter_context(client).stderr.line_with("subscribed")
        return client

    def administer(self, *arguments, code=0):
        """Runs a command on the machine with the authority."""
        return run(*arguments, code=code, env=environment(self.admin), cwd=self.admin)

    def command(self, node: Daemon, *arguments: str, code=0) -> str:
        return self.administer(*arguments, "--node", node.endpoint, code=code).stdout

    def follow(self, advice: str, code=0):
        """Runs a command that the program has recommended."""
        program, *arguments = shlex.split(advice)
        assert program == "headrace"
        return self.administer(*arguments, code=code)

    def status(self, node: Daemon):
        return json.loads(self.command(node, "status", "--json", "--timeout=20s", code=None))

    def troubles(self, node: Daemon):
        """The troubles about security, by code."""
        troubles = self.status(node)["troubles"]
        return {one["code"]: one for one in troubles if one["code"].startswith("security.")}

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


@pytest.fixture
def machines(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    # Error messages may quote paths, so the folder is not named after the test.
    with Machines(tmp_path_factory.mktemp("machines")) as started:
        yield started
