"""What each role may do, tried with the real commands at a secure daemon on loopback."""

import json
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import headrace
import pytest
from credentials import environment, keygen
from processes import ANY_PORT, Daemon, Program, run
from waiting import wait_for

# The name of each credential, and its role. The credential "hall" is limited to the topic "sensor".
ROLES = {"admin": "node", "shop": "client", "hall": "client", "screen": "viewer"}

# Each command, and the credentials that may use it. OWN stands for the ID of a finished job of the
# topic "sensor.run", and FOREIGN for the ID of a finished job of the topic "payroll.run".
COMMANDS = [
    ("pub sensor.door", "admin shop hall"),
    ("pub sensor.door --retain -p open=yes", "admin shop hall"),
    ("pub sensor.door --durable --require 0", "admin shop hall"),
    ("pub payroll.paid", "admin shop"),
    ("pub payroll.paid --durable --require 0", "admin shop"),
    ("request sensor.ask --timeout 25", "admin shop hall"),
    ("request payroll.ask --timeout 25", "admin shop"),
    ("job add sensor.run --wait 25", "admin shop hall"),
    ("job add sensor.run --key sensor.1 --unique once", "admin shop hall"),
    ("job add sensor.run --key account-7", "admin shop"),
    ("job add sensor.run --queue default", "admin shop hall"),
    ("job add sensor.run -p $schedule=nightly", "admin"),
    ("job add sensor.run --tag schedule:nightly", "admin"),
    ("job add payroll.run", "admin shop"),
    ("job show OWN", "admin shop hall screen"),
    ("job wait OWN", "admin shop hall screen"),
    ("job show FOREIGN", "admin shop screen"),
    ("job wait FOREIGN", "admin shop screen"),
    ("job list", "admin screen"),
    ("job count", "admin screen"),
    ("members", "admin screen"),
    ("metrics", "admin screen"),
    ("topics", "admin screen"),
    ("queue list", "admin screen"),
    ("queue show default", "admin screen"),
    ("schedule list", "admin screen"),
    ("outbox list", "admin screen"),
    ("settings list", "admin screen"),
    ("queue set slow topics=slow", "admin"),
    ("schedule set yearly @yearly --job slow", "admin"),
    ("settings set colour=red", "admin"),
    ("outbox nudge", "admin"),
    ("register add counted null", "admin"),
    ("register list", "admin"),
]


@dataclass
class Cluster:
    folder: Path
    endpoint: str
    worker: headrace.Node

    def environment_of(self, credential: Path | None) -> dict[str, str]:
        """The environment of a machine that has no other credential than this one."""
        variables = environment(self.folder / "visitor") | {"HEADRACE_NODE": self.endpoint}
        return variables | ({"HEADRACE_CREDENTIAL": str(credential)} if credential else {})

    def credential(self, name: str) -> Path:
        return self.folder / "authority" / f"{name}.cred"

    def run_with(self, credential: Path | None, *words: str) -> subprocess.CompletedProcess[str]:
        return run(*words, env=self.environment_of(credential), code=None)

    def run(self, name: str, *words: str) -> subprocess.CompletedProcess[str]:
        return self.run_with(self.credential(name), *words)

    def start(self, name: str, *words: str) -> Program:
        return Program(*words, env=self.environment_of(self.credential(name)))

    def refused_calls(self) -> int:
        lines = self.run("admin", "metrics").stdout.splitlines()
        (line,) = (line for line in lines if line.startswith("headrace_calls_refused_total"))
        return int(line.split()[-1])


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    folder = tmp_path_factory.mktemp("roles")
    home = folder / "authority"
    for name, role in ROLES.items():
        keygen(home, name, role, ["sensor"] if name == "hall" else [])
    admin = str(home / "admin.cred")
    options = ("--data", str(folder / "data"), "--credential", admin)
    with (
        Daemon(*options, env=environment(home)) as daemon,
        headrace.Node(join=[daemon.endpoint], credential=admin) as worker,
    ):
        started = Cluster(folder, daemon.endpoint, worker)
        for topic in ("sensor", "payroll"):
            worker.consumer(f"{topic}.run")(lambda job: "done")
            worker.register(f"{topic}.ask", lambda event: event.reply({"by": "worker"}))
        wait_for(lambda: started.run("admin", "request", "payroll.ask").returncode == 0, 60)
        yield started


@pytest.fixture(scope="module")
def job_ids(cluster: Cluster) -> dict[str, str]:
    ids = {}
    for word, topic in (("OWN", "sensor.run"), ("FOREIGN", "payroll.run")):
        done = cluster.run("admin", "job", "add", topic, "--wait", "25", "--json")
        assert done.returncode == 0, done.stderr
        ids[word] = json.loads(done.stdout)["id"]
    return ids


