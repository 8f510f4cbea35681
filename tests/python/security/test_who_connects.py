"""Who connects to whom, for each source of a credential, each flag and each kind of peer.

The expectations restate "Who connects to whom" in docs/reference/security.md.
"""

import itertools
import os
import shutil
import sys

import credentials
import pytest
from sandbox import LOOPBACK, needs_root, this_machine, two_machines

pytestmark = needs_root

ME, STRANGER, SERVICE = 61001, 61002, 999
FIRST_ORDINARY_USER = 1000

INSECURE, MIGRATE, BOTH = "--insecure", "--migrate", "--insecure --migrate"
NAMED = ("variable-path", "variable-text", "option")
SOURCES = ("none", "default", "systemd", *NAMED)

TRUSTED_PLAIN = {"own", "root", "service", "own on the network", "own migrating"}
OTHER_PLAIN = {"stranger", "user 1000", "remote", "stranger migrating", "remote migrating"}
SECURE = {"secure migrating", "secure", "secure stranger", "secure remote"}


def accepted_peers(source, flags):
    """The peers to which a client connects. The peer "other authority" is never among them."""
    if source == "none":
        return TRUSTED_PLAIN | OTHER_PLAIN
    if flags:
        return TRUSTED_PLAIN | OTHER_PLAIN | SECURE
    return SECURE if source in NAMED else TRUSTED_PLAIN | SECURE


class Peers:
    """One daemon of each kind. Each daemon is alone, and the programs under test run `here`."""

    def __init__(self, machine):
        self.here, there = two_machines(machine)
        self.credential = machine.keygen("hall")
        self.numbers = itertools.count()
        self.endpoints, self.observers = {}, {}
        foreign = credentials.keygen(machine.folder / "foreign", "hall")
        network = "--listen", "tcp://eth0:*"
        migrating = INSECURE, MIGRATE
        for name, place, user, credential, flags in [
            ("own", self.here, ME, None, LOOPBACK),
            ("root", self.here, None, None, LOOPBACK),
            ("service", self.here, SERVICE, None, LOOPBACK),
            ("user 1000", self.here, FIRST_ORDINARY_USER, None, LOOPBACK),
            ("stranger", self.here, STRANGER, None, LOOPBACK),
            ("own on the network", self.here, ME, None, (*network, INSECURE)),
            ("remote", there, ME, None, (*network, INSECURE)),
            ("own migrating", self.here, ME, self.credential, (*LOOPBACK, *migrating)),
            ("stranger migrating", self.here, STRANGER, self.credential, (*LOOPBACK, *migrating)),
            ("remote migrating", there, ME, self.credential, (*network, *migrating)),
            ("secure migrating", self.here, ME, self.credential, (*LOOPBACK, MIGRATE)),
            ("secure", self.here, ME, self.credential, LOOPBACK),
            ("secure stranger", self.here, STRANGER, self.credential, LOOPBACK),
            ("secure remote", there, ME, self.credential, network),
            ("other authority", self.here, ME, foreign, LOOPBACK),
        ]:
            env = {"HEADRACE_CREDENTIAL": credential.read_text()} if credential else {}
            # The tests ask whom a program accepts, so the plain nodes admit that program's user.
            admits = [f"--allow-user={ME}"] if user != ME and name != "secure stranger" else []
            daemon = place.daemon(name.replace(" ", "-"), *flags, *admits, user=user, env=env)
            self.endpoints[name] = daemon.endpoint
            self.observers[name] = ("--node", daemon.endpoint, INSECURE), env

    def source(self, source, user):
        """The arguments and the variables that give a program of the user that source only."""
        folder = self.here.home(user) / f"source-{next(self.numbers)}"
        file = folder / ("headrace/credential" if source == "default" else "headrace.credential")
        file.parent.mkdir(parents=True)
        shutil.copy(self.credential, file)
        for path in folder, file.parent, file:
            os.chown(path, user or 0, user or 0)
        env = {
            "systemd": {"CREDENTIALS_DIRECTORY": folder},
            "variable-path": {"HEADRACE_CREDENTIAL": file},
            "variable-text": {"HEADRACE_CREDENTIAL": file.read_text()},
        }.get(source, {})
        arguments = ["--credential", file] if source == "option" else []
        return arguments, env | {"XDG_CONFIG_HOME": folder}

    def ask(self, peer, method, *arguments):
        """Calls a method of `Machine` with options that reach the peer."""
        flags, env = self.observers[peer]
        return method(*arguments, *flags, env=env)


@pytest.fixture(scope="module")
def peers():
    with this_machine() as machine:
        yield Peers(machine)


@pytest.mark.parametrize(
    "flags", ["", *(pytest.param(one, marks=pytest.mark.ci) for one in (INSECURE, MIGRATE, BOTH))]
)
@pytest.mark.parametrize("source", SOURCES)
def test_a_client_connects_only_to_the_peers_that_the_manual_names(peers, source, flags):
    arguments, env = peers.source(source, ME)
    accepted = set()
    for peer, endpoint in peers.endpoints.items():
        command = "job", "add", "probe", "--json", "--node", endpoint, *arguments, *flags.split()
        done = peers.here.run(*command, user=ME, env=env, code=None)
        if done.returncode == 0:
            accepted.add(peer)
        else:
            assert done.returncode == 1 and '"code":"Forbidden"' in done.stderr, (peer, done.stderr)
    assert accepted == accepted_peers(source, flags)


