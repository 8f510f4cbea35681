"""Hosts: what a worker takes from its daemon, and the commands of `headrace host`."""

import json
import shutil
import sys

import headrace
import pytest
from commands import reply_at_terminal
from processes import DEADLINE, Process
from sandbox import LOOPBACK, Machine, lan, machine, needs_root  # noqa: F401
from waiting import wait_for


class Farm:
    """The daemons anvil and birch. Commands go to anvil."""

    def __init__(self, host):
        self.host = host
        self.anvil = host.daemon("anvil", "--cluster", "farm", *LOOPBACK)
        self.start_birch()

    def start_birch(self):
        options = "--cluster", "farm", "--join", self.anvil.endpoint, "--tag", "gpu=a100"
        self.birch = self.host.daemon("birch", *options, *LOOPBACK)
        wait_for(lambda: self.host.members("--node", self.birch.endpoint).get("anvil"))
        wait_for(lambda: self.birch.endpoint in [one.endpoint for one in self.members().values()])
        wait_for(lambda: self.state("birch") == "alive")

    def run(self, *arguments, code=0):
        return self.host.run(*arguments, code=code, env={"HEADRACE_NODE": self.anvil.endpoint})

    def ask(self, *arguments, code=0):
        return json.loads(self.run(*arguments, "--json", code=code).stdout)

    def members(self):
        with headrace.connect(self.anvil.endpoint) as client:
            return {member.name: member for member in client.members()}

    def state(self, name):
        member = self.members().get(name)
        return member and member.state

    def add(self, topic, *options):
        return self.run("job", "add", topic, *options).stdout.strip()

    def job(self, job_id):
        return self.ask("job", "show", job_id)

    def is_held_by_drain(self, job_id):
        return "is drained" in self.job(job_id)["why"]

    def succeeds(self, job_id):
        self.run("job", "wait", job_id, "--timeout", str(DEADLINE - 10))


@pytest.fixture
def farm(machine):  # noqa: F811
    return Farm(machine)


def test_a_worker_takes_the_host_and_the_tags_of_its_daemon(farm):
    at_birch = "--node", farm.birch.endpoint
    farm.host.worker("named", *at_birch, "--tag", "gpu=none", "--tag", "own=1")
    farm.host.start("unnamed", "job", "run", "render", *at_birch, "--", "true")
    wait_for(lambda: [bool(one.version) for one in farm.members().values()] == [True] * 4)
    members = farm.members()
    assert {one.version for one in members.values()} == {headrace.__version__}
    anvil, birch, named = (members.pop(name) for name in ("anvil", "birch", "named"))
    (unnamed,) = members.values()
    assert (anvil.host, birch.host, named.host, unnamed.host) == ("anvil", *["birch"] * 3)
    assert (birch.has_store, named.has_store) == (True, False)
    assert unnamed.name.startswith("birch/")
    assert unnamed.tags == {"gpu": "a100", "headrace.host": "birch"}
    assert named.tags == {"gpu": "none", "own": "1", "headrace.host": "birch"}


def test_a_worker_on_another_machine_is_not_part_of_the_daemons_host(lan):  # noqa: F811
    first, second = lan
    daemon = first.daemon("head-node", "--lan", "--insecure", "--tag", "gpu=a100")
    second.worker("render", "--node", daemon.endpoint)
    tags = first.members("--node", daemon.endpoint)["render"]["tags"]
    assert list(tags) == ["headrace.host"]
    assert tags["headrace.host"] != "head-node"


def test_the_processes_of_a_task_worker_belong_to_the_host(farm, tmp_path):
    (tmp_path / "farm_tasks.py").write_text(
        'import headrace\napp = headrace.App("farm")\n@app.task\ndef render() -> None: ...\n'
    )
    command = sys.executable, "-m", "headrace", "worker", "farm_tasks:app", "--processes", "1"
    options = "--node", farm.birch.endpoint, "--tag", "own=1"
    with Process([*command, *options], cwd=tmp_path) as worker:
        worker.wait_until(lambda: len(farm.members()) == 4)
        nodes = [one for one in farm.members().values() if not one.has_store]
    assert [one.tags for one in nodes] == [
        {"gpu": "a100", "own": "1", "headrace.host": "birch"}
    ] * 2
    assert all(one.name.startswith("birch/") for one in nodes)


