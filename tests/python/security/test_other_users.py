"""What the other users of a machine can do with a node that listens in plain text."""

import os
import subprocess
import sys

import headrace
import pytest
from processes import DEADLINE
from sandbox import LOOPBACK, lan, machine, needs_root  # noqa: F401

# ruff: noqa: F811 - the tests take the imported fixtures as arguments
pytestmark = needs_root

# These IDs need no accounts. Messages show the number of a user who has no name.
OWNER, GUEST, STRANGER = 61001, 61002, 61003
SERVICE = 961


def start(machine, *flags):
    """Starts a daemon of OWNER, and returns the daemon and the flag that names it."""
    daemon = machine.daemon("a", *LOOPBACK, *flags, user=OWNER)
    return daemon, ("--node", daemon.endpoint)


def admitted_users(machine, endpoint):
    return [user for user in (0, OWNER, GUEST, STRANGER) if machine.admits(endpoint, user)]


@pytest.mark.parametrize(
    ("flags", "users"),
    [
        ([], [0, OWNER]),
        ([f"--allow-user={GUEST}"], [0, OWNER, GUEST]),
        ([f"--allow-user={GUEST}", f"--allow-user={STRANGER}"], [0, OWNER, GUEST, STRANGER]),
    ],
)
def test_a_daemon_and_its_worker_admit_the_same_users(machine, flags, users):
    daemon, node = start(machine, *flags)
    machine.worker("work", *node, user=OWNER)
    machine.runs_a_job("work", *node, user=OWNER)
    assert admitted_users(machine, daemon.endpoint) == users
    assert admitted_users(machine, machine.members(*node)["work"]["endpoint"]) == users


def test_the_worker_of_an_allowed_user_admits_the_user_of_the_daemon(machine):
    _, node = start(machine, f"--allow-user={GUEST}")
    machine.worker("work", *node, user=GUEST)
    machine.runs_a_job("work", *node, user=OWNER)
    assert admitted_users(machine, machine.members(*node)["work"]["endpoint"]) == [0, OWNER, GUEST]


@pytest.mark.parametrize(
    ("line", "users"),
    [("private = true", [0, OWNER]), (f'allow-user = ["{GUEST}"]', [0, OWNER, GUEST])],
)
def test_the_configuration_file_makes_a_daemon_private(machine, line, users):
    config = machine.folder / "node.toml"
    config.write_text(line)
    config.chmod(0o644)
    daemon, _ = start(machine, "--config", config)
    assert admitted_users(machine, daemon.endpoint) == users


@pytest.mark.parametrize(
    ("options", "users"),
    [
        ({}, [0]),
        ({"allow_users": str(GUEST)}, [0, GUEST]),
        ({"allow_users": [str(OWNER), str(GUEST)]}, [0, OWNER, GUEST]),
    ],
)
def test_a_python_node_is_private(machine, options, users):
    with headrace.Node(**options) as node:
        assert admitted_users(machine, node.endpoint) == users


def test_an_unknown_user_is_named(machine):
    flags = *LOOPBACK, "--allow-user", "no-such-user"
    assert "'no-such-user'" in machine.run("node", "--data", "a", *flags, code=2).stderr
    with pytest.raises(headrace.Invalid, match="'no-such-user'"):
        headrace.Node(allow_users="no-such-user")


def test_a_refused_job_is_not_stored(machine):
    _, node = start(machine)
    machine.run("job", "add", "refused", *node, user=STRANGER, code=1)
    machine.run("job", "add", "stored", *node, user=OWNER)
    listed = machine.run("job", "list", *node, user=OWNER).stdout
    assert "stored" in listed and "refused" not in listed


def test_the_refusal_and_the_log_name_the_flag_that_admits_the_user(machine):
    daemon, node = start(machine)
    for user in GUEST, STRANGER, GUEST:
        refused = machine.run("job", "add", "work", *node, user=user, code=1)
        assert f"--allow-user {user}" in refused.stderr
    daemon.stop()
    warnings = [line for line in daemon.stderr.lines() if "--allow-user" in line]
    assert len(warnings) == 2
    assert str(GUEST) in warnings[0] and str(STRANGER) in warnings[1]


