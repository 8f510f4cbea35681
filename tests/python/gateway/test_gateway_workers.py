"""The routes for workers, with the test itself as the worker."""

import json
import time

import headrace
import pytest
from consoles import Server
from gateways import Gateway, add_token
from processes import Process, run
from waiting import first_that, wait_for

NOTHING = {"stop": [], "unknown": [], "unconfirmed": []}


@pytest.fixture(scope="module")
def client(store):
    with headrace.connect(store.endpoint) as connected:
        yield connected


def await_job(caller, line, holds):
    """Sends heartbeats until `holds` is true for the job, and returns the job."""
    return first_that(holds, lambda: caller.report(line) and caller.job(line["id"]))


@pytest.mark.parametrize(("outcome", "state"), [("given_up", "GIVEN_UP"), ("cancelled", "ERROR")])
def test_a_final_failure_is_not_retried(shop, outcome, state):
    job = shop.add(outcome)
    with shop.work(outcome) as stream:
        shop.report(stream.next(), outcome=outcome, error="no paper", traceback="at print()")
    shown = shop.job(job, wait=60)
    assert (shown["state"], shown["error"], shown["traceback"]) == (state, "no paper", "at print()")


def test_a_job_is_handed_back_fails_and_succeeds_with_its_checkpoint(shop):
    sent = {"params": {"n": 1}, "payload": "text", "key": "k", "headers": {"a": "b"}}
    job = shop.add("attempts", max_attempts=2, **sent)
    with shop.work("attempts") as stream:
        first = stream.next()
        assert first == first | sent | {"type": "job", "id": job, "attempt": 1, "kept": {}}
        shop.report(first, progress={"done": 1, "total": 4}, log=["one", "two"], keep={"page": 1})
        shop.report(first, log="three")
        shown = await_job(shop, first, lambda x: len(x["log"]) == 3 and x["progress"] and x["kept"])
        assert shown["log"] == ["one", "two", "three"]
        assert (shown["progress"]["done"], shown["progress"]["total"]) == (1, 4)
        shop.report(first, outcome="handed_back")

        second = stream.next()
        assert second == second | {"attempt": 1, "last_attempt": False, "kept": {"page": 1}}
        shop.report(second, keep={"page": 2}, outcome="failed", error="jam", retry_after=0.01)

        third = stream.next()
        assert third == third | {"attempt": 2, "last_attempt": True, "last_error": "jam"}
        assert third["kept"] == {"page": 2}
        assert shop.report(third, outcome="succeeded", result="done") == NOTHING
        for line in first, third:
            assert shop.report(line, outcome="given_up")["unknown"] == [line["delivery"]]
    assert shop.job(job, wait=60)["result"] == "done"


def test_a_success_stores_its_jobs_and_events_in_the_same_trace(store, shop, tmp_path):
    trace = {"traceparent": f"00-{'1' * 32}-{'2' * 16}-01"}
    events = []
    with headrace.Node(data=tmp_path, join=[store.endpoint]) as node:
        node.subscribe("paid", events.append, durable="books")
        probe = {"topic": "paid.probe", "durable": True, "require": 0}
        first_that(lambda answer: answer["destinations"], lambda: shop.call("/v1/events", probe))
        shop.add("follow.first", headers=trace)
        with shop.work("follow.>") as stream:
            more = {"jobs": [{"topic": "follow.second"}], "events": [{"topic": "paid.now"}]}
            shop.report(stream.next(), outcome="succeeded", **more)
            second = stream.next()
            shop.report(second, outcome="succeeded")
        assert (second["topic"], second["headers"]) == ("follow.second", trace)
        (event,) = first_that(bool, lambda: [one for one in events if one.topic == "paid.now"])
        assert event.headers == trace


def test_a_returned_workflow_gives_its_parent_the_parts_in_pages(shop):
    job = shop.add("tree.plan")
    parts = [{"topic": "tree.part", "params": {"n": n}, "parent": 1} for n in range(4)]
    results = [str(n) * 600_000 for n in range(4)]
    with shop.work("tree.>") as stream:
        shop.report(stream.next(), outcome="succeeded", workflow=[{"topic": "tree.join"}, *parts])
        for _ in parts:
            line = stream.next()
            shop.report(line, outcome="succeeded", result=results[line["params"]["n"]])
        parent = stream.next()
        assert (parent["topic"], parent["parts"]) == ("tree.join", 4)
        path = f"/v1/work/{parent['delivery']}/parts"
        pages = [shop.call(path)]
        while pages[-1]["next"] is not None:
            pages.append(shop.call(f"{path}?from={pages[-1]['next']}"))
        shop.report(parent, outcome="succeeded", result="joined")
    assert len(pages) > 1 and {page["total"] for page in pages} == {4}
    read = [(part["index"], part["result"]) for page in pages for part in page["parts"]]
    assert read == list(enumerate(results))
    assert shop.job(job, wait=60)["result"] == "joined"
    shop.call(path, status=404)


