"""Daemons on a network of their own find each other: lan.py PROGRAM CHECK.

Makes network namespaces, joined by pairs of virtual interfaces, and removes them. Exit code 77
(skipped) where that is not allowed.
"""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "python" / "support"))

import processes  # noqa: E402
from waiting import wait_for  # noqa: E402

PROGRAM = sys.argv[1]
TAG = f"hr{os.getpid() % 100_000}"  # interfaces have at most 15 letters
PATIENCE = 30.0
STAYS = 8.0  # longer than it takes to declare somebody dead who never answers


def ip(*arguments):
    run = subprocess.run(["ip", *arguments], check=True, capture_output=True, text=True)
    return run.stdout


@contextlib.contextmanager
def namespaces(*names):
    made = []
    try:
        for name in names:
            ip("netns", "add", TAG + name)
            made.append(name)
            ip("-n", TAG + name, "link", "set", "lo", "up")
        yield
    finally:
        for name in made:
            ip("netns", "del", TAG + name)


def cable(left, right, net):
    """Between two namespaces. The names of its ends differ."""
    ends = [(left, f"{TAG}{net}l"), (right, f"{TAG}{net}r")]
    ip("link", "add", ends[0][1], "netns", TAG + left, "type", "veth",
       "peer", "name", ends[1][1], "netns", TAG + right)
    for name, device in ends:
        ip("-n", TAG + name, "link", "set", device, "up")
    return ends


def wire(left, right, net):
    """A cable with IPv4 addresses: 10.99.NET.1 and .2."""
    for last, (name, device) in enumerate(cable(left, right, net), 1):
        ip("-n", TAG + name, "addr", "add", f"10.99.{net}.{last}/24", "brd", "+", "dev", device)


def link_local(name, device):
    """The IPv6 address that the kernel gave, once it has made sure that nobody else has it."""
    def ready():
        rows = json.loads(ip("-j", "-6", "-n", TAG + name, "addr", "show", "dev", device))
        return [address["local"] for row in rows for address in row.get("addr_info", [])
                if address["scope"] == "link" and not address.get("tentative")]

    return wait_for(ready, PATIENCE, interval=0.05)[0]


def switch(*names):
    """One link for all of them, without IPv4; their interfaces by name. The last has another link
    besides, where nobody is."""
    ip("-n", TAG + "s", "link", "add", "br0", "up", "type", "bridge")
    devices = {}
    for net, name in enumerate(names, 1):
        (_, port), (_, devices[name]) = cable("s", name, net)
        ip("-n", TAG + "s", "link", "set", port, "master", "br0")
    cable("s", names[-1], 0)
    for name, device in devices.items():
        link_local(name, device)
    return devices


def without_ipv6(*names):
    for name in names:
        subprocess.run(["ip", "netns", "exec", TAG + name, "sh", "-c",
                        "echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6"], check=True)


class Daemon(processes.Daemon):
    def __init__(self, folder, namespace, name, *arguments, resolv=None):
        self.prefix = ["ip", "netns", "exec", TAG + namespace]
        if resolv:  # its own: `ip netns exec` gives it its own mounts
            self.prefix += ["sh", "-c", f'mount --bind {resolv} /etc/resolv.conf && exec "$@"', "sh"]
        super().__init__("--json", "--name", name, "--data", Path(folder) / name, "--beacon-port",
                         "7999", *arguments, listen=None, prefix=self.prefix, program=PROGRAM)

    def run(self, *arguments):
        return processes.run(*arguments, "--node", self.endpoint, prefix=self.prefix,
                             program=PROGRAM, timeout=PATIENCE).stdout

    def members(self):
        return json.loads(self.run("members", "--json"))

    def alive(self):
        return {row["name"] for row in self.members() if row["state"] == "alive"}

    def places(self):
        """Where it sees whom."""
        return {row["name"]: row["endpoint"].rpartition(":")[0] for row in self.members()
                if row["state"] == "alive"}


def stay(daemons, names):
    """All see all, and go on seeing them: each is reached, not only heard of."""
    wait_for(lambda: all(daemon.alive() == names for daemon in daemons), PATIENCE, interval=0.05)
    end = time.monotonic() + STAYS
    while time.monotonic() < end:
        for daemon in daemons:
            assert daemon.alive() == names
        time.sleep(0.2)


def beacon(start):
    wire("a", "b", 77)
    home = start("a", "home")
    a = start("a", "a", "--lan", "--insecure")
    b = start("b", "b", "--lan", "--insecure")
    wait_for(lambda: a.alive() == b.alive() == {"a", "b"}, PATIENCE, interval=0.05)
    # An interface that comes while the node runs, and a node that can be reached there alone.
    wire("a", "c", 78)
    c = start("c", "c", "--lan", "--insecure")
    stay([a, c], {"a", "b", "c"})
    # Who listens on loopback alone is nobody that the network could reach.
    assert home.alive() == {"home"}


def beacon_ipv6(start):
    """Machines with nothing but link-local addresses, and one that tells its IPv4 one."""
    devices = switch("a", "b", "c")
    ip("-n", TAG + "c", "addr", "add", "10.99.1.3/24", "brd", "+", "dev", devices["c"])
    daemons = [start(name, name, "--lan", "--insecure") for name in ("a", "b", "c")]
    for daemon, told in zip(daemons, ("[fe80::", "[fe80::", "10.99.1.3:")):
        assert daemon.endpoint.startswith("tcp://" + told), daemon.endpoint
    stay(daemons, {"a", "b", "c"})
    # A job's way leads over the other lane, too.
    job = daemons[0].run("job", "add", "nobody.there", "--payload", __file__, "--json")
    assert json.loads(job)["id"] in daemons[0].run("job", "list", "--json")


