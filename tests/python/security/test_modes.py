"""Which options make a node plain or secure, and what its clients and peers then need."""

import headrace
import pytest
from sandbox import LOOPBACK, lan, machine  # noqa: F401 - fixtures
from waiting import wait_for

# ruff: noqa: F811 - the tests take the imported fixtures as arguments


@pytest.fixture
def credential(machine):
    return machine.keygen("hall")


@pytest.fixture
def secure(machine, credential):
    return machine.daemon("secure", *LOOPBACK, "--credential", credential)


def secret_of(credential):
    """A part of the text that holds only the secret key."""
    return credential.read_text().strip()[10:40]


@pytest.mark.parametrize(
    ("flags", "named", "mode"),
    [
        ([], False, "plain"),
        (["--insecure"], False, "plain"),
        (["--insecure", "--migrate"], False, "plain+migrate"),
        (["--insecure", "--migrate"], True, "plain+migrate"),
        (["--migrate"], True, "secure+migrate"),
        ([], True, "secure"),
    ],
)
def test_the_mode_of_a_daemon_on_loopback_of_a_paired_machine(machine, flags, named, mode):
    machine.pair()
    credential = ["--credential", "spare.cred"] if named else []
    daemon = machine.daemon("a", *LOOPBACK, *flags, *credential)
    assert machine.members("--node", daemon.endpoint)["a"]["security"] == mode


def test_a_daemon_on_the_network_needs_a_credential_and_then_is_secure(lan):
    here, there = lan
    for place in ["--lan"], ["--listen", "tcp://eth0:7420"]:
        refusal = here.run("node", "--data", "a", *place, code=2).stderr
        assert "headrace pair" in refusal and "--insecure" in refusal
    here.pair()
    daemon = here.daemon("a", "--lan")
    assert there.members("--node", daemon.endpoint)["a"]["security"] == "secure"


def test_a_client_with_a_credential_accepts_plain_text_on_the_network_only_if_told(lan):
    here, there = lan
    daemon = here.daemon("a", "--lan", "--insecure")
    node = "--node", daemon.endpoint
    assert there.members(*node)["a"]["security"] == "plain"
    there.pair()
    assert "--insecure" in there.run("members", *node, code=1).stderr
    assert "a" in there.members(*node, "--insecure")
    assert "a" in there.members(*node, "--migrate")
    assert "a" in there.members(*node, env={"HEADRACE_MIGRATE": 1})
    assert "a" in here.members()
    daemon.stop()
    assert len([line for line in daemon.stderr.lines() if "insecure" in line]) == 1


def test_insecure_with_a_named_credential_needs_migrate(machine, credential):
    flags = *LOOPBACK, "--insecure", "--credential", credential
    assert "migrate" in machine.run("node", "--data", "a", *flags, code=2).stderr


def test_insecure_with_allow_exec_gets_a_warning(machine):
    for name, flags, warned in ("a", ["--insecure"], True), ("b", [], False):
        daemon = machine.daemon(name, *LOOPBACK, "--allow-exec", *flags)
        assert ("can run commands as its user" in daemon.log()) == warned


def test_lan_takes_a_port_from_listen(lan):
    here, _ = lan
    daemon = here.daemon("a", "--lan", "--listen", "tcp://*:7430", "--insecure")
    assert daemon.endpoint == "tcp://10.93.0.1:7430"


def test_a_daemon_whose_port_is_taken_says_how_commands_reach_it(lan):
    here, _ = lan
    first, second = here.daemon("a"), here.daemon("b")
    assert "--node" not in first.log()
    assert f"--node {second.endpoint}" in second.log()


def test_a_client_without_a_credential_is_told_that_it_needs_one(machine, secure):
    assert "credential" in machine.run("members", "--node", secure.endpoint, code=1).stderr


def test_a_plain_node_is_told_that_its_seed_needs_a_credential(machine, secure, credential):
    plain = machine.daemon("plain", *LOOPBACK, "--join", secure.endpoint)
    plain.wait_for_log("credential")
    assert list(machine.members("--node", secure.endpoint, "--credential", credential)) == [
        "secure"
    ]


def test_a_client_takes_its_credential_from_the_flag_or_the_variable(machine, secure, credential):
    node = "--node", secure.endpoint
    assert machine.members(*node, "--credential", credential)["secure"]["credential"] == "hall"
    for value in credential, credential.read_text():
        assert "secure" in machine.members(*node, env={"HEADRACE_CREDENTIAL": value})
    overruled = {"HEADRACE_CREDENTIAL": machine.folder / "missing"}
    assert "secure" in machine.members(*node, "--credential", credential, env=overruled)


