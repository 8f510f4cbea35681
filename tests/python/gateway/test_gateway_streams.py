"""Each stream is a worker: its label, its heartbeats, its losses, and its successor."""

import json
import threading
import time

import headrace
import pytest
from gateways import Gateway, add_token
from processes import reserved_port, run
from waiting import first_that, wait_for

PING = {"type": "ping"}


@pytest.fixture(scope="module")
def client(store):
    with headrace.connect(store.endpoint) as connected:
        yield connected


def beat(caller, stream, *lines, **keys):
    reports = [{"delivery": line["delivery"]} for line in lines]
    body = {"reports": reports, "stream": stream.hello["stream"], **keys}
    return caller.call("/v1/work/reports", body)


def has_ended(stream):
    return all(line["type"] == "stop" for line in iter(stream.next, None))


def test_a_job_names_the_label_of_each_of_its_workers(shop, store):
    job = shop.add("label")
    for label, outcome in ("pc-17", "failed"), ("Büro 2", "failed"), (None, "succeeded"):
        with shop.work("label", label=label) as stream:
            line = stream.next()
            beat(shop, stream, take_jobs=False)
            shown = run("job", "show", job, "--node", store.endpoint).stdout
            assert label is None or f"shop/{label}" in shown
            shop.report(line, outcome=outcome, retry_after=None if label is None else 0)
    shown = shop.job(job, wait=60)
    assert [one["worker"] for one in shown["delivery_log"]] == ["shop/pc-17", "shop/Büro 2", "shop"]
    assert shown["worker"] == "shop"
    for label in "a\nb", "a" * 65:
        shop.call("/v1/work", {"topics": ["label"], "label": label}, status=400)


@pytest.mark.slow
def test_a_stream_without_further_jobs_still_gets_its_stops(shop, client):
    jobs = [shop.add("quiet")]
    with shop.work("quiet", parallel=2) as stream:
        line = stream.next()
        assert "stream_closed" not in beat(shop, stream, line, take_jobs=False)
        jobs.append(shop.add("quiet"))
        client.jobs.stop(jobs[0])
        assert stream.next() == {"type": "stop", "delivery": line["delivery"], "reason": "stopped"}
        shop.report(line, outcome="handed_back")
        assert json.loads(stream.line()) == PING
    assert shop.job(jobs[1])["state"] == "QUEUED"
    wait_for(lambda: beat(shop, stream).get("stream_closed"))
    shop.call("/v1/work/reports", {"reports": [], "take_jobs": False}, status=400)


@pytest.mark.slow
def test_a_new_stream_takes_over_the_slots_and_the_stops_of_runs(shop, client):
    jobs = [shop.add("heir") for _ in range(2)]
    with shop.work("heir", parallel=2) as old:
        lines = [old.next() for _ in jobs]
        names = sorted(line["delivery"] for line in lines)
        client.jobs.stop(lines[0]["id"])
        stop = old.next()
        with shop.work("heir", parallel=3, take_over=[*names, names[0], "other"]) as new:
            assert new.hello["taken_over"] == names and new.next() == stop and has_ended(old)
            for _ in range(3):
                shop.add("heir")
            lines.append(new.next())
            beat(shop, new, *lines)
            assert json.loads(new.line()) == PING  # All three slots are in use.
            for _ in range(2):
                shop.report(lines.pop(0), outcome="succeeded")
                lines.append(new.next())
            for line in lines:
                assert shop.report(line, outcome="succeeded")["unknown"] == []


@pytest.mark.slow
def test_only_a_stream_that_promised_heartbeats_is_closed_without_them(shop):
    began = time.monotonic()  # The gateway counts its 9 s from the opening of the stream.
    with (
        shop.work("idle.silent", heartbeats=True) as silent,
        shop.work("idle.alive", heartbeats=True) as alive,
        shop.work("idle.old") as old,
    ):
        while silent.line():
            assert "stream_closed" not in beat(shop, alive)
        assert time.monotonic() - began > 8.9
        assert beat(shop, silent)["stream_closed"]
        assert "stream_closed" not in beat(shop, alive) | beat(shop, old)


@pytest.mark.slow
@pytest.mark.parametrize("limit", ["time_limit", "soft_time_limit"])
def test_a_delivery_without_a_report_costs_no_attempt_at_a_time_limit(shop, limit):
    job = shop.add(limit, max_attempts=1, **{limit: 2})
    with shop.work(limit) as silent:
        silent.next()
        assert has_ended(silent)
    assert shop.job(job)["state"] != "GIVEN_UP"
    with shop.work(limit) as stream:
        assert (line := stream.next())["attempt"] == 1
        shop.report(line, outcome="handed_back")


