"""Runs the commands for credentials as the user of a home folder."""

from __future__ import annotations

import json
import stat

from credentials import environment
from processes import Program, closed_port, run

ON_LOOPBACK = ("--address", "127.0.0.1", "--port", "0")


def inside(home, **variables):
    """The arguments with which a program runs as the user of `home`."""
    return {"env": environment(home) | variables, "cwd": home}


def listed(home, **variables):
    return json.loads(run("keys", "--json", **inside(home, **variables)).stdout)


def mode(path):
    return stat.S_IMODE(path.stat().st_mode)


def revoke_offline(home, name, *options):
    nobody = f"tcp://127.0.0.1:{closed_port()}"
    return run("revoke", name, *options, "--node", nobody, code=1, **inside(home))


def quotes_a_secret(output, *files):
    """The secret key is at the beginning of a credential and of an authority."""
    return any(file.read_text()[12:40] in output for file in files)


class Invitation(Program):
    """A `headrace pair` that waits for a new machine."""

    def __init__(self, home, *arguments, node=None):
        user = inside(home, HEADRACE_NODE=node or f"127.0.0.1:{closed_port()}")
        super().__init__("pair", "--json", *ON_LOOPBACK, *arguments, **user)
        with self.starting():
            first = json.loads(self.line())
        self.port, self.code = first["port"], first["code"]
        self.place = f"{first['host']}:{self.port}"

    def join(self, home, *arguments, code=0):
        return run("pair", self.place, self.code, *arguments, code=code, **inside(home))

    def outcome(self):
        """Waits for the end, and returns the exit code and the rest of the output."""
        return self.wait(), self.stdout.rest(), self.log()