def test_a_node_of_root_joins_the_daemon_of_any_user(machine):
    daemon, _ = start(machine)
    with headrace.Node(join=daemon.endpoint) as node:
        node.jobs.add("work")
        assert admitted_users(machine, node.endpoint) == [0, OWNER]


def test_another_user_never_gets_what_allow_exec_grants(machine):
    _, node = start(machine, "--allow-exec", f"--allow-user={STRANGER}")
    for action in ["exec", "command=true"], ["log", f"file={machine.home(OWNER)}/events.log"]:
        refused = machine.run("register", "add", "theirs", *action, *node, user=STRANGER, code=None)
        assert refused.returncode != 0 and "another user" in refused.stderr
        machine.run("register", "add", "own", *action, *node, user=OWNER)
    listed = machine.run("register", "list", *node, user=OWNER).stdout
    assert "own" in listed and "theirs" not in listed


@pytest.mark.slow
def test_the_node_of_another_user_cannot_join_a_private_daemon(machine):
    daemon, node = start(machine, f"--allow-user={GUEST}")
    joining = *LOOPBACK, "--join", daemon.endpoint
    stranger = machine.daemon("stranger", *joining, user=STRANGER)
    machine.worker("guest", *node, user=GUEST)
    stranger.wait_for_log("none of the nodes in `join` has answered")
    assert sorted(machine.members(*node)) == ["a", "guest"]
    assert list(machine.members("--node", stranger.endpoint)) == ["stranger"]


@pytest.mark.slow
def test_a_command_refuses_a_default_node_of_another_user(lan):
    here, _ = lan
    endpoint = here.daemon("a", f"--allow-user={GUEST}", user=OWNER).endpoint
    for user in GUEST, 0, STRANGER:
        refusal = here.run("job", "add", "work", user=user, code=1).stderr
        assert f"belongs to the user {OWNER}" in refusal and f"--node {endpoint}" in refusal
        assert (f"--allow-user {user}" in refusal) == (user == STRANGER)
    assert "work" not in here.run("job", "list", user=OWNER).stdout
    assert here.run("members", user=OWNER).stderr == ""
    assert here.run("members", "--node", endpoint, user=GUEST).stderr == ""
    assert here.run("members", env={"HEADRACE_NODE": endpoint}, user=GUEST).stderr == ""


TWO_CLIENTS = """
import headrace
headrace.connect({0}).members()
headrace.App("shop", node={0}).client.members()
"""
# The worker goes on to exit, because the node belongs to another cluster.
WORKER = "-m", "headrace", "worker", "shop:app", "--cluster", "other"


@pytest.mark.slow
def test_python_refuses_a_default_node_of_another_user(lan):
    here, _ = lan
    endpoint = here.daemon("a", user=OWNER).endpoint
    (here.home() / "shop.py").write_text(
        "import headrace\napp = headrace.App('shop')\n@app.task\ndef work(): pass\n"
    )

    def refusals(*arguments, code=0):
        done = subprocess.run(
            [*here.enter, sys.executable, *arguments],
            env={name: text for name, text in os.environ.items() if name != "HEADRACE_NODE"},
            cwd=here.home(),
            capture_output=True,
            text=True,
            timeout=DEADLINE,
            check=False,
        )
        assert done.returncode == code, done.stderr
        return done.stderr.count(f"belongs to the user {OWNER}")

    assert refusals("-c", TWO_CLIENTS.format(repr(endpoint))) == 0
    assert refusals(*WORKER, "--node", endpoint, code=1) == 0
    assert refusals(*WORKER, code=1) == 1
    assert refusals("-c", TWO_CLIENTS.format(None), code=1) == 1


@pytest.mark.parametrize("user", [0, SERVICE])
def test_a_command_uses_the_daemon_of_a_service(lan, user):
    here, _ = lan
    here.daemon("a", f"--allow-user={GUEST}", user=user)
    assert here.run("members", user=GUEST).stderr == ""
