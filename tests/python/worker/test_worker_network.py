"""A worker with other nodes: credentials, other machines, and an owner that restarts."""

import os
import re
import resource
import signal
import sys
from pathlib import Path

import credentials
import headrace
import pytest
from processes import reserved_endpoint, run_command
from sandbox import lan, machine  # noqa: F401 - fixtures
from waiting import wait_for
from worker_site import COMMAND, DEADLINE, LEAF, LOOPBACK, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixtures are arguments


def test_a_worker_raises_its_limit_of_open_files(site):
    # A child that is a leaf keeps its limit, as test_worker_leaves.py shows.
    worker, client = site.back_end(command=("prlimit", "--nofile=256:1000", *COMMAND), leaf=())
    for pid in worker.pid, client.jobs.add("site.pid").result(DEADLINE):
        assert resource.prlimit(pid, resource.RLIMIT_NOFILE) == (1000, 1000)


def test_the_processes_use_the_credential_of_their_worker(site):
    home = site.folder / "home"
    owner, worker = credentials.keygen(home, "owner"), credentials.keygen(home, "worker")
    first = site.start("--data=data", *LOOPBACK, "--credential", owner, "--queues=unused")
    endpoint = first.ready["listen"]
    site.start("--node", endpoint, env={"HEADRACE_CREDENTIAL": worker.read_text()})
    with headrace.connect(endpoint, credential=owner) as client:
        client.jobs.add("site.pid").result(DEADLINE)
        wait_for(lambda: [one.security for one in client.members()] == ["secure"] * 4, DEADLINE)


def test_a_worker_on_another_machine_joins_a_worker_with_a_store(lan):
    here, there = lan
    here.pair()
    env = {"VIRTUAL_ENV": sys.prefix, "PYTHONPATH": Path(__file__).parent}
    command = "worker", "worker_app:app", "--processes=1", *LEAF
    store = here.start("store", *command, "--data=data", "--lan", "--queues=unused", env=env)
    store.wait_for_log("listens on tcp://10.93.0.1:7420")
    there.start("other", *command, "--node=tcp://10.93.0.1:7420", env=env).wait_for_log("ready")
    here.runs_a_job("site.pid")


def put_up_firewall(machine):
    """Drops all input except for the rules in the manual."""
    page = (Path(__file__).parents[3] / "docs/operations/network.md").read_text()
    rules = "\n".join(re.findall(r"^ip saddr .*", page, re.MULTILINE))
    (machine.folder / "rules").write_text(f"""table inet filter {{
        chain input {{
            type filter hook input priority 0; policy drop
            iif lo accept
            ct state established,related accept
            {rules.replace("192.168.1.0", "10.93.0.0")}
        }}
    }}
    """)
    run_command(["nft", "-f", machine.folder / "rules"], prefix=machine.enter)


@pytest.mark.ci  # Only the full set-up installs nftables.
def test_workers_on_two_machines_work_behind_the_firewall_rules_of_the_manual(lan):
    here, there = lan
    here.pair()
    for one in lan:
        put_up_firewall(one)
    env = {"VIRTUAL_ENV": sys.prefix, "PYTHONPATH": Path(__file__).parent}
    command = "worker", "worker_app:app", "--processes=2", *LEAF
    store = here.start("store", *command, "--data=data", "--lan", "--queues=unused", env=env)
    store.wait_for_log("listens on tcp://10.93.0.1:7420")
    other = there.start("other", *command, "--node=tcp://10.93.0.1:7420", env=env)
    other.wait_for_log("the worker is ready")
    here.runs_a_job("site.pid")
    for one, nodes in ((here, 0), (there, 0)) if LEAF else ((here, 2), (there, 3)):
        sockets = run_command(["ss", "-Hltn"], prefix=one.enter).stdout
        ports = {int(line.split()[3].rpartition(":")[2]) for line in sockets.splitlines()}
        ports -= {7420, 7421, 7422}
        assert len(ports) == 3 * nodes and all(23550 <= port <= 23999 for port in ports)


def test_a_process_is_replaced_while_the_owner_is_offline(site):
    # An owner dials the members that it remembers, but a leaf must dial the owner.
    options = {"data": site.folder / "owner", "listen": reserved_endpoint() if LEAF else None}
    with headrace.Node(**options) as owner:
        site.start("--node", owner.endpoint)
    os.kill(site.started("hook.entered"), signal.SIGKILL)
    replacement = site.started("hook.entered", 2)
    with headrace.Node(**options) as owner:
        assert owner.jobs.add("site.pid").result(DEADLINE) == replacement
