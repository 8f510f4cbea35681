"""Two simulated machines on a private network, on which the commands of one page run.

The machines are namespaces. A page can therefore use the default port, the beacon and `--lan`, and
meets no node of another test. When the first process ends, the kernel ends all the others.
"""

import contextlib
import os
import subprocess
from pathlib import Path

from processes import Process, run_command

ADDRESSES = {"1": "192.168.1.10", "2": "192.168.1.11"}
USER = [] if os.geteuid() == 0 else ["--user"]


class Unavailable(Exception):
    """This system does not allow the namespaces."""


class Machines:
    addresses = ADDRESSES

    def __init__(self):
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
        self.run("1", f"ip link add eth0 type veth peer name eth0 netns {self.inner_pids['2']}")
        for machine, address in ADDRESSES.items():
            self.configure(machine, f"machine{machine}", address)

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
