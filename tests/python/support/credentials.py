"""Credentials for tests. Each `home` is a folder that stands for one user of one machine."""

import os
from collections.abc import Iterable
from pathlib import Path

from processes import run


def config_folder(home: Path) -> Path:
    """The folder of the default credential and of the authority."""
    return home / ".config/headrace"


def environment(home: Path) -> dict[str, str]:
    """The environment of a program whose configuration and default data are in `home`."""
    home.mkdir(parents=True, exist_ok=True)
    dropped = ("HEADRACE_AUTHORITY", "HEADRACE_CREDENTIAL", "HEADRACE_MIGRATE", "XDG_STATE_HOME")
    kept = {name: value for name, value in os.environ.items() if name not in dropped}
    return kept | {"HOME": str(home), "XDG_CONFIG_HOME": str(config_folder(home).parent)}


def private_file(path: Path) -> Path:
    """Creates a file for a secret, which no other user can read."""
    path.touch(0o600)
    return path


def keygen(
    home: Path, name: str, role: str = "node", topics: Iterable[str] = (), cluster: str = ""
) -> Path:
    """Issues the credential `home`/NAME.cred.

    The first call for a home also creates its authority and its default credential.
    """
    options = ["--role", role, *(f"--topic={topic}" for topic in topics)]
    options += ["--cluster", cluster] if cluster else []
    run("keygen", name, *options, env=environment(home), cwd=home)
    return home / f"{name}.cred"
