"""Runs the commands for credentials as the user of a home folder."""

from __future__ import annotations

import json
import stat

from credentials import environment
from processes import closed_port, run


def inside(home, **variables):
    """The arguments with which a program runs as the user of `home`."""
    return {"env": environment(home) | variables, "cwd": home}


def listed(home, **variables):
    return json.loads(run("keys", "--json", **inside(home, **variables)).stdout)


def mode(path):
    return stat.S_IMODE(path.stat().st_mode)


def revoke_offline(home, name):
    return run("revoke", name, "--node", f"tcp://127.0.0.1:{closed_port()}", code=1, **inside(home))


def quotes_a_secret(output, *files):
    """The secret key is at the beginning of a credential and of an authority."""
    return any(file.read_text()[12:40] in output for file in files)
