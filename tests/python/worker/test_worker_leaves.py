"""Workers that are leaves. With HEADRACE_TEST_LEAVES=1, the other files test leaves too."""

import contextlib
import os
import resource
import signal
import sqlite3
import urllib.request
from pathlib import Path

import credentials
import headrace
import pytest
from headrace import outbox
from processes import (
    PROGRAM,
    Daemon,
    Process,
    Program,
    closed_port,
    reserved_endpoint,
    run,
    run_command,
)
from waiting import wait_for
from worker_site import COMMAND, DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

USED_CLIENT = {"heard": 7, "reply": 8, "durable": "Stored", "stores": ["hub"], "part": "done"}


def answer_requests(node):
    node.register("farm.double", lambda event: event.reply({"number": 2 * event.params["number"]}))


def leaves_of(node):
    return [one for one in node.members() if one.leaf and one.state == "alive"]


@pytest.mark.parametrize(("mode", "processes"), [("--threads=1", 2), ("--foreground", 1)])
def test_a_leaf_listens_nowhere_and_its_tasks_can_use_events(site, mode, processes):
    with headrace.Node(name="hub", data=site.folder / "hub") as hub:
        answer_requests(hub)
        worker = site.start("--leaf", "--node", hub.endpoint, mode, app="leaf_app:app")
        assert hub.jobs.add("farm.use_client").result(DEADLINE) == USED_CLIENT
        assert worker.ready["listen"] == ""
        wait_for(lambda: len(leaves_of(hub)) == processes == len(hub.members()) - 1)
        assert "farm.nothing" in hub.schedules and "farm.mail" in hub.queues


def test_only_the_store_of_a_worker_raises_its_limit_of_open_files(site):
    worker, client = site.back_end("--leaf", command=("prlimit", "--nofile=256:1000", *COMMAND))
    child = client.jobs.add("site.pid").result(DEADLINE)
    wait_for(lambda: [one.leaf for one in client.members()] == [False, True])
    assert resource.prlimit(worker.pid, resource.RLIMIT_NOFILE) == (1000, 1000)
    assert resource.prlimit(child, resource.RLIMIT_NOFILE) == (256, 1000)


def test_a_new_process_finds_a_store_after_the_named_node_has_gone(site):
    with headrace.Node(data=site.folder / "hub") as hub:
        with headrace.Node(join=hub.endpoint) as seed:
            seed.wait_ready(DEADLINE)
            site.start("--leaf", "--node", seed.endpoint)
        os.kill(site.started("hook.entered"), signal.SIGKILL)
        replacement = site.started("hook.entered", 2)
        assert hub.jobs.add("site.pid").result(DEADLINE) == replacement


CALLING_APP = """
import os, headrace
from worker_app import app

@app.task(name="site.stores")
def stores() -> str:
    return os.environ["HEADRACE_STORES"]

@app.task(name="site.call", max_attempts=1)
def call() -> None:
    with headrace.connect() as client:
        client.jobs.add("inner")
"""
CALLING_SCRIPT = (
    'echo "$HEADRACE_STORES"; [ "$HEADRACE_TOPIC" = site.stores ] || "$0" job add inner'
)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["--threads=1", "--foreground", "shell"])
def test_a_worker_passes_its_stores_on_and_remembers_them(site, kind, monkeypatch):
    monkeypatch.setenv("STATE_DIRECTORY", str(site.folder))
    (site.folder / "shop.py").write_text(CALLING_APP)

    def launch(endpoint):
        options = "--leaf", "--node", endpoint
        if kind != "shell":
            return site.launch(*options, kind, app="shop:app")
        command = "sh", "-c", CALLING_SCRIPT, PROGRAM
        return Program("job", "run", "site.*", "--wait=0", *options, "--", *command)

    def is_saved(store):
        files = site.folder.glob("headrace-stores/*")
        return any(store.id.encode() in file.read_bytes() for file in files if file.name.isdigit())

    with contextlib.ExitStack() as stack:
        seed = headrace.Node(name="anvil", data=site.folder / "seed", tags={"gpu": "yes"})
        named = stack.enter_context(seed).endpoint
        with launch(named):
            seed.jobs.add("site.stores").result(DEADLINE)
            later = stack.enter_context(headrace.Node(data=site.folder / "later", join=named))
            wait_for(lambda: later.id in later.jobs.add("site.stores").result(DEADLINE), DEADLINE)
            wait_for(lambda: is_saved(later), DEADLINE)
            seed.close()
            later.jobs.add("site.call").result(DEADLINE)
        wait_for(lambda: not leaves_of(later), DEADLINE)
        with launch(named):
            later.jobs.add("site.call").result(DEADLINE)
            wait_for(lambda: leaves_of(later))
            assert {(one.host, one.tags["gpu"]) for one in leaves_of(later)} == {("anvil", "yes")}
        assert later.jobs.count(topic="inner") == 2
        with launch(f"127.0.0.1:{closed_port()}") as with_other_seeds:
            assert with_other_seeds.wait() == 1

        address, pinned = later.endpoint, f"{later.id}@{later.endpoint}"
        later.close()
        stack.enter_context(headrace.Node(data=site.folder / "stranger", listen=address))
        with launch(named) as beside_stranger:
            assert beside_stranger.wait() == 1
        monkeypatch.setenv("HEADRACE_STORES", f"{named},{pinned}")
        for endpoint in named, pinned:
            with pytest.raises(headrace.Unreachable, match="another node has"):
                stack.enter_context(headrace.connect(endpoint)).members()


