"""A worker warns where it cannot do what its user probably expects."""

import sys

import headrace
import pytest
from headrace._worker import cpu_quota, key_checks, options
from waiting import wait_for
from worker_site import DEADLINE, LOOPBACK, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

LAB = """\
import logging, headrace
logging.basicConfig(filename="log", level="WARNING", format="%(headrace_code)s %(message)s")
logging.root.handlers[0].addFilter(logging.Filter("headrace"))
app = headrace.App("lab", queues={"declared": {}})

@app.task(queue="gpu")
def infer() -> int:
    return 2
"""


def logged(site, code):
    lines = (site.folder / "log").read_text().splitlines()
    return [line for line in lines if line.startswith(f"{code} ")]


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["--processes=2", "--foreground"])
def test_an_edit_causes_one_warning(site, mode):
    (site.folder / "lab.py").write_text(LAB)
    _, client = site.back_end(mode, app="lab")
    (site.folder / "lab.py").write_text(LAB)  # The same content is no edit.

    def run_jobs():
        for job in [client.jobs.add("lab.infer", queue="gpu") for _ in range(20)]:
            assert job.result(DEADLINE) == 2
        return logged(site, "worker.code_changed")

    assert not run_jobs()
    (site.folder / "lab.py").write_text(LAB.replace("return 2", "return 3"))
    wait_for(run_jobs, DEADLINE)
    [line] = run_jobs()
    assert "the module lab has changed" in line


@pytest.mark.slow
def test_a_worker_warns_of_an_eager_app(site):
    (site.folder / "lab.py").write_text(LAB + "app.eager = True\n")
    site.back_end(app="lab")
    assert logged(site, "worker.app_is_eager")


@pytest.mark.parametrize(
    ("group", "files", "fitting"),
    [
        ("0::/", {"cpu.max": "150000 100000"}, 2),
        ("0::/a/b", {"a/cpu.max": "50000 100000", "a/b/cpu.max": "300000 100000"}, 1),
        ("0::/", {"cpu.max": "max 100000"}, None),
        ("0::/", {"cpu.max": "350000 100000"}, None),
        ("3:cpu,cpuacct:/a", {"cpu/cpu.cfs_quota_us": "300", "cpu/cpu.cfs_period_us": "100"}, 3),
        ("3:cpu:/a", {"cpu/a/cpu.cfs_quota_us": "-1", "cpu/a/cpu.cfs_period_us": "100"}, None),
        ("", {}, None),
    ],
)
def test_a_cpu_quota_below_four_processes_causes_a_warning(tmp_path, caplog, group, files, fitting):
    files = {f"sys/fs/cgroup/{name}": text for name, text in files.items()}
    for name, text in (files | {"proc/self/cgroup": group}).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text + "\n")
    cpu_quota.warn_of_cpu_quota(4, tmp_path)
    assert f"--processes {fitting} " in caplog.text if fitting else not caplog.text


def test_only_the_default_number_of_processes_is_compared_with_the_quota():
    assert options.parse(["lab"]).has_default_processes
    assert not options.parse(["lab", "--processes=4"]).has_default_processes


@pytest.mark.slow
def test_a_queue_that_nothing_uses_causes_a_warning(site):
    (site.folder / "lab.py").write_text(LAB)
    with headrace.Node(data=site.folder / "store") as node:
        node.queues["routed"].set(topics=["lab.>"])
        node.queues["gpus"].set()
        limits = [f"--limit={name}=1" for name in ("gpu", "gpus", "infer", "routed", "declared")]
        site.start(f"--node={node.endpoint}", *limits, app="lab")
        site.start(f"--node={node.endpoint}", "--queues=default,routet", app="lab")
    gpus, infer, routet = logged(site, "worker.queue_unused")
    assert "--limit names the queue gpus" in gpus and gpus.endswith("did you mean 'gpu'?")
    assert infer.endswith("did you mean 'gpu', the queue of the task lab.infer?")
    assert "--queues names the queue routet" in routet and routet.endswith("'routed'?")


WINDOWS = """
import asyncio, time
app.queues = {"week": {"keep": "7d"}, "routed": {"keep": "7d", "topics": ["far.>"]}}

def pause() -> None:
    time.sleep(0.01)

app.task(pause, name="forgotten", unique="a", unique_for="7d")
app.task(pause, name="kept", unique="a", unique_for="7d", queue="week")
app.task(pause, name="far.kept", unique="a", unique_for="7d")
"""


