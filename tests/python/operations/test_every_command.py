"""Every command of the help, in a terminal, with --json, and with an error under --json.

A new command needs a row in ROWS. Scripts read the keys in a row, so never remove a key.
"""

from __future__ import annotations

import itertools
import json
import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from string import Template

import headrace
import pytest
from commands import WITHOUT_AND_WITH_BENCH, read_pages
from processes import ANY_PORT, DEADLINE, PROGRAM, Daemon, Process, Terminal, closed_port, run
from waiting import wait_for


@dataclass(frozen=True)
class Row:
    """One command. In its command lines, $new is a name that no other run has used."""

    command: str
    arguments: str
    keys: str  # Of the JSON object, or of each object in a list. Empty if there are no objects.
    codes: tuple[int, ...] = (0,)
    before: str = ""  # Commands to run first, separated by ";". $out is the last one's output.
    spare: str = ""  # "running" or "stopped": a further daemon with the name $new.
    until: str = ""  # The command keeps running, and gets SIGTERM after it has printed this text.
    wide: bool = False  # The output is data or a log, whose lines are not wrapped.


MEMBER = """id name state endpoint incarnation tags endpoints advert_version since round_trip_us
    clock_skew_ms security credential host version has_store draining key revoked leaf"""
JOB = """id topic queue state level priority attempt max_attempts deliveries owner consumer added
    not_before started finished result error errors traceback params kept payload_bytes added_by
    by_client key unique title tags correlation_id expires progress log log_dropped probation
    crashes stopping retry_of retried_as why worker delivery_log delivery_log_dropped
    credential tenant workflow parent parts headers kill_at deadline"""
TALLY = "count refused why away"
FIGURES = """queued delayed active oldest succeeded failed cancelled failed_jobs stopped unhandled
    unconsumed oldest_unconsumed wait run away"""
QUEUE = f"{FIGURES} name type options home owners topics consumers failing why"
SCHEDULE = """name when tz job event state next last_firing outcome counts catch_up overlap jitter
    first last failover home home_name fires_at fires_at_name declarer orphan remark"""
SETTING = "name value version node"
STATUS = "status cluster node time troubles hosts queues schedules durable_events"
SUBSCRIPTION = "id topic sink aside where group overflow queue offered acted failed dropped left"
REGISTRATION = "number topic action settings values offered acted failed dropped error"
STORED_EVENT = """id number destination state topic params headers payload payload_bytes time
    attempts error"""
CREDENTIAL = "name role topics cluster key"
AUTHORITY = "folder key protected previous"
REPLICA_SET = "id name state primary survives term hosts warnings"

ADD_JOB = "job add idle.frame frame:=7"
ADD_STOPPED_JOB = f"{ADD_JOB} --tag $new; job stop $out"
ADD_QUEUE = "queue set $new topics=$new"
ADD_SCHEDULE = "schedule set $new 'daily 03:00' --job idle.report"
ADD_DURABLE = "register add $new null durable=$new"
ADD_SET = "replicas create main solo --node $replicated"
NEW_AUTHORITY = "authority replace --authority $new"  # Leaves the default authority as it is.
LISTEN = f"--listen {ANY_PORT}"