REFUSED = None
# The source, the flags, the peer, and the mode in which the worker listens.
WORKERS = [
    ("none", "", "own", "plain"),
    ("none", "", "stranger", "plain"),
    ("none", "", "remote", "plain"),
    ("none", "", "secure", REFUSED),
    ("none", "", "secure migrating", REFUSED),
    ("default", "", "own", "plain"),
    ("default", "", "root", "plain"),
    ("default", "", "service", "plain"),
    ("default", "", "stranger", REFUSED),
    ("default", INSECURE, "stranger", "plain"),
    ("default", "", "own on the network", REFUSED),
    ("default", INSECURE, "own on the network", "plain"),
    ("default", "", "remote", REFUSED),
    ("default", MIGRATE, "remote", REFUSED),
    ("default", INSECURE, "remote", "plain"),
    ("default", "", "own migrating", "secure+migrate"),
    ("default", "", "stranger migrating", REFUSED),
    ("default", "", "remote migrating", REFUSED),
    ("default", MIGRATE, "remote migrating", "secure+migrate"),
    ("default", BOTH, "remote migrating", "plain+migrate"),
    ("default", "", "secure migrating", "secure+migrate"),
    ("default", "", "secure remote", "secure"),
    ("default", INSECURE, "secure", REFUSED),
    ("default", "", "other authority", REFUSED),
    ("systemd", "", "own", "plain"),
    ("systemd", "", "stranger", REFUSED),
    ("systemd", "", "own on the network", REFUSED),
    ("systemd", "", "secure", "secure"),
    *(
        (source, *rest)
        for source in NAMED
        for rest in [
            ("", "own", REFUSED),
            (INSECURE, "own", REFUSED),
            (MIGRATE, "own", REFUSED),
            (BOTH, "own", "plain+migrate"),
            ("", "remote", REFUSED),
            (MIGRATE, "remote", REFUSED),
            ("", "own migrating", REFUSED),
            ("", "secure", "secure"),
        ]
    ),
    ("option", BOTH, "remote", "plain+migrate"),
    ("option", MIGRATE, "remote migrating", "secure+migrate"),
    ("option", "", "secure migrating", "secure+migrate"),
    ("option", BOTH, "other authority", REFUSED),
]


def check_worker(peers, peer, mode, worker, name, is_ready, topic):
    """Checks that the worker is refused, or that it has the mode and runs a job."""
    worker.wait_until(lambda: is_ready() or not worker.running)
    if mode is REFUSED:
        assert not is_ready() and worker.wait() in (1, 2), worker.report()
        assert any(word in worker.log() for word in ("--insecure", "credential"))
        return
    assert worker.running, worker.report()
    peers.ask(peer, peers.here.runs_a_job, topic)
    rows = peers.ask(peer, peers.here.members).values()
    assert {row["security"] for row in rows if row["name"].startswith(name)} == {mode}
    assert worker.stop() == 0


@pytest.mark.ci
@pytest.mark.parametrize(("source", "flags", "peer", "mode"), WORKERS)
def test_a_shell_worker_joins_in_the_mode_that_the_manual_names(peers, source, flags, peer, mode):
    arguments, env = peers.source(source, ME)
    name = f"shell{next(peers.numbers)}x"
    arguments += ["--name", name, "--node", peers.endpoints[peer], *flags.split()]
    with peers.here.start(
        name, "job", "run", name, *arguments, "--", "true", user=ME, env=env
    ) as worker:
        check_worker(peers, peer, mode, worker, name, lambda: "runs the jobs" in worker.log(), name)


# The task adds a job, so the client in the worker's child process must reach the node too.
APP = """
import headrace
app = headrace.App("shop")

@app.task(name="{name}")
def work():
    app.client.jobs.add("follow-up")
"""


@pytest.mark.ci
@pytest.mark.parametrize(
    ("source", "flags", "peer", "mode"),
    [
        ("none", "", "remote", "plain"),
        ("default", "", "root", "plain"),
        ("default", "", "stranger", REFUSED),
        ("default", MIGRATE, "remote", REFUSED),
        ("default", INSECURE, "remote", "plain"),
        ("default", MIGRATE, "remote migrating", "secure+migrate"),
        ("systemd", "", "secure remote", "secure"),
        ("variable-text", "", "root", REFUSED),
        ("option", "", "stranger", REFUSED),
        ("option", BOTH, "root", "plain+migrate"),
    ],
)
def test_a_python_worker_joins_in_the_mode_that_the_manual_names(peers, source, flags, peer, mode):
    """The worker runs as root, because other users may be unable to read the Python environment."""
    arguments, env = peers.source(source, None)
    name = f"python{next(peers.numbers)}x"
    (peers.here.home() / f"{name}.py").write_text(APP.format(name=name))
    command = "-m", "headrace", "worker", f"{name}:app", "--json", "--processes=1"
    arguments += ["--name", name, "--node", peers.endpoints[peer], *flags.split()]
    with peers.here.start(name, *command, *arguments, program=sys.executable, env=env) as worker:
        check_worker(peers, peer, mode, worker, name, worker.stdout.lines, name)
