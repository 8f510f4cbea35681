"""Checks of daemons that find and lose each other: mesh.py PROGRAM CHECK.

Each check has a cluster and a beacon port of its own. It says how long things took; it fails where
they took so long that something else than what is checked must have brought them about.
"""

import json
import os
import shutil
import signal
import sys
import tempfile
import time
from datetime import datetime
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "python" / "support"))

import processes  # noqa: E402
from waiting import wait_for  # noqa: E402

PROGRAM = sys.argv[1]
CLUSTER = f"mesh-{os.getpid()}"
PATIENCE = 20.0  # for what has to happen at some time
BEACON = processes.reserved_udp_port()


def node_arguments(folder, name, *arguments, cluster=CLUSTER):
    beacon = () if "--beacon-port" in arguments else ("--beacon-port", BEACON)
    return ["--json", "--name", name, "--data", folder / name, "--cluster", cluster, *beacon,
            *arguments]


def with_descriptors(limit):
    return ["sh", "-c", f'ulimit -n {limit}; exec "$@"', "sh"] if limit else []


class Daemon(processes.Daemon):
    def __init__(self, folder, name, *arguments, limit=None, cluster=CLUSTER,
                 host="127.0.0.1", port=0):
        super().__init__(*node_arguments(folder, name, *arguments, cluster=cluster), name=name,
                         listen=f"tcp://{host}:{port}", prefix=with_descriptors(limit),
                         program=PROGRAM)

    def members(self):
        run = processes.run("members", "--json", "--node", self.endpoint, program=PROGRAM,
                            timeout=PATIENCE)
        return {row["name"]: row for row in json.loads(run.stdout)}

    def states(self):
        return {name: row["state"] for name, row in self.members().items()}

    def sees(self, *names, state="alive"):
        states = self.states()
        return all(states.get(name) == state for name in names)


class Folder:
    """A scratch folder and the daemons in it, all ended at the end."""

    def __enter__(self):
        self.scratch = tempfile.TemporaryDirectory()
        self.daemons = []
        return self

    def __exit__(self, *_):
        for daemon in self.daemons:
            daemon.close()
        self.scratch.cleanup()

    def start(self, name, *arguments, **options):
        daemon = Daemon(Path(self.scratch.name), name, *arguments, **options)
        self.daemons.append(daemon)
        return daemon

    def refusal(self, code, *arguments, limit=None):
        """What a daemon says that does not start."""
        return processes.run("node", *node_arguments(Path(self.scratch.name), "refused", *arguments),
                             code=code, prefix=with_descriptors(limit), program=PROGRAM).stderr

    def mesh(self, size):
        """That many, all of which know all."""
        first = self.start("n0", "--no-beacon")
        rest = [self.start(f"n{i}", "--no-beacon", "--join", first.endpoint)
                for i in range(1, size)]
        daemons = [first, *rest]
        for daemon in daemons:
            took(lambda: daemon.sees(*(other.name for other in daemons)), PATIENCE)
        return daemons


def took(holds, within):
    """Seconds until holds()."""
    begun = time.monotonic()
    wait_for(holds, within, interval=0.01)
    return time.monotonic() - begun


def beacon():
    with Folder() as folder:
        a, b = folder.start("a"), folder.start("b")
        seconds = took(lambda: a.sees("b") and b.sees("a"), PATIENCE)
        print(f"by beacon alone: {seconds:.2f} s")
        c = folder.start("c")  # when the others have fallen silent, its own beacon is answered
        seconds = took(lambda: c.sees("a", "b") and a.sees("c"), PATIENCE)
        print(f"a third: {seconds:.2f} s")


def other_cluster():
    with Folder() as folder:
        ours = [folder.start("a"), folder.start("b")]
        theirs = [folder.start(name, cluster=CLUSTER + "-other") for name in ("c", "d")]
        for left, right in (ours, theirs):
            took(lambda: left.sees(right.name) and right.sees(left.name), PATIENCE)
        assert set(ours[0].states()) == {"a", "b"}
        assert set(theirs[0].states()) == {"c", "d"}


def no_beacon():
    with Folder() as folder:
        silent = folder.start("silent", "--no-beacon")
        apart = folder.start("apart", "--beacon-port", processes.reserved_udp_port())
        heard = [folder.start("a"), folder.start("b")]
        took(lambda: heard[0].sees("b"), PATIENCE)
        for daemon in (silent, apart):
            assert set(daemon.states()) == {daemon.name}
        assert set(heard[0].states()) == {"a", "b"}


def late_seed():
    with Folder() as folder:
        port = processes.reserved_port()
        early = folder.start("early", "--no-beacon", "--join", f"tcp://127.0.0.1:{port}")
        assert set(early.states()) == {"early"}
        seed = folder.start("seed", "--no-beacon", port=port)
        print(f"a seed that came late: {took(lambda: early.sees('seed'), PATIENCE):.2f} s")
        joiner = folder.start("joiner", "--no-beacon", "--join", seed.endpoint)
        seconds = took(lambda: joiner.sees("seed", "early"), PATIENCE)
        print(f"a seed that was there: {seconds:.2f} s")


