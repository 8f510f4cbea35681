"""Workflows of Django tasks, also through kills, a hung part, a crashing part and a deploy."""

from __future__ import annotations

import json
import time
from collections import Counter
from contextlib import ExitStack

import headrace
import postgres
import pytest
from django_site import Site, postgresql
from processes import Daemon, reserved_endpoint
from waiting import wait_for

PARTS, HANGS, CRASHES = 8, (1, 3), (2, 5)  # As in project/shop/workflows.py.
MEASURE = "django.shop.workflows.measure"


@pytest.mark.slow
def test_a_workflow_commits_with_the_transaction_and_has_a_result(tmp_path):
    site = Site(tmp_path)
    site.options["IMPORTS"] = ["shop.workflows"]
    id = site.run("""
        from shop.workflows import *
        call_command("migrate", verbosity=0)
        workflow = headrace.gather(square.bind(n) for n in range(4)).then(total, extra=1)
        with transaction.atomic():
            workflow.enqueue()
            transaction.set_rollback(True)
        job = workflow.then(negate).enqueue()
        assert negate.get_result(job.id).status == "READY"
        print(job.id)
    """)
    with site.worker("--threads", "2"):
        site.run(f"""
            import asyncio
            from shop.workflows import *
            assert finished(negate.get_result("{id}")).return_value == -15
            assert app.client.jobs.count(topic="django.shop.workflows.square") == 4
            assert finished(split.enqueue(3)).return_value == 5
            assert asyncio.run(square.bind(3).then(negate).aenqueue()).result(60) == -9

            parts = square.bind(13), square.bind(2)
            assert headrace.gather(parts, on_failure="run").then(total).enqueue().result(60) == 4
            result = finished(total.get_result(headrace.gather(parts).then(total).enqueue().id))
            assert result.status == "FAILED" and "unlucky" in result.errors[0].traceback

            later = square.bind(2).using(delay=600)
            job = headrace.gather(parts[0], later, on_failure="stop").then(total).enqueue()
            assert finished(total.get_result(job.id)).status == "FAILED"
            assert job.workflow_counts()["STOPPED"] == 1 and job.retry().id == job.latest().id
            job = later.then(negate).enqueue(delay=0.1, deadline=0.2)
            assert "deadline" in finished(negate.get_result(job.id)).errors[0].traceback
        """)


def test_a_test_runs_a_workflow_without_a_worker(tmp_path):
    Site(tmp_path).run("""
        from headrace.testing import AppTester
        from shop.workflows import *
        with AppTester() as tester:
            with transaction.atomic():
                square.bind(13).enqueue()
                transaction.set_rollback(True)
            job = split.bind(4).then(negate).enqueue()
            assert len(tester.run_all()) == 7
            assert job.result() == -14
    """)


class Farm:
    """An owner node and two workers, and the parts that were seen to have succeeded."""

    def __init__(self, site, cleanup):
        self.site, self.cleanup = site, cleanup
        self.endpoint = site.options["NODE"] = reserved_endpoint()
        self.owner = self.start_owner()
        self.workers = [self.start_worker("1"), self.start_worker("1")]
        self.client = cleanup.enter_context(headrace.connect(self.endpoint))
        self.succeeded_at = {}

    def start_owner(self):
        daemon = Daemon("--data", self.site.folder / "owner", listen=self.endpoint)
        return self.cleanup.enter_context(daemon)

    def start_worker(self, release):
        worker = self.site.start_worker("--threads", "4", "--drain", "1", RELEASE=release)
        self.cleanup.enter_context(worker).line()
        return worker

    def look(self):
        """Returns how many parts have succeeded."""
        try:
            jobs = self.client.jobs.find("SUCCEEDED", MEASURE, limit=10_000)
        except (headrace.Unreachable, headrace.Timeout):
            jobs = []
        now = time.time()
        for job in jobs:
            self.succeeded_at.setdefault(tuple(job.params["args"]), now)
        return len(self.succeeded_at)

    def wait_for_parts(self, count):
        wait_for(lambda: self.look() >= count, 200, f"{count} parts", interval=0.05)

    def kill_worker(self, index):
        self.workers[index].kill()
        self.workers[index].close()
        self.workers[index] = self.start_worker("1")

    def kill_owner(self):
        self.owner.kill()
        self.owner = self.start_owner()

    def deploy(self):
        for index, old in enumerate(self.workers):
            self.workers[index] = self.start_worker("2")
            assert old.stop() == 0, old.report()

    def outcome(self, id):
        try:
            return self.client.jobs.handle(id, 100).result(200)
        except headrace.JobFailed as failure:
            return failure


