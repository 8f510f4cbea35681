"""The gateway's routes for producers, with a Python node on the other side."""

import base64
import json
import math
import queue
import re
from datetime import datetime, timezone
from pathlib import Path

import headrace
import pytest
from gateways import Gateway, add_token
from processes import DEADLINE, Daemon, reserved_endpoint, run
from scraping import needs_promtool, promtool, samples
from waiting import wait_for

TRACE = {
    "traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
    "tracestate": "shop=1",
    "baggage": "user=ada",
}

# Each value in JSON and in Python.
VALUES = {
    "integers": ([-(2**63), 2**53 + 1, 2**64 - 1],) * 2,
    "floats": ([1.0, -0.0, 0.1, 1e300],) * 2,
    "text": ('\0"\n\u2028ü😀',) * 2,
    "empty": ([None, {}, [], "", False],) * 2,
    "bytes": ({"$bytes": "AP8="}, b"\0\xff"),
    "special": ([{"$float": x} for x in ("nan", "inf", "-inf")], [math.nan, math.inf, -math.inf]),
    "time": (
        {"$time": "2027-01-01T09:00:00.000001Z"},
        datetime(2027, 1, 1, 9, 0, 0, 1, timezone.utc),
    ),
    "extension": ({"$ext": 42, "$bytes": "AP8="}, headrace.Ext(42, b"\0\xff")),
    "dollar": ({"$$bytes": "text"}, {"$bytes": "text"}),
}
IN_JSON, IN_PYTHON = ({name: forms[side] for name, forms in VALUES.items()} for side in (0, 1))


def exactly(values):
    """A form in which NaN equals NaN, and 1.0 differs from 1."""
    return json.dumps(dict(values), sort_keys=True, default=repr)


@pytest.fixture(scope="module")
def peer(store, tmp_path_factory):
    with headrace.Node(join=[store.endpoint], data=tmp_path_factory.mktemp("peer")) as node:
        node.wait_ready(DEADLINE)
        yield node


@pytest.fixture(scope="module")
def client(store):
    with headrace.connect(store.endpoint) as connected:
        yield connected


def durable_inbox(peer, shop, topic):
    """Returns a queue of the durable events, once the gateway's node knows the registration."""
    events = queue.Queue()
    peer.subscribe(topic, events.put, durable=topic)
    probe = {"topic": topic, "durable": True, "require": 1}
    wait_for(lambda: shop.status("/v1/events", probe) == 200)
    events.get(timeout=DEADLINE)
    return events


def test_a_job_keeps_its_options_and_reads_as_on_the_command_line(shop, store):
    options = {"priority": 7, "key": "k", "tags": ["a"], "title": "T", "headers": {"h": "v"}}
    job_id = shop.add("options", delay="1h", max_attempts="unlimited", queue=None, **options)
    job = shop.job(job_id, wait=0.05)
    assert job == job | options | {"state": "DELAYED", "max_attempts": None}
    assert job == json.loads(run("job", "show", job_id, "--json", "--node", store.endpoint).stdout)


def test_a_unique_key_returns_the_first_job(shop):
    job = {"topic": "unique", "unique": "u"}
    first = shop.call("/v1/jobs", job)
    assert first["existed"] is False
    again = first | {"existed": True}
    assert shop.call("/v1/jobs", job) == again
    assert shop.call("/v1/transactions", {"jobs": [job]}) == {"jobs": [again], "events": []}


def test_values_reach_a_python_worker_and_return(shop, peer):
    seen = []

    def handle(job):
        seen.append((exactly(job.params), job.payload))
        return IN_PYTHON

    peer.consume("values.python", handle)
    job = shop.job(shop.add("values.python", params=IN_JSON, payload_base64="AP8="), wait=30)
    assert seen == [(exactly(IN_PYTHON), b"\0\xff")]
    assert exactly(job["result"]) == exactly(job["params"]) == exactly(IN_JSON)


def test_values_reach_an_http_worker_and_return(shop, client):
    handle = client.jobs.add("values.http", IN_PYTHON, payload=b"\0\xff")
    with shop.work("values.http") as stream:
        line = stream.next()
        shop.report(line, keep=IN_JSON)
        assert exactly(wait_for(lambda: shop.job(handle.id)["kept"])) == exactly(IN_JSON)
        shop.report(line, outcome="succeeded", result=IN_JSON)
    assert (exactly(line["params"]), line["payload_base64"]) == (exactly(IN_JSON), "AP8=")
    assert exactly(handle.result(DEADLINE)) == exactly(IN_PYTHON)


