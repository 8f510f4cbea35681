"""In a secure cluster, a token has the rights of its credential and no others."""

import time
from types import SimpleNamespace

import headrace
import pytest
from credentials import environment, keygen
from gateways import Gateway, add_token
from processes import DEADLINE, Daemon, run

pytestmark = pytest.mark.ci


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    home = tmp_path_factory.mktemp("home")
    credential = keygen(home, "admin")
    with (
        Daemon("--data", home / "store", "--credential", credential) as store,
        headrace.connect(store.endpoint, credential=credential) as admin,
    ):
        yield SimpleNamespace(home=home, endpoint=store.endpoint, admin=admin)


def issue(cluster, tokens, name, role, *topics):
    return add_token(tokens, name, "--credential", keygen(cluster.home, name, role, topics))


@pytest.fixture(scope="module")
def callers(cluster):
    tokens = cluster.home / "tokens.toml"
    secrets = {
        "shop": issue(cluster, tokens, "shop", "worker", "shop"),
        "twin": add_token(tokens, "twin", "--credential", cluster.home / "shop.cred"),
        "till": issue(cluster, tokens, "till", "client", "shop"),
        "audit": issue(cluster, tokens, "audit", "viewer"),
        "unknown": add_token(cluster.home / "other.toml", "shop"),
        "nobody": None,
    }
    with Gateway(tokens, cluster.endpoint, env=environment(cluster.home)) as gateway:
        yield {name: gateway.caller(secret) for name, secret in secrets.items()}
    assert not [name for name, secret in secrets.items() if secret and secret in gateway.log()]


def assert_forbidden(caller, *request):
    assert caller.call(*request, status=403)["error"]["code"] == "Forbidden"


def assert_no_access(caller, topic, status):
    for request in [
        ("/v1/jobs", {"topic": topic}),
        ("/v1/events", {"topic": topic}),
        (f"/v1/events?topic={topic}",),
        ("/v1/work", {"topics": [topic]}),
    ]:
        caller.call(*request, status=status)


def next_data(stream):
    """Returns the next line of an event stream that has data, or "" at the end."""
    deadline = time.monotonic() + DEADLINE
    while (line := stream.line()) and not line.startswith("data:"):
        assert time.monotonic() < deadline, "the stream has only comments"
    return line


@pytest.mark.parametrize("name", ["nobody", "unknown"])
def test_only_three_routes_need_no_token(callers, name):
    caller = callers[name]
    for path, operations in caller.call("/v1/openapi.json")["paths"].items():
        is_open = path in ("/healthz", "/readyz", "/v1/openapi.json")
        for method, operation in operations.items():
            assert (operation.get("security") == []) == is_open
            target = path.format(id="ab" * 16, delivery="ab" * 16)
            with caller.open(target, method=method.upper(), status=None) as stream:
                assert (stream.response.status == 401) != is_open, path
                assert is_open or stream.response.headers["WWW-Authenticate"].startswith("Bearer")


@pytest.mark.parametrize("name", ["shop", "till"])
def test_a_token_stays_within_its_topics(cluster, callers, name):
    caller, own, foreign = callers[name], {"topic": "shop.refused"}, {"topic": "bank.refused"}
    assert caller.job(caller.add("shop.allowed"))["credential"] == name
    assert_no_access(caller, "bank.refused", 403)
    for request in [
        ("/v1/transactions", {"jobs": [own, foreign]}),
        ("/v1/transactions", {"jobs": [own], "events": [foreign]}),
        ("/v1/workflows", [own, foreign | {"parent": 1}]),
        ("/v1/workflows", [own | {"on_error": foreign}]),
        ("/v1/events", foreign | {"durable": True}),
        ("/v1/requests", foreign),
        ("/v1/events?topic=%3E",),
        ("/v1/events?topic=$sys.job",),
        ("/v1/work", {"topics": ["shop.refused", "bank.refused"]}),
    ]:
        assert_forbidden(caller, *request)
    assert not cluster.admin.jobs.find(topic="*.refused")

    hidden = cluster.admin.jobs.add("bank.hidden").id
    for wait in 0, 30:
        assert "bank" not in str(caller.call(f"/v1/jobs/{hidden}?wait={wait}", status=403))


