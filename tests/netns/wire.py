"""Servers that the security tests put on their own networks: a forwarder and a plain listener."""

import collections
import contextlib
import dataclasses
import select
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

from forwarder import enter
from network import Network, run

PORTS = (7420, 7421, 7422)
LANES = dict(zip(PORTS, ("door", "control", "data"), strict=True))  # Those of a secure node.
GREETING_BYTES = 64
# Each step of ZeroMQ's CURVE protocol contains its name in plain text.
CURVE_STEPS = {
    "greeting": b"CURVE\0\0\0",
    "hello": b"\x05HELLO",
    "welcome": b"\x07WELCOME",
    "initiate": b"\x08INITIATE",
    "ready": b"\x05READY",
    "message": b"\x07MESSAGE",
}


def socket_in(namespace):
    """A TCP socket in a network namespace. Only a short-lived thread enters the namespace."""

    def make():
        enter(f"/run/netns/{namespace}")
        made = socket.socket()
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return made

    with ThreadPoolExecutor(1) as thread:
        return thread.submit(make).result()


def shut_down(connection):
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


def serve(cleanup, namespace, address, handle):
    """Calls `handle(connection, port)` on a new thread for each connection to one of PORTS."""

    def handle_and_close(connection, port):
        with connection, contextlib.suppress(OSError):
            handle(connection, port)

    def accept(listener, port):
        with listener, contextlib.suppress(OSError):
            while True:
                arguments = (listener.accept()[0], port)
                threading.Thread(target=handle_and_close, args=arguments, daemon=True).start()

    for port in PORTS:
        listener = socket_in(namespace)
        listener.bind((address, port))
        listener.listen()
        cleanup.callback(shut_down, listener)
        threading.Thread(target=accept, args=(listener, port), daemon=True).start()


class PlainListener:
    """Answers as a ZeroMQ ROUTER without security does, and records what each visitor sends."""

    GREETING = (b"\xff" + bytes(8) + b"\x7f\x03\x01NULL").ljust(GREETING_BYTES, b"\0")
    READY = b"\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06ROUTER"

    def __init__(self, machine):
        self.visits = []  # Pairs of the visitor's address and its bytes.
        site = machine.site
        serve(site, site.network.name(machine.number), machine.address, self.record)

    def record(self, connection, _port):
        received = bytearray()
        self.visits.append((connection.getpeername()[0], received))
        connection.sendall(self.GREETING)
        ready = False
        while chunk := connection.recv(65_536):
            received += chunk
            if not ready and b"\x05READY" in received:
                ready = True
                connection.sendall(self.READY)

    def visits_of(self, machine):
        return [bytes(sent) for address, sent in self.visits if address == machine.address]

    def frames_of(self, machine):
        """What the machine has sent after the greeting and the first command of each handshake."""
        rests = [sent[GREETING_BYTES:] for sent in self.visits_of(machine) if sent[:1] == b"\xff"]
        frames = [rest[2 + rest[1] :] for rest in rests if len(rest) > 2]
        return [frame for frame in frames if frame]


class ForwardedNetwork(Network):
    """Machines 1 and 2 have no link to each other, so only a Forwarder can connect them.

    Machine 1 is linked to namespace 3, which has the address of machine 2. Machine 2 is linked to
    namespace 4, which has the address of machine 1. The addresses that the nodes tell each other
    therefore lead to the forwarder too.
    """

    def __init__(self, folder):
        super().__init__(folder, nodes=4)

    def address(self, node):
        return super().address({3: 2, 4: 1}.get(node, node))

    def switch(self):
        for machine, mirror in ((1, 3), (2, 4)):
            ends = [("name", "eth0", "netns", self.name(node)) for node in (machine, mirror)]
            run("ip", "link", "add", *ends[0], "type", "veth", "peer", *ends[1])


@dataclasses.dataclass(frozen=True)
class Place:
    """Where in the traffic of secure nodes a chunk of bytes is."""

    lane: str  # "door", "control" or "data".
    sender: str  # "dialler" or "listener".
    step: str  # "certificate" or "verdict" at the door, and otherwise one of CURVE_STEPS.


class Forwarder:
    """Carries each TCP connection of a ForwardedNetwork, records it, and alters chosen chunks.

    The forwarder ends each connection and opens another one, so altered bytes have valid checksums.
    """

    def __init__(self, site):
        self.network = site.network
        self.lock = threading.Lock()
        self.streams = []  # The unaltered bytes of each direction of each connection.
        self.earlier = collections.defaultdict(lambda: collections.deque(maxlen=8))
        self.alterations = {}
        self.connections = set()
        for near, far in ((3, 4), (4, 3)):
            self.listen(site, near, far)
        site.callback(self.disconnect)

    def listen(self, cleanup, near, far):
        address = self.network.address(near)

        def forward(dialler, port):
            with socket_in(self.network.name(far)) as listener:
                listener.connect((address, port))
                self.connections.add(dialler)
                try:
                    self.carry(dialler, listener, LANES[port])
                finally:
                    self.connections.discard(dialler)

        serve(cleanup, self.network.name(near), address, forward)

    def carry(self, dialler, listener, lane):
        directions = {
            dialler: ("dialler", listener, bytearray()),
            listener: ("listener", dialler, bytearray()),
        }
        self.streams += [stream for _, _, stream in directions.values()]
        while True:
            for source in select.select(list(directions), [], [])[0]:
                sender, target, stream = directions[source]
                chunk = source.recv(1 << 20)
                if not chunk:
                    return
                places = [Place(lane, sender, step) for step in self.steps(lane, stream, chunk)]
                stream.extend(chunk)
                altered, goes_on = self.altered(places, chunk)
                target.sendall(altered)
                if not goes_on:
                    return

    @staticmethod
    def steps(lane, stream, chunk):
        if lane == "door":
            return ["verdict" if stream else "certificate"]
        return [step for step, name in CURVE_STEPS.items() if name in chunk]

    def altered(self, places, chunk):
        with self.lock:
            for place in places:
                if alteration := self.alterations.pop(place, None):
                    return alteration(chunk, self.earlier[place])
                self.earlier[place].append(chunk)
        return chunk, True

    def alter(self, places, alteration):
        """Passes the next chunk at each place through `alteration(chunk, earlier_chunks)`.

        The function returns the bytes to send, and whether the connection stays open.
        """
        with self.lock:
            self.alterations.update(dict.fromkeys(places, alteration))

    def pending(self):
        with self.lock:
            return list(self.alterations)

    def disconnect(self):
        """Ends all connections, so the nodes must shake hands again."""
        for connection in list(self.connections):
            shut_down(connection)

    def has_seen(self, word):
        return any(word in stream for stream in self.streams)

    def recorded_bytes(self):
        return sum(map(len, self.streams))
