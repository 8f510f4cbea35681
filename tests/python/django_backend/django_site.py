"""Runs the Django project in the folder `project`, always in processes of its own."""

from __future__ import annotations

import json
import os
import sys
import textwrap
from contextlib import contextmanager
from pathlib import Path

import postgres
from processes import Process, Terminal, closed_port, run_command
from worker_site import LEAF

PROJECT = Path(__file__).parent / "project"
PRELUDE = """
import os, time, django, headrace
django.setup()
from datetime import datetime, timedelta, timezone
from django.core.management import call_command
from django.db import connection, connections, transaction
from shop.compat import exceptions, task_backends
from shop.tasks import *

def until(result, holds):
    deadline = time.monotonic() + 60
    while result.refresh() or not holds(result):
        assert time.monotonic() < deadline, result
        time.sleep(0.01)
    return result

def finished(result):
    return until(result, lambda result: result.is_finished)

def raises(kind, call, *args, **kwargs):
    try:
        call(*args, **kwargs)
    except kind as error:
        return str(error)
    raise AssertionError(f"no {kind}")

def sent(result):
    with open(os.path.join(os.environ["SITE_FOLDER"], result.id)) as file:
        return file.read().splitlines()

def statuses(result, count):
    def found():
        return [line.split()[-1] for line in sent(result) if "task_finished" in line]
    until(result, lambda result: result.is_finished and len(found()) >= count)
    return found()
"""


def sqlite(file):
    options = {"transaction_mode": "IMMEDIATE", "timeout": 60}
    return {"ENGINE": "django.db.backends.sqlite3", "NAME": str(file), "OPTIONS": options}


def postgresql(server, **more):
    return {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": "postgres",
        "USER": "shop",
        "PASSWORD": postgres.PASSWORD,
        "HOST": str(server.folder),
        **more,
    }


class Site:
    """The project with its settings. Until a worker runs, no node listens at the backend's NODE."""

    def __init__(self, folder, database=None):
        self.folder = folder
        self.options = {"NODE": f"tcp://127.0.0.1:{closed_port()}"}
        backend = {
            "BACKEND": "headrace.django.Backend",
            "QUEUES": ["default", "emails"],
            "OPTIONS": self.options,
        }
        self.settings = {
            "DATABASES": {"default": database or sqlite(folder / "shop.db")},
            "TASKS": {"default": backend},
        }
        self._worker = None

    def manage(self, *arguments):
        return self._run("manage.py", *arguments)

    def manage_at_terminal(self, *arguments):
        return Terminal([sys.executable, "manage.py", *arguments], **self._context())

    def run(self, code):
        """Runs a script whose assertions must hold, and returns its output."""
        done = self._run("-c", PRELUDE + textwrap.dedent(code))
        assert done.returncode == 0, done.stderr + (self._worker.report() if self._worker else "")
        return done.stdout.strip()

    @contextmanager
    def worker(self, *arguments):
        """Runs a worker that stores the jobs, and requires that it ends without an error."""
        store = "--data", self.folder / "data", "--listen", "tcp://127.0.0.1:*"
        with self.start_worker(*store, *arguments) as self._worker:
            self.options["NODE"] = json.loads(self._worker.line())["listen"]
            yield self._worker
            assert self._worker.stop() == 0

    def start_worker(self, *arguments, **variables):
        command = [sys.executable, "manage.py", "headrace_worker", "--json", "--processes", "1"]
        return Process([*command, *LEAF, *arguments], **self._context(**variables))

    def _run(self, *arguments):
        return run_command([sys.executable, *arguments], code=None, **self._context())

    def _context(self, **variables):
        variables |= {
            "DJANGO_SETTINGS_MODULE": "settings",
            "HEADRACE_NODE": self.options["NODE"],
            "SITE_FOLDER": str(self.folder),
            "SITE_SETTINGS": json.dumps(self.settings),
        }
        return {"cwd": PROJECT, "env": os.environ | variables, "timeout": 120}