def test_a_late_run_fails_its_attempt_as_soon_as_it_is_reported(shop):
    job = shop.add("overdue", max_attempts=1, time_limit=0.05)
    with shop.work("overdue") as stream:
        line = stream.next()
        assert stream.next()["reason"] == "time_limit"
        shown = first_that(lambda x: x["finished"], lambda: shop.report(line) and shop.job(job))
        shop.report(line, outcome="handed_back")
    assert shown["state"] == "GIVEN_UP"


@pytest.mark.slow
def test_losses_without_a_report_are_free_up_to_ten_in_a_row(shop, client):
    """A native handler gives each job its earlier losses, which would take 9 s each."""

    def with_losses(topic, losses):
        stored = threading.Event()

        def handle(job):
            job.keep("$gateway_losses", losses)
            stored.set()
            raise headrace.HandBack(after=1)

        job = shop.add(topic, max_attempts=1)
        with headrace.Node(join=[client.endpoint]) as node:
            node.consume(topic, handle)
            wait_for(stored.is_set)
        return job

    jobs = [with_losses(f"row.{name}", n) for name, n in (("tenth", 9), ("last", 10), ("new", 10))]
    with shop.work("row.new") as stream:
        line = stream.next()
        beat(shop, stream, line, take_jobs=False)
        shop.report(line, outcome="handed_back", retry_after=0)
    with shop.work("row.>", parallel=3) as silent:
        assert {silent.next()["id"] for _ in jobs} == set(jobs) and has_ended(silent)
    wait_for(lambda: all(shop.job(job)["state"] != "ACTIVE" for job in jobs))
    assert [shop.job(job)["state"] == "GIVEN_UP" for job in jobs] == [False, True, False]


def test_a_soft_time_limit_is_a_notice_for_a_worker_that_asks(store, tmp_path):
    secret = add_token(tmp_path / "tokens", "soft")
    with Gateway(tmp_path / "tokens", store.endpoint, "--drain", "0s") as gateway:
        caller = gateway.caller(secret)
        with caller.work("notice", soft_time_limit=True) as stream:
            for is_drained in False, True:
                job = caller.add("notice", soft_time_limit=0.05)
                line = stream.next()
                assert stream.next() == {"type": "soft_time_limit", "delivery": line["delivery"]}
                answer = caller.report(line)
                assert (answer["stop"], answer["soft_time_limit"]) == ([], [line["delivery"]])
                if is_drained:
                    gateway.terminate()
                    assert stream.next()["reason"] == "closing"
                caller.report(line, outcome="succeeded")
                assert is_drained or caller.job(job, wait=60)["state"] == "SUCCEEDED"
        assert gateway.wait() == 0


def test_an_outcome_at_another_gateway_is_marked_and_logged(store, tmp_path):
    tokens = tmp_path / "tokens"
    secret = add_token(tokens, "balanced")
    with Gateway(tokens, store.endpoint) as first, Gateway(tokens, store.endpoint) as second:
        right, wrong = first.caller(secret), second.caller(secret)
        right.add("balanced")
        with right.work("balanced") as stream:
            line = stream.next()
            answer = wrong.report(line, outcome="succeeded")
            assert answer["unknown"] == answer["foreign"] == [line["delivery"]]
            second.wait_for_log("another gateway")
            assert right.report(line, outcome="succeeded")["unknown"] == []
            assert "foreign" not in right.report(line, outcome="succeeded")


@pytest.mark.slow
def test_kills_of_the_gateway_put_no_job_on_probation(store, shop, tmp_path):
    tokens, port = tmp_path / "tokens", reserved_port()
    secret, job = add_token(tokens, "killed"), shop.add("video")
    for is_killed in True, True, False:
        with Gateway(tokens, store.endpoint, http=port) as gateway:
            caller = gateway.caller(secret)
            with caller.work("video") as video, caller.work("mail") as mail:
                caller.report(line := video.next())
                if is_killed:
                    gateway.kill()
                    continue
                assert not shop.job(job)["probation"]
                shop.add("mail")
                for one in mail.next(), line:
                    assert caller.report(one, outcome="succeeded")["unknown"] == []
