"""A daemon in a subprocess, which the tests of the client can stop and start again."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import headrace
import pytest
from processes import Daemon, reserved_endpoint


class Site:
    """A daemon whose endpoint and data directory stay the same when it restarts."""

    def __init__(self, data: Path) -> None:
        self._data = data
        self.endpoint = reserved_endpoint()
        self.start()

    def start(self) -> None:
        self.daemon = Daemon("--data", str(self._data), "--name", "hub", listen=self.endpoint)

    def kill(self) -> None:
        self.daemon.close()

    def close(self) -> None:
        with self.daemon:
            self.kill()

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Keeps the daemon from answering, while its connections stay open."""
        self.daemon.pause()
        try:
            yield
        finally:
            self.daemon.resume()


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    """A daemon for one test."""
    with contextlib.closing(Site(tmp_path / "hub")) as started:
        yield started


@pytest.fixture(scope="module")
def hub(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """A daemon that the tests of one file share. They must use different topics."""
    with contextlib.closing(Site(tmp_path_factory.mktemp("hub"))) as started:
        yield started


@pytest.fixture(scope="module")
def worker(hub: Site) -> Iterator[headrace.Node]:
    """A member that doubles the parameter `n` of the jobs and requests at `double`."""
    with headrace.Node(name="worker", join=hub.endpoint) as node:
        node.consume("double", lambda job: 2 * job.params["n"], parallel=4)
        node.register("double", lambda event: event.reply({"n": 2 * event.params["n"]}))
        node.wait_ready(30)
        yield node


@pytest.fixture
def client(hub: Site) -> Iterator[headrace.Client]:
    with headrace.connect(hub.endpoint, timeout=30) as connected:
        yield connected


def wait_until_heard(client: headrace.Client, topic: str) -> None:
    """Waits until the client's node knows a registration that replies at `topic`."""
    for _ in range(100_000):
        with contextlib.suppress(headrace.NotFound):
            client.request(topic, {"n": 0}, timeout=30)
            return
    pytest.fail(f"nobody replies at {topic}")