def assert_refused(done: subprocess.CompletedProcess[str], name: str) -> None:
    assert (done.returncode, done.stdout) == (1, ""), done.stderr
    assert f"the credential '{name}' has the role {ROLES[name]}" in done.stderr


@pytest.mark.parametrize(("command", "allowed"), COMMANDS)
def test_a_command_works_for_exactly_the_roles_that_allow_it(
    cluster: Cluster, job_ids: dict[str, str], command: str, allowed: str
) -> None:
    words = [job_ids.get(word, word) for word in command.split()]
    for name in ROLES:
        done = cluster.run(name, *words)
        if name in allowed.split():
            assert done.returncode == 0, f"{name}: {done.stderr}"
        else:
            assert_refused(done, name)


def test_only_the_role_node_stops_a_job(cluster: Cluster) -> None:
    job = cluster.run("hall", "job", "add", "sensor.parked").stdout.strip()
    for name in ("shop", "hall", "screen"):
        assert_refused(cluster.run(name, "job", "stop", job), name)
    assert cluster.run("admin", "job", "stop", job).returncode == 0


@pytest.mark.parametrize("name", ROLES)
def test_every_role_can_subscribe(cluster: Cluster, name: str) -> None:
    topic = f"sensor.news.{name}"
    with cluster.start(name, "sub", topic, "--count", "1", "--json") as events:
        assert events.stderr.line() == "subscribed"
        assert cluster.run("hall", "pub", topic).returncode == 0
        assert json.loads(events.line())["topic"] == topic


@pytest.mark.parametrize("option", [["--take"], ["--group", "team"]])
def test_a_client_may_take_events_and_a_viewer_may_not(cluster: Cluster, option: list[str]) -> None:
    assert_refused(cluster.run("screen", "sub", "sensor.taken", *option), "screen")
    with cluster.start("hall", "sub", "sensor.taken", *option) as events:
        assert events.stderr.line() == "subscribed"


@pytest.mark.parametrize("pattern", ["*", "*.door", "payroll", "$sys.job"])
def test_a_client_with_topics_cannot_subscribe_to_others(cluster: Cluster, pattern: str) -> None:
    assert_refused(cluster.run("hall", "sub", pattern), "hall")


def test_a_refusal_is_counted_and_does_not_show_the_job(
    cluster: Cluster, job_ids: dict[str, str]
) -> None:
    before = cluster.refused_calls()
    done = cluster.run("hall", "job", "show", job_ids["FOREIGN"])
    assert_refused(done, "hall")
    assert "payroll" not in done.stderr
    assert cluster.refused_calls() > before


def test_the_limits_hold_at_a_node_that_forwards_calls(
    cluster: Cluster, job_ids: dict[str, str]
) -> None:
    through = ("--node", cluster.worker.endpoint)
    done = cluster.run("hall", "job", "add", "sensor.run", "--wait", "25", *through)
    assert done.returncode == 0, done.stderr
    assert_refused(cluster.run("hall", "job", "add", "payroll.run", *through), "hall")
    assert_refused(cluster.run("hall", "job", "wait", job_ids["FOREIGN"], *through), "hall")
    assert cluster.run("screen", "job", "list", *through).returncode == 0


@pytest.mark.parametrize("name", ["shop", "screen"])
def test_only_the_role_node_can_run_a_node(cluster: Cluster, tmp_path: Path, name: str) -> None:
    options = ("--data", str(tmp_path / "data"), "--listen", ANY_PORT, "--join", cluster.endpoint)
    done = cluster.run(name, "node", *options)
    assert done.returncode != 0
    assert "role" in done.stderr


def test_a_stranger_adds_no_job(cluster: Cluster, tmp_path: Path) -> None:
    foreign = keygen(tmp_path / "elsewhere", "admin")
    for credential, reason in ((foreign, "authority"), (None, "credential")):
        done = cluster.run_with(credential, "job", "add", "stranger")
        assert (done.returncode, done.stdout) == (1, "")
        assert reason in done.stderr
    listed = cluster.run("admin", "job", "list", "--topic", "stranger", "--json")
    assert json.loads(listed.stdout) == []


def test_each_role_finds_the_default_node_by_its_name(cluster: Cluster) -> None:
    name = next(one.name for one in cluster.worker.members() if one.endpoint == cluster.endpoint)
    for credential in ("admin", "shop"):
        done = cluster.run(credential, "pub", "sensor.door", "--node", name)
        assert done.returncode == 0, done.stderr
