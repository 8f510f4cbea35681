"""The libraries for Node.js, Go and Java agree on values, outcomes, adds and results.

test_gateway_library_duties.py has the other half of the conformance suite.
"""

import contextlib
import json
import os
import socket
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from foreign_workers import languages, variables
from processes import run_command
from waiting import first_that, wait_for

pytestmark = pytest.mark.ci
each_language = languages(go=pytest.mark.regular, java=pytest.mark.regular)

MAP = "Object", "map[string]interface {}", "LinkedHashMap"
# Each value in the gateway's JSON, and its type in Node.js, Go and Java.
VALUES = {
    "bytes": ({"$bytes": "AP8="}, "Buffer", "[]uint8", "byte[]"),
    "no_bytes": ({"$bytes": ""}, "Buffer", "[]uint8", "byte[]"),
    "time": ({"$time": "2027-01-01T09:00:00.125Z"}, "Date", "time.Time", "Instant"),
    "nan": ({"$float": "nan"}, "Number", "float64", "Double"),
    "inf": ({"$float": "-inf"}, "Number", "float64", "Double"),
    "ext": ({"$ext": 5, "$bytes": "AQ=="}, "Extension", "headrace.Extension", "Extension"),
    "small": (2**53 - 1, "Number", "int64", "Long"),
    "odd": (2**53 + 1, "BigInt", "int64", "Long"),
    "least": (-(2**63), "BigInt", "int64", "Long"),
    "most": (2**64 - 1, "BigInt", "uint64", "BigInteger"),
    "large": (6e19, "Number", "float64", "Double"),
    "whole": (1e18, "Number", "float64", "Double"),
    "tiny": (2.5e-9, "Number", "float64", "Double"),
    "text": ('é😀"\\\n\x01\u2028<:12345678901234567890\\' * 9000, "String", "string", "String"),
    "null": (None, "null", "<nil>", "null"),
    "list": ([True, [], {}, {"$bytes": "/w=="}], "Array", "[]interface {}", "ArrayList"),
    "keys": ({"$$ref": 1, "$$$two": 2, "__proto__": 3, "": 4, "é": 5}, *MAP),
    "like_a_time": ({"$$time": {"integer": "1"}}, *MAP),
    "like_bytes": ({"$$bytes": "AQ==", "$$float": "nan", "$$time": "", "$$ext": 1}, *MAP),
}
TYPED = {name: row[0] for name, row in VALUES.items()}

# The text of a number, and the value that arrives. None means that the library refuses the number.
DECIMALS = {"19.90": 19.9, "0.0": 0.0, "2e23": 2e23, "9007199254740993.0": 2**53 + 1}
DECIMALS |= dict.fromkeys(["12345678901234567.89", "1e400", "1e-400", str(2**64 + 1)])
INTEGERS = {str(2**64 - 1): 2**64 - 1, str(-(2**63)): -(2**63), str(-(2**63) - 1): None}
NUMBERS = {
    "node": {"BigInt": INTEGERS, "Number": {"0.1": 0.1}},
    "go": {
        "json.Number": DECIMALS | INTEGERS,
        "json.RawMessage": DECIMALS,
        "big.Int": INTEGERS,
        "big.Float": DECIMALS,
        "big.Rat": {"1/10": 0.1, "4/2": 2, "1/3": None},
    },
    "java": {
        "BigDecimal": DECIMALS | INTEGERS,
        "BigInteger": INTEGERS,
        "Float": {"0.1": 0.1},
        "AtomicLong": {str(2**53 + 1): 2**53 + 1},
        "subclass": DECIMALS | {"1/3": None},
    },
}

PYTHON_TASK = """
import sys, headrace
app = headrace.App(sys.argv[1])

@app.task(external=True, max_attempts=1)
def run(act: str, text: str, unsorted: dict[str, int], data: bytes) -> dict:
    raise NotImplementedError

for size in 10, 1_200_000:
    given = {"act": "describe", "text": "é" * size, "unsorted": {"b": 1, "a": 2}, "data": b"\\xff"}
    seen = run.enqueue(**given).result(timeout=60)
    assert (seen["params"], seen["payload"]) == (given, b""), (size, list(seen["params"]))
"""


def types_in(language):
    column = {"node": 1, "go": 2, "java": 3}[language]
    return {name: row[column] for name, row in VALUES.items()}


