"""A Django worker whose only store restarts on an empty directory."""

import json
import shlex

import pytest
from django_site import Site
from processes import DEADLINE, Daemon, reserved_endpoint, run
from waiting import wait_for

pytestmark = pytest.mark.slow


def test_a_queue_that_only_the_settings_name_is_created_again(tmp_path):
    site = Site(tmp_path)
    site.settings["TASKS"]["default"]["QUEUES"].append("reports")
    site.options["NODE"] = address = reserved_endpoint()
    site.manage("migrate")

    def offline_owner():
        done = run("status", "--json", "--timeout", "20s", "--node", address, code=None)
        troubles = json.loads(done.stdout).get("troubles", [])
        return {one["code"]: one for one in troubles}.get("owner.offline")

    with (
        Daemon("--name", "anvil", "--data", tmp_path / "right", listen=address) as first,
        site.start_worker() as worker,
    ):
        worker.line()
        assert first.stop() == 0
        with Daemon("--name", "birch", "--data", tmp_path / "empty", listen=address):
            trouble = wait_for(offline_owner, DEADLINE, interval=0.3)
            run(*shlex.split(trouble["remedies"][-1]["command"])[1:], "--yes")
            queues = "queue", "list", "--node", address
            wait_for(lambda: "reports" in run(*queues).stdout, DEADLINE, interval=0.3)
            site.run('assert finished(echo.using(queue_name="reports").enqueue()).attempts == 1')
