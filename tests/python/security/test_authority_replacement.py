"""The commands that replace the authority. tests/netns replaces one under load."""

import json
import shutil

import pytest
from commands import complaint
from credentials import config_folder, keygen
from key_support import Invitation, inside, listed, mode, quotes_a_secret
from processes import DEADLINE, run
from secure_machines import machines  # noqa: F401 - a fixture
from waiting import wait_for

# ruff: noqa: F811 - the tests take the imported fixture as an argument

LIMITED = "--role", "client", "--topic", "sensor", "--cluster", "staging"
RIGHTS = ["client", ["sensor"], "staging"]
TWO = "security.two_authorities"


def authority(home, *arguments, **variables):
    return json.loads(run("authority", *arguments, "--json", **inside(home, **variables)).stdout)


def lose_authority(home):
    for name in "authority", "issued":
        (config_folder(home) / name).unlink()


def rights(key):
    return [key["role"], key["topics"], key["cluster"]]


@pytest.mark.ci
@pytest.mark.parametrize("lost", [False, True])
def test_a_cluster_moves_to_a_new_authority_in_three_steps(machines, lost):
    admin = machines.admin
    machines.issue("a", "b", "web", "forgotten")
    files = {name: admin / f"{name}.cred" for name in ("a", "b", "web")}
    files["admin"] = config_folder(admin) / "credential"
    nodes = {"a": machines.start("a")}
    nodes["b"] = machines.start("b", nodes["a"])

    def works(client):
        adding = "job", "add", "work", "--node", nodes["a"].endpoint
        return run(*adding, env=machines.env(client), code=None).returncode == 0

    def restart_one_at_a_time():
        for name, other in "ab", "ba":
            assert nodes[name].stop() == 0
            nodes[name] = machines.start(name, nodes[other])
            for node in nodes.values():
                alive = {"a": "alive", "b": "alive"}
                wait_for(lambda node=node, alive=alive: machines.members(node) == alive, DEADLINE)
            assert works("web")

    old = authority(admin, "show")["key"]
    if lost:
        lose_authority(admin)
    new = authority(admin, "replace")
    assert new["previous"] == old != new["key"]
    assert machines.troubles(nodes["a"]) == {}

    for file in files.values():
        assert authority(admin, "trust", new["key"], "--credential", file)["changed"]
    restart_one_at_a_time()
    trouble = machines.troubles(nodes["a"])[TWO]
    assert "trusts both" in trouble["message"]
    assert f"{new['key']} --only" in machines.follow(trouble["remedies"][0]["command"]).stdout
    assert works("forgotten")

    for name, file in files.items():
        machines.administer("keygen", name, "--output", file, "--replace")
    restart_one_at_a_time()
    message = machines.troubles(nodes["a"])[TWO]["message"]
    assert new["key"][:13] in message and old[:13] not in message

    for file in files.values():
        trusted = authority(admin, "trust", new["key"], "--only", "--credential", file)
        assert (trusted["authorities"], mode(file)) == ([new["key"]], 0o600)
    restart_one_at_a_time()
    assert machines.troubles(nodes["a"]) == {}
    # The node must refuse the old credential, even if the client trusts the node.
    authority(admin, "trust", new["key"], "--credential", "forgotten.cred")
    assert not works("forgotten")

    assert authority(admin, "finish") == new | {"previous": None}
    assert not (config_folder(admin) / "authority.old").exists()
    assert sorted(key["name"] for key in listed(admin)) == sorted(files)
    machines.command(nodes["a"], "revoke", "web")
    assert not works("web")


@pytest.mark.ci
def test_the_new_authority_revokes_a_credential_of_the_old_one_from_step_1_on(machines):
    admin = machines.admin
    machines.issue("a", "stolen")
    a = machines.start("a")
    key = authority(admin, "replace")["key"]
    early = machines.command(a, "revoke", "stolen", "--timeout=1s", code=1)
    assert "Confirmed" not in early and not machines.refuses(a, "stolen")
    a.stop()
    authority(admin, "trust", key, "--credential", "a.cred")
    a = machines.start("a")
    assert "Confirmed: a" in machines.command(a, "revoke", "--resend")
    assert machines.refuses(a, "stolen")


@pytest.mark.ci
def test_a_revocation_of_the_old_authority_lasts_through_the_replacement(machines):
    admin = machines.admin
    machines.issue("a", "stolen")
    a = machines.start("a")
    machines.command(a, "revoke", "stolen")
    a.stop()
    key = authority(admin, "replace")["key"]
    authority(admin, "trust", key, "--credential", "stolen.cred")
    machines.issue("fresh")
    assert machines.refuses(machines.start("fresh"), "stolen")


