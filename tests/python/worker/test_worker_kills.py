"""stop(kill_after=...) ends tasks and shell commands that ignore the stop."""

import asyncio
import json
import threading
import time
from datetime import datetime, timedelta, timezone

import headrace
import headrace.aio
import pytest
from headrace import WorkflowSpec
from processes import PROGRAM, Daemon, Process, is_running, reserved_endpoint, run
from replica_sets import cluster  # noqa: F401 - fixture
from waiting import wait_for
from worker_site import DEADLINE, LEAF, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixtures are arguments

DEAF_COMMAND = 'trap "" TERM; echo $$ >> "$HEADRACE_PARAM_name"; exec sleep 600'


def stopped(job):
    with pytest.raises(headrace.JobFailed):
        job.result(DEADLINE)
    info = job.info()
    assert (info.state, info.errors, info.kill_at) == ("STOPPED", [], None)
    return info


def hold(site, client, name, task="hold", **options):
    """Starts a task that ignores `stopping`. Returns its job and its process."""
    job = client.jobs.add(f"site.{task}", {"name": name}, **options)
    return job, site.started(name)


def test_a_kill_ends_the_process_and_costs_its_other_jobs_nothing(site):
    worker, client = site.back_end("--threads=2", "--drain=0")
    neighbour, _ = hold(site, client, "neighbour", max_attempts=1)
    job, process = hold(site, client, "hung", "hang_with_gil", key="k")
    at = ("--node", worker.ready["listen"])

    assert job.stop()
    assert job.info().kill_at is None
    before = datetime.now(timezone.utc)
    assert client.jobs.stop(job.id, kill_after="1h")
    due = job.info().kill_at
    assert before <= due - timedelta(hours=1) <= datetime.now(timezone.utc)
    assert job.stop(kill_after="2h")
    assert job.stop()
    assert job.info().kill_at == due
    assert f"its kill is due at {due:%Y-%m-%dT%H:%M:%S}" in run("job", "show", job.id, *at).stdout
    assert is_running(process)

    run("job", "stop", job.id, "--kill-after", "0", *at)
    (delivery,) = stopped(job).delivery_log
    assert (delivery.outcome, delivery.error) == ("stopped", "its process was killed")
    assert not is_running(process)
    assert f"job {job.id} at site.hang_with_gil was stopped" in worker.log()
    assert "in hang_with_gil" in worker.log()
    replacement = site.started("neighbour", 2)
    site.release("neighbour")
    assert neighbour.result(DEADLINE) == replacement
    assert (neighbour.info().errors, site.marks("hung")) == ([], [process])


def test_handles_and_workflows(site):
    worker, client = site.back_end("--threads=2", "--drain=10m")
    app = headrace.App("site", node=worker.ready["listen"])

    job, process = hold(site, client, "obedient", "obey")
    assert app.job(job.id).stop(kill_after="1h")
    stopped(job)
    assert client.jobs.add("site.pid").result(DEADLINE) == process

    async def kill(job):
        async with headrace.aio.connect(worker.ready["listen"]) as other:
            assert await app.job(job.id).astop(kill_after="1h")
            assert await (await other.jobs.handle(job.id)).stop(kill_after="1m")
            assert await other.jobs.stop(state="ACTIVE", kill_after=0) == 1

    job, _ = hold(site, client, "blocked", "block_loop")
    asyncio.run(kill(job))
    stopped(job)
    app.close()

    parts = [
        WorkflowSpec({"topic": "site.hold", "params": {"name": name}}) for name in ("one", "two")
    ]
    root = client.jobs.add_workflow(WorkflowSpec({"topic": "site.pid"}, parts))
    processes = [site.started("one"), site.started("two")]
    assert root.stop()
    assert root.stop(kill_after=0)  # The root has finished, and its parts are already stopping.
    wait_for(lambda: client.jobs.count(tag=f"workflow:{root.id}", state="STOPPED") == 3, DEADLINE)
    assert not any(map(is_running, processes))