# fmt: off
ROWS = [
    Row("node", f"--data $new {LISTEN}", "name id data listen", until="data", wide=True),
    Row("reload", "", "node file changes omitted"),
    Row("status", "--timeout 20s", STATUS, codes=(1, 2)),  # 2 if this machine's disk is full.
    Row("console", "--http 0", "url address token", until="token="),
    Row("gateway", "--http 0 --tokens tokens.toml", "url", until="url", wide=True),
    Row("gateway token", "$new", "name secret entry"),
    Row("members", "", MEMBER),
    Row("host drain", "birch", "host draining idle jobs awaited"),
    Row("host resume", "birch", "host was_drained pauses_lifted"),
    Row("host retire", "$new --yes", "handed_over retired", spare="running"),
    Row("host forget", "$new --yes", "host id unfinished queues home_of durable_events",
        spare="stopped"),
    Row("replicas create", "main solo --node $replicated", REPLICA_SET),
    Row("replicas list", "--node $replicated", REPLICA_SET, codes=(0, 1), before=ADD_SET),
    Row("replicas add", "main solo --node $replicated", REPLICA_SET, before=ADD_SET),
    Row("replicas promote", "main solo --node $replicated", REPLICA_SET, before=ADD_SET),
    Row("metrics", "", "name kind value help"),
    Row("settings list", "", SETTING, before="settings set $new=1"),
    Row("settings get", "$new", SETTING, before="settings set $new=1"),
    Row("settings set", "$new:=128", "name value"),
    Row("settings remove", "$new", "name", before="settings set $new=1"),
    Row("store backup", "$new --data anvil", "dir rows bytes source"),
    Row("store restore", "backup --data $new", "data replaced unfinished lost repeated"),
    Row("store check", "backup", "rows bytes unreadable sound lost damage notes spaces"),
    Row("store dump", "backup", "space key bytes", wide=True),
    Row("store repair", "$new --data backup", "dir before after jobs"),
    Row("job add", "idle.frame frame:=7", "id level"),
    Row("job list", "", JOB),
    Row("job show", "$failed", JOB),
    Row("job log", "$failed", "line text"),
    Row("job parts", "$parent", "index id state result error finished retried_as", wide=True),
    Row("job wait", "$failed", JOB, codes=(1,), wide=True),
    Row("job count", "", TALLY),
    Row("job stop", "$out", "id", before=ADD_JOB),
    Row("job remove", "$out", "id", before=ADD_JOB),
    Row("job change", "$out --priority 9", "id", before=ADD_JOB),
    Row("job retry", "--tag $new --state stopped -y", f"{TALLY} ids", before=ADD_STOPPED_JOB),
    Row("job run", "$new --wait 0 -- true",
        "id topic attempt outcome error cannot_run started finished seconds",
        before="job add $new", until="succeeded", wide=True),
    Row("queue list", "", f"{FIGURES} queues suspended_nodes"),
    Row("queue show", "render", QUEUE),
    Row("queue set", "$new topics=$new concurrency=2", "name options made"),
    Row("queue suspend", "$new", "suspended", before=ADD_QUEUE),
    Row("queue resume", "render", "resumed"),
    Row("queue drain", "$new", "drained", before=ADD_QUEUE),
    Row("queue move", "$new birch", "moved", before=f"{ADD_QUEUE} scope=cluster"),
    Row("queue purge", "$new --yes", TALLY, before=f"{ADD_QUEUE}; job add $new"),
    Row("queue remove", "$new", "removed", before=ADD_QUEUE),
    Row("schedule list", "", SCHEDULE),
    Row("schedule show", "nightly", SCHEDULE),
    Row("schedule set", "$new 'daily 03:00' --job idle.report", SCHEDULE),
    Row("schedule suspend", "$new", SCHEDULE, before=ADD_SCHEDULE),
    Row("schedule resume", "nightly", SCHEDULE),
    Row("schedule run", "$new", "id event skipped", before=ADD_SCHEDULE),
    Row("schedule move", "$new birch", SCHEDULE, before=ADD_SCHEDULE),
    Row("schedule remove", "$new", "removed", before=ADD_SCHEDULE),
    Row("worker", f"tasks:app --processes 1 {LISTEN}", "name id data listen tasks",
        until="tasks", wide=True),
    Row("pub", "sensor.hall celsius:=21.5", "id destinations dropped"),
    Row("sub", "$new --latest --count 1", "topic params payload headers node id time seq",
        before="pub $new n:=1 --retain"),
    Row("request", "echo hello --timeout 20s", "params payload node error"),
    Row("topics", "", SUBSCRIPTION),
    Row("register add", "$new null", "number"),
    Row("register list", "", REGISTRATION),
    Row("register remove", "$out", "removed", before="register add $new null"),
    Row("outbox list", "", 
"destinations held no_destination running unmatched unmatched_percent unmatched_topics "
"unrouted"),
    Row("outbox rows", "billing --state pending", STORED_EVENT, before="pub order --durable"),
    Row("outbox show", "$id billing", STORED_EVENT, before="pub order --durable --id $id"),
    Row("outbox retry", "", "retried"),
    Row("outbox discard", "--yes", "discarded"),
    Row("outbox replay", "audit --since 1h", "replayed oldest damaged", codes=(1,), wide=True),
    Row("outbox pause", "billing", "paused"),
    Row("outbox resume", "audit", "resumed"),
    Row("outbox drop", "billing --yes", "dropped"),
    Row("outbox remove", "$new --yes", "removed", before=ADD_DURABLE),
    Row("outbox stop", "--node $birch", "stopped"),
    Row("outbox start", "--node $birch", "started"),
    Row("outbox relay", "", "sent"),
    Row("outbox nudge", "", "nudged"),
    Row("outbox purge", "", "purged"),
    Row("outbox schema", "--dialect sqlite", "", wide=True),
    Row("pair", "--address 127.0.0.1 --port 0", "host port code", codes=(-signal.SIGTERM,),
        until="127.0.0.1"),
    Row("keygen", "$new", f"{CREDENTIAL} path"),
    Row("keys", "", f"{CREDENTIAL} authority issued revoked own"),
    Row("revoke", "$new --node $secure", f"{CREDENTIAL} node members", before="keygen $new"),
    Row("authority show", "--authority $new", AUTHORITY, before=NEW_AUTHORITY),
    Row("authority protect", "--authority $new --remove", AUTHORITY, before=NEW_AUTHORITY),
    Row("authority move", "$new.moved --authority $new", AUTHORITY, before=NEW_AUTHORITY),
    Row("authority replace", "--authority $new", AUTHORITY),
    Row("authority trust", "$authority --credential $new.cred", "name path authorities changed",
        before="keygen $new"),
    Row("authority finish", "--authority $new --force", AUTHORITY, before=NEW_AUTHORITY),
    Row("bench latency", "--count 5", "count p50_us p99_us p999_us"),
    Row("bench relay",
        "--count 5 --rounds 1 --singles 1 --idle 0.01 --writers 1 --write-seconds 0.01 --dir .",
        "count publish_per_s sqlite_per_s"),
    Row("completion", "bash", "", wide=True),
    Row("manual", "$new", "folder pages"),
]
# fmt: on

