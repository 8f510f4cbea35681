"""`manage.py headrace_worker` with --burst, --reload and --foreground."""

from __future__ import annotations

import os

import postgres
import pytest
from django_site import Site, postgresql
from worker_site import LEAF

ERRANDS = """\
from shop.compat import task

@task
def errand(follow_up):
    if follow_up:
        errand.enqueue(False)
    print("errand", 1, follow_up)
"""


def prepare(folder, monkeypatch, database=None):
    """Returns a project in whose outbox table one errand waits."""
    (folder / "errands.py").write_text(ERRANDS)
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
    site = Site(folder, database)
    site.options["IMPORTS"] = ["errands"]
    site.run("""
        from errands import errand
        call_command("migrate", verbosity=0)
        errand.enqueue(True)
    """)
    return site


def store(site):
    return "--data", site.folder / "data", "--listen", "tcp://127.0.0.1:*"


def check_burst(site, *arguments):
    done = site.manage("headrace_worker", "--burst", *LEAF, *arguments, *store(site))
    assert done.returncode == 0, done.stderr
    assert sorted(done.stdout.splitlines()) == ["errand 1 False", "errand 1 True"]


def test_a_burst_empties_the_outbox_table(tmp_path, monkeypatch):
    check_burst(prepare(tmp_path, monkeypatch), "--processes=1", "--max-memory=1GB")


@pytest.mark.long
def test_a_burst_empties_an_outbox_table_in_postgresql(tmp_path, monkeypatch):
    with postgres.Server("fsync=off") as server:
        check_burst(prepare(tmp_path, monkeypatch, postgresql(server)), "--foreground")


@pytest.mark.ci
def test_a_reload_waits_until_the_tasks_can_be_imported(tmp_path, monkeypatch):
    site = prepare(tmp_path, monkeypatch)
    (tmp_path / "errands.py").write_text("def broken(:\n")
    with site.start_worker("--reload", "--foreground", *store(site)) as worker:
        worker.wait_for_log("starts again when a .py file changes")
        assert "SyntaxError" in worker.log()
        (tmp_path / "errands.py").write_text(ERRANDS.replace("1", "2"))
        worker.stdout.line_with("errand 2 False")
        assert worker.stop() == 0