@pytest.mark.ci
def test_a_shell_command_gets_the_chosen_time(site):
    with (
        Daemon("--data", site.folder / "data") as daemon,
        headrace.connect(daemon.endpoint) as client,
    ):
        at = ("--node", daemon.endpoint)
        command = [PROGRAM, "job", "run", "site.shell", "--parallel=2", "--drain=0", *LEAF, *at]
        with Process([*command, "--", "sh", "-c", DEAF_COMMAND], cwd=site.folder) as worker:
            patient, first = hold(site, client, "patient", "shell")
            usual, _ = hold(site, client, "usual", "shell")
            patient.stop(kill_after="1h")
            usual.stop()
            stopped(usual)
            assert is_running(first)

            began = time.monotonic()
            done = run(
                "job", "stop", "--topic=site.shell", "--kill-after=0.5s", "-y", "--json", *at
            )
            assert json.loads(done.stdout)["count"] == 1
            stopped(patient)
            assert time.monotonic() - began >= 0.5
            assert not is_running(first)

            last, process = hold(site, client, "last", "shell")
            last.stop(kill_after="1h")
            assert worker.stop() == 0
            assert not is_running(process)


def test_the_refusal_of_a_foreground_worker_names_the_option(site):
    _, client = site.back_end("--foreground")
    job, _ = hold(site, client, "held")
    with pytest.raises(headrace.Invalid, match="`headrace worker` without --foreground"):
        job.stop(kill_after=0)
    site.release("held")
    job.result(DEADLINE)


def test_a_handler_that_cannot_be_killed_is_refused(tmp_path):
    def work(job):
        started.append(job.id)
        released.wait(DEADLINE)

    started, released = [], threading.Event()
    with headrace.Node(data=tmp_path) as node:
        node.consume("work", work, parallel=2)
        job = node.jobs.add("work")
        waiting = node.jobs.add("other")
        wait_for(lambda: started)
        with pytest.raises(headrace.Invalid, match="kill_after: expected 0 or more"):
            job.stop(kill_after=-1)
        with pytest.raises(
            headrace.Invalid, match=f"cannot kill job {job.id}.*needs a shell worker"
        ):
            job.stop(kill_after=0)
        tally = node.jobs.stop(topic="*", kill_after=0)
        assert (tally, tally.refused, waiting.info().state) == (1, 1, "STOPPED")
        assert f"cannot kill job {job.id}" in tally.why
        done = run("job", "stop", job.id, "--kill-after=0", "--node", node.endpoint, code=None)
        assert (done.returncode != 0, done.stdout) == (True, "")
        assert "cannot kill" in done.stderr
        assert not job.info().stopping
        assert job.stop()

        root = node.jobs.add_workflow(
            WorkflowSpec({"topic": "other"}, [WorkflowSpec({"topic": "work"})])
        )
        wait_for(lambda: len(started) == 2)
        with pytest.raises(headrace.OutcomeUnknown, match="some of its jobs may go on running"):
            root.stop(kill_after=0)
        released.set()
        stopped(job)
        stopped(root)
        stopped(node.jobs.handle(started[1]))


@pytest.mark.ci
def test_the_kill_needs_no_owner_and_survives_its_restart(site):
    arguments, endpoint = ("--data", site.folder / "data"), reserved_endpoint()
    with Daemon(*arguments, listen=endpoint) as owner, headrace.connect(endpoint) as client:
        site.start("--node", endpoint, "--processes=2", "--threads=1", "--drain=10m")
        soon, first = hold(site, client, "soon", "ignore_stop")
        late, second = hold(site, client, "late")
        late.stop(kill_after="1h")
        due = late.info().kill_at
        soon.stop(kill_after=1)
        site.started("soon.told")
        owner.kill()
        wait_for(lambda: not is_running(first), DEADLINE)
        with Daemon(*arguments, listen=endpoint):
            stopped(soon)
            assert (late.info().kill_at, is_running(second)) == (due, True)
            late.stop(kill_after=0)
            stopped(late)
            assert not is_running(second)


@pytest.mark.ci
def test_the_kill_survives_a_failover(site, cluster):
    set_id = cluster.create()["id"]
    site.start(*(f"--node={endpoint}" for endpoint in cluster.endpoints))
    with headrace.connect(cluster.endpoints, owner="main", timeout=DEADLINE) as client:
        job, process = hold(site, client, "hung")
        job.stop(kill_after="1h")
        before = job.info()
        cluster.primary().kill(wipe=True)
        after = job.info(DEADLINE)
        assert (after.owner, after.kill_at) == (set_id, before.kill_at)
        assert job.stop(DEADLINE, kill_after=0)
        stopped(job)
        assert not is_running(process)
