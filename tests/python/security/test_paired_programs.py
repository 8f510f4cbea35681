"""Each program on a paired machine joins the cluster, or says why it has not."""

import json
import shlex
import sys

import pytest
from credentials import config_folder, environment, keygen
from processes import DEADLINE, PROGRAM, Process, Terminal, run_command
from sandbox import lan, machine  # noqa: F401 - fixtures

# ruff: noqa: F811 - the tests take the imported fixtures as arguments

STORE = "tcp://10.93.0.1:7420"
BEACONS = {"HEADRACE_BEACON": "7420"}  # The machines have a network of their own.
ADD = "import headrace; headrace.connect().jobs.add('work')"
WORKER = "from headrace._worker.command import main; main(['shop:app'])"
NODE = """
import json, sys, headrace
with headrace.Node(name="script", **json.loads(sys.argv[1])) as node:
    print(node.endpoint, flush=True)
    node.consume("work", lambda job: None)
    sys.stdin.read()
"""


@pytest.fixture
def machines(lan):
    """Two machines with separate homes. The first has the authority."""
    first, second = lan
    keygen(first.home(), "spare")
    own = first.folder / "second"
    own.mkdir()
    (own / "headrace").symlink_to(first.folder / "headrace")
    second.folder = own
    return first, second


def invite(first, *rights):
    invitation = first.start("pair", "pair", "--json", "--name", "second", *rights)
    return "pair", "10.93.0.1", json.loads(invitation.line())["code"]


def python(where, *arguments):
    options = {"prefix": where.enter, "env": environment(where.home()) | BEACONS}
    return [sys.executable, "-c", *arguments], options


def error_of(where, script):
    command, options = python(where, script)
    return run_command(command, code=None, **options).stderr


def start_node(where, **keywords):
    command, options = python(where, NODE, json.dumps(keywords))
    return where.cleanup.enter_context(Process(command, **options))


def test_an_error_at_the_default_address_names_the_store_and_the_command(machines):
    first, second = machines
    first.daemon("anvil", "--lan")
    paired = second.run(*invite(first))
    assert f"{STORE}, run: headrace pair --make-default" in paired.stdout
    assert not (config_folder(second.home()) / "endpoints").exists()
    (second.home() / "shop.py").write_text(
        "import headrace\napp = headrace.App('shop')\napp.task(name='t')(lambda: 1)"
    )
    worker = f"import os; os.chdir({str(second.home())!r}); {WORKER}"
    for error in (
        error_of(second, ADD),
        error_of(second, worker),
        second.run("members", code=1).stderr,
    ):
        assert f"paired with the store at {STORE}" in error
        assert "--data" not in error
    second.run(*shlex.split(error.split("`")[1])[1:])
    assert error_of(second, ADD) == ""
    assert len(json.loads(first.run("job", "list", "--json").stdout)) == 1


@pytest.mark.parametrize(("keys", "is_default"), [("\n", True), ("what\nNO\n", False)])
def test_a_terminal_asks_whether_programs_should_use_the_store(machines, keys, is_default):
    first, second = machines
    command = [*second.enter, PROGRAM, *invite(first)]
    with Terminal(command, env=environment(second.home())) as terminal:
        terminal.stdout.wait_for_match(rf"use the store at {STORE}\? \[Y/n\]", DEADLINE)
        terminal.type(keys)
        assert terminal.wait() == 0
    assert (config_folder(second.home()) / "endpoints").exists() == is_default


@pytest.mark.parametrize(
    ("rights", "answer", "endpoints"),
    [((), "--make-default", [STORE]), (("--role", "client"), "--keep-default", [])],
)
def test_an_option_answers_in_a_script(machines, rights, answer, endpoints):
    first, second = machines
    paired = json.loads(second.run(*invite(first, *rights), answer, "--json").stdout)
    assert (paired["endpoints"], paired["paired_endpoints"]) == (endpoints, [STORE])


def test_an_unpaired_machine_is_told_where_to_begin(machines):
    first, second = machines
    first.daemon("anvil", "--lan")
    for command in (
        ("pair", "--make-default"),
        ("members", "--node", STORE),
        ("node", "--lan", "--data", "d"),
    ):
        refused = second.run(*command, code=None)
        assert refused.returncode != 0
        assert "on the machine that has created the cluster" in refused.stderr
    assert not (config_folder(second.home()) / "authority").exists()


