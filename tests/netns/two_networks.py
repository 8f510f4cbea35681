"""Machines that have a cable beside their Wi-Fi: two_networks.py CHECK."""

import functools
import sys

from machines import Site, now, on_machines, say
from network import Network, run

# isort: split
from harness import main
from resident import TOPIC
from waiting import wait_for

CABLE = "192.168.1"
ONE_EVENT = f"""
import headrace
with headrace.Node(lan=True, insecure=True) as node:
    node.wait_listener("{TOPIC}.event.script", 20)
    published = node.publish("{TOPIC}.event.script", None, b"", 20, {{"at": "0"}})
    print(published.destinations, published.dropped)
"""


def ip(site: Site, number: int, *commands: str) -> None:
    for command in commands:
        run("ip", "-n", site.network.name(number), *command.split())


def start(site: Site) -> list:
    """The test's switch becomes the Wi-Fi."""
    for machine in site.machines:
        ip(site, machine.number, "link set eth0 down", "link set eth0 name wlan0 up")
    residents = [machine.resident({"insecure": True}, events=True) for machine in site.machines]
    exchange(residents)
    return residents


def exchange(residents: list) -> None:
    began = now()
    for resident in residents:
        resident.wait_events([other.name for other in residents], began)
    say(f"events flow after {now() - began:.1f} s")


def sensor_networks(site: Site) -> None:
    """The two cables have the same subnet, but lead to separate sensors."""
    for machine in site.machines:
        ip(
            site,
            machine.number,
            "link add cable up type veth peer name sensor",
            "link set sensor up",
            f"address add {CABLE}.{machine.number}/24 dev cable",
            f"route add default via {CABLE}.254",
        )
    start(site)
    site.check_events()


def one_event(site: Site) -> None:
    """A script publishes once. Only the third machine is reached at the first guess."""
    for machine in site.machines:
        ip(site, machine.number, "link set eth0 down", "link set eth0 name wlan0 up")
    for machine in site.machines[:2]:
        ip(
            site,
            machine.number,
            "link add cable up type veth peer name sensor",
            "link set sensor up",
            f"address add {CABLE}.{machine.number}/24 dev cable",
        )
    exchange([one.resident({"insecure": True}, events=True) for one in site.machines[1:]])
    for _ in range(6):
        reached = run(*site.machines[0].prefix(), sys.executable, "-c", ONE_EVENT)
        assert reached.split() == ["2", "0"], reached


def pulled_cable(site: Site) -> None:
    """The link keeps its carrier, as when a switch fails, so only the pings show the failure."""
    first, second = (machine.number for machine in site.machines)
    ip(site, first, f"link add cable type veth peer name cable netns {site.network.name(second)}")
    for number in first, second:
        ip(site, number, f"address add {CABLE}.{number}/24 dev cable", "link set cable up")

    def wait_for_cable():
        def uses_cable():
            data = run(*site.network.prefix(first), "ss", "-Htn", "state", "established")
            return data.count(f"{CABLE}.{second}") == 4  # Two lanes in each direction.

        wait_for(uses_cable, 30, interval=0.1)

    residents = start(site)
    wait_for_cable()
    for number in first, second:
        site.network.rules(number, 'iifname "cable" drop')
    exchange(residents)
    site.network.heal()
    wait_for_cable()
    exchange(residents)
    site.check_events()


NETWORK = functools.partial(Network, nodes=2)
CHECKS = {
    "sensor_networks": on_machines(sensor_networks, NETWORK),
    "one_event": on_machines(one_event, functools.partial(Network, nodes=3)),
    "pulled_cable": on_machines(pulled_cable, NETWORK),
}

if __name__ == "__main__":
    sys.exit(main(CHECKS))
