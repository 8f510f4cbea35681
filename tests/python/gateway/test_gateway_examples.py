"""The programs of examples/gateway work with Python tasks, and the workers do their duties."""

import json
import sys
import time

import pytest
from foreign_workers import EXAMPLE, build, each_language, overlaps, variables
from processes import DEADLINE, Process, Program, run, run_command
from waiting import first_that, wait_for

LONGER_THAN_A_LOSS = 600  # Ticks, which take at least 12 s.


@each_language
def test_a_worker_runs_a_python_task_and_python_runs_a_producers_job(language, store, shop, link):
    worker, producer = build(language, False)
    env = variables(shop, HEADRACE_NODE=store.endpoint, PYTHONDONTWRITEBYTECODE=1)
    env["VIRTUAL_ENV"] = sys.prefix
    python = ("worker", "primes:app", "--foreground", "--node", store.endpoint)
    with Process(worker, env=env), Program(*python, cwd=EXAMPLE, env=env):
        assert run_command([sys.executable, EXAMPLE / "primes.py"], env=env).stdout == "78498\n"
        command = [*producer, f"order-{language}", 2026]
        first = run_command(command, env=env).stdout
        assert first.split()[1] == "[2,1013]"
        link.lose_once = [b'"existed"']
        assert run_command(command, env=env | {"GATEWAY": link.url}).stdout == first
        assert not link.lose_once
        assert "status 401" in run_command(command, env=env | {"TOKEN": "wrong"}, code=1).stderr


def test_curl_prints_an_event_as_in_the_guide(store, shop):
    url, token = f"{shop.url}/v1/events?topic=order", f"Authorization: Bearer {shop.secret}"
    with Process(["curl", "-sNv", url, "-H", token]) as curl:
        curl.wait_for_log("200 OK")
        run("pub", "order.paid", "--node", store.endpoint)
        assert json.loads(curl.stdout.line_with("data: ")[6:])["topic"] == "order.paid"


@each_language
def test_a_worker_reports_a_result_a_failure_and_a_stop(language, store, shop, crew):
    crew.start(language)
    value = {
        "text": 'é😀"\\\n\x01' * 9000,
        "list": [-1, 2.5e-9, None, True, {}, {"$bytes": "/w=="}],
    }
    assert crew.result(crew.add({"echo": value}, payload="abc")) == [value, 3]
    failed = shop.job(crew.add({"act": "fail"}, max_attempts=1), wait=60)
    assert failed["state"] == "GIVEN_UP" and "out of paper" in failed["error"]
    stopped, following = crew.begin(), crew.add({"ticks": 5})
    run("job", "stop", stopped, "--node", store.endpoint)
    crew.result(following)
    assert shop.job(stopped, wait=60)["state"] == "STOPPED"
    assert not overlaps(crew.ticks())


@each_language
def test_a_worker_repeats_a_lost_outcome(language, crew, link):
    crew.start(language, link.url)
    link.lose_once = [b'"succeeded"']
    crew.result(crew.add())
    assert not link.lose_once


@each_language
def test_a_worker_finishes_its_job_after_sigterm_and_takes_no_other(language, crew):
    worker = crew.start(language, parallel=2)
    job = crew.begin()
    worker.terminate()
    worker.wait_for_log("the stream has ended")
    later = crew.add()
    crew.release(job)
    crew.result(job)
    assert worker.wait() == (143 if language == "java" else 0)
    assert not crew.runs(later)


@pytest.mark.long
@each_language
class TestDuties:
    def test_jobs_that_compute_block_no_heartbeat(self, language, crew):
        crew.start(language, parallel=2, GOMAXPROCS=1)
        for job in [crew.add({"act": "spin", "ticks": LONGER_THAN_A_LOSS}) for _ in range(2)]:
            crew.result(job)

    def test_a_large_job_and_a_large_result_cross_a_slow_link(self, language, crew, link):
        crew.start(language, link.url)
        link.bytes_per_second = 200_000  # Each transfer takes 15 s.
        assert crew.result(crew.add(payload="x" * 3_000_000)) == [None, 3_000_000]
        assert len(crew.result(crew.add({"size": 3_000_000}))) == 3_000_000

    @pytest.mark.parametrize("size", [17 << 20, 49 << 20], ids=["result", "body"])
    def test_an_outcome_above_a_limit_ends_its_job(self, language, size, shop, crew):
        crew.start(language)
        job = shop.job(crew.add({"size": size}), wait=60)
        assert job["state"] == "ERROR" and "the outcome was refused: status 4" in job["error"]
        assert len(crew.runs(job["id"])) == 1

    def test_a_new_stream_adds_no_slot(self, language, crew, link):
        crew.start(language, link.url)
        first = crew.begin({"ticks": LONGER_THAN_A_LOSS})
        link.cut(link.streams[0])
        crew.result(crew.add({"ticks": 5}))
        crew.result(first)
        assert not overlaps(crew.ticks())

    def test_a_stop_arrives_without_the_stream(self, language, store, shop, crew, link):
        crew.start(language, link.url)
        job = crew.begin()
        link.cut(link.streams[0])
        run("job", "stop", job, "--node", store.endpoint)
        assert shop.job(job, wait=60)["state"] == "STOPPED"

    def test_a_cut_off_run_ends_before_the_job_starts_elsewhere(self, language, crew, link):
        worker = crew.start(language, link.url)
        job = crew.begin()
        crew.start(language)
        link.holds_all = True
        wait_for(lambda: len(crew.runs(job)) == 2, DEADLINE)
        link.holds_all = False
        worker.stdout.line_with("waiting for jobs")
        assert not overlaps(crew.ticks())

    def test_a_run_ends_when_its_delivery_is_unknown(self, language, shop, crew):
        crew.start(language)
        (tick,) = crew.runs(crew.begin())
        shop.report({"delivery": tick.delivery}, outcome="succeeded")

        def has_ended():
            before = crew.ticks()
            time.sleep(2)
            return crew.ticks() == before

        wait_for(has_ended, DEADLINE)

    @pytest.mark.parametrize("fault", ["freeze", "silence"])
    def test_a_stale_job_does_not_start(self, language, fault, shop, crew, link):
        worker = crew.start(language, link.url)
        crew.result(crew.add())
        if fault == "freeze":
            worker.pause()
        link.holds_streams = fault == "silence"
        job = crew.add()
        first_that(lambda shown: shown["state"] == "ACTIVE", lambda: shop.job(job))
        other = crew.start(language)
        assert shop.job(job, wait=60)["state"] == "SUCCEEDED"
        worker.resume()
        worker.wait_for_log("the stream has ended")
        link.holds_streams = False
        worker.stdout.line_with("waiting for jobs")
        assert [tick.pid for tick in crew.runs(job)] == [str(other.pid)]