@pytest.mark.parametrize("listen", [("--lan",), ("--listen", "eth0")])
def test_a_node_with_a_secure_seed_joins_it(machines, listen):
    first, second = machines
    first.daemon("anvil", *listen)
    second.run(*invite(first))
    node = start_node(second, join="10.93.0.1")
    assert node.line() == "tcp://10.93.0.2:7445"  # The guide's firewall rules admit this port.
    first.runs_a_job("work", "--node", STORE)
    assert node.log() == ""


def test_a_node_with_a_named_credential_joins_its_seed_too(machines):
    first, second = machines
    first.daemon("anvil", "--lan")
    start_node(second, join="10.93.0.1", credential=str(keygen(first.home(), "named"))).line()
    first.runs_a_job("work", "--node", STORE)


def test_a_node_joins_a_seed_that_starts_later(machines):
    first, second = machines
    second.run(*invite(first))
    start_node(second, join="10.93.0.1").line()
    first.daemon("anvil", "--lan", "--no-beacon")
    first.runs_a_job("work")


@pytest.mark.parametrize("seed", ["127.0.0.1", "10.93.0.1"])
@pytest.mark.parametrize("is_running", [True, False])
def test_a_node_joins_the_secure_store_of_its_own_machine(machines, seed, is_running):
    first, _ = machines
    store = first.daemon("anvil", "--lan")
    if not is_running:
        store.stop()
    start_node(first, join=seed).line()
    if not is_running:
        first.daemon("anvil", "--lan")
    first.runs_a_job("work")


def test_a_plain_node_says_that_a_seed_which_has_started_later_is_secure(machines):
    first, _ = machines
    node = start_node(first, join="127.0.0.1")
    node.wait_for_log("no node answers there")
    first.daemon("anvil", "--lan")
    node.wait_for_log("start this node with lan=True")


def test_the_store_s_machine_knows_the_folder_of_its_stopped_store(machines):
    first, _ = machines
    assert "`headrace node --data DIR --lan`" in error_of(first, ADD)
    first.daemon("anvil", "--lan").stop()
    folder = first.home() / "anvil"
    assert f"`headrace node --lan --data {folder}`" in error_of(first, ADD)
    right = first.daemon("anvil", "--lan")
    right.wait_for_log("opened the store")
    assert "WARNING" not in right.log()


def test_status_shows_the_machine_of_a_member_worker_as_up(machines):
    first, second = machines
    first.daemon("anvil", "--lan")
    second.run(*invite(first), "--make-default")
    second.worker("work")
    first.runs_a_job("work")
    hosts = json.loads(first.run("status", "--json").stdout)["hosts"]
    assert [host["state"] for host in hosts] == ["up", "up"]


def test_a_node_beside_a_plain_seed_stays_plain_and_on_loopback(machines):
    first, _ = machines
    first.daemon("anvil")
    assert start_node(first, join="127.0.0.1").line().startswith("tcp://127.0.0.1:")
    first.runs_a_job("work")
    assert first.members()["script"]["security"] == "plain"


@pytest.mark.parametrize(
    ("rights", "keywords", "advice"),
    [
        ((), {"listen": "tcp://127.0.0.1:*"}, "start it with --lan"),
        ((), {"insecure": True}, "and without --insecure"),
        (("--role", "client"), {}, "`headrace pair --role node` on the machine that has created"),
    ],
)
def test_a_node_that_cannot_follow_its_seed_says_why(machines, rights, keywords, advice):
    first, second = machines
    first.daemon("anvil", "--lan")
    second.run(*invite(first, *rights))
    node = start_node(second, join="10.93.0.1", **keywords)
    assert node.line().startswith("tcp://127.0.0.1:")
    node.wait_for_log(advice)


@pytest.mark.slow
def test_a_plain_node_that_is_alone_beside_its_cluster_warns_once(machines):
    first, second = machines
    first.daemon("anvil", "--lan", env=BEACONS)
    paired, unpaired, other = (
        start_node(first),
        start_node(second),
        start_node(first, cluster="test"),
    )
    start_node(first)  # Two such nodes meet only each other.
    paired.wait_for_log("to join that node, start this node with lan=True")
    unpaired.wait_for_log("on the machine that has created the cluster")
    assert paired.log().count(STORE) == 1
    assert "lan=True" not in other.log()
    assert list(first.members()) == ["anvil"]