# These print as the two benchmarks above do, but together they take too long. Only their errors are
# tested here. tests/system/bench and cli/test_bench.py check their reports.
SLOW_BENCHMARKS = """limits events jobs tasks backlog travel schedules turns outbox idle scrape mesh
    neighbours console gateway join compare replicas leaves workflows changes all"""
ALL_ROWS = ROWS + [Row(f"bench {name}", "", "") for name in SLOW_BENCHMARKS.split()]
# These need a set of several hosts, or end the set. replicas/test_replica_commands.py checks their
# output.
ALL_ROWS += [
    Row("replicas remove", "main solo", ""),
    Row("replicas recover", "main --force", ""),
    Row("replicas dissolve", "main --heir solo --yes", ""),
    Row("store salvage", "replica.kept-1", ""),  # In replicas/test_replica_salvage.py.
]
# This needs a lost receiver. replicas/test_replica_routing.py checks its output.
ALL_ROWS.append(Row("outbox forward", "billing@anvil billing@birch", ""))
KEY_COMMANDS = {"pair", "keygen", "keys", "revoke", "authority"}
# These take --node, but a missing node is not an immediate error for them.
PATIENT_COMMANDS = {"status", "store backup", "worker", "revoke", "gateway"}

CONFIG = """
name = "anvil"
tag = {gpu = "a100", room = "basement-behind-the-server-room"}
queue.render = {topics = "render.>", concurrency = 4}
schedule = [{name = "nightly", when = "daily 03:00", job = "idle.clean-the-scratch-folders"}]
register = [
  {topic = "order", action = "log", file = "orders-for-the-billing.log", durable = "billing"},
  {topic = "order", action = "null", durable = "audit"},
]
[[consume]]
topic = "render.>"
command = "echo 'the texture wood.png is missing' >&2; exit 3"
"""