def enqueue(site, numbers):
    """Every third workflow is returned by a task."""
    code = f"""
        from shop.workflows import *
        for n in {numbers}:
            workflow = measurements(n) if n % 3 else plan.bind(n)
            with transaction.atomic():
                print(workflow.on_error(alert, n).enqueue().id)
    """
    return site.run(code).split()


@pytest.mark.skipif(postgres.PROGRAMS is None, reason=postgres.MISSING)
@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("count", "kills"),
    [pytest.param(9, 1, marks=pytest.mark.ci), pytest.param(150, 4, marks=pytest.mark.long)],
)
@pytest.mark.regular
def test_every_workflow_finishes_and_no_successful_part_runs_again(tmp_path, count, kills):
    began = time.monotonic()
    with postgres.Server("fsync=off") as server, ExitStack() as cleanup:
        site = Site(tmp_path, postgresql(server, CONN_MAX_AGE=None))
        site.options["IMPORTS"] = ["shop.workflows"]
        site.run("""
            call_command("migrate", verbosity=0)
            columns = "kind text, workflow int, part int, run text, started float8"
            connection.cursor().execute(f"CREATE TABLE runs ({columns})")
        """)
        farm = Farm(site, cleanup)
        before_deploy = count * 2 // 3
        roots = enqueue(site, range(before_deploy))
        step = before_deploy * PARTS // (2 * kills + 2)
        for round in range(kills):
            farm.wait_for_parts((2 * round + 1) * step)
            farm.kill_worker(round % 2)
            farm.wait_for_parts((2 * round + 2) * step)
            farm.kill_owner()

        # The crashing part fails its own workflow. The deploy repairs that part.
        failed = roots[CRASHES[0]]
        assert isinstance(farm.outcome(failed), headrace.JobFailed)
        roots += enqueue(site, range(before_deploy, count))
        farm.wait_for_parts(before_deploy * PARTS)
        farm.deploy()
        farm.look()
        roots[CRASHES[0]] = farm.client.jobs.retry(failed).id
        results = [farm.outcome(root) for root in roots]

        assert farm.look() == count * PARTS
        assert farm.client.jobs.count(topic=MEASURE) == count * PARTS + 1
        (alert,) = farm.client.jobs.find(topic="django.shop.workflows.alert")
        assert farm.outcome(alert.id) == failed
        assert farm.client.jobs.count(state=["QUEUED", "DELAYED", "ACTIVE"]) == 0
        runs = json.loads(
            site.run("""
                import json
                with connection.cursor() as cursor:
                    cursor.execute("SELECT * FROM runs")
                    print(json.dumps(cursor.fetchall()))
            """)
        )

    started = {(w, part, run): at for kind, w, part, run, at in runs if kind == "measure"}
    assert [run for run, at in started.items() if at > farm.succeeded_at[run[:2]]] == []
    for number, result in enumerate(results):
        assert isinstance(result, list), (number, result)
        assert [each[:2] for each in result] == [[number, part] for part in range(PARTS)]
        first_merge = min(at for kind, w, _, _, at in runs if (kind, w) == ("merge", number))
        assert all(started[tuple(each)] < first_merge for each in result)
    starts = Counter(run[:2] for run in started)
    assert starts[HANGS] >= 2 and starts[CRASHES] >= 2
    interrupted = sum(n - 1 for part, n in starts.items() if part not in (HANGS, CRASHES))
    print(
        f"{count} workflows with {len(starts)} parts finished in {time.monotonic() - began:.0f} s, "
        f"through {kills} kills of workers and {kills} of the owner. The crashing part started "
        f"{starts[CRASHES]} times, and {interrupted} interrupted runs of other parts were repeated."
    )
