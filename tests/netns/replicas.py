"""A replica set on a network that fails: replicas.py CHECK.

The hosts are the nodes 1 to 3 of the network. This script and the load run in node 4. The client
begins at node 1.
"""

import contextlib
import json
import os
import sys
import time

from network import Network

# isort: split
from harness import LIBC, Programs, main
from processes import run
from replica_harness import PATIENCE, Cluster, under_load
from waiting import wait_for

CLONE_NEWNET = 0x40000000
# Two of the longest election timeouts, which are 3.5 s.
WATCHED_SECONDS = 7


@contextlib.contextmanager
def entered_network(folder):
    with contextlib.closing(Network(folder, nodes=4)) as network:
        with open(f"/run/netns/{network.name(4)}", "rb") as namespace:
            assert LIBC.setns(namespace.fileno(), CLONE_NEWNET) == 0
        yield network


@contextlib.contextmanager
def on_a_network(folder, title):
    with entered_network(folder) as network, under_load(folder, title, network) as load:
        load.run()
        yield network, load.cluster, load
        load.verify()


def make_primary(cluster, number):
    cluster.wait_healthy()
    cluster.promote(cluster.hosts[number - 1])
    return cluster.wait_healthy()


def keeps_its_term_with_a_cut_link(network, cluster, load):
    primary = make_primary(cluster, 2)
    term = cluster.term
    cluster.hosts[2].note(f"cut the link to {primary.name}")
    network.partition([2], [3])
    until = time.monotonic() + WATCHED_SECONDS
    while time.monotonic() < until:
        load.goes_on()
    cluster.wait_until("the set reports the cut", lambda info: info.state == "degraded")
    network.heal()
    cluster.wait_healthy()
    load.goes_on()
    return cluster.wait_healthy() is primary and cluster.term == term


def replica_link(folder):
    """A backup that cannot reach the primary causes no election, even when it returns."""
    with on_a_network(folder, "replica_link") as site:
        # An overloaded machine can cause an election too, but not each time.
        assert any(keeps_its_term_with_a_cut_link(*site) for _ in range(2))


def status_prefers_the_quorum(hosts):
    """Asks the host that is cut off first."""
    endpoints = ",".join(host.endpoint for host in hosts)

    def shows_a_working_set():
        status = json.loads(run("status", "--json", "--node", endpoints, code=None).stdout)
        return [one["state"] for one in status.get("replica_sets", [])] == ["degraded"]

    wait_for(shows_a_working_set, PATIENCE, interval=0.5)


def replica_partition(folder):
    """A primary that only its producers and workers can still reach is replaced.

    The client is at that host too, and must move on although the host answers.
    """
    with on_a_network(folder, "replica_partition") as (network, cluster, load):
        for round in range(int(os.environ.get("HEADRACE_ROUNDS", "1"))):
            cut = round % 3 + 1
            primary = make_primary(cluster, cut)
            primary.note("cut the links to both backups")
            network.partition([cut], [other for other in (1, 2, 3) if other != cut])
            cluster.wait_primary(cluster.others(primary))
            load.goes_on()
            status_prefers_the_quorum([primary, *cluster.others(primary)])
            network.heal()


def names_a_backup_with_a_blocked_data_port(network, cluster):
    make_primary(cluster, 1)
    network.rules(3, "tcp dport 7421 drop")
    info = cluster.wait_until("the port is named", lambda info: "ports" in str(info.hosts[2]))
    assert (info.state, info.survives) == ("degraded", 0), info


def counts_no_spare_host_while_the_backups_are_cut_apart(network, cluster):
    make_primary(cluster, 1)
    network.partition([2], [3])
    cluster.wait_until(
        "the cut counts", lambda info: (info.state, info.survives) == ("degraded", 0)
    )


def replaces_a_primary_whose_large_packets_are_lost(network, cluster):
    primary = make_primary(cluster, 1)
    for backup in (2, 3):
        network.rules(
            backup, f"ip saddr {network.address(1)} tcp dport 7421 meta length > 1400 drop"
        )
    cluster.wait_primary(cluster.others(primary))


def replaces_a_primary_whose_set_node_is_blocked(network, cluster):
    primary = make_primary(cluster, 1)
    network.rules(1, "iifname eth0 tcp dport 7430-7431 drop")
    cluster.wait_primary(cluster.others(primary))


def replica_ports(folder):
    """Heartbeats pass, but other traffic does not. The set is idle, so only its probes can tell."""
    with (
        entered_network(folder) as network,
        Programs(folder) as programs,
        contextlib.closing(Cluster(programs, "replica_ports", network)) as cluster,
    ):
        for number, host in enumerate(cluster.hosts, 1):
            host.options.append(f"--replica-listen={network.address(number)}:7430")
        cluster.start()
        for fault in (
            counts_no_spare_host_while_the_backups_are_cut_apart,
            names_a_backup_with_a_blocked_data_port,
            replaces_a_primary_whose_large_packets_are_lost,
            replaces_a_primary_whose_set_node_is_blocked,
        ):
            fault(network, cluster)
            network.heal()
            cluster.node.jobs.add("works", timeout=PATIENCE)
        cluster.wait_healthy()


if __name__ == "__main__":
    checks = (replica_link, replica_partition, replica_ports)
    sys.exit(main({check.__name__: check for check in checks}))