def seeds_ipv6(start):
    """Seeds with link-local addresses, as each machine has to write them."""
    devices = switch("a", "b", "c")
    a = start("a", "a", "--listen", "tcp://*:7420", "--insecure")
    address = link_local("a", devices["a"])

    def join(name):
        return start(name, name, "--listen", "tcp://*:7420", "--insecure", "--join",
                     f"tcp://[{address}%{devices[name]}]:7420")

    stay([a, join("b"), join("c")], {"a", "b", "c"})
    for seed, names in ((f"tcp://[{address}]:7420", devices["b"]),
                        (f"tcp://[{address}%wrong0]:7420", "wrong0")):
        run = subprocess.run(["ip", "netns", "exec", TAG + "b", PROGRAM, "node", "--join", seed],
                             capture_output=True, text=True, timeout=PATIENCE, check=False)
        assert run.returncode == 2 and names in run.stderr, run


def bridges(start):
    """Each machine has a bridge for each of many networks of containers, with the same addresses and
    there before its network card. The card carries multicast alone."""
    without_ipv6("a", "b")
    for name in ("a", "b"):
        for net in range(17, 41):
            ip("-n", TAG + name, "link", "add", f"br{net}", "up", "type", "bridge")
            ip("-n", TAG + name, "addr", "add", f"172.{net}.0.1/16", "dev", f"br{net}")
    for last, (name, device) in enumerate(cable("a", "b", 77), 1):
        ip("-n", TAG + name, "addr", "add", f"10.99.77.{last}/24", "dev", device)
    lan = ("--lan", "--insecure")
    a, b = start("a", "a", *lan), start("b", "b", *lan)
    apart = (*lan, "--no-beacon", "--cluster", "seeds")
    seed = start("a", "seed", *apart)
    joined = start("b", "joined", *apart, "--join", seed.endpoint)
    for left, right in ((a, b), (seed, joined)):
        wait_for(lambda: list(left.places().values()) == ["tcp://10.99.77.1", "tcp://10.99.77.2"],
                 PATIENCE, interval=0.05)
        wait_for(lambda: list(right.places().values()) == ["tcp://10.99.77.2", "tcp://10.99.77.1"],
                 PATIENCE, interval=0.05)


def moves(start):
    """Addresses come and go while nodes run. Those of one machine do not lose each other."""
    without_ipv6("a", "b")
    (_, left), (_, right) = cable("a", "b", 77)
    lan = ("--lan", "--insecure")
    a = start("a", "a", *lan)
    beside = start("a", "beside", *lan, "--no-beacon", "--join", a.endpoint)
    b = start("b", "b", *lan)
    all_of_them = (a, beside, b)
    wait_for(lambda: a.alive() == beside.alive() == {"a", "beside"}, PATIENCE, interval=0.05)

    def there(first, second):
        assert beside.alive() >= {"a", "beside"} and a.alive() >= {"a", "beside"}
        places = {"a": first, "beside": first, "b": second}
        return all(daemon.places() == places for daemon in all_of_them)

    ip("-n", TAG + "a", "addr", "add", "10.99.77.1/24", "brd", "+", "dev", left)
    ip("-n", TAG + "b", "addr", "add", "10.99.77.2/24", "brd", "+", "dev", right)
    wait_for(lambda: there("tcp://10.99.77.1", "tcp://10.99.77.2"), PATIENCE, interval=0.05)
    ip("-n", TAG + "a", "addr", "del", "10.99.77.1/24", "dev", left)  # another lease
    ip("-n", TAG + "a", "addr", "add", "10.99.77.3/24", "brd", "+", "dev", left)
    wait_for(lambda: there("tcp://10.99.77.3", "tcp://10.99.77.2"), PATIENCE, interval=0.05)


def silent_names(start):
    """A seed that is given by a name, and a name server that does not answer."""
    with tempfile.NamedTemporaryFile("w") as resolv:
        resolv.write("nameserver 127.0.0.1\n")
        resolv.flush()
        silent = processes.Process(
            ["ip", "netns", "exec", TAG + "a", sys.executable, "-c",
             "import socket, sys; s = socket.socket(type=socket.SOCK_DGRAM); "
             "s.bind(('127.0.0.1', 53)); print(flush=True); sys.stdin.read()"])
        with silent:
            silent.line()
            seed = start("a", "seed", "--no-beacon")
            node = start("a", "node", "--no-beacon", "--join", seed.endpoint, "--join",
                         "tcp://seed.example.org:7420", resolv=resolv.name)
            stay([seed, node], {"seed", "node"})


CHECKS = {check.__name__: check
          for check in (beacon, beacon_ipv6, seeds_ipv6, bridges, moves, silent_names)}


def main():
    if os.geteuid() != 0 or shutil.which("ip") is None:
        print("needs to be root, and the program ip")
        return 77
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        try:
            stack.enter_context(namespaces("a", "b", "c", "s"))
        except subprocess.CalledProcessError as error:
            print(error.stderr)
            return 77

        def start(*arguments, **options):
            daemon = Daemon(folder, *arguments, **options)
            stack.enter_context(daemon)
            stack.callback(daemon.close)
            return daemon

        CHECKS[sys.argv[2]](start)
    return 0


if __name__ == "__main__":
    sys.exit(main())
