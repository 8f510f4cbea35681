"""The render farm of `tools/demo --console`."""

from __future__ import annotations

import os
import re
import signal
import socket
import sys
from pathlib import Path

import headrace
from consoles import PATIENCE, ROOT
from processes import PROGRAM, Process, is_running
from waiting import wait_for


def test_the_demo_serves_a_busy_farm_and_cleans_up_at_ctrl_c(tmp_path: Path) -> None:
    script = ROOT / "tools/demos/demo_console.py"
    demo = [sys.executable, script, "--program", PROGRAM, "--http", "0"]
    environment = os.environ | {"TMPDIR": str(tmp_path)}
    with Process(demo, env=environment) as process:
        printed = process.stdout.wait_for_match(r"#token=.*\n").string
        address = ("127.0.0.1", int(re.search(r"http://127\.0\.0\.1:(\d+)", printed)[1]))
        socket.create_connection(address, PATIENCE).close()
        with headrace.connect(re.search(r"--node (\S+)", printed)[1]) as farm:
            failed = {"failed": True, "tag": "shot:intro", "everywhere": True}
            wait_for(lambda: farm.jobs.find(**failed), 2 * PATIENCE)
            assert len(farm.schedules.list()) == 5
        assert process.stop(signal.SIGINT) == 0
        # The output ends only when the console has exited too.
        wait_for(lambda: process.stdout.ended, PATIENCE)
        assert not is_running(int(re.search(r"kill -9 (\d+)", printed)[1]))
    assert list(tmp_path.iterdir()) == []
