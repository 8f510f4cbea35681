"""What `revoke` and `status` say about the security of a cluster."""

import json
import shlex
from pathlib import Path
from types import SimpleNamespace

import pytest
from credentials import config_folder, environment, keygen
from key_support import listed, quotes_a_secret, revoke_offline
from processes import DEADLINE, Daemon, Program
from sandbox import LOOPBACK, lan, machine  # noqa: F401 - fixtures
from secure_machines import machines  # noqa: F401 - a fixture
from waiting import wait_for

# ruff: noqa: F811 - the tests take the imported fixtures as arguments


def revoke(machines, node, *arguments, code=0):
    command = "revoke", "--json", "--node", node.endpoint, *arguments
    return json.loads(machines.administer(*command, code=code).stdout)


def states(answer):
    return {row["name"]: row["state"] for row in answer["members"]}


def meet(machines, node, count):
    wait_for(lambda: list(machines.members(node).values()) == ["alive"] * count, DEADLINE)


@pytest.fixture
def two(machines):
    """The daemons a and b, and the credential `stolen`, which no node uses."""
    machines.issue("a", "b", "stolen")
    a = machines.start("a")
    b = machines.start("b", a)
    machines.wait_until_met(a, b)
    return a, b


def test_revoke_returns_after_every_member_has_saved_the_revocation(machines, two):
    a, b = two
    assert machines.command(a, "revoke", "stolen") == "Revoked 'stolen'.\nConfirmed: a, b\n"
    a.kill()
    b.kill()
    assert machines.refuses(machines.start("b"), "stolen")


@pytest.mark.parametrize("form", ["file", "key"])
def test_revoke_takes_a_credential_that_the_list_of_names_lacks(machines, form):
    machines.issue("a")
    a = machines.start("a")
    issued = config_folder(machines.admin) / "issued"
    backup = issued.read_text()
    machines.issue("late")
    key = listed(machines.admin)[-1]["key"]
    issued.write_text(backup)
    assert "headrace keys" in revoke_offline(machines.admin, "late").stderr
    if form == "key":
        unchecked = machines.administer("revoke", "--node", a.endpoint, "--", key)
        assert "a mistyped key would go unnoticed" in unchecked.stderr
    answer = revoke(machines, a, "--", "late.cred" if form == "file" else key)
    assert (answer["key"], answer["name"]) == (key, "late" if form == "file" else None)
    assert answer["members"] == [
        {"id": a.ready["id"], "name": "a", "state": "confirmed", "detail": ""}
    ]
    assert machines.refuses(a, "late")


@pytest.mark.ci
def test_a_wrong_revoke_revokes_nothing(machines):
    machines.issue("a")
    a = machines.start("a")
    own, foreign = machines.admin / "a.cred", keygen(machines.folder / "foreign", "a")
    for arguments, code, cause in [
        ([], 2, "NAME is missing"),
        (["a", "--resend"], 2, "--resend"),
        (["a", "b"], 2, "one NAME"),
        (["a", "--timeout=soon"], 2, "soon"),
        ([foreign], 1, "another authority"),
        ([config_folder(machines.admin) / "credential"], 1, "uses that credential"),
        ([own.read_text().strip()], 1, "not its text"),
    ]:
        done = machines.administer("revoke", *arguments, "--node", a.endpoint, code=code)
        assert cause in done.stderr and not quotes_a_secret(done.stderr, own)
    assert not (config_folder(machines.admin) / "revoked").exists()


@pytest.mark.ci
def test_an_offline_store_is_missing_until_it_has_met_another_node(machines, two):
    a, b = two
    b.stop()
    done = machines.administer("revoke", "stolen", "--node", a.endpoint, code=1)
    assert done.stdout.splitlines()[1:] == ["Confirmed: a", "Missing: b is offline"]
    assert "headrace revoke --resend" in done.stderr
    assert states(revoke(machines, a, "--resend", code=1)) == {"a": "confirmed", "b": "offline"}
    (machines.admin / "stolen.cred").unlink()
    machines.issue("stolen")  # The name is free again, and --resend must spare the new credential.
    b = machines.start("b", a)
    meet(machines, a, 2)
    assert states(revoke(machines, a, "--resend")) == {"a": "confirmed", "b": "confirmed"}
    assert not machines.refuses(b, "stolen")


@pytest.mark.ci
def test_a_frozen_member_is_silent(machines, two):
    a, b = two
    b.pause()
    answer = revoke(machines, a, "stolen", "--timeout=1s", code=1)
    assert states(answer) == {"a": "confirmed", "b": "silent"}
    b.resume()
    assert states(revoke(machines, a, "--resend")) == {"a": "confirmed", "b": "confirmed"}


@pytest.mark.ci
def test_a_member_that_cannot_save_is_reported_until_the_remedy_has_run(machines, two):
    a, b = two
    file = Path(b.data) / "revoked"
    file.mkdir()
    answer = revoke(machines, a, "stolen", "--timeout=2s", code=1)
    assert states(answer) == {"a": "confirmed", "b": "not_saved"}
    assert str(file) in answer["members"][1]["detail"]
    assert machines.refuses(b, "stolen")
    b.wait_for_log("security.revocations_not_saved")
    trouble = machines.troubles(a)["security.revocation_unsaved"]
    assert (trouble["severity"], trouble["subject"]) == ("warning", "b")
    file.rmdir()
    machines.follow(trouble["remedies"][0]["command"], code=None)
    assert len(file.read_text().splitlines()) == 1
    assert machines.troubles(a) == {}


