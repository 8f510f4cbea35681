"""The programs of each release run on that release, and across the release and today's build."""

import contextlib
import os
import sqlite3
import sys

import pytest
from processes import Daemon, Process, run_command
from releases import RELEASES, ROOT, TODAY, run_frozen, since

pytestmark = [pytest.mark.long, pytest.mark.released]

# The files of a release use only what it added, so each later release runs them too.
FILES_AND_BUILDS = [(written, build) for written in since("0.3.0") for build in since(written)]


@pytest.mark.parametrize("release", RELEASES)
def test_the_programs_of_a_release_run_on_that_release(release):
    build = RELEASES[release]
    version = [sys.executable, "-c", "import headrace; print(headrace.__version__)"]
    assert run_command(version, env=build.environment).stdout.startswith(release)
    assert release in run_command([build.program, "--version"]).stdout
    run_frozen(build.files / "program.py", env=build.environment)
    run_frozen(build.files / "program.sh", build.program)


@pytest.mark.parametrize("older", ["commands", "daemon"])
@pytest.mark.parametrize(("written", "release"), FILES_AND_BUILDS)
def test_the_commands_of_one_build_use_the_daemon_of_the_other(written, release, older):
    builds = {"commands": TODAY, "daemon": TODAY, older: RELEASES[release]}
    script = RELEASES[written].files / "program.sh"
    run_frozen(script, builds["commands"].program, builds["daemon"].program)


@pytest.mark.parametrize("older", ["producer", "worker", "producer daemon", "worker daemon"])
@pytest.mark.parametrize(("written", "release"), FILES_AND_BUILDS)
def test_tasks_cross_between_a_release_and_today(tmp_path, written, release, older):
    builds = dict.fromkeys(("producer", "daemon", "worker"), TODAY)
    builds |= dict.fromkeys(older.split(), RELEASES[release])
    tasks = RELEASES[written].files / "typed_tasks.py"
    database = tmp_path / "tasks.db"
    write_rows = f"""if True:
        import sqlite3, typed_tasks, headrace.outbox
        with sqlite3.connect({str(database)!r}) as db:
            headrace.outbox.create(db)
            typed_tasks.enqueue_all("rows", db=db)
    """
    with Daemon("--data", tmp_path / "data", program=builds["daemon"].program) as daemon:

        def like(role):
            variables = {"HEADRACE_NODE": daemon.endpoint, "PYTHONDONTWRITEBYTECODE": "1"}
            return {"env": builds[role].environment | variables, "cwd": tasks.parent}

        run_command([sys.executable, "-c", write_rows], **like("producer"))
        command = [sys.executable, "-m", "headrace", "worker", "typed_tasks:app", "--processes=1"]
        with (
            Process([*command, "--database", f"sqlite:{database}"], **like("worker")) as worker,
            contextlib.closing(sqlite3.connect(database, timeout=60)) as db,
        ):
            left = "SELECT state, error FROM headrace_outbox"
            worker.wait_until(lambda: not db.execute(left).fetchall(), "the relay", interval=0.05)
            run_frozen(tasks, "new", "rows", **like("producer"))


@pytest.mark.timeout(330)
@pytest.mark.parametrize("release", since("0.2"))
def test_a_cluster_of_a_release_becomes_secure_in_rolling_restarts(release):
    """The script needs root. Without root, its exit code is 77 and this test fails."""
    environment = os.environ | {"HEADRACE_UPGRADE_FROM": RELEASES[release].package}
    script = [sys.executable, "-B", ROOT / "tests/netns/under_load.py", "upgrade"]
    done = run_command(script, env=environment, timeout=300)
    assert f"starting from {RELEASES[release].package}" in done.stdout