@pytest.mark.ci
def test_a_payload_may_have_16_mib_and_no_more(shop):
    def job(size):
        return {"topic": "large", "payload_base64": base64.b64encode(bytes(size)).decode()}

    assert shop.job(shop.add(**job(2**24)))["payload_bytes"] == 2**24
    shop.call("/v1/jobs", job(2**24 + 1), status=400)


def test_a_transaction_stores_all_items_or_none(shop, peer, client):
    events = durable_inbox(peer, shop, "paid")
    jobs = [{"topic": "ship", "params": {"n": n}} for n in range(3)]
    refused = [{"topic": "paid", "payload": "refused"}, {"topic": "unheard", "require": 1}]
    shop.call("/v1/transactions", {"jobs": jobs, "events": refused}, status=404)
    assert not client.jobs.find(topic="ship")

    event = {"topic": "paid", "payload": "stored"}
    answer = shop.call("/v1/transactions", {"jobs": jobs, "events": [event]}, headers=TRACE)
    assert [shop.job(job["id"])["params"]["n"] for job in answer["jobs"]] == [0, 1, 2]
    got = events.get(timeout=DEADLINE)
    assert (got.payload, dict(got.headers)) == (b"stored", TRACE)
    assert answer["events"] == [{"id": got.id, "destinations": 1, "existed": False}]


@pytest.mark.parametrize("form", ["array", "lines"])
def test_a_workflow_runs_its_parts_first(shop, peer, form):
    jobs = [
        {"topic": f"{form}.sum", "name": "root"},
        {"topic": f"{form}.square", "params": {"n": 3}, "parent": "root"},
        {"topic": f"{form}.square", "params": {"n": 4}, "parent": 1},
    ]
    peer.consume(f"{form}.square", lambda job: job.params["n"] ** 2)
    peer.consume(f"{form}.sum", lambda job: sum(part.result for part in job.parts()))
    body = jobs if form == "array" else "\n".join(map(json.dumps, jobs)).encode()
    assert shop.job(shop.call("/v1/workflows", body)["id"], wait=30)["result"] == 25


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_a_request_returns_the_reply_or_the_failure(shop, peer):
    postponed = []

    def answer(event):
        if event.payload == b"silence":
            event.reply_later()
            postponed.append(event)
        else:
            event.reply({"echo": event.params["values"], **event.headers}, payload=event.payload)

    peer.register("ask", answer)
    request = {"topic": "ask", "params": {"values": IN_JSON}, "payload": "ü", "timeout": "20s"}
    wait_for(lambda: shop.status("/v1/requests", request) == 200)
    reply = shop.call("/v1/requests", request, headers=TRACE)
    assert reply == {"params": {"echo": IN_JSON} | TRACE, "payload": "ü", "node": peer.id}
    error = shop.call("/v1/requests", request | {"params": {}}, status=500)["error"]
    assert error["code"] == "RequestFailed" and "values" in error["message"]
    shop.call("/v1/requests", request | {"payload": "silence", "timeout": 0.1}, status=504)
    shop.call("/v1/requests", {"topic": "nobody"}, status=404)


def bodies_that_add(topic):
    """A body for each route that adds jobs. Together they have five jobs."""
    job = {"topic": topic}
    return {
        "/v1/jobs": job,
        "/v1/transactions": {"jobs": [job, job]},
        "/v1/workflows": [job, job | {"parent": 1}],
    }


def test_an_idempotency_key_holds_for_one_token_and_route_at_any_gateway(store, client, tmp_path):
    def add(caller, key):
        bodies = bodies_that_add("repeated").items()
        answers = [caller.call(*each, headers={"Idempotency-Key": key}) for each in bodies]
        return re.findall(r"\w{32}", str(answers))

    tokens = tmp_path / "tokens.toml"
    secret, other = add_token(tokens, "one"), add_token(tokens, "other")
    with Gateway(tokens, store.endpoint) as first, Gateway(tokens, store.endpoint) as second:
        ids = add(first.caller(secret), "k")
        assert add(first.caller(secret), "k") == add(second.caller(secret), "k") == ids
        assert len(client.jobs.find(topic="repeated")) == 5
        add(first.caller(secret), "k" * 255)
        add(first.caller(other), "k")
        assert len(client.jobs.find(topic="repeated")) == 15


