"""The render farm of the operator's guide: three paired hosts, each with a daemon and a worker.

Each host has its own network, ~/.config, /etc and /var/lib, which is a small tmpfs. /mnt/backup is
shared.
"""

import fcntl
import itertools
import json
import re
import sys
from collections import Counter
from pathlib import Path

from machines import Machines
from output import PAIRING_CODE
from processes import run_command
from terminal import PATIENCE
from waiting import wait_for

HOSTS = {"anvil": "192.168.1.10", "birch": "192.168.1.11", "cedar": "192.168.1.12"}
DAEMON, WORKER = "headrace", "headrace-worker@render"

# A frame takes as long as the test holds the lock on `gate`.
RENDERER = """#!/bin/sh
if [ -e /etc/headrace/broken ]; then echo "no licence for this host" >&2; exit 1; fi
if rm ~/hang 2>/dev/null; then echo "waiting for /mnt/textures" >&2; exec sleep infinity; fi
flock --shared ~/gate true
echo "$HEADRACE_PARAM_frame" >> ~/rendered
"""


class FarmMachines(Machines):
    addresses = HOSTS

    def host_name(self, machine):
        return machine

    def cover(self, host, folder, hidden):
        """Puts a tmpfs over a folder on one host, with links to the folder's real entries."""
        hidden.mkdir(parents=True)
        self.run(
            host,
            f"mount --rbind {folder} {hidden} && mount -t tmpfs -o size=128m tmpfs {folder} && "
            f"find {hidden} -mindepth 1 -maxdepth 1 ! -name 'headrace*' ! -name backup "
            f"-exec ln -s -t {folder} {{}} +",
        )


class Farm:
    def __init__(self, reader):
        self.reader = reader
        self.folder = reader.folder
        self.numbers = itertools.count(1)
        self.acknowledged = set()
        self.gate = (self.folder / "gate").open("w")
        (self.folder / "rendered").touch()
        (self.folder / "backup").mkdir()
        programs = self.folder / "bin"
        programs.mkdir()
        systemctl = f'exec {sys.executable} -B {Path(__file__).with_name("systemctl.py")} "$@"'
        for name, text in {
            "render-frame": RENDERER,
            "systemctl": f"#!/bin/sh\n{systemctl}",
        }.items():
            (programs / name).write_text(text)
            (programs / name).chmod(0o755)
        reader.environment["PATH"] = f"{programs}:{reader.environment['PATH']}"

    def install(self, common, head):
        """Sets up and starts all hosts. `head` holds further lines for the file of anvil."""
        for host in HOSTS:
            (self.folder / host).mkdir()
            for folder in ("/etc", "/var/lib", "/mnt"):
                self.reader.machines.cover(host, folder, self.folder / host / folder.strip("/"))
            self.run(host, "mkdir -p /etc/headrace/workers /var/lib/headrace /mnt/backup")
            self.run(host, "mount --bind ~/backup /mnt/backup")
            self.run(host, "mkdir -p ~/.config $XDG_CONFIG_HOME")
            self.run(host, "mount --bind $XDG_CONFIG_HOME ~/.config")
            own = common.replace("anvil", host) + (head if host == "anvil" else "")
            self.run(host, "cat > /etc/headrace/node.toml", own)
            worker = "TOPIC=render.frame\nCOMMAND=render-frame\nOPTIONS=--parallel 2\n"
            self.run(host, "cat > /etc/headrace/workers/render.conf", worker)
        for host in list(HOSTS)[1:]:
            self.pair(host)
        for host in HOSTS:
            self.boot(host)

    def pair(self, newcomer):
        terminal = self.reader.terminal("", "anvil")
        terminal.start("headrace pair --cluster farm")
        line = rf"headrace pair \S+ {PAIRING_CODE}"
        self.run(newcomer, terminal.wait_until(lambda: re.search(line, terminal.unread), line)[0])
        assert terminal.finish() == 0, terminal.unread
        terminal.take()

    def attempt(self, host, command, text=""):
        prefix = self.reader.machines.prefix(host, str(self.folder))
        options = {"env": self.reader.environment_of(host), "input": text, "timeout": PATIENCE}
        return run_command(["sh", "-c", command], prefix=prefix, code=None, **options)

    def run(self, host, command, text=""):
        done = self.attempt(host, command, text)
        assert done.returncode == 0, f"{host}: {command}: {done.stdout}{done.stderr}"
        return done.stdout

    def boot(self, host):
        self.run(host, f"systemctl start {DAEMON} {WORKER}")

    def shut_down(self, host):
        self.run(host, f"systemctl stop {WORKER} {DAEMON}")

    def crash(self, host):
        self.run(host, f"systemctl kill {DAEMON} {WORKER}")

    def hold_frames(self):
        """From now on, frames start but do not finish."""
        fcntl.flock(self.gate, fcntl.LOCK_EX)

    def release_frames(self):
        fcntl.flock(self.gate, fcntl.LOCK_UN)

    def add(self, host, count):
        """Adds frames at a host, and returns their numbers once all are acknowledged."""
        frames = set(itertools.islice(self.numbers, count))
        lines = "".join(json.dumps({"frame": frame}) + "\n" for frame in sorted(frames))
        self.run(host, "headrace job add render.frame --lines -", lines)
        self.acknowledged |= frames
        return frames

    def status(self, host="birch"):
        def answer():  # On a busy machine, the daemon may miss the command's timeout of 2 s.
            status = json.loads(self.attempt(host, "headrace status --json").stdout)
            return status["status"] != "unknown" and status

        return wait_for(answer, PATIENCE, lambda: f"the daemon of {host} answers", interval=0.2)

    def frames(self, options, host="birch"):
        """The frames of the jobs that `job list` selects at the owners that are online."""
        listed = self.attempt(host, f"headrace job list --everywhere --json --limit 9999 {options}")
        return {job["params"]["frame"] for job in json.loads(listed.stdout or "[]")}

    def wait_for_frames(self, options, wanted):
        wait_for(
            lambda: wanted <= self.frames(options),
            PATIENCE,
            lambda: f"`job list {options}` has the frames {wanted - self.frames(options)}",
            interval=0.2,
        )

    def renderings(self):
        """How often each frame has been rendered to its end."""
        return Counter(map(int, (self.folder / "rendered").read_text().split()))

    def finish(self, lost=frozenset()):
        """Lets all frames finish. Each acknowledged job must succeed, unless it is in `lost`."""
        self.release_frames()
        kept, self.acknowledged = self.acknowledged - lost, set()
        self.wait_for_frames("--state succeeded", kept)
        assert kept <= self.renderings().keys()
        assert not lost & self.frames(""), "the guide says that these jobs are lost"

    def logs(self):
        files = sorted(self.folder.glob("*/headrace*.log"))
        return "".join(f"\n--- {file}\n{file.read_text()[-6000:]}" for file in files)
