"""The libraries' workers do the three duties, follow stops, reconnect and shut down.

test_gateway_libraries.py has the other half of the conformance suite.
"""

import pytest
from foreign_workers import languages, overlaps
from gateways import Gateway, add_token
from processes import DEADLINE, run
from waiting import first_that, wait_for

pytestmark = pytest.mark.ci
each_language = languages(go=pytest.mark.regular, java=pytest.mark.regular)

LONGER_THAN_A_LOSS = 550  # Ticks, which take at least 11 s.


def assert_clean_exit(worker, language):
    assert worker.wait() == (143 if language == "java" else 0)


def await_state(shop, job, state):
    return first_that(lambda shown: shown["state"] == state, lambda: shop.job(job))


@each_language
def test_heartbeats_go_on_beside_a_blocked_handler_and_while_idle(language, crew):
    workers = [crew.start(language), crew.start(language, TOPIC=f"idle{crew.topic}")]
    crew.result(crew.add({"ticks": LONGER_THAN_A_LOSS}))
    assert [worker.log() for worker in workers] == ["", ""]


@each_language
def test_a_stop_ends_the_run_before_the_next_job_starts(language, store, shop, crew):
    crew.start(language)
    stopped, following = crew.begin(), crew.add({"ticks": 5})
    run("job", "stop", stopped, "--node", store.endpoint)
    crew.result(following)
    assert shop.job(stopped, wait=60)["state"] == "STOPPED"
    assert not overlaps(crew.ticks())


@each_language
def test_a_run_of_an_unknown_delivery_ends_and_keeps_its_slot_until_then(language, shop, crew):
    crew.start(language)
    (tick,) = crew.runs(crew.begin())
    shop.report({"delivery": tick.delivery}, outcome="succeeded")
    crew.result(crew.add({"ticks": 5}))
    assert not overlaps(crew.ticks())


@each_language
def test_a_cut_off_run_ends_before_the_job_starts_elsewhere(language, crew, link):
    worker = crew.start(language, link.url)
    job = crew.begin()
    crew.start(language)
    link.holds_all = True
    wait_for(lambda: len(crew.runs(job)) == 2, DEADLINE)
    link.holds_all = False
    worker.stdout.line_with("waiting for jobs")
    crew.release(job)
    assert crew.caller.job(job, wait=60)["state"] == "SUCCEEDED"
    assert not overlaps(crew.ticks())


@each_language
def test_a_soft_time_limit_is_a_notice(language, shop, crew):
    worker = crew.start(language)
    job = shop.job(crew.add({"act": "notice", "ticks": 5000}, soft_time_limit=0.2), wait=60)
    assert (job["state"], job["result"], worker.log()) == ("SUCCEEDED", "late", "")


@each_language
def test_a_worker_repeats_a_lost_outcome(language, crew, link):
    crew.start(language, link.url)
    link.lose_once = [b'"succeeded"']
    crew.result(crew.add())
    assert not link.lose_once


@each_language
def test_a_new_stream_takes_over_the_runs_and_fills_only_free_slots(language, crew, link):
    worker = crew.start(language, link.url, parallel=2)
    first = crew.begin()
    link.cut(link.streams[0])
    second = crew.begin()
    # Without the take-over, one of these jobs would wait at the busy worker.
    waiting = [crew.add() for _ in range(3)]
    crew.start(language)
    for job in waiting:
        crew.result(job)
    for job in first, second:
        crew.release(job)
        crew.result(job)
    assert worker.stdout.lines() == ["waiting for jobs"] * 2


@each_language
def test_a_worker_logs_a_delivery_of_another_gateway(language, store, crew, link, tmp_path):
    secret = add_token(tokens := tmp_path / "tokens", "moving")
    with (
        Gateway(tokens, store.endpoint, "--drain", "0s") as first,
        Gateway(tokens, store.endpoint) as second,
    ):
        link.redirect(first.url)
        worker = crew.start(language, link.url, TOKEN=secret)
        job = crew.begin()
        (tick,) = crew.runs(job)
        link.redirect(second.url)
        worker.wait_for_log(f"job {job}: the report was dropped, because another gateway")
        crew.release(job)  # On a slow machine, the job may run again.
        first.caller(secret).report({"delivery": tick.delivery}, outcome="succeeded")
        crew.result(crew.add())
        worker.stop()


