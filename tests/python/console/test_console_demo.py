"""The render farm of `tools/demo --console`."""

from __future__ import annotations

import os
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path

import headrace
import pytest
from conftest import wait_for
from consoles import PATIENCE, ROOT
from credentials import PROGRAM
from test_cli import pytestmark  # noqa: F401


def test_the_demo_serves_a_busy_farm_and_cleans_up_at_ctrl_c(tmp_path: Path) -> None:
    demo = [sys.executable, ROOT / "tools/demo_console.py", "--program", PROGRAM, "--http", "0"]
    environment = os.environ | {"TMPDIR": str(tmp_path)}
    with subprocess.Popen(demo, stdout=subprocess.PIPE, text=True, env=environment) as process:
        try:
            printed = ""
            while "#token=" not in printed:
                line = process.stdout.readline()
                assert line, printed
                printed += line
            address = ("127.0.0.1", int(re.search(r"http://127\.0\.0\.1:(\d+)", printed)[1]))
            socket.create_connection(address, PATIENCE).close()
            with headrace.connect(re.search(r"--node (\S+)", printed)[1]) as farm:
                failed = {"failed": True, "tag": "shot:intro", "everywhere": True}
                wait_for(lambda: farm.jobs.find(**failed), 2 * PATIENCE)
                assert len(farm.schedules.list()) == 5
            process.send_signal(signal.SIGINT)
            # The output ends only when the console has exited too.
            process.communicate(timeout=PATIENCE)
        finally:
            process.kill()
    assert process.returncode == 0
    assert list(tmp_path.iterdir()) == []
    with pytest.raises(ProcessLookupError):
        os.kill(int(re.search(r"kill -9 (\d+)", printed)[1]), 0)