def test_the_tasks_of_a_member_worker_connect_without_the_seed(site):
    (site.folder / "shop.py").write_text(CALLING_APP)
    with headrace.Node(data=site.folder / "seed") as seed:
        site.start("--node", seed.endpoint, app="shop:app")
        with headrace.Node(data=site.folder / "later", join=seed.endpoint) as later:
            wait_for(lambda: later.id in later.jobs.add("site.stores").result(DEADLINE), DEADLINE)
            seed.close()
            later.jobs.add("site.call").result(DEADLINE)


def test_a_worker_needs_no_state_folder(site, node):
    with headrace.Node(join=node.endpoint) as seed:
        site.start("--leaf", "--node", seed.endpoint, env={"STATE_DIRECTORY": os.devnull})
    node.jobs.add("site.pid").result(DEADLINE)


def test_a_leaf_knows_whether_another_leaf_still_runs(node):
    from headrace._tasks.records import is_running  # noqa: PLC0415 - only this case is internal

    with headrace.Node(leaf=True, join=node.endpoint) as one:
        with headrace.Node(leaf=True, join=node.endpoint) as other:
            for leaf in one, other:
                leaf.wait_ready(DEADLINE)
            assert is_running(other.id, one)
        wait_for(lambda: not is_running(other.id, one))


@pytest.mark.parametrize("option", ["--listen=0", "--lan", "--private", "--allow-user=root"])
def test_a_leaf_refuses_the_options_for_listening(site, node, option):
    options = "--leaf", "--node", node.endpoint, option
    shell = run_command([PROGRAM, "job", "run", "a", *options, "--", "true"], code=None)
    for done in shell, site.run("worker_app:app", *options):
        assert done.returncode == 2
        assert f"listens nowhere; leave out {option.partition('=')[0]}" in done.stderr


def test_the_command_of_a_leaf_can_call_the_cluster(node):
    command = "--", PROGRAM, "job", "add", "inner"
    with Program("job", "run", "outer", "--leaf", "--node", node.endpoint, *command):
        inner = node.jobs.add("outer").result(DEADLINE).split()[0]
        assert node.jobs.get(inner).topic == "inner"
        wait_for(lambda: len(leaves_of(node)) == 1)


@pytest.fixture
def secure(tmp_path):
    """A secure store, and a credential with the role worker."""
    admin = credentials.keygen(tmp_path / "home", "admin")
    limited = credentials.keygen(tmp_path / "home", "farm", "worker", ["farm"])
    with headrace.Node(name="hub", data=tmp_path / "hub", credential=admin) as hub:
        yield hub, limited


def test_a_worker_with_the_role_worker_works_and_says_what_it_cannot_do(site, secure):
    hub, limited = secure
    answer_requests(hub)
    options = "--node", hub.endpoint, "--credential", limited
    worker = site.start(*options, "--http=127.0.0.1:0", app="leaf_app:app")
    assert hub.jobs.add("farm.use_client").result(DEADLINE) == USED_CLIENT
    wait_for(lambda: len(leaves_of(hub)) == 2)
    assert "farm.nothing" in hub.schedules
    hub.jobs.add("farm.fail")
    wait_for((site.folder / "failed").exists, DEADLINE)
    worker.wait_for_log("cannot make sure that these queues exist: farm.mail")
    worker.wait_for_log("cannot apply the app's options to these queues: farm.slow")
    assert list(hub.queues) == ["default"]
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(worker.ready["http"] + "/readyz", timeout=DEADLINE) as response:
        assert response.status == 200

    assert "--burst must count" in site.run("leaf_app:app", "--burst", *options).stderr


