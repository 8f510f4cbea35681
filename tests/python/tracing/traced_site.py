"""Runs a worker for traced_app.py."""

import contextlib
import sys
from pathlib import Path

import pytest
import traced_app
from worker_site import COMMAND, LOOPBACK, Site

AUTOMATIC = (Path(sys.executable).with_name("opentelemetry-instrument"), *COMMAND)


@contextlib.contextmanager
def traced_worker(folder, variables, *arguments, command=COMMAND):
    """The worker stores the jobs, and the app of this process enqueues there."""
    with contextlib.ExitStack() as cleanup, pytest.MonkeyPatch.context() as patch:
        worker = Site(folder, cleanup).start(
            "--data=data",
            *LOOPBACK,
            *arguments,
            app="traced_app:app",
            command=command,
            env=variables | {"PYTHONPATH": Path(__file__).parent},
        )
        patch.setattr(traced_app.app, "endpoint", worker.ready["listen"])
        patch.setattr(traced_app.app, "_clients", {})
        cleanup.callback(traced_app.app.close)
        traced_app.app.client.queues["default"].set(backoff=0.01, max_crashes=1)
        yield worker
