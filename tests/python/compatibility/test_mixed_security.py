"""Credentials and revocations between release 0.3.0 and the current build."""

import contextlib
import json
import os
import sys

import headrace
import pytest
from other_build import Elsewhere
from processes import ANY_PORT, DEADLINE, Daemon, Process, run, run_command
from releases import RELEASES
from waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.released("0.3.0")]

OLD = RELEASES["0.3.0"]
NEEDS_NEW_RELEASE = "all nodes and clients need release 0.4 or later"
# For each line that it reads, the client adds a job, and prints the job's ID or the error.
CLIENT = """
import sys, headrace
client = headrace.connect(sys.argv[1], credential=sys.argv[2], timeout=30)
for topic in sys.stdin:
    try:
        print("added", client.jobs.add(topic.strip()).id, flush=True)
    except headrace.Error as error:
        print(type(error).__name__, error, flush=True)
"""


class Site(contextlib.ExitStack):
    """Each program has its own configuration folder, so revocations travel only on the links."""

    def __init__(self, folder):
        super().__init__()
        self.folder = folder
        self.keys = folder / "keys"

    def own_folder(self, name):
        return {"XDG_CONFIG_HOME": self.folder / f"{name}.config"}

    def command(self, *arguments, **options):
        """Runs the current program as the user who has the authority."""
        environment = os.environ | {"XDG_CONFIG_HOME": self.keys}
        return run(*arguments, env=environment, cwd=self.folder, **options)

    def keygen(self, name, *options):
        done = self.command("keygen", name, *options)
        assert NEEDS_NEW_RELEASE not in done.stderr
        return self.folder / f"{name}.cred"

    def old_node(self, name, credential, **more):
        options = {"name": name, "data": str(self.folder / name), "credential": str(credential)}
        options |= {"listen": ANY_PORT, **more}
        return self.enter_context(Elsewhere(OLD, options, **self.own_folder(name)))

    def new_node(self, name, credential, *more):
        options = "--name", name, "--data", self.folder / name, "--credential", credential, *more
        return self.enter_context(Daemon(*options, env=os.environ | self.own_folder(name)))

    def old_client(self, node, credential):
        command = [sys.executable, "-c", CLIENT, node.endpoint, credential]
        return self.enter_context(Process(command, env=OLD.environment | self.own_folder("client")))

    def new_client(self, node, credential):
        client = headrace.connect(node.endpoint, credential=credential, timeout=DEADLINE)
        return self.enter_context(client)

    def mixed_cluster(self):
        """Returns the nodes `old` and `new` by name, once each knows the other's store."""
        old = self.old_node("old", self.keygen("old"))
        nodes = {
            "old": old,
            "new": self.new_node("new", self.keygen("new"), "--join", old.endpoint),
        }
        for node in nodes.values():

            def stores(node=node):
                listed = self.command("members", "--json", "--node", node.endpoint).stdout
                return {row["credential"] for row in json.loads(listed) if row["has_store"]}

            wait_for(lambda: stores() == set(nodes), DEADLINE, stores, interval=0.05)
        return nodes


@pytest.fixture
def site(tmp_path, monkeypatch):
    with Site(tmp_path) as site:
        monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "test.config"))
        yield site


def add(client, topic="sensor.read"):
    client.tell(topic)
    return client.line()


def error_of_old_node(site, credential):
    code = "import sys, headrace; headrace.Node(credential=sys.argv[1]).close()"
    options = {"env": OLD.environment | site.own_folder("refusing"), "code": 1}
    return run_command([sys.executable, "-c", code, credential], **options).stderr


@pytest.mark.parametrize("authority", ["new", "with a passphrase", "of the release"])
def test_the_release_uses_an_ordinary_new_credential(site, authority):
    unlock = []
    if authority == "of the release":
        site.keys = OLD.unpack(site.folder / "frozen") / "keys"
    elif authority == "with a passphrase":
        passphrase = site.folder / "passphrase"
        passphrase.touch(0o600)
        passphrase.write_text("a passphrase for the test\n")
        unlock = ["--passphrase-file", passphrase]
    old = site.old_node("old", site.keygen("old", *unlock))
    limited = site.keygen("hall", "--role=client", "--topic=sensor", *unlock)
    client = site.old_client(old, limited)
    assert add(client).startswith("added")
    assert add(client, "mail.send").startswith("Forbidden")


def test_credentials_of_the_release_work_beside_new_ones_of_its_authority(site):
    site.keys = OLD.unpack(site.folder / "frozen") / "keys"
    old = site.old_node("old", site.keygen("old"))
    new = site.new_node("new", site.keys / "gate.cred", "--join", old.endpoint)
    job = site.new_client(new, site.keys / "sensor.cred").jobs.add("sensor.read")
    old.do("node.consume('sensor.read', lambda job: 21.5)")
    assert job.result(DEADLINE) == 21.5
    # The release has recorded this revocation, and the new credential has brought it to the nodes.
    for node in (old, new):
        with pytest.raises(headrace.Forbidden, match="revoked"):
            site.new_client(node, site.keys / "stolen.cred").members()


