"""The command pair, between real processes on loopback."""

import contextlib
import json
import re
import select
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
from commands import complaint
from credentials import config_folder, keygen
from key_support import (
    ON_LOOPBACK,
    Invitation,
    inside,
    listed,
    mode,
    quotes_a_secret,
    revoke_offline,
)
from processes import DEADLINE, Daemon, Program, closed_port, run

SOME_CODE = "K7QM-2XHD-9RTB-4WPA"


def newcomers(home):
    return [key["name"] for key in listed(home) if not key["own"]]


def test_the_printed_line_joins_a_machine_that_can_then_use_the_cluster(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    with Program("pair", "--name", "second", *ON_LOOPBACK, **inside(first)) as invitation:
        said = [invitation.line() for _ in range(4)]
        assert "within 10 minutes" in said[0]
        assert re.fullmatch(r"  headrace pair 127\.0\.0\.1:\d+ (\w{4}-){3}\w{4}", said[2])
        joined = run(*said[2].split()[1:], umask=0, **inside(second))
        assert invitation.line() == "Paired with 'second' (role node) at 127.0.0.1."
        assert invitation.wait() == 0
    credential = config_folder(second) / "credential"
    assert sorted(credential.parent.iterdir()) == [
        credential,
        credential.with_name("paired-endpoints"),
    ]
    assert (mode(credential.parent), mode(credential)) == (0o700, 0o600)
    assert joined.stdout.startswith("Paired as 'second' (role node).")
    assert not quotes_a_secret(joined.stdout + joined.stderr, credential)
    own = str(config_folder(first) / "credential")
    with Daemon("--data", str(first / "data"), "--credential", own, **inside(first)) as node:
        run("members", "--node", node.endpoint, **inside(second))


@pytest.mark.parametrize("role", ["client", "worker"])
def test_the_machine_that_shows_the_code_decides_the_rights_and_the_name(tmp_path, role):
    rights = ["--name", "hall", "--role", role, "--topic", "sensor"]
    with Invitation(tmp_path / "first", *rights) as invitation:
        joined = invitation.join(tmp_path / "second", "--name", "other", "--json")
        code, output, _ = invitation.outcome()
    assert code == 0
    for key in json.loads(joined.stdout), json.loads(output), *listed(tmp_path / "second"):
        assert (key["name"], key["role"], key["topics"]) == ("hall", role, ["sensor"])


def test_a_new_machine_gets_the_revocations_so_far(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    old = keygen(first, "old")
    with Invitation(first, "--name", "second") as invitation:
        revoke_offline(first, "old")
        invitation.join(second)
    own = str(config_folder(second) / "credential")
    with Daemon("--data", str(second / "data"), "--credential", own, **inside(second)) as node:
        members = ["members", "--node", node.endpoint, "--credential", str(old)]
        assert "revoked" in run(*members, code=1, **inside(second)).stderr


@pytest.mark.parametrize(
    "typed",
    [
        lambda code: [code.lower().replace("-", "")],
        lambda code: code.split("-"),
        lambda code: [code.replace("-", " \N{EN DASH} ")],
    ],
    ids=["lower case", "four words", "typographic dashes"],
)
def test_the_code_may_be_typed_in_any_style(tmp_path, typed):
    with Invitation(tmp_path / "first", "--name", "second") as invitation:
        run("pair", invitation.place, *typed(invitation.code), **inside(tmp_path / "second"))


@pytest.mark.parametrize(("digit", "letter"), [("0", "O"), ("1", "I"), ("1", "l")])
def test_a_letter_may_stand_for_the_digit_that_it_resembles(tmp_path, digit, letter):
    # Two of five codes have a given digit.
    while True:
        with Invitation(tmp_path / "first", "--name", "second") as invitation:
            if digit in invitation.code:
                invitation.code = invitation.code.replace(digit, letter)
                invitation.join(tmp_path / "second")
                return


def test_a_wrong_code_gets_nothing_and_the_right_one_works_once(tmp_path):
    first, second, third = (tmp_path / name for name in ("first", "second", "third"))
    with Invitation(first) as invitation:
        wrong = complaint("pair", invitation.place, SOME_CODE, code=1, **inside(second))
        assert "did not accept the code" in wrong
        assert SOME_CODE not in wrong
        invitation.join(second, "--name", "second")
        assert invitation.outcome()[0] == 0
        assert "code" in invitation.join(third, "--name", "third", code=1).stderr
    assert newcomers(first) == ["second"]
    assert listed(third) == []


def test_of_several_machines_with_one_code_exactly_one_joins(tmp_path):
    names = [f"machine{number}" for number in range(4)]
    with Invitation(tmp_path / "first") as invitation, contextlib.ExitStack() as stack:
        join = ["pair", invitation.place, invitation.code, "--name"]
        machines = {
            name: stack.enter_context(Program(*join, name, **inside(tmp_path / name)))
            for name in names
        }
        codes = {name: machine.wait() for name, machine in machines.items()}
        assert invitation.outcome()[0] == 0
    assert sorted(codes.values()) == [0, 1, 1, 1]
    winner = [name for name in names if codes[name] == 0]
    assert newcomers(tmp_path / "first") == winner
    assert [name for name in names if listed(tmp_path / name)] == winner


def test_a_code_expires(tmp_path):
    with Invitation(tmp_path, "--timeout", "1") as invitation:
        code, _, errors = invitation.outcome()
    assert code == 1
    assert "the code has expired" in errors


def test_a_taken_or_unsafe_name_leaves_the_code_valid(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    keygen(first, "taken")
    taken = complaint("pair", "--name", "taken", *ON_LOOPBACK, code=1, **inside(first))
    assert "'taken' exists already" in taken
    with Invitation(first) as invitation:
        # Both homes are on one machine, and the first has taken the host name.
        assert "--name" in invitation.join(second, code=1).stderr
        assert "'$(id)' must begin" in invitation.join(second, "--name=$(id)", code=1).stderr
        invitation.join(second, "--name", "free")
        code, _, errors = invitation.outcome()
    assert (code, errors.count("Refused 127.0.0.1: ")) == (0, 2)
    assert newcomers(first) == ["taken", "free"]


def test_a_machine_that_cannot_store_a_credential_does_not_use_up_the_code(tmp_path):
    paired, blocked = tmp_path / "paired", tmp_path / "blocked"
    keygen(paired, "a")
    before = (config_folder(paired) / "credential").read_text()
    blocked.mkdir()
    (blocked / ".config").write_text("not a folder")
    with Invitation(tmp_path / "first", "--name", "second") as invitation:
        assert "has a credential already" in invitation.join(paired, code=1).stderr
        assert "XDG_CONFIG_HOME" in invitation.join(blocked, code=1).stderr
        invitation.join(tmp_path / "second")
    assert (config_folder(paired) / "credential").read_text() == before


def forward_until_the_answer(client, port, lose_answer):
    """Forwards one connection. MESSAGE is the CURVE command that follows the handshake."""
    with client, socket.create_connection(("127.0.0.1", port)) as server:
        seen = b""
        with contextlib.suppress(ConnectionError):
            while ready := select.select([client, server], [], [], DEADLINE)[0]:
                data = ready[0].recv(65536)
                if ready[0] is server:
                    seen += data
                if not data or (lose_answer and b"\x07MESSAGE" in seen):
                    return
                (server if ready[0] is client else client).sendall(data)


@contextlib.contextmanager
def losing_answers(port, *losses):
    """Gives the address of a forwarder that serves one connection for each value of `losses`."""
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as pool:
        listener.settimeout(DEADLINE)

        def forward():
            for lose_answer in losses:
                forward_until_the_answer(listener.accept()[0], port, lose_answer)

        forwarding = pool.submit(forward)
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        forwarding.result()


def test_a_lost_answer_is_asked_for_again(tmp_path):
    with Invitation(tmp_path / "first", "--name", "second") as invitation:
        with losing_answers(invitation.port, True, False) as invitation.place:
            invitation.join(tmp_path / "second")
        assert invitation.outcome()[0] == 0
    assert newcomers(tmp_path / "first") == ["second"]


def lose_every_answer(invitation, home):
    with losing_answers(invitation.port, True, True, True) as invitation.place:
        return invitation.join(home, code=1).stderr


def test_the_new_machine_reports_an_answer_that_never_arrives(tmp_path):
    with Invitation(tmp_path / "first", "--name", "second") as invitation:
        assert "has no credential" in lose_every_answer(invitation, tmp_path / "second")
    assert listed(tmp_path / "second") == []


@pytest.mark.ci  # It waits for 20 s.
def test_the_first_machine_reports_a_confirmation_that_never_arrives(tmp_path):
    with Invitation(tmp_path / "first", "--name", "second") as invitation:
        lose_every_answer(invitation, tmp_path / "second")
        code, _, errors = invitation.outcome()
    assert code == 1
    assert "did not confirm the pairing; the credential 'second' was issued" in errors


def test_a_closed_or_busy_port_is_named(tmp_path):
    port = closed_port()
    line = complaint("pair", f"tcp://127.0.0.1:{port}", SOME_CODE, code=1, **inside(tmp_path))
    assert f"cannot connect to port {port} of 127.0.0.1" in line
    with Invitation(tmp_path) as invitation:
        again = ["pair", "--address", "127.0.0.1", "--port", str(invitation.port)]
        assert f"port {invitation.port} is in use" in complaint(*again, code=1, **inside(tmp_path))


@pytest.mark.parametrize(
    ("arguments", "cause"),
    [
        ([SOME_CODE], "both HOST and CODE"),
        (["127.0.0.1", SOME_CODE[:-1]], "15 letters and digits instead of 16"),
        ([SOME_CODE, "127.0.0.1"], "invalid CODE"),
        (["127.0.0.1:x", SOME_CODE], "invalid HOST '127.0.0.1:x'"),
        (["127.0.0.1", SOME_CODE, "--role", "node"], "on the machine that shows the code"),
        (["--timeout", "601"], "between 1s and 10m"),
        (["--port", "65536"], "between 0 and 65535"),
        (["--address", "here"], "an IP address"),
    ],
)
def test_a_wrong_pair_command_creates_nothing(tmp_path, arguments, cause):
    line = complaint("pair", *arguments, code=2, **inside(tmp_path))
    assert cause in line
    assert SOME_CODE[:9] not in line
    assert list(tmp_path.iterdir()) == []