class Cluster:
    """The daemons anvil and birch, a node that replies, a failed job and a backup.

    A third daemon is a secure cluster of its own, for the commands that need credentials.
    The daemon solo is also alone, and hosts a replica set.
    """

    def __init__(self, folder: Path, cleanup: ExitStack) -> None:
        self.folder = folder
        self.numbers = itertools.count(1)
        (folder / "node.toml").write_text(CONFIG)
        (folder / "tokens.toml").write_text(run("gateway", "token", "shop").stdout)
        (folder / "tasks.py").write_text(
            'import headrace\napp = headrace.App("a")\n@app.task\ndef rest() -> None: ...\n'
        )
        anvil = Daemon("--config", "node.toml", "--data", "anvil", cwd=folder)
        self.endpoint = cleanup.enter_context(anvil).endpoint
        self.node = cleanup.enter_context(headrace.Node(name="replier", join=[self.endpoint]))
        self.node.wait_ready(DEADLINE)
        self.node.on("echo")(lambda event: event.is_request and event.reply(payload=event.payload))
        wait_for(lambda: json.loads(self.run("pub echo --json").stdout)["destinations"])
        self.values = {"birch": cleanup.enter_context(self.daemon("birch")).endpoint}
        self.run("keygen first")
        self.values["authority"] = json.loads(self.run("authority show --json").stdout)["key"]
        secure = Daemon("--data", "secure", "--credential", "first.cred", cwd=folder)
        self.values["secure"] = cleanup.enter_context(secure).endpoint
        solo = Daemon("--name", "solo", "--data", "solo", cwd=folder)
        self.values["replicated"] = cleanup.enter_context(solo).endpoint
        failed = self.run("job add render.frame scene=the-long-intro frame:=7 --wait", code=1)
        self.values["failed"] = failed.stdout.split()[0]
        failed = self.run("job add render.frame --then idle.encode --wait", code=1)
        self.values["parent"] = failed.stdout.split()[0]
        self.run("outbox pause billing")
        self.run("store backup backup --data anvil")

    def daemon(self, name: str) -> Daemon:
        daemon = Daemon("--name", name, "--data", name, "--join", self.endpoint, cwd=self.folder)
        self.wait_until(name, "alive")
        return daemon

    def wait_until(self, name: str, *states: str) -> None:
        def known() -> bool:
            members = json.loads(self.run("members --json").stdout)
            return any(one["name"] == name and one["state"] in states for one in members)

        wait_for(known)

    def environment(self, command: str) -> dict[str, str]:
        env = os.environ | {"HEADRACE_NODE": self.endpoint, "VIRTUAL_ENV": sys.prefix}
        if command.partition(" ")[0] in KEY_COMMANDS:  # Only these commands get a credential.
            env["XDG_CONFIG_HOME"] = str(self.folder / "keys")
        return env | {"COLUMNS": "80"}

    def run(self, line: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        return run(*shlex.split(line), code=code, cwd=self.folder, env=self.environment(line))

    @contextmanager
    def prepared(self, row: Row) -> Iterator[list[str]]:
        """Sets the scene for one run of the row, and gives the row's arguments."""
        number = next(self.numbers)
        values = self.values | {"new": f"new{number}", "id": f"{number:032x}"}
        with ExitStack() as cleanup:
            if row.spare:
                spare = cleanup.enter_context(self.daemon(values["new"]))
                if row.spare == "stopped":
                    assert spare.stop() == 0, spare.report()
                    self.wait_until(values["new"], "left", "dead")
            for line in filter(None, row.before.split(";")):
                values["out"] = self.run(Template(line).substitute(values)).stdout.strip()
            yield shlex.split(Template(row.arguments).substitute(values))

    def output(self, row: Row, *flags: str, terminal: bool = False) -> str:
        """Runs the row with standard output at a terminal or a pipe, and returns that output."""
        env = self.environment(row.command)
        options = {"stdin": subprocess.DEVNULL, "cwd": self.folder, "env": env}
        if terminal:  # A command that runs until it is stopped may only log.
            options["streams"] = ["stdout", "stderr"] if row.until else ["stdout"]
        with self.prepared(row) as arguments:
            command = [PROGRAM, *row.command.split(), *flags, *arguments]
            with (Terminal if terminal else Process)(command, **options) as process:
                if row.until:
                    process.wait_until(
                        lambda: not process.running or row.until in process.stdout.text()
                    )
                    process.terminate()
                assert process.wait() in row.codes
        return process.stdout.text()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with ExitStack() as cleanup:
        yield Cluster(tmp_path_factory.mktemp("commands"), cleanup)


@pytest.fixture(scope="module")
def pages() -> dict[str, str]:
    """The help of each command that is not a group of commands."""
    found = {" ".join(command): text for command, text in read_pages().items()}
    return {name: text for name, text in found.items() if " COMMAND [OPTION...]\n" not in text}


def is_bench(command: str) -> bool:
    return command.partition(" ")[0] == "bench"


def each_of(rows: list[Row]) -> pytest.MarkDecorator:
    cases = [
        pytest.param(row, id=row.command, marks=[pytest.mark.ci] if is_bench(row.command) else [])
        for row in rows
    ]
    return pytest.mark.parametrize("row", cases)


@pytest.mark.slow
@pytest.mark.parametrize("bench", WITHOUT_AND_WITH_BENCH)
def test_every_command_of_the_help_has_a_row(pages: dict[str, str], bench: bool) -> None:
    rows = [row.command for row in ALL_ROWS if is_bench(row.command) == bench]
    assert sorted(rows) == sorted(name for name in pages if is_bench(name) == bench)


@each_of(ROWS)
def test_text_fits_a_terminal(cluster: Cluster, row: Row) -> None:
    text = cluster.output(row, terminal=True).replace(str(cluster.folder), ".")
    too_wide = [line for line in text.splitlines() if len(line) > 80]
    assert row.wide or not too_wide, too_wide


@each_of([row for row in ROWS if row.command != "completion"])
def test_json_has_its_keys(cluster: Cluster, row: Row) -> None:
    lines = cluster.output(row, "--json").splitlines()
    values = [json.loads(line) for line in lines]
    items = [item for value in values for item in (value if isinstance(value, list) else [value])]
    assert items
    for item in items:
        assert [key for key in row.keys.split() if key not in item] == [], list(item)


@each_of(ALL_ROWS)
def test_an_error_is_json(cluster: Cluster, pages: dict[str, str], row: Row) -> None:
    """A command that needs a node finds none. Any other command gets a wrong option."""
    arguments, code, name = "--no-such-option", 2, "Invalid"
    if "\n  --node " in pages[row.command] and row.command not in PATIENT_COMMANDS:
        some_id = "1" * 32
        values = {"new": "new", "out": some_id, "id": some_id, "failed": some_id, "parent": some_id}
        arguments = row.arguments.replace("--node $birch", "").replace("--node $replicated", "")
        arguments = Template(arguments).substitute(values)
        arguments, code, name = f"--node 127.0.0.1:{closed_port()} {arguments}", 1, "Unreachable"
    done = cluster.run(f"{row.command} --json {arguments}", code)
    error = json.loads(done.stderr)["error"]
    assert (done.stdout, error["code"]) == ("", name)
    assert error["message"]