@each_language
def test_a_shutdown_finishes_the_running_job_and_starts_no_other(language, shop, crew, link):
    worker = crew.start(language, link.url, parallel=3)
    running = crew.begin()
    link.holds_streams = True
    on_its_way = crew.add()
    await_state(shop, on_its_way, "ACTIVE")
    worker.terminate()
    worker.wait_for_log("shutting down")
    link.holds_streams = False
    assert not await_state(shop, on_its_way, "QUEUED")["log"]
    later = crew.add()
    crew.release(running)
    crew.result(running)
    assert_clean_exit(worker, language)
    assert not crew.runs(on_its_way) and not shop.job(later)["delivery_log"]


@each_language
def test_a_shutdown_requeues_a_job_after_the_grace_period(language, shop, crew):
    worker = crew.start(language, MILLISECONDS=100)
    job = crew.begin({"act": "tidy"})
    worker.terminate()
    assert_clean_exit(worker, language)
    crew.start(language)
    shown = shop.job(job, wait=60)
    assert (shown["result"]["checkpoint"], shown["result"]["attempt"]) == ({"saved": True}, 1)
    assert not shown["log"]


@pytest.mark.regular
@languages()
class TestSlowCases:
    def test_jobs_that_compute_block_no_heartbeat(self, language, crew):
        crew.start(language, parallel=2, GOMAXPROCS=1)
        for job in [crew.add({"act": "spin", "ticks": LONGER_THAN_A_LOSS}) for _ in range(2)]:
            crew.result(job)

    def test_a_large_job_and_a_large_result_cross_a_slow_link(self, language, crew, link):
        crew.start(language, link.url, parallel=2)
        link.bytes_per_second = 200_000  # Each transfer takes 12 s.
        upload = crew.begin({"size": 2_400_000})
        crew.release(upload)
        assert crew.result(crew.add(payload="x" * 2_400_000)) == [None, 2_400_000]
        assert len(crew.result(upload)) == 2_400_000

    @pytest.mark.parametrize("size", [17 << 20, 49 << 20], ids=["result", "body"])
    def test_an_outcome_above_a_limit_ends_its_job(self, language, size, shop, crew):
        crew.start(language)
        job = shop.job(crew.add({"size": size}), wait=60)
        assert job["state"] == "ERROR" and "the outcome was refused: status 4" in job["error"]
        assert len(crew.runs(job["id"])) == 1

    def test_a_stop_and_a_notice_arrive_without_the_stream(self, language, store, shop, crew, link):
        crew.start(language, link.url, parallel=2)
        stopped, late = crew.begin(), crew.begin({"act": "notice"}, soft_time_limit=2)
        link.holds_streams = True
        run("job", "stop", stopped, "--node", store.endpoint)
        assert shop.job(stopped, wait=60)["state"] == "STOPPED"
        assert crew.result(late) == "late"
        crew.await_end_of_work()

    def test_a_worker_ends_its_runs_when_its_token_is_removed(
        self, language, store, crew, tmp_path
    ):
        secret = add_token(tokens := tmp_path / "tokens", "leaving")
        with Gateway(tokens, store.endpoint) as gateway:
            worker = crew.start(language, gateway.url, TOKEN=secret)
            crew.begin()
            tokens.write_text("")
            add_token(tokens, "staying")
            gateway.reload()
            assert worker.line().startswith("refused 401")
            assert worker.wait() == 1

    @pytest.mark.parametrize("fault", ["freeze", "silence"])
    def test_a_stale_job_does_not_start(self, language, fault, shop, crew, link):
        worker = crew.start(language, link.url)
        crew.result(crew.add())
        if fault == "freeze":
            worker.pause()
        link.holds_streams = fault == "silence"
        job = crew.add()
        await_state(shop, job, "ACTIVE")
        other = crew.start(language)
        assert shop.job(job, wait=60)["state"] == "SUCCEEDED"
        worker.resume()
        worker.wait_for_log("the stream has ended")
        link.holds_streams = False
        worker.stdout.line_with("waiting for jobs")
        assert [tick.pid for tick in crew.runs(job)] == [str(other.pid)]
