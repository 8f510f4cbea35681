"""Leaves in `members`, `status`, `metrics` and `host`, whichever node is asked."""

import json
import threading
from contextlib import ExitStack

import headrace
import pytest
from commands import ask, at, in_terminal, say, watch_terminal
from processes import DEADLINE, Daemon, Program, reserved_endpoint
from sandbox import LOOPBACK, machine, needs_root  # noqa: F401
from status_output import hosts, troubles
from waiting import wait_for


class Farm(ExitStack):
    """The store anvil, and the member gate, which has no store and so knows no leaves."""

    def __init__(self, folder):
        super().__init__()
        self.folder = folder
        self.endpoints = {}
        self.release = threading.Event()

    def start(self):
        self.anvil = self.store("anvil")
        self.gate = self.enter_context(headrace.Node(name="gate", join=[self.anvil.endpoint]))
        wait_for(lambda: self.members().get("anvil", {}).get("version"))

    def store(self, name, *options):
        endpoint = self.endpoints.setdefault(name, reserved_endpoint())
        data = str(self.folder / name)
        return self.enter_context(Daemon("--name", name, "--data", data, *options, listen=endpoint))

    def leaf(self, name, host="barn"):
        tags = {"headrace.host": host} if host else {}
        node = headrace.Node(name=name, leaf=True, join=[self.anvil.endpoint], tags=tags)
        self.enter_context(node)
        self.callback(self.release.set)
        node.consume("work", lambda job: self.release.wait(10 * DEADLINE), parallel=1)
        return node

    def members(self):
        return {row["name"]: row for row in ask(self.gate, "members")}

    def status(self, *options):
        return ask(self.gate, "status", *options, code=None)

    def drain(self, *options, code=0):
        return ask(self.gate, "host drain barn", *options, code=code)

    def start_a_job(self):
        say(self.anvil, "job add work")
        wait_for(lambda: hosts(self.status()).get("barn", {}).get("running") == 1)


@pytest.fixture
def farm(tmp_path):
    with Farm(tmp_path) as one:
        one.start()
        yield one


@pytest.mark.slow
def test_a_member_without_a_store_shows_and_reaches_the_leaves(farm):
    first, _ = farm.leaf("one"), farm.leaf("two")
    farm.start_a_job()
    say(farm.anvil, "job add work")  # A queue need not list a consumer that has had no job.
    wait_for(lambda: hosts(farm.status())["barn"]["running"] == 2)
    status = farm.status()
    barn = hosts(status)["barn"]
    assert (barn["state"], barn["leaves"], barn["slots"]) == ("up", 2, 2)
    assert not troubles(status) and "notes" not in status

    members = farm.members()
    assert (members["one"]["leaf"], members["one"]["endpoint"]) == (True, "")
    assert not members["anvil"]["leaf"]
    rows = [line.split() for line in say(farm.gate, "members --host barn").stdout.splitlines()[1:]]
    assert sorted((row[0], row[4], row[6]) for row in rows) == [
        ("one", "leaf", "-"),
        ("two", "leaf", "-"),
    ]
    assert ask(farm.gate, "metrics one")
    assert f'id="{first.id}"' in say(farm.gate, "metrics barn/one --prometheus").stdout
    queue = ask(farm.gate, "queue show default")
    assert sorted(one["running"] for one in queue["consumers"]) == [1, 1]
    assert "is a leaf" in say(farm.gate, "host retire one -y", code=2).stderr
    say(farm.gate, "queue suspend --at two")

    farm.release.set()
    first.close()
    wait_for(lambda: farm.members()["one"]["state"] == "left")
    assert not troubles(farm.status())
    assert "offline" in say(farm.gate, "metrics one", code=1).stderr


def test_a_leaf_reads_the_metrics_and_the_load_of_other_nodes(farm):
    first, _ = farm.leaf("one"), farm.leaf("two")
    wait_for(lambda: "two" in farm.members())
    for name in ("one", "two", "anvil", "gate"):
        assert "headrace_calls_pending" in first.metrics(name)
    with pytest.raises(headrace.NotFound):
        first.metrics("nobody")
    wait_for(
        lambda: [one.hwm > 0 for one in first.queues["default"].info().consumers] == [True] * 2
    )


@pytest.mark.slow
def test_a_frozen_store_hides_no_leaf(farm):
    birch = farm.store("birch", "--join", farm.anvil.endpoint)
    farm.leaf("one")
    for store in (farm.anvil, birch):
        with headrace.connect(store.endpoint) as client:
            wait_for(lambda: any(one.leaf for one in client.members()))
    wait_for(lambda: "birch" in farm.members())
    assert farm.drain("--wait")["idle"]
    # The gate tries the first of its stores first, and must move on to the other one.
    farm.anvil.pause()
    try:
        listed = say(farm.gate, "members --json")
        assert "anvil does not answer" in listed.stderr
        assert "one" in [row["name"] for row in json.loads(listed.stdout)]
        assert hosts(farm.status())["barn"]["workers"] == 1
    finally:
        farm.anvil.resume()


