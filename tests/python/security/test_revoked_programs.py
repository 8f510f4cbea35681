"""Clients learn of revocations and keep them, and a revoked node or worker stops."""

import json
import sys
import textwrap

import pytest
from credentials import config_folder
from processes import DEADLINE, Process, Program, is_running, reserved_endpoint, run
from secure_machines import machines  # noqa: F401 - a fixture
from waiting import wait_for

# ruff: noqa: F811 - the tests take the imported fixture as an argument

CLIENT = """
import headrace, sys
client = headrace.connect(sys.argv[1:])
for line in sys.stdin:
    try:
        client.jobs.add("work", timeout=float(line))
        print("added", flush=True)
    except headrace.Error as error:
        print(type(error).__name__, flush=True)
"""


def python(machines, name, code, *arguments):
    command = [sys.executable, "-c", textwrap.dedent(code), *arguments]
    return machines.enter_context(Process(command, env=machines.env(name)))


def add(client, timeout=DEADLINE / 2):
    client.tell(timeout)
    return client.line()


def saved_revocations(machines, name):
    file = config_folder(machines.folder / name) / "revoked"
    return len(file.read_text().splitlines()) if file.exists() else 0


def jobs_at(machines, node):
    """Asks as the client `unaware`, which has never met a node that has the revocation."""
    listed = run("job", "list", "--json", "--node", node.endpoint, env=machines.env("unaware"))
    return json.loads(listed.stdout)


@pytest.fixture
def issued(machines):
    """The node `stolen` joins nobody in the tests of clients, so it never stops by itself."""
    machines.issue("a", "stolen", "unaware")
    machines.issue("web", role="client")
    return machines


@pytest.mark.parametrize("command", [["job", "add", "work"], ["pub", "news"]], ids=" ".join)
def test_a_short_command_learns_of_a_revocation_for_later_commands(issued, command):
    a, stolen = issued.start("a"), issued.start("stolen")
    issued.command(a, "revoke", "stolen")
    run(*command, "--node", a.endpoint, env=issued.env("web"))
    a.stop()
    for flags in [], ["--insecure", "--migrate"]:
        adding = "job", "add", "work", "--node", stolen.endpoint, *flags
        assert "revoked" in run(*adding, env=issued.env("web"), code=1).stderr
    assert jobs_at(issued, stolen) == []


@pytest.mark.ci
def test_a_client_with_several_endpoints_never_moves_to_a_revoked_node(issued):
    endpoint, spare = reserved_endpoint(), reserved_endpoint()
    a = issued.start("a", listen=endpoint)
    client = python(issued, "web", CLIENT, endpoint, spare)
    assert add(client) == "added"
    stolen = issued.start("stolen", listen=spare)
    issued.command(a, "revoke", "stolen")
    wait_for(lambda: saved_revocations(issued, "web"))
    a.stop()
    later = python(issued, "web", CLIENT, spare, endpoint)
    assert "added" not in (add(client, 2), add(later, 0.5))
    issued.start("a", listen=endpoint)
    assert add(client) == add(later) == "added"
    assert jobs_at(issued, stolen) == []


@pytest.mark.ci  # A client with one endpoint asks every 10 s.
def test_a_client_refuses_a_revoked_node_that_takes_the_place_of_its_node(issued):
    endpoint = reserved_endpoint()
    a = issued.start("a", listen=endpoint)
    client = python(issued, "web", CLIENT, endpoint)
    assert add(client) == "added"
    issued.command(a, "revoke", "stolen")
    wait_for(lambda: saved_revocations(issued, "web"))
    a.stop()
    stolen = issued.start("stolen", listen=endpoint)
    assert add(client, 2) != "added"
    assert jobs_at(issued, stolen) == []


@pytest.mark.ci
def test_a_client_that_cannot_save_a_revocation_works_and_warns_once(issued):
    a = issued.start("a")
    issued.command(a, "revoke", "stolen")
    env = issued.env("web") | {"XDG_CONFIG_HOME": "/dev/null"}
    done = run("job", "add", "work", "--node", a.endpoint, env=env)
    assert done.stderr.count("will forget a revocation") == 1


def write_pid_and_sleep(file):
    return f"echo $$ > {file}.new && mv {file}.new {file} && exec sleep 600"


