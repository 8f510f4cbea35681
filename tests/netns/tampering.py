"""Two nodes with a forwarder between them that records and alters traffic: tampering.py CHECK.

HEADRACE_ROUNDS repeats a check, and HEADRACE_SEED chooses the alterations.
"""

import functools
import sys

from machines import JOBS, PATIENCE, now, on_machines, say

# isort: split
import resident
from harness import main, seeded
from waiting import wait_for
from wire import ForwardedNetwork, Forwarder, Place

PLANTED = {
    "topic": resident.TOPIC.encode(),
    "parameter name": resident.KEY.encode(),
    "parameter value": resident.VALUE.encode(),
    "payload": resident.PAYLOAD,
    "result": resident.RESULT.encode(),
}
LANES = ("control", "data")
VISITS = [
    Place("door", "listener", "certificate"),
    Place("door", "dialler", "certificate"),
    Place("door", "listener", "verdict"),
]
STEPS = {"dialler": ("greeting", "hello", "initiate"), "listener": ("greeting", "welcome", "ready")}
HANDSHAKES = [Place(lane, side, step) for lane in LANES for side in STEPS for step in STEPS[side]]
# A node sends messages only on the connections that it has dialled.
MESSAGES = [Place(lane, "dialler", "message") for lane in LANES]


class Pair:
    """Each of the two nodes publishes events, and adds jobs that only the other node runs."""

    def __init__(self, site, secure):
        self.forwarder = Forwarder(site)
        self.machines = first, second = site.machines[:2]
        if secure:
            credential = second.home / "second.cred"
            first.run("keygen", second.name, "--output", str(credential))
            second.variables["HEADRACE_CREDENTIAL"] = credential.read_text().strip()
        self.nodes = [self.start(first, second, secure), self.start(second, first, secure)]
        self.wait_traffic()

    def start(self, machine, other, secure):
        options = {"listen": "tcp://*:7420", "data": str(machine.data), "join": other.endpoint}
        return machine.resident(
            {**options, "insecure": not secure},
            work=[f"{JOBS}.{machine.name}"],
            add=[f"{JOBS}.{other.name}"],
            events=True,
        )

    def wait_traffic(self):
        """Waits for new events and results in both directions, which need both lanes."""
        since = now()
        for node, other in (self.nodes, reversed(self.nodes)):
            node.wait_events([other.name], since)
            node.wait_results([other.name], since)

    def check_outcomes(self, site):
        site.check_jobs(self.machines)
        site.check_events()
        for node in self.nodes:
            assert node.stop(timeout=PATIENCE) == 0, f"{node.name} ended with {node.returncode}"


def record(site, secure):
    """Returns which of the planted words the forwarder has seen."""
    pair = Pair(site, secure)
    first, second = pair.machines
    # A client uses connections of its own, and gets its answers on them.
    event = f"{resident.TOPIC}.client", "-p", f"{resident.KEY}={resident.VALUE}"
    first.run("pub", *event, "--node", second.endpoint)
    assert resident.RESULT in first.run("job", "list", "--json", "--node", second.endpoint)
    receiver = pair.nodes[0]

    def received_bytes():
        return sum(e["size"] for e in receiver.events["received"] if e["sender"] == second.name)

    receiver.wait_until(lambda: received_bytes() > max(resident.SIZES), "a large event")
    pair.check_outcomes(site)
    assert pair.forwarder.recorded_bytes() > received_bytes()
    seen = {what for what, word in PLANTED.items() if pair.forwarder.has_seen(word)}
    say(f"{pair.forwarder.recorded_bytes()} recorded bytes show: {', '.join(seen) or 'nothing'}")
    return seen


def plain_recording(site):
    """The control for secure_recording: the forwarder finds what is there to find."""
    assert record(site, secure=False) == PLANTED.keys()


def secure_recording(site):
    assert not record(site, secure=True)


def flip_within(length, chance, chunk):
    altered = bytearray(chunk)
    altered[chance.randrange(min(length, len(chunk)))] ^= 1 << chance.randrange(8)
    return altered, True


def flip_a_bit(chance, chunk, _earlier):
    return flip_within(len(chunk), chance, chunk)


def flip_a_header_bit(chance, chunk, _earlier):
    """The flags and the length of a ZeroMQ frame are outside of its encryption."""
    return flip_within(9, chance, chunk)


def truncate(chance, chunk, _earlier):
    return chunk[: chance.randrange(len(chunk))], False


def drop(chance, chunk, _earlier):
    """Drops the whole chunk or its end, and keeps the connection open."""
    return chunk[: chance.choice((0, chance.randrange(len(chunk))))], True


def replay(chance, chunk, earlier):
    return chance.choice([chunk, *earlier]) + chunk, True


def inject(chance, chunk, _earlier):
    at = chance.choice((0, chance.randrange(len(chunk))))
    return chunk[:at] + chance.randbytes(chance.randint(1, 200)) + chunk[at:], True


ALTERATIONS = (flip_a_bit, flip_a_header_bit, truncate, drop, replay, inject)


def alter_connecting(pair, places, alteration):
    pair.forwarder.alter(places, alteration)
    # The test ends connections only while they work, so it never frees a lane that is stuck.
    while pair.forwarder.pending():
        pair.forwarder.disconnect()
        pair.wait_traffic()
    pair.wait_traffic()


def alter_messages(pair, places, alteration):
    pair.forwarder.alter(places, alteration)
    pending = pair.forwarder.pending
    wait_for(lambda: not pending(), PATIENCE, lambda: f"no traffic at {pending()}", interval=0.02)
    pair.wait_traffic()


def altered(site, chance):
    """Both lanes heal by themselves after each alteration, and no outcome changes."""
    pair = Pair(site, secure=True)
    for kind in ALTERATIONS:
        began = now()
        alteration = functools.partial(kind, chance)
        say(f"{kind.__name__} while the nodes connect")
        alter_connecting(pair, VISITS + HANDSHAKES, alteration)
        say(f"{kind.__name__} in messages")
        alter_messages(pair, MESSAGES, alteration)
        say(f"healed after {now() - began:.1f} s")
    pair.check_outcomes(site)


def announce_a_long_frame(chunk, _earlier):
    return b"\x02" + (2_000_000).to_bytes(8, "big") + chunk, True


def stalled(site):
    """A false frame length makes the receiver wait for more bytes, while TCP reports no error."""
    pair = Pair(site, secure=True)
    alter_messages(pair, MESSAGES, announce_a_long_frame)
    pair.check_outcomes(site)


CHECKS = {
    "plain_recording": on_machines(plain_recording, ForwardedNetwork),
    "secure_recording": on_machines(secure_recording, ForwardedNetwork),
    "stalled": on_machines(stalled, ForwardedNetwork),
    "altered": on_machines(lambda site: altered(site, seeded()), ForwardedNetwork),
}

if __name__ == "__main__":
    sys.exit(main(CHECKS))
