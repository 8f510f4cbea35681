"""Publishers and subscribers are killed and stopped while large events use shared memory.

A subscriber checks each payload when it arrives, and checks some of them again after it has kept
them for a while. HEADRACE_KILLS sets the number of kills, and HEADRACE_SEED chooses the victims.
"""

import contextlib
import os
import signal
import sys
from pathlib import Path

import headrace
import pytest
from harness import Programs
from processes import Process
from waiting import wait_for

KILLS = int(os.environ.get("HEADRACE_KILLS", "4"))
DEADLINE = 90

PUBLISHER = """
import os, random, sys, time, headrace
node = headrace.Node(name=sys.argv[1], join=sys.argv[2])
while True:
    for _ in range(random.randrange(1, 12)):
        word, count = os.urandom(8), random.choice([10, 5_000, 8_192, 40_000, 131_072])
        payload = word * count
        if random.random() < 0.5:
            loan = node.loan(len(payload))
            loan.view[:] = payload
            payload = loan
        node.publish("frames", {"word": word, "count": count}, payload)
    time.sleep(0.01)
"""

SUBSCRIBER = """
import os, random, sys, headrace
node = headrace.Node(name=sys.argv[1], join=sys.argv[2])
kept, last = {}, {}

def check(holds, what):
    if not holds:
        with open("damage", "a") as report:
            print(sys.argv[1], what, file=report)

def is_intact(params, view):
    return bytes(view) == params["word"] * params["count"]

def receive(event):
    check(is_intact(event.params, event.view), "received a damaged payload")
    check(event.seq > last.get(event.node, 0), "received events out of order")
    last[event.node] = event.seq
    place = random.randrange(20)
    if place in kept:
        check(is_intact(*kept[place]), "kept a view that changed")
    kept[place] = event.params, event.view

node.subscribe("frames", receive)
node.run()
"""


def pools_of(process):
    """Returns the IDs of the nodes whose pools the process maps or has open."""
    names = Path(f"/proc/{process.pid}/maps").read_text().split()
    for descriptor in Path(f"/proc/{process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            names.append(os.readlink(descriptor))
    return {name.split("-")[1] for name in names if name.startswith("/memfd:headrace-")}


class Cluster(Programs):
    def __init__(self, seed, folder):
        super().__init__(folder)
        self.seed = seed
        self.running = {}
        self.started = 0

    def start(self, role):
        self.started += 1
        name = f"{role}-{self.started}"
        code = PUBLISHER if role == "publisher" else SUBSCRIBER
        command = [sys.executable, "-c", code, name, self.seed.endpoint]
        self.running[name] = self.keep(Process(command, name=name, cwd=self.folder))

    def named(self, role):
        return [name for name in self.running if name.startswith(role)]

    def kill(self, name):
        assert self.running.pop(name).kill() == -signal.SIGKILL, f"{name} had already ended"

    def metric(self, name, metric):
        """Returns None while the node cannot be asked."""
        assert self.running[name].running, f"{name} has ended"
        with contextlib.suppress(headrace.NotFound, headrace.Unreachable, headrace.Timeout):
            return self.seed.metrics(name, timeout=1)[f"headrace_{metric}"].value
        return None

    def wait_for_traffic(self, name):
        goal = (self.metric(name, "events_shared_total") or 0) + 20
        wait_for(
            lambda: (self.metric(name, "events_shared_total") or 0) >= goal, DEADLINE, interval=0.02
        )

    def wait_until_all_share(self):
        for name in self.named("subscriber"):
            self.wait_for_traffic(name)
        for name in self.named("publisher"):
            wait_for(
                lambda name=name: self.metric(name, "shared_memory_bytes"), DEADLINE, interval=0.02
            )

    def publisher_ids(self):
        return {member.id for member in self.seed.members() if member.name in self.running}


@pytest.fixture
def cluster(tmp_path):
    with headrace.Node() as seed, Cluster(seed, tmp_path) as started:
        for role in ["publisher", "subscriber"] * 2:
            started.start(role)
        yield started
    damage = tmp_path / "damage"
    assert not damage.exists(), damage.read_text()


def test_kills_damage_no_payload_and_leave_nothing_behind(cluster, chance):
    files = set(os.listdir("/dev/shm"))
    for _ in range(KILLS):
        cluster.wait_until_all_share()
        name = chance.choice(list(cluster.running))
        if chance.random() < 0.3:
            # The process dies with references on their way to it, or in the middle of a copy.
            cluster.running[name].pause()
            cluster.wait_for_traffic(min(set(cluster.named("subscriber")) - {name}))
        cluster.kill(name)
        cluster.start(name.split("-")[0])
    cluster.wait_until_all_share()

    # The subscribers let go of the pools of the dead publishers.
    for name in cluster.named("subscriber"):
        wait_for(
            lambda name=name: pools_of(cluster.running[name]) <= cluster.publisher_ids(),
            DEADLINE,
            interval=0.02,
        )
    # The publishers get back every block that a dead subscriber held.
    for name in cluster.named("subscriber"):
        cluster.kill(name)
    for name in cluster.named("publisher"):
        wait_for(
            lambda name=name: is_small(cluster.metric(name, "shared_memory_bytes")),
            DEADLINE,
            interval=0.02,
        )
    assert not [name for name in set(os.listdir("/dev/shm")) - files if "headrace" in name]


def is_small(reserved):
    """A publisher without subscribers needs room only for the loans that it is filling."""
    return reserved is not None and reserved <= 4 << 20
