"""A stand-in for systemctl on the farm's machines: systemctl.py VERB [--now] UNIT...

It runs the command lines of the real units in tools/packaging/debian, without their users and
sandboxes.
`kill` sends SIGKILL.
"""

import contextlib
import ctypes
import os
import re
import select
import signal
import socket
import subprocess
import sys
from pathlib import Path

from page import ROOT

PIDFD_OPEN = 434
STATE = Path(os.environ["HOME"]) / socket.gethostname()


def settings(text):
    return dict(re.findall(r"(?m)^(\w+)=(.*)$", text))


def open_process(pid):
    """Like os.pidfd_open(), which the Python of conda-forge lacks."""
    descriptor = ctypes.CDLL(None, use_errno=True).syscall(PIDFD_OPEN, pid, 0)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), "pidfd_open failed")
    return descriptor


def start(unit):
    template, at, instance = unit.partition("@")
    text = (ROOT / f"tools/packaging/debian/{template}{at}.service").read_text()
    service = settings(text.replace("%i", instance).replace("%l", socket.gethostname()))
    variables = dict(os.environ, NOTIFY_SOCKET=f"@{unit}")
    if "EnvironmentFile" in service:
        variables |= settings(Path(service["EnvironmentFile"]).read_text())
    with (
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications,
        open(STATE / f"{unit}.log", "a") as log,
    ):
        notifications.bind(f"\0{unit}")
        process = subprocess.Popen(
            ["sh", "-c", "exec " + service["ExecStart"].removeprefix("/usr/bin/")],
            env=variables,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
        (STATE / f"{unit}.pid").write_text(str(process.pid))
        ended = open_process(process.pid)
        while ended not in select.select([notifications, ended], [], [])[0]:
            if b"READY=1" in notifications.recv(4096):
                return
    sys.exit(f"{unit} failed to start")


def stop(unit, how=signal.SIGTERM):
    file = STATE / f"{unit}.pid"
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        pid = int(file.read_text())
        process = open_process(pid)
        file.unlink()
        os.kill(pid, how)
        select.select([process], [], [])


def kill(unit):
    stop(unit, signal.SIGKILL)


if __name__ == "__main__":
    verb, *units = (word for word in sys.argv[1:] if word != "--now")
    for name in units:
        {"start": start, "stop": stop, "disable": stop, "kill": kill}[verb](name)
