# mypy: disable-error-code="import-not-found, no-untyped-call"
"""The last signal of a job has the job's status, however slow a receiver or an attempt is."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from django_site import Site

pytestmark = pytest.mark.ci


@pytest.fixture
def site(tmp_path: Path) -> Site:
    site = Site(tmp_path)
    site.options["IMPORTS"] = ["shop.ordering", "shop.kills"]  # type: ignore[assignment]
    assert site.manage("migrate").returncode == 0
    return site


@pytest.mark.parametrize("processes", [1, 2])
def test_a_retry_waits_for_the_signal_about_a_refused_success(site: Site, processes: int) -> None:
    with site.worker(f"--processes={processes}") as worker:
        site.run("""
            from shop.ordering import *

            for one in follow_up, afollow_up:
                result = one.enqueue("missing", delay=1)
                assert wait(lambda: len(stored(result)) >= 4), stored(result)
                assert stored(result) == ["RUNNING", "READY", "RUNNING", "FAILED"], stored(result)
        """)
    assert "has waited" not in worker.log()


def test_a_retry_waits_for_the_signal_about_a_time_limit(site: Site) -> None:
    with site.worker("--processes=2"):
        site.run("""
            from shop.ordering import *

            result = hang_once.enqueue(delay=1.5)
            assert wait(lambda: is_slow(result))
            app.client.jobs.change(result.id, run_now=True)
            assert wait(lambda: len(stored(result)) >= 4), stored(result)
            assert stored(result) == ["RUNNING", "READY", "RUNNING", "SUCCESSFUL"], stored(result)
        """)


def test_a_hanging_receiver_blocks_no_job_and_still_ends_with_the_final_status(site: Site) -> None:
    with site.worker("--threads=2") as worker:
        id = site.run("""
            from shop.ordering import *

            hanging = follow_up.enqueue("missing", gate="open")
            assert wait(lambda: is_slow(hanging))
            # One thread reports the refusals of a process, so this job's READY has to wait too.
            behind = follow_up.enqueue("missing")
            assert wait(lambda: "FAILED" in stored(hanging) and "FAILED" in stored(behind))
            (FOLDER / "open").touch()
            last = follow_up.enqueue("default")
            assert wait(lambda: "SUCCESSFUL" in stored(last))
            assert stored(hanging)[2:] == ["FAILED", "READY", "FAILED"], stored(hanging)
            assert stored(behind) == ["RUNNING", "RUNNING", "FAILED"], stored(behind)
            print(hanging.id)
        """)
    assert f"a signal of job {id} has waited 5s" in worker.log()


def test_an_attempt_that_outlasts_its_retry_sends_no_signal(site: Site) -> None:
    with site.worker("--drain=10m") as worker:
        id = site.run("""
            from shop.kills import hold
            from shop.ordering import *

            neighbour = hold.enqueue("end")  # This job delays the kill of the process.
            assert wait(lambda: stored(neighbour))
            result = clean_up_slowly.enqueue("clean")
            assert wait(lambda: "READY" in stored(result))
            print(result.id)
        """)
        statuses = site.folder / f"{id}.statuses"
        with site.start_worker("--join", site.options["NODE"]) as other:
            other.wait_for_log(f"job {id} at django.shop.ordering.clean_up_slowly returned")
            site.run(f"assert app.job('{id}').result(60) is None")
            (site.folder / "clean").touch()
            worker.wait_for_log(f"job {id} at django.shop.ordering.clean_up_slowly raised")
            (site.folder / "end").touch()
            assert other.stop() == 0
    assert statuses.read_text().split() == ["RUNNING", "READY", "RUNNING", "SUCCESSFUL"]


def test_an_async_job_that_is_stopped_during_task_started_ends_as_failed(site: Site) -> None:
    with site.worker():
        site.run("""
            from shop.ordering import *

            result = wait_forever.enqueue(until_stopped=0.5)
            assert wait(lambda: is_slow(result))
            app.client.jobs.stop(result.id)
            wait(lambda: len(stored(result)) >= 2, 20)
            assert stored(result) == ["RUNNING", "FAILED"], stored(result)
        """)


def test_a_job_that_is_stopped_during_task_finished_ends_as_failed(site: Site) -> None:
    with site.worker():
        site.run("""
            from shop.ordering import *

            for one in end_at_once, aend_at_once:
                for status in "SUCCESSFUL", "READY":
                    result = one.enqueue(status == "READY", outlast=status)
                    assert wait(lambda: is_slow(result))
                    app.client.jobs.stop(result.id)
                    wait(lambda: len(stored(result)) >= 3, 20)
                    assert stored(result) == ["RUNNING", status, "FAILED"], stored(result)
        """)


def test_an_async_job_whose_time_ends_during_task_finished_ends_as_failed(site: Site) -> None:
    with site.worker() as worker:
        site.run("""
            from shop.ordering import *

            result = finished(return_in_time.enqueue(outlast="SUCCESSFUL"))
            assert result.status == "FAILED"
            wait(lambda: len(stored(result)) >= 3, 20)
            assert stored(result)[:3] == ["RUNNING", "SUCCESSFUL", "FAILED"], stored(result)
        """)
    assert "time limit in a receiver of task_finished (" in worker.log()
    assert "shop.ordering.store" in worker.log()
    assert "log_task_finished," not in worker.log()


@pytest.mark.parametrize("task", ["return_at_once", "return_in_time"])
def test_the_log_of_a_kill_names_the_receiver_that_hangs(site: Site, task: str) -> None:
    with site.worker() as worker:
        site.run(f"""
            from shop.ordering import *

            assert finished({task}.enqueue(hang="SUCCESSFUL")).status == "FAILED"
        """)
        worker.wait_for_log("a receiver of task_started or task_finished is running")
    assert re.search(r'ordering.py", line \d+ in store', worker.log())


def test_a_forked_process_does_not_keep_the_lock_of_a_job(site: Site) -> None:
    site.run("""
        import multiprocessing, uuid
        from headrace.django._job_lock import JobLock, sharing_locks

        job, node = uuid.uuid4().hex, uuid.uuid4().hex
        first, second = JobLock(job), JobLock(job)
        first.acquire()
        context = multiprocessing.get_context("fork")
        forked = context.Process(target=time.sleep, args=[60], daemon=True)
        forked.start()
        first.release()
        second.acquire()
        assert not second.holds_back(node)
        with sharing_locks(node):
            assert second.holds_back(node)
    """)