@pytest.mark.slow
def test_a_drain_waits_for_a_leaf_while_its_only_store_is_gone(farm):
    farm.leaf("one")
    farm.start_a_job()
    assert farm.drain("--timeout", "0.1", code=3)["jobs"] == 1
    with Program("host", "drain", "barn", "--wait", *at(farm.gate)) as drain:
        drain.wait_for_log("waiting for 1 job")
        farm.anvil.kill()
        farm.anvil.wait()
        wait_for(lambda: farm.members()["anvil"]["state"] == "dead")
        assert "one" not in farm.members()
        farm.anvil = farm.store("anvil")
        wait_for(lambda: "one" in farm.members())
        assert drain.running
        farm.release.set()
        assert drain.wait() == 0
        assert "it is idle" in drain.stdout.text()


def test_a_drain_waits_for_a_leaf_that_has_not_returned_to_a_restarted_store(farm):
    command = "job", "run", "work", "--leaf", "--name", "one", "--tag", "headrace.host=barn"
    with Program(*command, *at(farm.anvil), "--", "sleep", "100") as leaf:
        farm.start_a_job()
        leaf.pause()
        farm.anvil.kill()
        farm.anvil.wait()
        farm.anvil = farm.store("anvil")
        assert "one" not in [row["name"] for row in ask(farm.anvil, "members")]
        load = ask(farm.anvil, "host drain barn", "--timeout", "0.6", code=3)
        assert (load["idle"], load["awaited"], load["jobs"]) == (False, ["anvil"], 1)
        leaf.kill()


def test_many_leaves_are_summed_up(farm):
    for number in range(41):
        farm.leaf(f"box{number}", host="")
    wait_for(lambda: sum(bool(one["workers"]) for one in farm.status()["hosts"]) == 41)
    with watch_terminal(farm.gate, "status") as await_text:
        text = await_text("Durable events")
    assert "41 more hosts have only leaves: 41 workers, running 0/41." in text
    assert "box7" not in text and "box7" in say(farm.gate, "status --wide", code=None).stdout
    lines = in_terminal("members", *at(farm.gate), columns=100)
    assert len(lines) == 5 and lines[-1].startswith("41 leaves on 41 hosts are alive.")
    assert len(in_terminal("members", "--all", *at(farm.gate), columns=100)) == 44


@pytest.mark.slow
@needs_root
def test_a_leaf_that_reaches_only_one_store_is_found_and_is_a_trouble(machine):  # noqa: F811
    user = 4321
    anvil = machine.daemon("anvil", *LOOPBACK, "--private")
    birch = machine.daemon("birch", *LOOPBACK, "--join", anvil.endpoint, "--allow-user", str(user))
    options = "--leaf", "--tag", "headrace.host=barn", "--node", birch.endpoint
    machine.worker("render", *options, command=("sleep", "100"), user=user)
    machine.run("job", "add", "render", "--node", birch.endpoint)

    def at_anvil(*words, code=None):
        return json.loads(machine.run(*words, "--json", *at(anvil), code=code).stdout)

    with headrace.connect(anvil.endpoint) as client:
        wait_for(lambda: hosts(at_anvil("status")).get("barn", {}).get("running") == 1)
        assert not any(one.leaf for one in client.members())
    assert not troubles(at_anvil("status"))
    trouble = troubles(at_anvil("status", "--max-wait", "0s"))["leaf.unserved"]
    assert trouble["subject"] == "anvil" and "1 leaf on barn" in trouble["message"]
    assert at_anvil("host", "drain", "barn", "--timeout", "0.1", code=3)["jobs"] == 1


def test_a_revocation_counts_the_leaves_that_confirm_it(machine):  # noqa: F811
    machine.run("keygen", "anvil")
    anvil = machine.daemon("anvil", *LOOPBACK, "--credential", "anvil.cred")
    for name in ("good", "bad"):
        machine.run("keygen", name, "--role", "worker", "--topic", name)
        machine.worker(name, *at(anvil), "--credential", f"{name}.cred")

    def status():
        return json.loads(machine.run("status", "--json", *at(anvil), code=None).stdout)

    wait_for(lambda: sum(host["workers"] or 0 for host in status()["hosts"]) == 2)
    assert "Confirmed: anvil, 1 leaf\n" in machine.run("revoke", "bad", *at(anvil)).stdout
    assert not troubles(status())
