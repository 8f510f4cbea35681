"""A secure daemon keeps its port, and a new node admits the users of the node that it joins."""

import headrace
import pytest
from processes import reserved_udp_port
from sandbox import LOOPBACK, lan, machine, needs_root  # noqa: F401

# ruff: noqa: F811 - the tests take the imported fixtures as arguments
pytestmark = needs_root

OWNER, GUEST, STRANGER = 61001, 61002, 61003
EVERYBODY = [0, OWNER, GUEST, STRANGER]
ADOPTED = "security.users_adopted"


def admitted_users(machine, node):
    return [user for user in EVERYBODY if machine.admits(node.endpoint, user)]


@pytest.mark.parametrize(
    "flags",
    [["--credential", "spare.cred"], ["--credential", "spare.cred", "--migrate"], ["--lan"]],
)
def test_a_secure_daemon_fails_if_its_port_is_taken(lan, flags):
    here, _ = lan
    here.pair()
    here.daemon("other", user=STRANGER)
    refusal = here.run("node", "--data", "a", *flags, code=1).stderr
    assert "7420" in refusal and "--listen" in refusal
    assert here.daemon("a", *flags, "--listen", "tcp://*:7430").endpoint.endswith(":7430")


@pytest.mark.ci
def test_a_secure_node_retires_while_its_successor_has_the_port(lan):
    here, _ = lan
    here.pair()
    named = "--credential", "spare.cred"
    leaving = here.daemon("leaving", *named)
    job = here.run("job", "add", "work").stdout.split()[0]
    leaving.stop()
    heir = here.daemon("heir", *named, "--yes")
    retired = here.run("node", "--data", "leaving", *named, "--join", heir.endpoint, "--retire")
    assert "handed over 1 jobs" in retired.stdout
    here.run("job", "show", job)


@pytest.mark.parametrize("way", ["beacon", "join", "owner"])
def test_a_python_node_adopts_the_users_of_a_private_daemon(machine, monkeypatch, way):
    if way == "beacon":
        monkeypatch.setenv("HEADRACE_BEACON", str(reserved_udp_port()))
    private = machine.daemon("private", *LOOPBACK, "--cluster=shop", f"--allow-user={GUEST}")
    options = {} if way == "beacon" else {way: private.endpoint}
    with headrace.Node(cluster="shop", **options) as node:
        assert admitted_users(machine, node) == [0, GUEST]
        private.wait_until(lambda: len(node.members()) == 2)


@pytest.mark.ci
@pytest.mark.parametrize("seed", [None, "127.0.0.1", "localhost"])
def test_a_daemon_adopts_the_users_of_a_private_daemon(machine, seed):
    env = {"HEADRACE_BEACON": "off" if seed else reserved_udp_port()}
    shop = *LOOPBACK, "--cluster=shop"
    private = machine.daemon("private", *shop, f"--allow-user={GUEST}", user=OWNER, env=env)
    flags = ["--join", private.endpoint.replace("127.0.0.1", seed)] if seed else []
    second = machine.daemon("second", *shop, *flags, user=OWNER, env=env)
    second.wait_for_log(ADOPTED)
    assert admitted_users(machine, second) == [0, OWNER, GUEST]
    private.stop()
    third = machine.daemon("third", *shop, "--join", second.endpoint, user=OWNER)
    assert admitted_users(machine, third) == [0, OWNER, GUEST]


@pytest.mark.ci
def test_the_daemon_of_an_allowed_user_adopts_the_users_unless_it_chooses_its_own(machine):
    private = machine.daemon("private", *LOOPBACK, f"--allow-user={GUEST}", user=OWNER)
    joining = *LOOPBACK, "--join", private.endpoint
    guest = machine.daemon("guest", *joining, user=GUEST)
    assert admitted_users(machine, guest) == [0, OWNER, GUEST]
    chooser = machine.daemon("chooser", *joining, f"--allow-user={STRANGER}", user=OWNER)
    assert admitted_users(machine, chooser) == [0, OWNER, STRANGER]


@pytest.mark.ci
def test_a_running_node_never_changes(machine):
    first = machine.daemon("first", *LOOPBACK, user=OWNER)
    joining = *LOOPBACK, "--join", first.endpoint
    machine.daemon("private", *joining, f"--allow-user={GUEST}", user=OWNER)
    first.wait_until(lambda: "private" in machine.members("--node", first.endpoint))
    assert admitted_users(machine, first) == [0, OWNER]


@pytest.mark.ci
def test_a_private_node_that_is_not_joined_is_not_followed(lan):
    here, _ = lan
    options = {"env": {"HEADRACE_BEACON": 7420}}
    seed = here.daemon("seed", "--listen=tcp://127.0.0.1:7420", user=OWNER, **options)
    same_port = "--listen=tcp://127.0.0.2:7420", f"--allow-user={OWNER}"
    here.daemon("same-port", *same_port, user=STRANGER, **options)
    shared = *LOOPBACK, f"--allow-user={GUEST}"
    here.daemon("other-cluster", *shared, "--cluster=other", user=OWNER, **options)
    here.daemon("no-beacon", *shared, "--no-beacon", user=OWNER, **options)
    here.daemon("other-installation", *shared, user=OWNER, **options)
    new = here.daemon("new", *LOOPBACK, "--join", seed.endpoint, user=OWNER, **options)
    assert admitted_users(here, new) == [0, OWNER]
    assert ADOPTED not in new.log()


@pytest.mark.ci
def test_a_node_that_joins_a_frozen_private_node_admits_only_their_two_users(machine):
    allowed = f"--allow-user={GUEST}", f"--allow-user={STRANGER}"
    private = machine.daemon("private", *LOOPBACK, *allowed, user=OWNER)
    private.pause()
    new = machine.daemon("new", *LOOPBACK, "--join", private.endpoint, user=GUEST)
    assert admitted_users(machine, new) == [0, OWNER, GUEST]
    private.resume()
    new.wait_until(lambda: "new" in machine.members("--node", private.endpoint))
