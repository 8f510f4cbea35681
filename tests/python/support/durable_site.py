"""What the tests of durable events share: nodes that come and go, and callbacks that remember."""

from __future__ import annotations

import contextlib

import headrace
import pytest
from waiting import wait_for

callbacks_raise = pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")


class Heard(list):
    """A callback that keeps its events, and raises at the numbers in `bad`."""

    def __init__(self, *bad):
        super().__init__()
        self.bad = set(bad)

    def __call__(self, event):
        fails = event.params.get("n") in self.bad
        self.append(event)
        if fails:
            raise ValueError("no such account")

    @property
    def numbers(self):
        return [event.params.get("n") for event in self]

    def expect(self, *numbers):
        with contextlib.suppress(AssertionError):  # the comparison says more
            wait_for(lambda: len(self) >= len(numbers))
        assert self.numbers == list(numbers), self.numbers


class Site(contextlib.ExitStack):
    """Opens nodes; a name is a data directory."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.ahead = folder, []

    def open(self, name, *others, **options):
        options = {"data": self.folder / name, "join": [o.endpoint for o in others], **options}
        node = self.enter_context(headrace.Node(name=name, **options))
        if others:
            node.wait_ready(20)
        return node

    def two(self):
        if self.ahead:
            return self.ahead.pop()
        shop = self.open("shop")
        return shop, self.open("bank", shop)

    def billing(self, *bad, **options):
        """A publisher, a node with the registration `bill` for `order`, and its callback."""
        shop, bank = self.two()
        return shop, bank, listen(bank, shop, bad=bad, durable=headrace.Durable("bill", **options))


@pytest.fixture(scope="module")
def sites():
    """Two stores take half a second to compare their records: they do it during earlier tests."""
    waiting = []
    yield waiting
    for one in waiting:
        one.close()


@pytest.fixture
def site(sites, tmp_path_factory):
    """With `shop` and `bank` open, which the first two() gives."""
    while len(sites) < 5:
        sites.append(Site(tmp_path_factory.mktemp("site")))
        sites[-1].ahead.append(sites[-1].two())
    with sites.pop(0) as first:
        yield first


def labels(node):
    return [one.label for one in node.outbox.info().destinations]


def listen(node, *publishers, topic="order", durable="bill", bad=(), **terms):
    """Registers, and waits until the publishers know the name."""
    heard = Heard(*bad)
    heard.registration = node.register(topic, heard, durable=durable, **terms)
    label = f"{getattr(durable, 'name', durable)}@{node.name}"
    wait_for(lambda: all(label in labels(one) for one in publishers))
    return heard


def plain(node, topic, **terms):
    heard = Heard()
    node.register(topic, heard, **terms)
    return heard


def send(node, *numbers, topic="order.paid", **options):
    return [node.publish(topic, {"n": n}, durable=True, **options) for n in numbers]


def stream(node, label="bill@bank"):
    (one,) = node.outbox.info(label).destinations
    return one


def inbox(node, name="bill"):
    return stream(node, f"{name}/inbox")


def settle(*nodes):
    """Until nothing waits at these, one after the other."""

    def idle(node):
        info = node.outbox.info()
        return not info.unrouted and not any(one.pending for one in info.destinations)

    wait_for(lambda: all(map(idle, nodes)))