@pytest.mark.ci
def test_a_member_without_a_credential_lacks_the_revocation(machines):
    machines.issue("a", "stolen")
    a = machines.start("a", flags=["--insecure", "--migrate"])
    arguments = "--name", "plain", "--data", machines.folder / "data", "--join", a.endpoint
    machines.enter_context(Daemon(*arguments, env=environment(machines.folder / "plain")))
    meet(machines, a, 2)
    answer = revoke(machines, a, "stolen", "--timeout=1s", code=1)
    assert states(answer)["plain"] == "lacking"


@pytest.mark.ci
def test_revoke_notices_a_newer_credential_with_the_same_name(machines):
    machines.issue("a", "b")
    issued = config_folder(machines.admin) / "issued"
    backup = issued.read_text()
    revoke_offline(machines.admin, "b")
    (machines.admin / "b.cred").unlink()
    machines.issue("b")
    issued.write_text(backup)
    a = machines.start("a")
    b = machines.start("b", a)
    machines.wait_until_met(a, b)
    answer = revoke(machines, a, "b", code=1)
    assert states(answer) == {"a": "confirmed", "b": "other_key"}
    advice = answer["members"][1]["detail"].partition("run: ")[2]
    done = machines.follow(advice.replace(" -- ", f" --node {a.endpoint} -- "))
    assert "Cut off, because revoked: b" in done.stdout
    assert b.wait() == 1


@pytest.mark.ci
def test_a_node_that_reaches_no_store_cannot_vouch_for_the_stores(machines):
    machines.issue("a", "worker", "stolen")
    a = machines.start("a")
    arguments = "job", "run", "work", "--name=worker", "--node", a.endpoint, "--", "true"
    machines.enter_context(Program(*arguments, env=machines.env("worker"))).wait_for_log("runs the")
    worker = SimpleNamespace(endpoint=machines.members(a, "endpoint")["worker"])
    a.stop()
    answer = revoke(machines, worker, "stolen", "--timeout=1s", code=1)
    assert states(answer) == {"a": "offline", "a/worker": "no_stores"}


@pytest.mark.slow
def test_a_revoked_host_is_called_revoked_even_after_a_restart(machines, two):
    a, b = two
    # After a restart, `a` knows the name and the key of `b` only from this shared record.
    record = "settings", "get", f"$owner.{b.ready['id']}"
    wait_for(lambda: "key" in machines.command(a, *record, code=None))
    assert states(revoke(machines, a, "b")) == {"a": "confirmed", "b": "revoked"}
    assert b.wait() == 1

    def check(node):
        status = machines.status(node)
        assert {host["name"]: host["state"] for host in status["hosts"]} == {
            "a": "up",
            "b": "revoked",
        }
        (trouble,) = (one for one in status["troubles"] if one["subject"] == "b")
        assert trouble["code"] == "owner.offline" and "revoked" in trouble["message"]
        assert states(revoke(machines, node, "--resend")) == {"a": "confirmed", "b": "revoked"}

    assert machines.members(a, "revoked") == {"a": False, "b": True}
    assert "revoked" in machines.command(a, "members").split()
    check(a)
    a.stop()
    check(machines.start("a"))


def test_status_reports_a_revocation_that_only_this_machine_has(machines):
    machines.issue("a", "stolen")
    a = machines.start("a")
    assert machines.troubles(a) == {}
    revoke_offline(machines.admin, "stolen")
    trouble = machines.troubles(a)["security.revocation_missing"]
    assert (trouble["severity"], trouble["subject"]) == ("warning", "a")
    assert not machines.refuses(a, "stolen")
    machines.follow(trouble["remedies"][0]["command"])
    assert machines.troubles(a) == {}
    assert machines.refuses(a, "stolen")


@pytest.mark.ci
def test_status_warns_until_the_last_step_of_an_upgrade(machines):
    machines.issue("a")
    for flags, mode in (["--insecure", "--migrate"], "plain+migrate"), (["--migrate"], "secure+"):
        a = machines.start("a", flags=flags)
        trouble = machines.troubles(a)["security.upgrade_unfinished"]
        assert trouble["severity"] == "warning" and mode in trouble["message"]
        assert mode in machines.follow(trouble["remedies"][0]["command"]).stdout
        assert machines.administer("status", "--node", a.endpoint, code=None).returncode > 0
        a.stop()
    assert machines.troubles(machines.start("a")) == {}


@pytest.mark.ci
def test_a_plain_network_is_only_a_note(lan):
    here, _ = lan
    local = here.daemon("local", *LOOPBACK)
    before = here.run("status", "--json", "--node", local.endpoint, code=None)
    assert "notes" not in json.loads(before.stdout)
    here.daemon("open", "--lan", "--insecure")
    # The exit code is 0, unless the disk of this machine is nearly full.
    status = json.loads(here.run("status", "--json", code=before.returncode).stdout)
    assert "security." not in json.dumps(status["troubles"])
    (note,) = status["notes"]
    assert (note["code"], note["severity"]) == ("security.plain_network", "ok")
    assert "plain text" in here.run("status", code=before.returncode).stdout
    remedy = here.start("remedy", *shlex.split(note["remedies"][0]["command"])[1:])
    remedy.stdout.line_with("headrace pair 10.93.0.1")