def test_trust_refuses_what_would_lock_a_credential_out(tmp_path):
    home = tmp_path / "home"
    file = keygen(home, "a")
    keygen(tmp_path / "third", "a")
    third = authority(tmp_path / "third", "show")["key"]
    new = authority(home, "replace")
    trust, named = ("authority", "trust"), ("--credential", file)
    before = file.read_text()
    secret = (config_folder(home) / "authority").read_text().split()[0]
    for wrong in new["key"][:-1], new["key"][:20] + new["key"][:19:-1], secret, "":
        refusal = complaint(*trust, wrong, *named, code=2, **inside(home))
        assert "authority show" in refusal and secret[12:40] not in refusal
    early = complaint(*trust, new["key"], "--only", *named, code=1, **inside(home))
    assert "first replace it" in early
    as_text = complaint(*trust, new["key"], code=1, **inside(home, HEADRACE_CREDENTIAL=before))
    assert "not in a file" in as_text and not quotes_a_secret(as_text, file)
    assert "no credential" in complaint(*trust, new["key"], code=1, **inside(tmp_path / "empty"))
    assert file.read_text() == before

    run(*trust, f' "{new["key"]}" ', *named, **inside(home))
    assert not authority(home, "trust", new["key"], *named)["changed"]
    refusal = complaint(*trust, third, *named, code=1, **inside(home))
    run(*refusal.partition("run: headrace ")[2].split(), *named, **inside(home))
    assert file.read_text() == before


def test_a_replacement_begins_once_and_can_be_given_up(tmp_path):
    keygen(tmp_path, "a")
    before, folder = authority(tmp_path, "show"), config_folder(tmp_path)
    assert authority(tmp_path, "finish") == before
    new = authority(tmp_path, "replace")
    assert "already" in complaint("authority", "replace", code=1, **inside(tmp_path))
    assert "step 2" in complaint("authority", "finish", code=1, **inside(tmp_path))
    assert authority(tmp_path, "show") == new
    assert "valid, previous authority" in run("keys", **inside(tmp_path)).stdout
    (folder / "authority.old").replace(folder / "authority")
    assert authority(tmp_path, "show") == before
    keygen(tmp_path, "b")


def test_any_machine_with_a_credential_replaces_a_lost_authority(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    file = shutil.copy(keygen(first, "a"), tmp_path)
    old = authority(first, "show")["key"]
    shutil.rmtree(first)
    assert "--credential" in complaint("authority", "replace", code=1, **inside(second))
    assert authority(second, "replace", "--credential", file)["previous"] == old


@pytest.mark.parametrize("lost", [False, True])
def test_keygen_keeps_the_rights_of_the_credential_that_it_replaces(tmp_path, lost):
    for name in "same", "wider", "elsewhere":
        run("keygen", name, *LIMITED, **inside(tmp_path))
    if lost:
        lose_authority(tmp_path)
    authority(tmp_path, "replace")

    def issue(*arguments):
        return rights(json.loads(run("keygen", *arguments, "--json", **inside(tmp_path)).stdout))

    assert "exists" in complaint("keygen", "same", code=1, **inside(tmp_path))
    assert issue("same", "--replace") == RIGHTS
    assert issue("wider", "--replace", "--role", "viewer") == ["viewer", [], "staging"]
    if not lost:
        assert issue("elsewhere", "--output", "new.cred") == RIGHTS


@pytest.mark.parametrize("lost", [False, True])
def test_pair_keeps_the_rights_of_the_credential_that_it_replaces(tmp_path, lost):
    first, second = tmp_path / "first", tmp_path / "second"
    with Invitation(first, "--name", "hall", *LIMITED) as invitation:
        invitation.join(second)
    (before,) = listed(second)
    if lost:
        lose_authority(first)
    new = authority(first, "replace")
    authority(second, "trust", new["key"])
    with Invitation(first) as invitation:
        assert "--replace" in invitation.join(second, "--name", "hall", code=1).stderr
        invitation.join(second, "--name", "hall", "--replace")
    (after,) = listed(second)
    assert rights(after) == RIGHTS and after["authority"] != before["authority"]
    assert authority(second, "trust", new["key"])["authorities"] == [new["key"], new["previous"]]


@pytest.mark.parametrize("old_credential", ["missing", "unverifiable"])
def test_a_replacement_with_unknown_rights_needs_a_role(tmp_path, old_credential):
    first, second = tmp_path / "first", tmp_path / "second"
    run("keygen", "head", **inside(first))
    if old_credential == "unverifiable":
        with Invitation(tmp_path / "third", "--name", "hall", *LIMITED) as invitation:
            invitation.join(second)
    authority(first, "replace")
    assert "--role" in complaint("keygen", "typo", "--replace", code=1, **inside(first))
    with Invitation(first) as invitation:
        for name in "hall", "head":  # The name of an administrator gives no rights either.
            assert "--role" in invitation.join(second, "--name", name, "--replace", code=1).stderr
        invitation.kill()
    with Invitation(first, *LIMITED) as invitation:
        invitation.join(second, "--name", "hall", "--replace")
    assert [rights(key) for key in listed(second)] == [RIGHTS]
