"""A handler gets the whole input of its job, whichever side the gateway is on."""

import base64
import json

import headrace
import pytest
from processes import DEADLINE, Program

LARGE = "x" * (2 << 20)


@pytest.fixture(scope="module")
def peer(store):
    with headrace.Node(join=[store.endpoint]) as node:
        node.wait_ready(DEADLINE)
        yield node


@pytest.fixture
def label(store):
    app = headrace.App("forms", node=store.endpoint)

    @app.task(external=True)
    def label(fields: dict[str, str], copies: int = 1) -> bytes:
        raise NotImplementedError

    with app.client:
        yield label


def test_a_python_tasks_arguments_arrive_as_the_guide_says(shop, label):
    with shop.work("forms.label") as stream:
        job = label.enqueue({"b": "1", "a": "2"})
        line = stream.next()
        shop.report(line, outcome="succeeded", result={"$bytes": "/w=="})
    assert set(line["params"]) == {"fields", "$$corrections"}
    assert job.result(DEADLINE) == b"\xff"


def test_large_arguments_arrive_in_params_and_stay_packed_for_old_workers(shop, label):
    lines = []
    for query in "", "?keys=plain":
        with shop.work("forms.label", query=query) as stream:
            label.enqueue({"a": LARGE}, 2)
            lines.append(stream.next())
            shop.report(lines[-1], outcome="given_up")
    old, new = lines
    assert (new["params"], new["payload"]) == ({"fields": {"a": LARGE}, "copies": 2}, "")
    assert old["params"] == new["params"] | {"$$parts": {"as": "payload"}, "#payload": ""}
    packed = b"\x82\xa6fields\x81\xa1a\xdb\x00\x20\x00\x00%b\xa6copies\x02" % LARGE.encode()
    assert base64.b64decode(old["payload_base64"]) == packed


def test_a_job_whose_arguments_cannot_be_read_reaches_no_worker(shop):
    with shop.work("broken") as stream:
        job = shop.add("broken", params={"$$parts": {"as": "payload"}}, payload="no msgpack")
        shown = shop.job(job, wait=60)
        following = shop.add("broken")
        assert (line := stream.next())["id"] == following
        shop.report(line, outcome="succeeded")
    assert shown["state"] == "ERROR" and "payload" in shown["error"]


def test_large_params_reach_a_task_and_a_plain_handler(store, shop, peer):
    app = headrace.App("large", node=store.endpoint)

    @app.task
    def measure(text: str = "", extra: int = 0) -> int:
        return len(text) + extra

    def handle(job):
        return len(job.params.get("text", "")) + job.params.get("extra", 0)

    params = {"text": LARGE, "extra": 7}
    peer.consume("large.measure", measure.run_job)
    peer.consume("plain", handle)
    jobs = [shop.add(topic, params=params) for topic in ("large.measure", "plain")]
    jobs.append(shop.call("/v1/workflows", [{"topic": "plain", "params": params}])["id"])
    assert [shop.job(job, wait=60)["result"] for job in jobs] == [len(LARGE) + 7] * 3


def test_large_params_reach_a_shell_worker(store, shop):
    command = (
        "job",
        "run",
        "shell",
        "--allow-omitted",
        "--node",
        store.endpoint,
        "--",
        "sh",
        "-c",
        "echo $HEADRACE_PARAM_extra",
    )
    with Program(*command):
        job = shop.job(shop.add("shell", params={"text": LARGE, "extra": 7}), wait=60)
    assert (job["state"], job["result"]) == ("SUCCEEDED", "7\n")


ORDINARY = {
    "schema": {"items": {"$ref": "#/order"}, "$id": "a"},
    "beside": {"$bytes": "no base64", "size": 1},
    "empty": {"$": 1},
}


def test_ordinary_json_goes_in_unchanged_and_comes_back_on_request(shop, peer):
    special = {"form": {"$$bytes": "text"}, "double": {"$$$a": 1}, "bytes": {"$bytes": "/w=="}}
    in_python = {"form": {"$bytes": "text"}, "double": {"$$a": 1}, "bytes": b"\xff"}
    values = ORDINARY | special
    job = shop.add("ordinary", params=values)
    with shop.work("ordinary", query="?keys=plain") as stream:
        line = stream.next()
        shop.report(line, keep=values, outcome="succeeded", result=values)
    shown = shop.call(f"/v1/jobs/{job}?wait=60&keys=plain")
    assert line["params"] == shown["params"] == shown["result"] == shown["kept"] == values
    assert shop.job(job)["result"]["schema"] == {"items": {"$$ref": "#/order"}, "$$id": "a"}
    assert peer.jobs.get(job).result == ORDINARY | in_python
    shop.call(f"/v1/jobs/{job}?keys=raw", status=400)


@pytest.mark.parametrize(
    ("digits", "is_accepted"),
    [
        ("60000000000000000000", True),
        ("-18446744073709552000", True),
        ("123456789012345680000", True),
        ("60000000000000000001", False),
        ("123456789012345678901", False),
        ("1" + "0" * 400, False),
    ],
    ids=lambda case: str(case)[:30],
)
def test_a_long_integer_is_accepted_if_a_double_prints_its_digits(shop, digits, is_accepted):
    body = b'{"topic": "long", "params": {"n": %b}}' % digits.encode()
    answer = shop.call("/v1/jobs", body, status=200 if is_accepted else 400)
    if is_accepted:
        assert json.dumps(shop.job(answer["id"])["params"]["n"]) == json.dumps(float(digits))