def start_daemon(machines, node, file):
    config = machines.folder / "node.toml"
    config.write_text(f'[[consume]]\ntopic = "work"\ncommand = "{write_pid_and_sleep(file)}"')
    return machines.start("stolen", node, flags=["--config", config, "--drain=10m"])


def start_shell_worker(machines, node, file):
    arguments = "job", "run", "work", "--node", node.endpoint, "--drain=10m", "--", "sh", "-c"
    worker = Program(*arguments, write_pid_and_sleep(file), env=machines.env("stolen"))
    return machines.enter_context(worker)


def start_python_worker(machines, node, file):
    (machines.folder / "shop.py").write_text(f"""
import headrace, os, pathlib, time
app = headrace.App("shop")

@app.task(name="work")
def work():
    pathlib.Path("{file}.new").write_text(str(os.getpid()))
    os.rename("{file}.new", "{file}")
    time.sleep(600)
""")
    command = [sys.executable, "-m", "headrace", "worker", "shop:app", "--processes=1"]
    command += ["--node", node.endpoint, "--drain=10m"]
    return machines.enter_context(Process(command, env=machines.env("stolen"), cwd=machines.folder))


@pytest.mark.ci
@pytest.mark.parametrize("start", [start_daemon, start_shell_worker, start_python_worker])
def test_a_revoked_worker_stops_its_job_and_exits_with_1(machines, start):
    machines.issue("a", "stolen")
    a = machines.start("a")
    file = machines.folder / "pid"
    worker = start(machines, a, file)
    job = machines.command(a, "job", "add", "work").strip()
    worker.wait_until(file.exists)
    machines.command(a, "revoke", "stolen")
    assert worker.wait() == 1
    if start is not start_python_worker:  # A Python worker prints no log codes.
        assert "security.own_credential_revoked" in worker.log()
    assert "'stolen' has been revoked" in worker.stderr.lines()[-1]
    wait_for(lambda: not is_running(int(file.read_text())))

    def shown():
        return json.loads(machines.command(a, "job", "show", job, "--json"))

    wait_for(lambda: shown()["state"] == "QUEUED", DEADLINE, shown)
    assert shown()["errors"] == []


EMBEDDED = """
import asyncio, headrace, headrace.aio, sys

def outcome(call):
    try:
        call()
    except headrace.Error as error:
        return type(error).__name__

async def run_in_loop():
    async with headrace.aio.Node(join=sys.argv[1]) as node:
        await node.wait_ready(30)
        print("ready", flush=True)
        try:
            await node.run()
        except headrace.Error as error:
            print(type(error).__name__, flush=True)

if sys.argv[2] == "aio":
    asyncio.run(run_in_loop())
else:
    with headrace.Node(join=sys.argv[1]) as node:
        node.wait_ready(30)
        print("ready", flush=True)
        calls = node.run, node.run, lambda: node.jobs.add("work"), lambda: node.publish("news")
        print(*map(outcome, calls), flush=True)
"""


@pytest.mark.ci
def test_an_embedded_node_that_is_revoked_raises_forbidden(machines):
    machines.issue("a", "stolen")
    a = machines.start("a")
    programs = [python(machines, "stolen", EMBEDDED, a.endpoint, kind) for kind in ("sync", "aio")]
    assert [program.line() for program in programs] == ["ready", "ready"]
    machines.command(a, "revoke", "stolen")
    outcomes = [program.line() for program in programs]
    assert outcomes == ["Forbidden Forbidden Forbidden Closed", "Forbidden"]
    assert [program.wait() for program in programs] == [0, 0]


@pytest.mark.ci
def test_a_daemon_that_was_revoked_while_offline_stops_and_then_does_not_start_alone(machines):
    machines.issue("a", "stolen")
    a = machines.start("a")
    machines.command(a, "revoke", "stolen")
    node = "node", "--data", machines.folder / "data", "--listen", "tcp://127.0.0.1:*"
    assert "revoked" in run(*node, "--join", a.endpoint, env=machines.env("stolen"), code=1).stderr
    alone = run(*node, env=machines.env("stolen"), code=None)
    assert alone.returncode != 0 and alone.stdout == "" and "revoked" in alone.stderr
