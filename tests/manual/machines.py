"""Simulated machines on a private network, on which the commands of one page run.

The machines are namespaces. A page can therefore use the default port, the beacon and `--lan`, and
meets no node of another test. When the first process ends, the kernel ends all the others.
"""

import contextlib
import os
import subprocess
from pathlib import Path

from processes import Process, run_command

ADDRESSES = {"1": "192.168.1.10", "2": "192.168.1.11", "3": "192.168.1.12"}
USER = [] if os.geteuid() == 0 else ["--user"]


class Unavailable(Exception):
    """This system does not allow the namespaces."""


class Machines:
    addresses = ADDRESSES

    def __init__(self, count=2):
        self.addresses = dict(list(self.addresses.items())[:count])
        as_root = [*USER, "--map-root-user"] if USER else []
        self.holders = []
        self.namespaces = {}
        self.inner_pids = {}
        first, *others = self.addresses
        try:
            self.start(first, ["unshare", *as_root, "--net", "--uts", "--pid", "--mount-proc"])
            for other in others:
                self.start(other, [*self.prefix(first, "/"), "unshare", "--net", "--uts", "-m"])
            self.connect()
        except BaseException:
            self.close()
            raise

    def start(self, machine, unshare):
        """Starts a process that keeps the namespaces of a machine until its input is closed."""
        holder = Process(
            [*unshare, "--fork", "bash", "-c", "echo $$; read"], stderr=subprocess.STDOUT
        )
        self.holders.append(holder)
        self.inner_pids[machine] = holder.line()
        if not self.inner_pids[machine].isdigit():
            raise Unavailable(self.inner_pids[machine])
        pid = holder.pid
        while children := Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            pid = children[0]
        self.namespaces[machine] = str(pid)

    def connect(self):
        """Joins two machines with a cable, and more with a bridge on the first machine."""
        first, *others = self.addresses
        cable = "ip link add {} type veth peer name eth0 netns {}".format
        if len(others) == 1:
            self.run(first, cable("eth0", self.inner_pids[others[0]]))
        else:
            self.run(first, "ip link add eth0 type bridge")
            for other in others:
                port = f"to-{other}"
                plug = f"ip link set {port} master eth0 up"
                self.run(first, f"{cable(port, self.inner_pids[other])} && {plug}")
        for machine, address in self.addresses.items():
            self.configure(machine, self.host_name(machine), address)

    def host_name(self, machine):
        return f"machine{machine}"

    def configure(self, machine, name, address):
        self.run(
            machine,
            f"hostname {name} && ip link set lo up && "
            f"ip address add {address}/24 broadcast + dev eth0 && ip link set eth0 up",
        )

    def run(self, machine, command):
        run_command(["sh", "-c", command], prefix=self.prefix(machine, "/"))

    def prefix(self, machine, folder):
        """The words in front of a command that runs it on that machine, in that folder."""
        user = [*USER, "--preserve-credentials"] if USER else []
        kinds = ["--net", "--uts", "--pid", "--mount"]
        return ["nsenter", "--target", self.namespaces[machine], *user, *kinds, "env", "-C", folder]

    def close(self):
        for holder in reversed(self.holders):
            with contextlib.closing(holder):
                holder.stdin.close()
                holder.wait()