def assert_same(seen, wanted):
    """Unlike ==, this comparison tells 1e18 from an integer, and ignores a time's last zeros."""

    def text(value):
        return json.dumps(value, sort_keys=True).replace(".125000Z", ".125Z")

    assert {
        name: text(seen[name])[:500] for name in seen if text(seen[name]) != text(wanted[name])
    } == {}
    assert seen.keys() == wanted.keys()


@each_language
def test_values_reach_a_handler_as_natural_types_and_come_back(language, crew):
    crew.start(language)
    seen = crew.result(crew.add(TYPED | {"act": "describe"}, headers={"$from": "é"}))
    assert_same(seen.pop("params"), TYPED | {"act": "describe", "echo": None, "ticks": 1})
    assert seen.pop("types").items() >= types_in(language).items()
    nothing = {"$bytes": ""}
    assert seen == {"payload": nothing, "headers": {"$$from": "é"}, "attempt": 1, "checkpoint": {}}


@each_language
def test_a_number_arrives_unchanged_or_is_refused(language, shop, crew):
    crew.start(language)
    for kind, cases in NUMBERS[language].items():
        for text, wanted in cases.items():
            job = shop.job(crew.add({"act": "number", "echo": [kind, text]}), wait=60)
            if wanted is None:
                assert job["state"] == "ERROR", (kind, text, job["result"])
                assert job["error"].endswith("send a string instead"), (kind, text)
            else:
                assert repr(job["result"]) == repr(wanted), (kind, text, job["error"])


@each_language
def test_a_payload_reaches_a_handler_as_bytes(language, crew):
    crew.start(language)
    for given, wanted in ({"payload": "é\0"}, "w6kA"), ({"payload_base64": "/wD+"}, "/wD+"):
        assert crew.result(crew.add({"act": "describe"}, **given))["payload"] == {"$bytes": wanted}


@each_language
def test_a_handler_gets_just_the_arguments_of_a_python_task(language, store, shop, crew):
    crew.start(language, TOPIC=f"{crew.topic}.run")
    env = variables(shop, HEADRACE_NODE=store.endpoint)
    run_command([sys.executable, "-c", PYTHON_TASK, crew.topic], env=env, timeout=150)


@each_language
def test_a_handler_ends_in_each_outcome(language, shop, crew):
    crew.start(language)
    failed = shop.job(crew.add({"act": "fail"}, max_attempts=1), wait=60)
    assert failed["state"] == "GIVEN_UP" and "out of paper" in failed["error"]
    assert "andle" in failed["traceback"]
    retried = shop.job(crew.add({"act": "retry"}), wait=60)
    assert retried["result"] == [2, "out of paper"]
    for act, state in ("give_up", "GIVEN_UP"), ("cancel", "ERROR"):
        job = shop.job(crew.add({"act": act}), wait=60)
        assert (job["state"], job["error"], len(crew.runs(job["id"]))) == (state, "out of paper", 1)


@pytest.mark.regular
def test_goexit_fails_the_attempt(shop, crew):
    crew.start("go")
    job = shop.job(crew.add({"act": "goexit"}, max_attempts=1), wait=60)
    assert job["state"] == "GIVEN_UP" and "runtime.Goexit" in job["error"]
    crew.result(crew.add())


@pytest.mark.regular
def test_go_follows_the_tag_option_string(shop, crew):
    crew.start("go")
    order = {"id": str(2**53), "paid": "true", "note": '"é"', "tax": None}
    seen = crew.result(crew.add({"act": "quoted", "echo": order}))
    assert seen == order | {"id": str(2**53 + 1)}
    job = shop.job(crew.add({"act": "quoted", "echo": {"id": 7}}, max_attempts=1), wait=60)
    assert 'key "id": cannot unpack int64' in job["error"]


@pytest.mark.parametrize("way", ["rejection", "exception"])
class TestUnhandledErrorsInNode:
    @pytest.mark.parametrize("slot", ["busy", "idle"])
    def test_a_late_error_is_logged_with_its_job_and_fails_no_other(self, way, slot, crew):
        worker = crew.start("node")
        crew.result(first := crew.add({"act": "stray", "echo": way}))
        second = crew.begin({"yields": True}) if slot == "busy" else None
        crew.release("stray")
        worker.wait_for_log(f"job {first}: unhandled error after the handler has returned")
        worker.wait_for_log("out of stamps")
        if second:
            crew.release(second)
            crew.result(second)
        crew.result(crew.add())

    def test_an_error_of_the_running_job_fails_that_job(self, way, shop, crew):
        crew.start("node")
        crew.release("stray")
        params = {"act": "stray", "echo": way, "waits": True}
        job = shop.job(crew.add(params, max_attempts=1), wait=60)
        assert (job["state"], job["error"]) == ("GIVEN_UP", "Error: out of stamps")
        crew.result(crew.add())