INVALID_REPORTS = [
    {"delivery": None},
    {"colour": "red"},
    {"outcome": "done"},
    {"result": 1},
    {"progress": {"total": 1}},
    {"log": [1]},
    {"keep": [1]},
    {"keep": {"large": "x" * (2 << 20)}},
    {"outcome": "failed", "result": 1},
    {"outcome": "failed", "retry_after": -1},
    {"outcome": "failed", "jobs": [{"topic": "invalid.more"}]},
    {"outcome": "succeeded", "result": {"$bytes": "?"}},
    {"outcome": "succeeded", "jobs": [{"topic": "invalid.more"}, {"topic": "no topic"}]},
    {"outcome": "succeeded", "jobs": [{"topic": "invalid.more", "id": "1" * 32}]},
    {"outcome": "succeeded", "events": [{"topic": "invalid.*"}]},
    {"outcome": "succeeded", "workflow": []},
    {"outcome": "succeeded", "workflow": [{"topic": "invalid.more", "parent": 7}]},
    {"outcome": "succeeded", "workflow": [{"topic": "invalid.more"}], "result": 1},
]


@pytest.mark.parametrize("invalid", INVALID_REPORTS, ids=lambda report: str(report)[:90])
def test_an_invalid_report_voids_its_whole_request(shop, client, invalid):
    jobs = [shop.add("invalid.job") for _ in range(2)]
    with shop.work("invalid.job", parallel=2) as stream:
        lines = [stream.next() for _ in jobs]
        first, second = ({"delivery": x["delivery"], "log": "a", "keep": {"a": 1}} for x in lines)
        reports = [first | {"outcome": "given_up"}, second | invalid]
        answer = shop.call("/v1/work/reports", {"reports": reports}, status=None)
        later = [shop.report(line, outcome="succeeded") for line in lines]
    assert answer["error"]["code"] in ("Invalid", "TooLarge")
    assert later == [NOTHING, NOTHING]
    for job in jobs:
        shown = shop.job(job, wait=60)
        assert shown["state"] == "SUCCEEDED" and not shown["log"] and not shown["kept"]
    assert client.jobs.count(topic="invalid.more") == 0


@pytest.mark.slow
@pytest.mark.parametrize("held", ["slot", "key"])
@pytest.mark.parametrize("reason", ["stopped", "time_limit", "soft_time_limit"])
def test_a_stopping_job_holds_its_place_until_it_is_reported(shop, client, reason, held):
    topic = f"{reason}.{held}"
    key = topic if held == "key" else None
    job = shop.add(topic, key=key, max_attempts=1, **{} if reason == "stopped" else {reason: 0.2})
    shop.add(topic, key=key)
    with shop.work(topic, parallel=2 if key else 1) as stream:
        line = stream.next()
        if reason == "stopped":
            client.jobs.stop(job)
        stop = {"delivery": line["delivery"], "reason": reason}
        assert stream.next() == {"type": "stop"} | stop
        assert shop.report(line)["stop"] == [stop]
        assert json.loads(stream.line()) == {"type": "ping"}  # No job has come for 2 s.
        shop.report(line, outcome="handed_back")
        following = stream.next()
        shop.report(following, outcome="succeeded")
    assert following["id"] != job
    assert shop.job(job, wait=60)["state"] == ("STOPPED" if reason == "stopped" else "GIVEN_UP")


@pytest.mark.slow
def test_a_late_job_holds_its_key_for_longer_than_at_a_native_worker(shop, store):
    run("queue", "set", "late", "topics=late", "lease=10s", "--node", store.endpoint)
    job = shop.add("late", key="k", max_attempts=1, time_limit=0.2)
    shop.add("late", key="k")
    with shop.work("late", parallel=2) as stream:
        line = stream.next()
        assert stream.next()["reason"] == "time_limit"
        for _ in range(3):  # These 6 s are twice the 0.3 leases of a native worker.
            assert shop.report(line)["stop"]
            assert json.loads(stream.line()) == {"type": "ping"}
        status = "status", "--json", "--max-wait", "1s", "--node", store.endpoint
        wait_for(lambda: shop.report(line) and "worker.stuck" in run(*status, code=None).stdout)
        shop.report(line, outcome="succeeded")
        shop.report(stream.next(), outcome="succeeded")
    assert shop.job(job, wait=60)["state"] == "GIVEN_UP"


def test_a_checkpoint_leaves_room_for_the_count_of_losses(shop):
    shop.add("room")
    with shop.work("room") as stream:
        line = stream.next()
        shop.report(line, keep={"$$gateway_losses": 0}, status=400)
        shop.report(line, keep={"a": "x" * 65_525}, status=400)
        shop.report(line, keep={"a": "x" * 65_500}, outcome="succeeded")


