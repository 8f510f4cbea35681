"""One pairing with --replace changes the role or the topics of a machine."""

import json
import re

import pytest
from commands import reply_at_terminal
from credentials import config_folder
from key_support import Invitation, inside, listed, revoke_offline
from processes import closed_port, run


def keys_of(home, name="lathe"):
    return [
        (key["role"], key["topics"], key["revoked"]) for key in listed(home) if key["name"] == name
    ]


def pair(first, second, *rights, typed=("--replace",), code=0):
    with Invitation(first, *rights) as invitation:
        return invitation.join(second, *typed, code=code)


@pytest.fixture
def homes(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    pair(first, second, "--role", "worker", "--topic", "shop", typed=("--name", "lathe"))
    return first, second


def test_the_machine_keeps_its_name_and_the_printed_command_revokes_only_the_old_key(homes):
    first, second = homes
    output = pair(first, second, "--role", "node").stdout
    assert output.startswith("Paired as 'lathe' (role node).")
    assert keys_of(first) == [("worker", ["shop"], False), ("node", [], False)]
    key = re.search(r"^  headrace revoke -- (\S+)$", output, re.MULTILINE)[1]
    offline = "--node", f"127.0.0.1:{closed_port()}"
    assert (
        "has another valid key"
        in run("revoke", *offline, "--", key, code=1, **inside(first)).stderr
    )
    assert keys_of(first) == [("worker", ["shop"], True), ("node", [], False)]


def test_a_name_revokes_all_of_its_keys(homes):
    first, second = homes
    joined = pair(
        first, second, "--role", "worker", "--topic", "mail", typed=("--replace", "--json")
    )
    assert json.loads(joined.stdout)["replaced_key"] == listed(first)[1]["key"]
    reply_at_terminal("n", "revoke", "lathe", code=1, **inside(first))
    assert "names 2 valid credentials" in run("revoke", "lathe", code=2, **inside(first)).stderr
    assert keys_of(first) == [("worker", ["shop"], False), ("worker", ["mail"], False)]
    revoke_offline(first, "lathe", "--yes")
    assert keys_of(first) == [("worker", ["shop"], True), ("worker", ["mail"], True)]


def test_a_pairing_without_rights_says_that_the_role_stays(homes):
    assert "The role and the topics are unchanged" in pair(*homes).stdout


def test_a_proof_gives_no_right_to_the_name_of_another_machine(homes, tmp_path):
    first, second = homes
    pair(first, tmp_path / "third", typed=("--name", "mill"))
    refused = pair(first, second, typed=("--replace", "--name", "mill"), code=1)
    assert "exists already" in refused.stderr


def test_a_revoked_key_does_not_take_its_name_back(homes, tmp_path):
    first, second = homes
    revoke_offline(first, "lathe")
    pair(first, tmp_path / "third", typed=("--name", "lathe"))
    before = (config_folder(second) / "credential").read_text()
    refused = pair(first, second, typed=("--replace", "--name", "lathe"), code=1)
    assert "exists already" in refused.stderr
    assert (config_folder(second) / "credential").read_text() == before