def seed_names():
    with Folder() as folder:
        seed = folder.start("seed", "--no-beacon")
        port = seed.endpoint.rsplit(":", 1)[1]
        by_name = folder.start("named", "--no-beacon", "--join", f"tcp://localhost:{port}")
        took(lambda: by_name.sees("seed"), PATIENCE)
        # Both ends of a seed that is listed with others which are not there.
        dead = f"tcp://127.0.0.1:{processes.closed_port()}"
        several = folder.start("several", "--no-beacon", "--join", dead, "--join", seed.endpoint)
        took(lambda: several.sees("seed", "named"), PATIENCE)
        # An IPv4 node and an IPv6 node reach each other: each is told where the other listens.
        sixth = folder.start("sixth", "--no-beacon", "--join", seed.endpoint, host="[::1]")
        took(lambda: sixth.sees("seed", "several") and seed.sees("sixth"), PATIENCE)
        by_six = folder.start("by-six", "--no-beacon", "--join", sixth.endpoint)
        took(lambda: by_six.sees("seed", "sixth") and sixth.sees("by-six"), PATIENCE)


def kill():
    with Folder() as folder:
        daemons = folder.mesh(5)
        killed = daemons.pop(2)
        killed.kill()
        begun = time.time()
        for daemon in daemons:
            took(lambda: daemon.sees(killed.name, state="dead"), PATIENCE)
        # The daemons' own times leave out how long the queries take on a busy machine.
        last = max(daemon.members()[killed.name]["since"] for daemon in daemons)
        seconds = datetime.fromisoformat(last.replace("Z", "+00:00")).timestamp() - begun
        print(f"a killed process is known to all: {seconds:.2f} s")
        # Missed pings alone would take at least a probe, and four seconds of suspicion.
        assert 0 < seconds < 4
        names = [daemon.name for daemon in daemons]
        assert all(daemon.sees(*names) for daemon in daemons)


def leave():
    with Folder() as folder:
        daemons = folder.mesh(5)
        left = daemons.pop(2)
        left.send_signal(signal.SIGTERM)
        begun = time.monotonic()
        for daemon in daemons:
            took(lambda: daemon.sees(left.name, state="left"), PATIENCE)
        print(f"a node that left is known to all: {time.monotonic() - begun:.2f} s")


def stopped():
    """A process that stands still has closed nothing: a short halt is no death."""
    with Folder() as folder:
        daemons = folder.mesh(3)
        names = [daemon.name for daemon in daemons]
        daemons[1].send_signal(signal.SIGSTOP)
        try:
            end = time.monotonic() + 2.5
            while time.monotonic() < end:
                assert not daemons[0].sees("n1", state="dead")
        finally:
            daemons[1].send_signal(signal.SIGCONT)
        for daemon in daemons:
            took(lambda: daemon.sees(*names), PATIENCE)


def few_descriptors():
    with Folder() as folder:
        said = folder.refusal(1, "--no-beacon", "--listen", processes.ANY_PORT, limit=16)
        assert said.count("\n") == 1 and "ulimit -n" in said, said
        # Enough to start, too few for all: it stays a member among members.
        seed = folder.start("seed", "--no-beacon", limit=80)
        others = [folder.start(f"n{i}", "--no-beacon", "--join", seed.endpoint)
                  for i in range(20)]
        for other in others:
            took(lambda: other.sees("seed", *(each.name for each in others)), PATIENCE)
        assert seed.running, seed.log()


def hundred_peers():
    """A hundred members and descriptors for a few: all are known, and nobody is lost for it."""
    with Folder() as folder:
        poor = folder.start("poor", "--no-beacon", limit=256)
        others = [folder.start(f"n{i}", "--no-beacon", "--join", poor.endpoint)
                  for i in range(100)]
        names = [poor.name, *(other.name for other in others)]
        seconds = took(lambda: poor.sees(*names), 8 * PATIENCE)
        print(f"knows all: {seconds:.1f} s")
        for other in others[::10]:
            took(lambda: other.sees(*names), 4 * PATIENCE)
        # Again and again, while the pings go round.
        end = time.monotonic() + PATIENCE
        while time.monotonic() < end:
            assert poor.running, poor.log()
            assert not any(state == "dead" for state in poor.states().values())
            time.sleep(0.5)
        took(lambda: poor.sees(*names), PATIENCE)


def copied():
    """A data directory that was copied is noticed where nodes meet by beacon alone."""
    with Folder() as folder:
        scratch = Path(folder.scratch.name)
        folder.start("original").close()
        shutil.copytree(scratch / "original", scratch / "copy")
        for daemon in [folder.start("original"), folder.start("copy")]:
            took(lambda: daemon.states()[daemon.name] == "duplicate", PATIENCE)
            took(lambda: "copied" in daemon.log(), PATIENCE)


def lan():
    with Folder() as folder:
        os.environ["XDG_CONFIG_HOME"] = folder.scratch.name  # This machine may have a credential.
        said = folder.refusal(2, "--lan")
        assert "headrace pair" in said and "--insecure" in said, said


CHECKS = {check.__name__: check
          for check in (beacon, other_cluster, no_beacon, late_seed, seed_names, kill, leave,
                        stopped, few_descriptors, hundred_peers, lan, copied)}
if __name__ == "__main__":
    CHECKS[sys.argv[2]]()