@pytest.mark.ci
@pytest.mark.parametrize("task_options", ["", "max_attempts=2"])
def test_a_task_outside_the_topics_of_the_credential_gets_one_message(site, secure, task_options):
    hub, limited = secure
    (site.folder / "mixed.py").write_text(
        "import headrace\napp = headrace.App('farm')\n"
        "@app.task(schedule='0 3 * * *')\ndef feed(): ...\n"
        f"@app.task(name='pay.out', {task_options})\nasync def pay(): ...\n"
    )
    done = site.run("mixed:app", "--processes=2", "--node", hub.endpoint, "--credential", limited)
    assert done.returncode == 1
    assert "Traceback" not in done.stderr and done.stderr.count("pay.out") == 1
    assert done.stderr.splitlines()[-1].startswith(
        "headrace worker: the credential 'farm' has the role worker for 'farm', so it may not "
        "consume the jobs at 'pay.out'; to add a topic, run "
        "`headrace pair --role worker --topic farm --topic TOPIC` on the machine that has created"
    )
    assert "farm.feed" not in hub.schedules


def test_a_shell_worker_passes_on_the_text_of_a_credential_with_the_role_worker(secure):
    hub, limited = secure
    env = os.environ | {"HEADRACE_CREDENTIAL": limited.read_text()}
    command = "--", PROGRAM, "job", "add", "farm.inner"
    with Program("job", "run", "farm.outer", "--node", hub.endpoint, *command, env=env):
        inner = hub.jobs.add("farm.outer").result(DEADLINE).split()[0]
        assert hub.jobs.get(inner).credential == "farm"


def test_a_daemon_raises_its_limit_of_open_files_for_its_leaves(tmp_path):
    with Daemon("--data", tmp_path, prefix=("prlimit", "--nofile=256:1000")) as daemon:
        assert resource.prlimit(daemon.pid, resource.RLIMIT_NOFILE) == (1000, 1000)


TICKING_APP = """
from worker_app import app, mark

@app.task(name="site.tick", schedule="every 1s")
def tick() -> None:
    mark("ticks")
"""


def test_a_leaf_relays_an_outbox_defines_schedules_and_follows_a_drain(site, node):
    (site.folder / "shop.py").write_text(TICKING_APP)
    with contextlib.closing(sqlite3.connect(site.folder / "shop.db")) as database:
        outbox.create(database)
        outbox.add(database, "site.pid", {"name": "relayed"})
        database.commit()
    site.start("--leaf", "--node", node.endpoint, "--database=sqlite:shop.db", app="shop:app")
    assert site.started("relayed") == site.started("ticks")

    run("host", "drain", node.name, "--wait", "--node", node.endpoint)
    job = node.jobs.add("site.pid")
    wait_for(lambda: "drain" in (job.info().why or ""))
    run("host", "resume", node.name, "--node", node.endpoint)
    job.result(DEADLINE)


@pytest.mark.slow
def test_a_worker_with_the_role_worker_restarts_without_its_seed(site, tmp_path):
    admin = credentials.keygen(tmp_path / "home", "admin")
    limited = credentials.keygen(tmp_path / "home", "farm", "worker", ["farm"])
    how = {"app": "leaf_app:app", "env": {"STATE_DIRECTORY": tmp_path}}
    with headrace.Node(data=tmp_path / "hub", credential=admin) as hub:
        with headrace.Node(join=hub.endpoint, credential=admin) as seed:
            seed.wait_ready(DEADLINE)
            options = "--node", seed.endpoint, "--credential", limited
            first = site.start(*options, **how)
            wait_for(lambda: list(tmp_path.glob("headrace-stores/*")), DEADLINE)
            first.stop()
        site.start(*options, **how)
        assert hub.jobs.add("farm.nothing").result(DEADLINE) == "done"


def test_a_worker_waits_for_its_first_store_only_if_asked(site):
    address = reserved_endpoint()
    command = [*COMMAND, "leaf_app:app", "--json", "--leaf", "--processes=1", "--node", address]
    options = {"cwd": Path(__file__).parent}
    assert "waiting" not in run_command(command, code=1, **options).stderr
    assert "for up to 0.3 s" in run_command([*command, "--wait=300ms"], code=1, **options).stderr
    with Process([*command, "--wait=unlimited"], **options) as worker:
        worker.wait_for_log("waiting (--wait)")
        with headrace.Node(data=site.folder / "hub", listen=address):
            worker.line()
            assert worker.stop() == 0
