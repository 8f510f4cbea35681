"""A PostgreSQL server of one's own, reached by a socket in its folder alone.

postgres.py COMMAND...    runs that with such a server, whose URL stands for each {}

With SYNC_MS in the environment, each sync of that server takes so many milliseconds longer.
"""

from __future__ import annotations

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

from processes import Process, run_command

PROGRAMS = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
MISSING = "no PostgreSQL server is installed: tools/setup --all does that"
PASSWORD = "open-sesame"


class Server:
    def __init__(self, *settings: str, sync_ms: int = 0) -> None:
        assert PROGRAMS is not None, MISSING
        self.programs = PROGRAMS.parent
        self.settings = [word for setting in settings for word in ("-c", setting)]
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="headrace-pg-", dir="/var/tmp"))
        self.process: Process | None = None
        self.as_user: dict[str, Any] = {"cwd": self.folder}
        self.env = dict(os.environ)
        if sync_ms:
            source, shim = (
                pathlib.Path(__file__).parents[2] / "fault/shim.c",
                self.folder / "shim.so",
            )
            run_command(["cc", "-shared", "-fPIC", "-o", shim, source])
            self.env.update(LD_PRELOAD=str(shim), SYNC_MS=str(sync_ms))
        if os.geteuid() == 0:  # which it refuses to be
            self.as_user.update(user="postgres", group="postgres", extra_groups=[])
            shutil.chown(self.folder, "postgres")

    def url(self, password: str = PASSWORD) -> str:
        return f"postgresql://shop:{password}@/postgres?host={self.folder}"

    def __enter__(self) -> Server:
        (self.folder / "password").write_text(PASSWORD)
        made = ["-D", "data", "-U", "shop", "-A", "password", "--pwfile=password", "--no-sync"]
        command = [self.programs / "initdb", *made, "--encoding=UTF8", "--locale=C"]
        try:
            run_command(command, **self.as_user)
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        shutil.rmtree(self.folder)

    def start(self) -> None:
        command = [self.programs / "postgres", "-D", "data", "-h", "", "-k", self.folder]
        self.process = Process([*command, *self.settings], env=self.env, **self.as_user)
        ask = [self.programs / "pg_isready", "-q", "-h", self.folder]
        self.process.wait_until(lambda: run_command(ask, code=None).returncode == 0, interval=0.02)

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """Pauses all processes of the server. Its connections stay open, and get no answer."""
        assert self.process is not None
        pids = [self.process.pid]
        os.kill(pids[0], signal.SIGSTOP)
        try:
            children = pathlib.Path(f"/proc/{pids[0]}/task/{pids[0]}/children")
            for pid in map(int, children.read_text().split()):
                pids.append(pid)
                os.kill(pid, signal.SIGSTOP)
            yield
        finally:
            for pid in reversed(pids):
                os.kill(pid, signal.SIGCONT)

    def stop(self) -> None:
        """As by a crash."""
        if self.process is not None:
            with closing(self.process):
                self.process.stop(signal.SIGQUIT)


if __name__ == "__main__":
    with Server(sync_ms=int(os.environ.get("SYNC_MS", "0"))) as server:
        words = [word.replace("{}", server.url()) for word in sys.argv[1:]]
        sys.exit(subprocess.run(words, check=False).returncode)