def test_a_new_client_works_at_a_secure_node_of_the_release(site):
    old = site.old_node("old", site.keygen("old"))
    old.do("node.consume('sensor.read', lambda job: len(job.payload))")
    client = site.new_client(old, site.keygen("hall", "--role=client", "--topic=sensor"))
    assert client.jobs.add("sensor.read", payload=b"x" * 300_000).result(DEADLINE) == 300_000
    with client.subscribe("sensor.hall") as events:
        wait_for(lambda: old.ask("node.publish('sensor.hall', {'n': 1}).destinations"), DEADLINE)
        assert events.next(DEADLINE).params == {"n": 1}
    status = json.loads(site.command("status", "--json", "--node", old.endpoint).stdout)
    assert status["troubles"] == []


def test_the_release_refuses_a_bound_credential_and_keygen_says_so(site):
    old = site.old_node("old", site.keygen("old"), cluster="shop")
    assert NEEDS_NEW_RELEASE in site.command("keygen", "bound", "--cluster=shop").stderr
    bound = site.folder / "bound.cred"
    assert "this version of Headrace does not know" in error_of_old_node(site, bound)
    ask = "members", "--node", old.endpoint
    site.command(*ask)
    refusal = site.command(*ask, "--credential", bound, code=1).stderr
    assert "bound to a cluster although that node runs release 0.3" in refusal


def test_the_release_refuses_two_authorities_and_the_commands_say_so(site):
    credential = site.keygen("old")
    replaced = site.command("authority", "replace").stdout
    assert "need release 0.4" in replaced
    key = json.loads(site.command("authority", "show", "--json").stdout)["key"]
    trust = "authority", "trust", key, "--credential", credential
    assert NEEDS_NEW_RELEASE in site.command(*trust).stderr
    assert "incomplete or damaged" in error_of_old_node(site, credential)
    reissued = site.command("keygen", "old", "--output", credential, "--replace")
    assert NEEDS_NEW_RELEASE in reissued.stderr
    assert "incomplete or damaged" in error_of_old_node(site, credential)

    # After the replacement, the credential is an ordinary one again.
    assert NEEDS_NEW_RELEASE not in site.command(*trust, "--only").stderr
    site.command("authority", "finish", "--force")  # No node uses the machine's own credential.
    old = site.old_node("old", credential)
    assert add(site.old_client(old, site.keygen("hall"))).startswith("added")


@pytest.mark.parametrize("asked", ["old", "new"])
def test_revoke_lists_the_release_as_unable_to_confirm(site, asked):
    nodes = site.mixed_cluster()
    stolen = site.keygen("stolen")
    where = "--node", nodes[asked].endpoint
    assert site.command("revoke", "stolen", *where).stdout.splitlines() == [
        "Revoked 'stolen'.",
        "Confirmed: new",
        "Unable to confirm, because older than release 0.4: old",
    ]
    members = json.loads(site.command("revoke", "--resend", "--json", *where).stdout)["members"]
    assert {one["name"]: one["state"] for one in members} == {"new": "confirmed", "old": "too_old"}
    for node in nodes.values():
        client = site.old_client(node, stolen)
        wait_for(lambda client=client: "revoked" in add(client), DEADLINE, interval=0.05)


@pytest.mark.parametrize(("asked", "revoked"), [("old", "new"), ("new", "old")])
def test_revoke_lists_a_revoked_member_of_the_other_build(site, asked, revoked):
    nodes = site.mixed_cluster()
    done = site.command("revoke", revoked, "--json", "--node", nodes[asked].endpoint)
    states = {one["name"]: one["state"] for one in json.loads(done.stdout)["members"]}
    assert states == {asked: "too_old" if asked == "old" else "confirmed", revoked: "revoked"}


def test_a_revoked_client_of_the_release_learns_why_it_is_refused(site):
    new = site.new_node("new", site.keygen("new"))
    stolen = site.keygen("stolen", "--role=client")
    connected = site.old_client(new, stolen)
    assert add(connected).startswith("added")
    site.command("revoke", "stolen", "--node", new.endpoint)
    for client in (connected, site.old_client(new, stolen)):
        answer = add(client)
        assert answer.startswith("Forbidden") and "revoked" in answer, answer


def test_revoke_fails_beside_a_node_of_the_release_without_a_credential(site):
    flags = "--insecure", "--migrate", "--credential", site.keygen("new")
    site.keygen("stolen")
    new = site.enter_context(Daemon("--data", site.folder / "new", *flags))
    old = "--name", "old", "--data", site.folder / "old", "--join", new.endpoint
    site.enter_context(Daemon(*old, program=OLD.program))
    where = "--node", new.endpoint, "--migrate"
    wait_for(lambda: "0.3.0" in site.command("members", "--json", *where).stdout)
    done = site.command("revoke", "stolen", "--timeout=1s", *where, code=1)
    assert "Missing: old has no credential" in done.stdout


@pytest.mark.released("0.4.0")
def test_an_authority_that_release_0_4_has_protected_opens_with_each_spelling(site):
    piped, first = ("--passphrase-file", "/dev/stdin"), "cafe\u0301 au lait \n"
    site.command("keygen", "a", "--protect", *piped, input=first, program=RELEASES["0.4.0"].program)
    site.command("keygen", "b", *piped, input=first)
    site.command("keygen", "c", *piped, input="caf\u00e9 au lait\n")