@pytest.mark.slow
def test_a_viewer_cannot_drain_or_retire_a_host_of_a_secure_cluster(machine):  # noqa: F811
    node, viewer = (
        ("--credential", machine.keygen(role, role=role)) for role in ("node", "viewer")
    )
    anvil = machine.daemon("anvil", *LOOPBACK, *node)
    at = "--node", anvil.endpoint
    birch = machine.daemon("birch", *LOOPBACK, *node, "--join", anvil.endpoint)
    wait_for(lambda: "birch" in machine.members(*at, *node))
    for command in (("drain", "birch", "--wait"), ("retire", "birch", "-y")):
        assert "viewer" in machine.run("host", *command, *at, *viewer, code=1).stderr
        machine.run("host", *command, *at, *node)
    assert birch.wait() == 0


def test_a_member_is_reached_by_its_name(farm):
    job = farm.add("work", "--node", "birch")
    assert farm.job(job)["owner"] == farm.members()["birch"].id


def test_a_drain_waits_for_running_jobs_and_lasts_until_the_resume(farm):
    gate = farm.host.folder / "go"
    command = "sh", "-c", f"touch {gate}.ran; until [ -e {gate} ]; do sleep 0.02; done"
    worker = farm.host.worker("render", "--node", farm.birch.endpoint, command=command)
    running, waiting = farm.add("render"), farm.add("render")
    wait_for(gate.with_suffix(".ran").exists)
    wait_for(lambda: farm.ask("host", "drain", "birch")["jobs"] == 1)
    assert not farm.ask("host", "drain", "birch", "--timeout", "0.1", code=3)["idle"]
    assert farm.members()["render"].draining
    assert not farm.members()["anvil"].draining
    gate.touch()
    assert "idle" in farm.run("host", "drain", "birch", "--wait").stdout
    farm.succeeds(running)
    wait_for(lambda: farm.is_held_by_drain(waiting))
    farm.anvil.wait_for_log("drain the host birch")

    # The host reboots. Its new worker gets no job, not even from its own daemon.
    worker.stop()
    farm.birch.stop()
    farm.start_birch()
    farm.host.worker("render", "--node", farm.birch.endpoint)
    own = farm.add("render", "--node", farm.birch.endpoint)
    wait_for(lambda: farm.is_held_by_drain(own) and farm.is_held_by_drain(waiting))
    assert farm.ask("host", "resume", "birch")["was_drained"]
    farm.succeeds(waiting)
    farm.succeeds(own)
    assert "neither drained nor paused" in farm.run("host", "resume", "birch").stdout


def test_a_drained_hosts_jobs_run_on_other_hosts_and_wrong_names_are_refused(farm):
    farm.host.worker("render", "--node", farm.anvil.endpoint)
    farm.run("host", "drain", "birch")
    farm.succeeds(farm.add("render", "--node", "birch"))
    for verb in ("drain", "resume"):
        assert "did you mean 'birch'" in farm.run("host", verb, "brich", code=1).stderr
        assert "node of host 'anvil'" in farm.run("host", verb, "render", code=1).stderr
    assert "is a worker" in farm.run("host", "retire", "render", "-y", code=2).stderr
    assert "host drain anvil" in farm.run("queue", "suspend", "--at", "anvil").stderr


def test_a_running_daemon_retires_and_exits(farm):
    job = farm.add("work", "--node", "birch")
    assert "--yes" in farm.run("host", "retire", "birch", code=2).stderr
    assert "--heir" in farm.run("host", "retire", "birch", "--heir", "oak", "-y", code=1).stderr
    failed = farm.run("host", "retire", "birch", "--heir", "birch", "--drain", "0", "-y", code=1)
    assert "keeps running" in failed.stderr
    assert farm.ask("host", "retire", "birch", "-y") == {"handed_over": 1, "retired": True}
    assert farm.birch.wait() == 0
    assert farm.job(job)["owner"] == farm.members()["anvil"].id
    wait_for(lambda: farm.state("birch") == "left")
    assert "no other store" in farm.run("host", "retire", "anvil", "-y", code=1).stderr


def test_a_daemon_that_is_stopped_while_it_retires_finishes_retiring(machine):  # noqa: F811
    home = machine.home()
    command = "touch began; until test -e go; do sleep 0.02; done"
    (home / "node.toml").write_text(f'[[consume]]\ntopic = "work"\ncommand = "{command}"\n')
    anvil = machine.daemon("anvil", *LOOPBACK)
    options = "--config", "node.toml", "--hand-over", "--drain", "unlimited"
    birch = machine.daemon("birch", *LOOPBACK, "--join", anvil.endpoint, *options)
    at = "--node", birch.endpoint
    wait_for(lambda: machine.members(*at).get("anvil", {}).get("state") == "alive")
    machine.run("job", "add", "work", *at)
    wait_for((home / "began").exists)
    retiring = machine.start("retire", "host", "retire", "birch", "-y", *at)
    birch.wait_for_log("retire this daemon")
    birch.terminate()
    (home / "go").touch()
    assert retiring.wait() == 0, retiring.log()
    assert birch.wait() == 0
    assert "daemon.retired" in birch.log()
    assert birch.stdout.rest() == ""  # A second hand-over would print its result.