@each_language
def test_a_requeued_job_has_its_checkpoint_and_log(language, shop, crew):
    crew.start(language)
    job = shop.job(crew.add({"act": "resume", "echo": TYPED["list"]}), wait=60)
    assert (job["result"]["checkpoint"], job["result"]["attempt"]) == ({"saved": TYPED["list"]}, 1)
    assert len(job["log"]) == 1 and job["log"][0].endswith("halfway")


@each_language
def test_a_running_job_shows_its_progress(language, shop, crew):
    crew.start(language)
    job = crew.begin({"act": "spin"})
    progress = first_that(lambda shown: shown and shown["done"], lambda: shop.job(job)["progress"])
    assert progress["total"] == 1000
    crew.release(job)
    crew.result(job)


@each_language
def test_a_handler_adds_jobs_and_reads_its_parts(language, shop, crew):
    crew.start(language)
    first = crew.add({"act": "follow", "echo": f"after{crew.topic}"})
    assert crew.result(first) == 1
    with shop.work(f"after{crew.topic}") as stream:
        assert (line := stream.next())["params"] == {"from": first}
        shop.report(line, outcome="succeeded")
    items = [TYPED["bytes"], *(letter * 300_000 for letter in "ab")]
    job = shop.job(crew.add({"act": "split", "echo": items}), wait=60)
    assert job["result"] == [[item, 0] for item in items], job["error"]


@each_language
def test_an_invalid_outcome_ends_only_its_own_job(language, shop, crew):
    crew.start(language, parallel=4)
    kinds = [{"act": "unencodable"}, {"act": "follow", "echo": "no..topic"}, {"echo": 7}]
    jobs = [{"topic": crew.topic, "params": params} for params in kinds * 20]
    added = shop.call("/v1/transactions", {"jobs": jobs})["jobs"]
    shown = [shop.job(job["id"], wait=60) for job in added]
    assert [job["state"] for job in shown] == ["ERROR", "ERROR", "SUCCEEDED"] * 20
    assert all("the result cannot be encoded" in job["error"] for job in shown[0::3])
    assert all("the outcome was refused: status 400" in job["error"] for job in shown[1::3])
    assert all(len(job["delivery_log"]) == 1 for job in shown)


@each_language
def test_a_worker_has_a_label(language, shop, crew):
    worker = crew.start(language)
    default = f"{socket.gethostname()[:50]}:{worker.pid}"
    assert default in json.dumps(shop.job(crew.add(), wait=60))
    crew.start(language, LABEL="printer-7", TOPIC=f"other{crew.topic}")
    assert "printer-7" in json.dumps(shop.job(shop.add(f"other{crew.topic}"), wait=60))


@each_language
@pytest.mark.parametrize(("status", "change"), [(401, {"TOKEN": "x"}), (400, {"TOPIC": "a..b"})])
def test_a_refusal_ends_a_worker_and_an_add(language, status, change, crew):
    for program in [crew.launch(language, mode, **change) for mode in ("work", "add")]:
        assert program.line().startswith(f"refused {status} status {status}: ")
        assert program.wait() == 1


@each_language
def test_a_producer_adds_one_job_and_gets_its_result(language, shop, crew, link):
    link.lose_once = [b'"existed"']
    producer = crew.launch(language, "add", GATEWAY=link.url)
    job = shop.job(producer.line())
    assert not link.lose_once
    assert (job["max_attempts"], job["deadline"][:19]) == (1, "2096-10-02T07:06:40")
    with shop.work(crew.topic) as stream:
        line = stream.next()
        assert (line["id"], line["payload_base64"]) == (job["id"], "AP8=")
        assert line["headers"] == {"$from": "é"}
        assert line["params"].pop("time")["$time"].startswith("2001-09-09T01:46:40")
        wanted = {"bytes": {"$bytes": "/w=="}, "inf": {"$float": "inf"}, "big": 2**63 - 1}
        assert_same(line["params"], wanted | {"json": {"$$ref": 6e19}})
        shop.report(line, outcome="succeeded", result=TYPED | {"$$corrections": [[{"unset": []}]]})
        line = stream.next()  # A second copy of the first job would come first.
        shop.report(line, outcome="succeeded")
    assert line["id"] == producer.line()
    assert_same(line["params"]["result"], TYPED)
    assert line["params"]["types"] == types_in(language)
    assert producer.wait() == 0


