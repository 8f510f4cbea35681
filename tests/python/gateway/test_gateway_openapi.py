"""Tools that know only the OpenAPI document use the gateway."""

import json
import shutil
import sys
from pathlib import Path

import headrace
import pytest
from processes import DEADLINE, run_command

pytestmark = [pytest.mark.long, pytest.mark.timeout(600)]

NPM_PACKAGES = [
    "openapi-typescript@7.13.0",
    "openapi-fetch@0.17.0",
    "typescript@5.9.3",
    "@types/node@20.19.43",
]
# A read of a job may ask for a wait of 60 s. The other routes keep the default limit of 10 s.
SCHEMATHESIS_CONFIG = """
[[operations]]
include-name = "GET /v1/jobs/{id}"
request-timeout = 70
checks.max_response_time = 70
"""


def narrow(schemas):
    """Few random strings are valid topics or durations, so few requests would reach the store."""
    schemas["Topic"]["enum"] = ["shop.make_invoice", "random"]
    schemas["Duration"] = {"type": "number", "minimum": 1, "maximum": 60}
    schemas["HeaderMap"]["propertyNames"] = {"enum": ["a", "traceparent"]}
    for name in "NewJob", "WorkflowJob", "NewEvent":
        for key in "id", "payload_base64", "queue", "delay", "not_before", "unique_for":
            schemas[name]["properties"].pop(key, None)


@pytest.mark.parametrize("narrowed", [False, True])
def test_schemathesis_finds_no_fault(shop, tmp_path, narrowed):
    document = shop.call("/v1/openapi.json")
    if narrowed:
        narrow(document["components"]["schemas"])
    # Schemathesis reads the jobs that it has added. They never finish, so waits must be short.
    parameters = document["paths"]["/v1/jobs/{id}"]["get"]["parameters"]
    next(one for one in parameters if one.get("name") == "wait")["schema"]["maximum"] = 1
    (tmp_path / "openapi.json").write_text(json.dumps(document))
    (tmp_path / "schemathesis.toml").write_text(SCHEMATHESIS_CONFIG)
    options = [
        f"--url={shop.url}",
        f"--mode={'positive' if narrowed else 'all'}",
        f"--header=Authorization: Bearer {shop.secret}",
        "--checks=all",
        # The schemas omit the rules of topics and those between keys. The gateway also accepts
        # null for an absent key, and a string for any job option.
        "--exclude-checks=positive_data_acceptance,negative_data_rejection",
        # A stream never ends. The next test checks the lines of the streams.
        "--exclude-operation-id-regex=^stream",
        # The stateful phase would wait up to a minute for each job that it has added.
        "--phases=examples,coverage,fuzzing",
        "--max-examples=100",
        "--suppress-health-check=too_slow",
    ]
    command = [sys.executable, "-m", "schemathesis.cli", "run", "openapi.json"]
    print(run_command([*command, *options], cwd=tmp_path, timeout=550).stdout)


def test_the_answers_that_random_requests_miss_match_their_schemas(shop, store):
    import jsonschema_rs  # noqa: PLC0415 - Only the long tests install it, with schemathesis.

    components = shop.call("/v1/openapi.json")["components"]
    for schema in components["schemas"].values():
        if "properties" in schema:
            schema["additionalProperties"] = False  # So an undocumented key fails too.

    def checked(name, value):
        schema = {"$ref": f"#/components/schemas/{name}", "components": components}
        jsonschema_rs.validate(schema, value, validate_formats=True)
        return value

    def report(line, **keys):
        checked("Report", {"delivery": line["delivery"], **keys})
        return checked("ReportAnswer", shop.report(line, **keys))

    part = {"topic": "lines", "parent": 1, "key": "k", "tags": ["t"], "payload_base64": "/w=="}
    workflow = checked("NewWorkflow", [{"topic": "lines", "deadline": "1h"}, part])
    root = checked("AddedJob", shop.call("/v1/workflows", workflow))["id"]
    with headrace.Node(join=[store.endpoint]) as node:
        node.register("lines", lambda event: event.reply({"n": 1}))
        node.wait_ready(DEADLINE)
        with shop.open("/v1/work", {"topics": ["lines"]}) as stream:
            assert checked("WorkLine", stream.next())["type"] == "hello"
            for outcome in {"error": "E", "traceback": "T", "retry_after": 0}, {"result": 1}:
                line = checked("WorkLine", stream.next())
                report(line, progress={"done": 1, "total": 2}, log=["L"], keep={"k": 1})
                report(line, outcome="failed" if "error" in outcome else "succeeded", **outcome)
            checked("Job", shop.job(line["id"], wait=30))

            line = checked("WorkLine", stream.next())
            assert checked("PartPage", shop.call(f"/v1/work/{line['delivery']}/parts"))["parts"]
            checked("Job", shop.job(root))
            node.jobs.stop(root)
            assert checked("WorkLine", stream.next())["type"] == "stop"
            assert report(line)["stop"]
            report(line, outcome="handed_back")
            assert checked("WorkLine", json.loads(stream.line()))["type"] == "ping"
        checked("Job", shop.job(root, wait=30))
        checked("Reply", shop.call("/v1/requests", {"topic": "lines"}))

    shop.add("notice", soft_time_limit=0.05)
    options = {"label": "a", "heartbeats": True, "soft_time_limit": True, "take_over": []}
    with shop.work("notice", **options) as stream:
        checked("WorkerOptions", options | {"topics": ["notice"]})
        line = stream.next()
        assert checked("WorkLine", stream.next())["type"] == "soft_time_limit"
        assert report(line)["soft_time_limit"] and report({"delivery": "f" * 32})["foreign"]
        batch = checked("ReportBatch", {"reports": [], "stream": "other", "take_jobs": False})
        assert checked("ReportAnswer", shop.call("/v1/work/reports", batch))["stream_closed"]
        report(line, outcome="succeeded")

    event = {"topic": "data"}
    with shop.open("/v1/events?topic=data") as stream:
        checked("PublishedEvent", shop.call("/v1/events", event))
        data = next(line for line in iter(stream.line, "") if line.startswith("data:"))
        checked("EventData", json.loads(data.removeprefix("data:")))
    checked("CommittedTransaction", shop.call("/v1/transactions", {"events": [event]}))


def test_a_generated_typescript_client_adds_and_runs_a_job(shop, tmp_path):
    def run_here(*command):
        return run_command(command, cwd=tmp_path, timeout=180).stdout

    source = shutil.copy(Path(__file__).with_name("generated_client.mts"), tmp_path)
    programs = tmp_path / "node_modules/.bin"
    run_here("npm", "install", "--prefix=.", "--ignore-scripts", "--no-audit", *NPM_PACKAGES)
    run_here(programs / "openapi-typescript", f"{shop.url}/v1/openapi.json", "-o", "gateway.d.ts")
    run_here(programs / "tsc", "--strict", "--module", "nodenext", "--target", "esnext", source)
    assert run_here("node", "generated_client.mjs", shop.url, shop.secret) == "SUCCEEDED 42\n"