@needs_root
def test_another_user_may_not_retire_a_daemon(machine):  # noqa: F811
    anvil = machine.daemon("anvil", *LOOPBACK, "--allow-user=60002", user=60001)
    birch = machine.daemon("birch", *LOOPBACK, "--join", anvil.endpoint, user=60001)
    at = "--node", birch.endpoint
    wait_for(lambda: machine.members(*at).get("anvil", {}).get("state") == "alive")
    assert "sudo" in machine.run("host", "retire", "birch", "-y", *at, user=60002, code=1).stderr
    machine.run("host", "retire", "birch", "-y", *at, user=60001)


def test_a_suggested_command_quotes_the_name_of_a_host(machine):  # noqa: F811
    at = "--node", machine.daemon("a;b", *LOOPBACK).endpoint
    assert "host retire 'a;b'" in machine.run("host", "forget", "a;b", "-y", *at, code=1).stderr


@pytest.mark.parametrize("running", [False, True])
def test_retire_needs_only_the_data_directory(farm, running):
    farm.add("work", "--node", "birch")
    if not running:
        farm.birch.stop()
    assert farm.ask("node", "--retire", "--data", "birch") == {"handed_over": 1, "retired": True}
    assert farm.birch.wait() == 0


def test_retire_asks_at_a_terminal(farm: Farm) -> None:
    command = "node", "--retire", "--data", farm.host.home() / "birch"
    assert "permanently" in reply_at_terminal("", *command, code=1)
    assert "permanently" in reply_at_terminal("n", *command, code=1, streams=["stdin", "stdout"])
    assert farm.birch.running
    assert "and retired" in reply_at_terminal("y", *command, code=0)


def test_a_retirement_names_the_drain_that_outlasts_it(farm: Farm) -> None:
    farm.run("host", "drain", "birch")
    wait_for(lambda: farm.members()["birch"].draining)
    assert "host resume birch" in farm.run("host", "retire", "birch", "-y").stderr


def test_retire_with_the_copy_of_a_directory_leaves_the_running_daemon_alone(farm):
    home = farm.host.home()
    farm.run("store", "backup", "copy", "--data", "birch")
    shutil.copy(home / "birch" / "last-start", home / "copy")
    with headrace.Node(data=home / "copy", cluster="elsewhere", force=True):
        assert "in use" in farm.run("node", "--retire", "--data", "copy", code=1).stderr
    assert farm.birch.running


def test_forget_shows_the_losses_and_refuses_a_live_host(farm):
    farm.run("queue", "set", "render", "topics=render", "scope=cluster", "--node", "birch")
    for topic in ("render", "render", "other"):
        farm.add(topic, "--node", "birch")
    farm.run("host", "drain", "birch")
    assert "host retire birch" in farm.run("host", "forget", "birch", "-y", code=1).stderr
    farm.birch.stop()
    wait_for(lambda: farm.state("birch") == "left")
    assert "host forget birch" in farm.run("host", "retire", "birch", "-y", code=1).stderr

    wait_for(lambda: "3 unfinished jobs (" in farm.run("host", "forget", "birch", code=2).stdout)
    asked = farm.run("host", "forget", "birch", code=2)
    assert "render 2" in asked.stdout
    assert "--yes" in asked.stderr
    assert farm.ask("queue", "list")["away"]
    forgotten = farm.run("members", "remove", "birch", "-y", "--json")
    assert json.loads(forgotten.stdout)["queues"] == {"render": 2, "default": 1}
    assert "queue move render anvil --force" in forgotten.stderr
    assert not farm.ask("queue", "list")["away"]
    assert not farm.members()["birch"].draining
    assert "warning" not in farm.run("queue", "move", "render", "anvil", "--force").stderr


def test_a_mistyped_store_setting_is_refused(node):
    for name, value in (("alone", False), (node.id, "false"), (node.id[::-1], False)):
        with pytest.raises(ValueError, match="headrace host forget"):
            node.settings[f"$store.{name}"] = value


@needs_root
def test_a_daemon_on_the_network_names_a_taken_port(lan: list[Machine]) -> None:  # noqa: F811
    options = "--insecure", "--no-beacon", "--listen"
    first = lan[0].daemon("first", *options, "tcp://10.93.0.1:7431")
    second = lan[0].daemon("second", *options, "tcp://10.93.0.1:7430")
    second.wait_for_log("needs the ports 7430 to 7431")
    first.stop()
    assert "daemon.next_port_taken" not in first.log()