@pytest.mark.parametrize("as_text", [False, True])
def test_the_variable_makes_a_daemon_secure(machine, credential, as_text):
    env = {"HEADRACE_CREDENTIAL": credential.read_text() if as_text else credential}
    daemon = machine.daemon("a", *LOOPBACK, env=env)
    assert machine.members("--node", daemon.endpoint, env=env)["a"]["security"] == "secure"
    daemon.stop()
    assert secret_of(credential) not in daemon.log()


@pytest.mark.parametrize("path", ["spare.cred", "~/spare.cred"])
def test_the_configuration_file_names_a_credential_as_it_names_the_data(machine, path):
    machine.pair()
    config = machine.folder / "node.toml"
    config.write_text(f'credential = "{path}"\nmigrate = true\n')
    daemon = machine.daemon("a", *LOOPBACK, "--config", config)
    row = machine.members("--node", daemon.endpoint)["a"]
    assert (row["security"], row["credential"]) == ("secure+migrate", "spare")


def test_the_text_of_a_credential_is_refused_as_a_path_and_not_repeated(machine, credential):
    text = credential.read_text().strip()
    config = machine.folder / "node.toml"
    config.write_text(f'credential = "{text}"\n')
    node = "--node", "tcp://127.0.0.1:0"
    for arguments in (
        ["node", "--data", "a", *LOOPBACK, "--credential", text],
        ["node", "--data", "a", *LOOPBACK, "--config", config],
        ["members", *node, f"--credential= {text}"],
        ["job", "run", "a", *node, "--credential", text, "--", "true"],
    ):
        done = machine.run(*arguments, code=2)
        assert "HEADRACE_CREDENTIAL" in done.stderr
        assert secret_of(credential) not in done.stdout + done.stderr


def test_an_empty_path_does_not_start_a_plain_daemon(machine):
    refusal = machine.run("node", "--data", "a", *LOOPBACK, "--credential", "", code=2).stderr
    assert "--credential" in refusal


def test_a_secure_daemon_retires_to_a_secure_successor(machine, secure, credential):
    flags = *LOOPBACK, "--credential", credential, "--join", secure.endpoint
    leaving = machine.daemon("leaving", *flags)
    client = "--credential", credential, "--node"
    job = machine.run("job", "add", "work", *client, leaving.endpoint).stdout.split()[0]
    leaving.stop()
    assert (
        "handed over 1 jobs" in machine.run("node", "--data", "leaving", *flags, "--retire").stdout
    )
    machine.run("job", "show", job, *client, secure.endpoint)


@pytest.mark.parametrize("form", [lambda path: path, str, lambda path: path.read_text()])
def test_a_python_node_takes_a_path_or_the_text(secure, credential, form):
    with headrace.Node(credential=form(credential), join=secure.endpoint) as node:
        node.wait_ready(30)
        wait_for(lambda: [member.security for member in node.members()] == ["secure"] * 2)
        assert secret_of(credential) not in repr(node) + repr(node.members())


def test_a_python_node_migrates(credential):
    with headrace.Node(credential=credential, migrate=True) as node:
        assert node.members()[0].security == "secure+migrate"


@pytest.mark.parametrize(
    ("options", "error", "named"),
    [
        (lambda text: {"credential": text, "lann": True}, TypeError, "lann"),
        (lambda text: {"credentials": text}, TypeError, "credentials"),
        (lambda text: {"credential": text, "data": 5}, TypeError, "data"),
        (lambda text: {"credential": text.encode()}, headrace.Invalid, "credential"),
        (lambda text: {"credential": text[:-20]}, headrace.Invalid, "credential"),
    ],
)
def test_no_python_error_shows_the_text_of_a_credential(credential, options, error, named):
    with pytest.raises(error, match=named) as raised:
        headrace.Node(**options(credential.read_text().strip()))
    assert secret_of(credential) not in repr(raised.value)
    assert raised.value.__context__ is None


def test_a_refused_positional_argument_is_not_shown(credential):
    with pytest.raises(TypeError) as raised:
        headrace.Node(credential.read_text())
    assert secret_of(credential) not in repr(raised.value)