def test_a_client_cannot_work_and_a_viewer_can_only_read(callers):
    job_id = callers["till"].add("shop.roles")
    for name in "till", "audit":
        refusal = callers[name].call("/v1/work", {"topics": ["shop.roles"]}, status=403)["error"]
        assert refusal["code"] == "Forbidden" and "keygen NAME --role worker" in refusal["message"]
    assert_forbidden(callers["audit"], "/v1/jobs", {"topic": "shop.roles"})
    assert callers["audit"].job(job_id)["deliveries"] == 0


@pytest.mark.parametrize("kind", ["jobs", "events", "workflow"])
def test_a_foreign_follow_up_fails_the_attempt(cluster, callers, kind):
    shop = callers["shop"]
    job_id = shop.add(f"shop.{kind}", max_attempts=1)
    outputs = {"jobs": [{"topic": "shop.next"}]}
    outputs.setdefault(kind, []).append({"topic": "bank.next"})
    with shop.work(f"shop.{kind}") as stream:
        shop.report(stream.next(), outcome="succeeded", **outputs)
        job = shop.job(job_id, wait=30)
    assert job["state"] == "GIVEN_UP" and "bank.next" in job["error"]
    assert not cluster.admin.jobs.find(topic="*.next")


def test_a_delivery_belongs_to_one_token_even_with_a_shared_credential(callers):
    shop, twin = callers["shop"], callers["twin"]
    job_id = shop.add("shop.mine")
    with shop.work("shop.mine") as stream:
        line = stream.next()
        answer = twin.report(line, outcome="succeeded", result="twin", log="twin")
        assert answer["unknown"] == [line["delivery"]]
        twin.call(f"/v1/work/{line['delivery']}/parts", status=404)
        assert shop.report(line, outcome="succeeded", result="shop")["unknown"] == []
    job = shop.job(job_id, wait=30)
    assert (job["result"], job["log"]) == ("shop", [])


@pytest.mark.parametrize("source", ["default", "variable"])
def test_a_token_without_a_credential_does_not_get_that_of_the_machine(cluster, tmp_path, source):
    env = environment(cluster.home)
    if source == "variable":
        env = environment(tmp_path) | {"HEADRACE_CREDENTIAL": str(cluster.home / "admin.cred")}
    run("members", "--node", cluster.endpoint, env=env)  # Other commands do use the credential.
    secret = add_token(tmp_path / "tokens.toml", "bare")
    with Gateway(tmp_path / "tokens.toml", cluster.endpoint, env=env) as gateway:
        assert_no_access(gateway.caller(secret), "bare", 403)
    assert not cluster.admin.jobs.find(topic="bare")


@pytest.mark.parametrize(("way", "status"), [("removed", 401), ("revoked", 403)])
def test_a_withdrawn_token_loses_its_streams_while_others_go_on(cluster, tmp_path, way, status):
    tokens = tmp_path / "tokens.toml"
    staying_secret = issue(cluster, tokens, f"not-{way}", "worker", way)
    first_entry = tokens.read_text()
    leaving_secret = issue(cluster, tokens, way, "worker", way)
    with Gateway(tokens, cluster.endpoint) as gateway:
        staying, leaving = gateway.caller(staying_secret), gateway.caller(leaving_secret)
        with (
            leaving.work(way) as lost_jobs,
            leaving.open(f"/v1/events?topic={way}") as lost_events,
            staying.work(way) as jobs,
            staying.open(f"/v1/events?topic={way}") as events,
        ):
            if way == "removed":
                tokens.write_text(first_entry)
                gateway.reload()
            else:
                run("revoke", way, "--node", cluster.endpoint, env=environment(cluster.home))
            assert (lost_jobs.next(), next_data(lost_events)) == (None, "")
            assert_no_access(leaving, way, status)

            assert staying.call("/v1/events", {"topic": way})["id"] in next_data(events)
            job_id = staying.add(way)
            staying.report(jobs.next(), outcome="succeeded")
            assert staying.job(job_id, wait=30)["state"] == "SUCCEEDED"