def test_an_idempotency_key_keeps_a_given_id_and_covers_durable_events(shop, peer):
    key = {"Idempotency-Key": "event"}
    assert shop.call("/v1/jobs", {"topic": "own", "id": "ab" * 16}, headers=key)["id"] == "ab" * 16
    events = durable_inbox(peer, shop, "once")
    event = {"topic": "once", "durable": True}
    first = shop.call("/v1/events", event, headers=key)
    assert shop.call("/v1/events", event, headers=key) == first | {
        "existed": True,
        "repeated": True,
    }
    shop.call("/v1/events", event | {"payload": "other"}, headers=key, status=400)
    other = {"events": [event | {"payload": "other", "id": first["id"]}]}
    shop.call("/v1/transactions", other, status=400)
    last = shop.call("/v1/events", event)
    assert [events.get(timeout=DEADLINE).id for _ in range(2)] == [first["id"], last["id"]]

    for route in "/v1/events", "/v1/requests":
        shop.call(route, {"topic": "once"}, headers=key, status=400)
    shop.call("/v1/events", event, headers={"Idempotency-Key": "k" * 256}, status=400)


def test_trace_headers_reach_each_job_without_a_trace_of_its_own(shop, client):
    for route, body in bodies_that_add("traced").items():
        shop.call(route, body, headers=TRACE | {"X-Other": "1"})
    assert [shop.job(job.id)["headers"] for job in client.jobs.find(topic="traced")] == [TRACE] * 5
    own = {"traceparent": TRACE["traceparent"].replace("0af7", "1111")}
    added = shop.call("/v1/jobs", {"topic": "traced", "headers": own}, headers=TRACE)
    assert shop.job(added["id"])["headers"] == own


GOOD = {"topic": "refused"}
BAD_JOBS = [
    ({"topic": None}, "topic"),
    ({"topic": "refused.*"}, "refused.*"),
    ({"priorty": 1}, "priorty"),
    ({"priority": 10}, "priority"),
    ({"delay": "soon"}, "delay"),
    ({"id": "12"}, "id"),
    ({"params": [1]}, "params"),
    ({"params": {"v": 2**64}}, "64 bits"),
    ({"params": {"v": {"$a": 1, "$$a": 2}}}, "$$name"),
    ({"params": {"v": "x" * 2**20}, "payload": "a"}, "1048576"),
    ({"params": {"v": {"$bytes": "?"}}}, "base64"),
    ({"params": {"v": {"$time": "noon"}}}, "time"),
    ({"payload_base64": "?"}, "payload_base64"),
    ({"payload": "a", "payload_base64": "YQ=="}, "payload"),
]


@pytest.mark.parametrize(("keys", "named"), BAD_JOBS, ids=lambda case: str(case)[:60])
def test_a_bad_job_is_named_and_nothing_is_stored(shop, client, keys, named):
    bad = GOOD | keys
    for request in [
        ("/v1/jobs", bad),
        ("/v1/transactions", {"jobs": [GOOD, bad]}),
        ("/v1/workflows", [bad, GOOD | {"parent": 1}]),
    ]:
        error = shop.call(*request, status=400)["error"]
        assert error["code"] == "Invalid" and named in error["message"]
    assert not client.jobs.find(topic="refused")


@pytest.mark.parametrize(
    "route", ["jobs", "transactions", "workflows", "events", "requests", "work", "work/reports"]
)
def test_a_malformed_body_is_refused(shop, route):
    texts = [b"", b"{", b"null", b"7", b"[7]", b'{"topic": "\xff"}', b'{"topic": "a"} x']
    for body in [*texts, b"[" * 100_000, GOOD | {"other": 1}]:
        assert shop.call(f"/v1/{route}", body, status=400)["error"]["code"] == "Invalid"