@each_language
def test_a_producer_tells_a_failed_job_from_a_timeout(language, shop, crew):
    producer = crew.launch(language, "add")
    with shop.work(crew.topic) as stream:
        shop.report(stream.next(), outcome="cancelled", error="out of paper")
    job = producer.line()
    assert producer.line() == f"failed ERROR job {job} is ERROR: out of paper"
    producer = crew.launch(language, "add", MILLISECONDS=200)
    job = producer.line()
    assert producer.line().startswith(f"late job {job} has not finished")


@contextlib.contextmanager
def server_with_statuses(statuses):
    """Yields a URL, and a list that gets the time and the key of each request."""
    requests = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            requests.append((time.monotonic(), self.headers["Idempotency-Key"]))
            self.send_response(status := statuses[len(requests) - 1])
            if status == 429:
                self.send_header("Retry-After", "2")
            self.send_header("Content-Length", "6")
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(b"<html>")

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()


@each_language
def test_an_add_is_repeated_with_one_key_and_honours_retry_after(language, crew):
    with server_with_statuses([429, 503, 504, 403]) as (url, requests):
        assert crew.launch(language, "add", GATEWAY=url).line() == "refused 403 status 403: <html>"
    times, keys = zip(*requests, strict=True)
    assert len(keys) == 4 and len(set(keys)) == 1 and keys[0]
    assert times[1] - times[0] > 1.9


@each_language
@pytest.mark.parametrize("statuses", [[429, 503, 504], [502], [403]], ids=str)
def test_an_add_without_a_key_is_repeated_only_if_it_has_not_happened(language, statuses, crew):
    with server_with_statuses([*statuses, 400]) as (url, requests):
        line = crew.launch(language, "keyless", GATEWAY=url).line()
    assert line.startswith("refused 403" if statuses == [403] else "unknown the add may have")
    assert f"status {statuses[-1]}" in line
    assert [key for _, key in requests] == [None] * len(statuses)


@each_language
def test_an_add_without_a_key_reports_a_lost_answer(language, shop, crew, link):
    link.lose_once = [b'"existed"']
    assert crew.launch(language, "keyless", GATEWAY=link.url).line().startswith("unknown ")
    second = crew.launch(language, "keyless").line()
    with shop.work(crew.topic) as stream:
        for is_second in False, True:
            assert ((line := stream.next())["id"] == second) == is_second
            shop.report(line, outcome="succeeded")


@each_language
def test_an_add_without_a_key_is_repeated_after_a_failed_connect(language, crew):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}"
        line = crew.launch(language, "keyless", GATEWAY=url, MILLISECONDS=1500).line()
    assert line.startswith("late the job was not added")


@each_language
def test_an_add_without_a_key_reports_a_timeout_after_the_request_as_unknown(language, crew):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        producer = crew.launch(language, "keyless", GATEWAY=url, MILLISECONDS=2000)
        line = producer.line()
        producer.wait()
        silent.setblocking(False)
        # On a slow machine, the time may run out before the request is sent.
        with contextlib.suppress(BlockingIOError), silent.accept()[0] as connection:
            assert line.startswith("unknown ") or not connection.recv(1)


@pytest.mark.long
@languages()
@pytest.mark.parametrize("parallel", [1, 32])
def test_a_worker_runs_20000_empty_jobs(language, parallel, shop, crew):
    """`-s` shows the rate, from the opening of the stream to the end of the last job."""
    batch = {"jobs": [{"topic": crew.topic}] * 1000}
    jobs = [job["id"] for _ in range(20) for job in shop.call("/v1/transactions", batch)["jobs"]]
    crew.start(language, parallel=parallel)
    began = time.monotonic()
    # Each step has its own deadline, so the test needs progress, but no particular rate.
    for job in jobs[:-parallel:500] + jobs[-parallel:]:
        wait_for(lambda job=job: shop.job(job, wait=30)["state"] == "SUCCEEDED", 60)
    rate = len(jobs) / (time.monotonic() - began)
    print(f"\n{language}, {parallel} slots: {rate:.0f} jobs/s, load {os.getloadavg()[0]:.1f}")
    assert {shop.job(job)["state"] for job in jobs[::100]} == {"SUCCEEDED"}