def test_kill_after_is_refused(shop, client):
    job = shop.add("kill")
    with shop.work("kill") as stream:
        line = stream.next()
        await_job(shop, line, lambda shown: shown["started"])
        with pytest.raises(headrace.Invalid, match="kill"):
            client.jobs.stop(job, kill_after=0)
        assert shop.report(line) == NOTHING
        shop.report(line, outcome="succeeded")
    assert shop.job(job, wait=60)["state"] == "SUCCEEDED"


def test_a_killed_idle_worker_takes_no_job_with_it(shop):
    options = ["-H", f"Authorization: Bearer {shop.secret}", "--json", '{"topics": ["idle"]}']
    with Process(["curl", "-sN", f"{shop.url}/v1/work", *options]) as curl:
        curl.stdout.line_with("hello")
        curl.kill()
    shop.add("idle")
    with shop.work("idle") as stream:
        line = stream.next()
        shop.report(line, outcome="succeeded")
    assert not shop.job(line["id"], wait=60)["log"]  # The log would record a loss.


@pytest.mark.slow
def test_a_silent_worker_loses_its_job_and_its_stream(shop):
    began = time.monotonic()
    job = shop.add("silent", key="silent")
    with shop.work("silent") as lost:
        first = lost.next()
        with shop.work("silent") as other:
            second = other.next()
            assert time.monotonic() - began >= 9
            assert shop.job(job)["kept"] == {"$$gateway_losses": 1}
            late = shop.report(first, outcome="succeeded", result="late")
            shop.report(second, outcome="succeeded", result="in time")
        assert all(line["type"] == "stop" for line in iter(lost.next, None))
    assert late["unknown"] == [first["delivery"]]
    assert second["attempt"] == 1
    shown = shop.job(job, wait=60)
    assert shown["result"] == "in time" and "no report" in shown["log"][0]


@pytest.mark.parametrize("drain", ["10m", "0s"])
def test_sigterm_lets_a_job_finish_or_stops_it_after_the_drain(store, shop, tmp_path, drain):
    topic = f"drain{drain}"
    secret = add_token(tmp_path / "tokens", "draining")
    with Gateway(tmp_path / "tokens", store.endpoint, "--drain", drain) as gateway:
        worker = gateway.caller(secret)
        jobs = [shop.add(topic) for _ in range(2)]
        with worker.work(topic) as stream:
            line = stream.next()
            gateway.terminate()
            if drain == "0s":
                answer = first_that(lambda answer: answer["stop"], lambda: worker.report(line))
                assert answer["stop"][0]["reason"] == "closing"
                worker.report(line, outcome="handed_back")
            else:
                wait_for(lambda: worker.report(line) and worker.status("/readyz") == 503)
                worker.call("/v1/work", {"topics": [topic]}, status=503)
                assert worker.job(worker.add("draining"))["state"] == "QUEUED"
                with worker.open("/v1/events?topic=draining") as events:
                    worker.call("/v1/events", {"topic": "draining"})
                    assert any(text.startswith("data:") for text in iter(events.line, ""))
                assert worker.report(line, outcome="succeeded") == NOTHING
                assert shop.job(jobs.pop(0), wait=60)["state"] == "SUCCEEDED"
            assert all(line["type"] == "stop" for line in iter(stream.next, None))
        assert gateway.wait() == 0
    with shop.work(topic) as stream:
        while jobs:
            line = stream.next()
            shop.report(line, outcome="succeeded")
            jobs.remove(line["id"])
            assert line["attempt"] == 1 and not shop.job(line["id"], wait=60)["log"]


def test_a_worker_has_the_tags_and_the_name_of_its_token(store, tmp_path):
    node, tokens = ("--node", store.endpoint), tmp_path / "tokens"
    secrets = add_token(tokens, "painter", "--tag", "os=windows"), add_token(tokens, "plain")
    run("queue", "set", "paint", "--topics", "paint", "--nodes", "os = 'windows'", *node)
    with Gateway(tokens, store.endpoint) as gateway, Server(store) as console:
        painter, plain = map(gateway.caller, secrets)
        with plain.work("paint", "sweep") as other:
            job, control = plain.add("paint"), plain.add("sweep")
            assert (line := other.next())["id"] == control
            plain.report(line, outcome="succeeded")
            with painter.work("paint") as stream:
                assert (line := stream.next())["id"] == job
                assert plain.report(line, outcome="given_up")["unknown"] == [line["delivery"]]
                painter.report(line, outcome="succeeded")
                assert "painter" in painter.job(job, wait=60)["worker"]
                assert "painter" in run("job", "show", job, *node).stdout
                assert "painter" in console.get("job", id=job)["job"]["worker"]
                status = json.loads(run("status", "--json", *node, code=None).stdout)
                assert {"painter", "plain"} <= {host["name"] for host in status["hosts"]}
