"""A PgBouncer in transaction mode with one server connection, reached by a socket alone."""

from __future__ import annotations

import os
import pathlib
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

import postgres
from conftest import wait_for

PROGRAM = shutil.which("pgbouncer", path=os.environ.get("PATH", "") + ":/usr/sbin")
MISSING = "PgBouncer is not installed"


@contextmanager
def pooler(server: postgres.Server, schema: str) -> Iterator[str]:
    """Yields the pooler's URL. Its sessions have `schema` as their search_path."""
    assert PROGRAM is not None, MISSING
    with tempfile.TemporaryDirectory(dir=server.folder) as name:
        folder = pathlib.Path(name)
        if "user" in server.as_user:
            shutil.chown(folder, server.as_user["user"])
        (folder / "pool.ini").write_text(
            "[databases]\n"
            f"postgres = host={server.folder} user=shop password={postgres.PASSWORD} "
            f"connect_query='SET search_path = {schema}'\n"
            "[pgbouncer]\n"
            f"unix_socket_dir = {folder}\n"
            "listen_port = 5432\n"  # only names the socket
            "auth_type = any\n"
            "pool_mode = transaction\n"
            "default_pool_size = 1\n"
        )
        with (folder / "log").open("wb") as log:
            process = subprocess.Popen([PROGRAM, folder / "pool.ini"], stderr=log, **server.as_user)
        try:
            wait_for(lambda: process.poll() or "process up" in (folder / "log").read_text())
            assert process.poll() is None, (folder / "log").read_text()
            yield f"postgresql://shop@/postgres?host={folder}"
        finally:
            process.kill()
            process.wait()
