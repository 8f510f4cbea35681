"""Leaves behind a NAT and behind a firewall: leaves.py CHECK.

HEADRACE_ROUNDS repeats a check.
"""

import functools
import shutil
import sys

from machines import JOBS, now, on_machines, say
from network import Network, run

# isort: split
from harness import Skip, main

FIRST_PORT = 7420
ROUTER, INSIDE = 2, 3
RESUMES_WITHIN = 10  # Seconds.
TOPIC = f"{JOBS}.leaf"

# A new mapping gets a random port, so a forgotten connection cannot go on by chance.
NAT_RULES = """
table ip nat {
  chain out { type nat hook postrouting priority srcnat; oifname "eth0" masquerade random; }
  chain through { type filter hook forward priority 0; ct state invalid drop; }
  chain in { type filter hook input priority 0; iifname "eth0" drop; }
}
"""


class NatNetwork(Network):
    """Machine 3 reaches machine 1 only through machine 2, which masquerades its connections."""

    def __init__(self, folder):
        if shutil.which("conntrack") is None:
            raise Skip("there is no conntrack: install the package conntrack")
        super().__init__(folder, nodes=3)
        try:
            self.move_inside()
        except BaseException:
            self.close()
            raise

    def move_inside(self):
        router, inside = self.name(ROUTER), self.name(INSIDE)
        for namespace, command in (
            (inside, "link delete eth0"),
            (router, f"link add eth1 type veth peer name eth0 netns {inside}"),
            (router, "address add 192.168.77.1/24 dev eth1"),
            (router, "link set eth1 up"),
            (inside, "address add 192.168.77.3/24 dev eth0"),
            (inside, "link set eth0 up"),
            (inside, "route add default via 192.168.77.1"),
        ):
            run("ip", "-n", namespace, *command.split())
        self.set_at_router("ipv4/ip_forward", 1)
        run(*self.prefix(ROUTER), "nft", "-f", "-", input=NAT_RULES)

    def set_at_router(self, setting, value):
        run(*self.prefix(ROUTER), "sh", "-c", f"echo {value} > /proc/sys/net/{setting}")

    def forget(self, ports, silently):
        """Removes the mappings of the connections to these ports. Fails if there is none.

        The NAT then drops the leaf's packets if `silently` is true. Otherwise it sends them from
        another port, and the store answers with a reset.
        """
        self.set_at_router("netfilter/nf_conntrack_tcp_loose", int(not silently))
        for port in ports:
            established = ("-p", "tcp", "--dport", str(port), "--state", "ESTABLISHED")
            run(*self.prefix(ROUTER), "conntrack", "-D", *established)


def ports_of(secure):
    """The control and data ports. A secure node exchanges certificates at its first port."""
    control = FIRST_PORT + int(secure)
    return control, control + 1


def start_store(machine, secure):
    """Starts a node with a store, which adds jobs without a pause."""
    options = {"listen": f"tcp://*:{FIRST_PORT}", "data": str(machine.data)}
    return machine.resident(options | {"insecure": not secure}, add=[TOPIC])


def start_leaf(machine, store, secure):
    options = {"leaf": True, "lan": False, "join": store.endpoint, "insecure": not secure}
    return machine.resident(options, work=[TOPIC])


def behind_nat(site, secure):
    """A leaf runs jobs from behind a NAT, and goes on when the NAT forgets its connections."""
    outside, _, inside = site.machines
    if secure:
        outside.pair(inside)
    store = start_store(outside, secure)
    leaf = start_leaf(inside, outside, secure)
    store.wait_results([leaf.name], 0)
    row = outside.wait_members([store, leaf])[leaf.id]
    assert (row["leaf"], row["security"]) == (True, "secure" if secure else "plain"), row

    control, data = ports_of(secure)
    for silently in False, True:
        for ports in [control], [data], [control, data]:
            began = now()
            site.network.forget(ports, silently)
            store.wait_results([leaf.name], now())
            took = now() - began
            say(f"{'silence' if silently else 'a reset'} at the ports {ports}: {took:.1f} s")
            assert took < RESUMES_WITHIN
    site.check_jobs([outside])


def leaf_blocked_port(site):
    """A leaf names the data port that it cannot reach, and works once that port is open."""
    first, second = site.machines
    _, data = ports_of(secure=False)
    site.network.rules(first.number, f"tcp dport {data} drop")
    store = start_store(first, secure=False)
    leaf = start_leaf(second, first, secure=False)
    say(leaf.wait_log("leaf.store_unreachable", f"data port, tcp://{first.address}:{data}"))
    assert not leaf.events["begin"]
    site.network.heal()
    store.wait_results([leaf.name], now())
    site.check_jobs([first])


CHECKS = {
    "leaf_nat_plain": on_machines(functools.partial(behind_nat, secure=False), NatNetwork),
    "leaf_nat_secure": on_machines(functools.partial(behind_nat, secure=True), NatNetwork),
    "leaf_blocked_port": on_machines(leaf_blocked_port, functools.partial(Network, nodes=2)),
}

if __name__ == "__main__":
    sys.exit(main(CHECKS))
