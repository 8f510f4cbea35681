"""A PgBouncer in transaction mode with one server connection, reached by a socket alone."""

from __future__ import annotations

import os
import pathlib
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

import postgres
from processes import Process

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
        with Process([PROGRAM, folder / "pool.ini"], **server.as_user) as process:
            process.wait_for_log("process up")
            yield f"postgresql://shop@/postgres?host={folder}"