@pytest.mark.parametrize(
    ("path", "body", "status"),
    [
        ("/v1/jobs?wait=1", GOOD, 400),
        ("/v1/jobs", GOOD | {"queue": "missing"}, 404),
        ("/v1/jobs", {"topic": "$sys.job"}, 403),
        ("/v1/jobs", None, 405),
        ("/v1/jobs/xyz", None, 400),
        (f"/v1/jobs/{'cd' * 16}", None, 404),
        (f"/v1/jobs/{'cd' * 16}?wait=30", None, 404),
        (f"/v1/jobs/{'cd' * 16}?wait=61", None, 400),
        (f"/v1/jobs/{'cd' * 16}?wait=-1", None, 400),
        (f"/v1/jobs/{'cd' * 16}?other=1", None, 400),
        ("/v1/transactions", {"jobs": GOOD}, 400),
        ("/v1/transactions", {"jobs": [GOOD], "events": [{}]}, 400),
        ("/v1/workflows", [], 400),
        ("/v1/workflows", [GOOD, GOOD], 400),
        ("/v1/workflows", [GOOD, GOOD | {"parent": 2}], 400),
        ("/v1/events", GOOD | {"require": 1}, 400),
        ("/v1/events", GOOD | {"durable": "yes"}, 400),
        ("/v1/events", None, 400),
        ("/v1/events?topic=a..b", None, 400),
        ("/v1/events?topic=a&where=n%20%3E", None, 400),
        ("/v1/requests", GOOD | {"timeout": 61}, 400),
        ("/v1/queues", None, 404),
    ],
    ids=str,
)
def test_a_bad_request_changes_nothing(shop, client, path, body, status):
    assert shop.call(path, body, status=status)["error"].keys() == {"code", "message"}
    assert not client.jobs.find(topic="refused")


def test_a_full_queue_has_status_429(shop, client):
    client.queues["short"].set(topics="short", max_length=1)
    shop.add("short")
    with shop.open("/v1/jobs", {"topic": "short"}, status=429) as refused:
        assert json.load(refused.response)["error"]["code"] == "Full"
        assert refused.response.headers["Retry-After"] == "1"


@pytest.mark.ci
def test_the_gateway_starts_before_its_node_and_outlives_a_restart(tmp_path):
    endpoint, tokens = reserved_endpoint(), tmp_path / "tokens.toml"
    secret = add_token(tokens, "shop")
    with Gateway(tokens, endpoint) as gateway:
        shop, anybody = gateway.caller(secret), gateway.caller(None)
        assert shop.call("/v1/jobs", GOOD, status=503)["error"]["code"] == "Unreachable"
        ids = []
        for _ in range(2):
            wait_for(lambda: anybody.status("/readyz") == 503)
            assert anybody.status("/healthz") == 200
            with Daemon("--data", tmp_path / "store", listen=endpoint):
                wait_for(lambda: anybody.status("/readyz") == 200)
                ids.append(shop.add("restart"))
                with headrace.connect(endpoint) as client:
                    assert [job.id for job in client.jobs.find()] == ids


@needs_promtool
def test_the_metrics_are_valid_and_count_requests(shop):
    def requests():
        with shop.open("/metrics") as stream:
            text = stream.response.read().decode()
        promtool("check", "metrics", text=text)
        assert shop.secret not in text
        return sum(n for series, n in samples(text).items() if "gateway_responses_total" in series)

    before = requests()
    shop.add("counted")
    assert requests() == before + 2  # The first scrape counts too.


def test_the_openapi_document_has_each_option_and_a_type_for_each_field_of_a_job(shop):
    document = shop.call("/v1/openapi.json")
    for kind, name in re.findall(r"#/components/(\w+)/(\w+)", json.dumps(document)):
        assert name in document["components"][kind]
    schemas = document["components"]["schemas"]
    fields = schemas["Job"]["properties"]
    assert fields.keys() == shop.job(shop.add("described")).keys()
    assert [name for name in fields if not fields[name]] == [], "add the types to openapi.json"
    for name in "NewJob", "WorkflowJob":
        assert schemas[name]["properties"].keys() >= {"topic", *headrace.JobOptions.__annotations__}
        assert schemas[name]["properties"]["level"]["enum"] == ["disk", "os", "memory"]


def test_the_manual_has_the_served_openapi_document(shop):
    path = Path(__file__).resolve().parents[3] / "docs/reference/openapi.json"
    remedy = "run: curl -s GATEWAY/v1/openapi.json | python3 -m json.tool --indent 1 > " + path.name
    assert json.loads(path.read_text()) == shop.call("/v1/openapi.json"), remedy