@pytest.mark.slow
def test_a_worker_warns_of_unfitting_unique_windows_and_a_repeated_limit(site):
    (site.folder / "lab.py").write_text(LAB + WINDOWS)
    _, client = site.back_end("--limit=gpu=1", "--limit=gpu=2", app="lab")
    [line] = logged(site, "worker.limit_repeated")
    assert "queue gpu" in line and "the last one, 2," in line
    [line] = logged(site, "task.unique_for_too_long")
    assert "task forgotten" in line and "{'default': {'keep': '7d'}}" in line


KEYS = """
app.queues = {"shared": {"scope": "cluster"}}

def book(account: str = "a") -> None:
    pass

app.task(book, name="everywhere", unique="{account}", queue="shared")
app.task(book, name="local", key="{account}")
"""


@pytest.mark.slow
def test_a_worker_warns_where_the_keys_of_a_task_do_not_hold(site):
    (site.folder / "lab.py").write_text(LAB + KEYS)
    worker, client = site.back_end(app="lab")
    client.jobs.add("local", key="a").result(DEADLINE)
    assert not logged(site, "task.keys_per_store")

    site.start("--data=other", *LOOPBACK, f"--join={worker.ready['listen']}", app="lab")
    [line] = logged(site, "task.keys_per_store")
    assert "2 stores" in line and "two jobs of local with" in line


@pytest.mark.slow
def test_a_replica_set_counts_as_one_store(tmp_path, caplog):
    app = headrace.App("lab")
    app.task(lambda: None, name="book", key="ledger")

    def warnings_with(members):
        wait_for(lambda: len(host.members()) == members, DEADLINE)
        caplog.clear()
        key_checks.warn_of_several_stores(app, host)
        return [line for line in caplog.messages if "key= and unique=" in line]

    with headrace.Node(name="host", data=tmp_path / "host") as host:
        host.replicas.create("main", ["host"])
        members = len(host.members())
        assert warnings_with(members) == []
        with headrace.Node(data=tmp_path / "other", join=host.endpoint):
            [line] = warnings_with(members + 1)
        assert "2 stores" in line


CARELESS = """
import sentry_sdk, time
from headrace.sentry import HeadraceIntegration

@app.around_worker
def start_sentry():
    sentry_sdk.init(integrations=[HeadraceIntegration()], auto_enabling_integrations=False)
    yield

@app.around_job
def swallow(job):
    try:
        yield
    except (KeyError, headrace.Retry):
        pass

@app.task
def missing() -> None:
    raise KeyError

@app.task(max_attempts=1)
def busy() -> None:
    raise headrace.Retry

@app.task(max_attempts=1)
async def async_busy() -> None:
    raise headrace.Retry

@app.task(max_attempts=1)
def debugged() -> None:
    breakpoint()
    print("not reached")

@app.task
def long() -> None:
    open("began", "w").close()
    while not headrace.current_job().stopping:
        time.sleep(0.01)
"""


@pytest.mark.slow
def test_a_worker_warns_of_mistakes_in_hooks_and_tasks(site):
    (site.folder / "lab.py").write_text(LAB + CARELESS)
    worker, client = site.back_end("--drain=0", app="lab")
    assert len(logged(site, "worker.sentry_too_late")) == 1

    assert client.jobs.add("lab.missing").result(DEADLINE) is None
    for task in "busy", "async_busy":  # The hook cannot swallow Retry.
        with pytest.raises(headrace.JobFailed, match="another attempt"):
            client.jobs.add(f"lab.{task}").result(DEADLINE)

    end_of_pdb = "SystemExit" if sys.version_info >= (3, 14) else "BdbQuit"
    with pytest.raises(headrace.JobFailed, match=end_of_pdb):
        client.jobs.add("lab.debugged").result(DEADLINE)
    assert "--foreground" in logged(site, "job.handler_failed")[0]

    job = client.jobs.add("lab.long")
    wait_for((site.folder / "began").exists, DEADLINE)
    assert worker.stop() == 0
    with headrace.Node(data=site.folder / "data") as node:
        assert node.jobs.get(job.id).state == "QUEUED"
