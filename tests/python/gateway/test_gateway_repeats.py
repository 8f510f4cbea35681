"""Requests with an Idempotency-Key: what counts as a repeat, and which store gets them."""

import contextlib
import json
import uuid

import headrace
import pytest
from gateways import Gateway, add_token
from processes import Daemon, reserved_endpoint, run
from replica_sets import Cluster
from waiting import first_that, wait_for

JOB = {"topic": "pay", "payload": "100 EUR to Ada", "delay": "10m", "params": {"a": 1, "b": 2}}
BODIES = {
    "jobs": lambda job: job,
    "transactions": lambda job: {"jobs": [{"topic": "pay"}, job]},
    "workflows": lambda job: [{"topic": "pay"}, job | {"parent": 1}],
}


@pytest.mark.parametrize("route", BODIES)
def test_only_the_same_request_is_a_repeat(shop, route):
    def send(job, status=200):
        key = {"Idempotency-Key": "same"}
        return shop.call(f"/v1/{route}", BODIES[route](job), headers=key, status=status)

    assert "repeated" not in json.dumps(send(JOB))
    trace = {"traceparent": f"00-{'1' * 32}-{'2' * 16}-01"}
    for spelling in {}, {"delay": 600, "params": {"b": 2, "a": 1}, "key": None}, {"headers": trace}:
        assert send(JOB | spelling)["repeated"] is True
    for change in {"payload": "900 EUR to Bob"}, {"delay": "11m"}, {"headers": {"a": "b"}}:
        assert "idempotency key" in send(JOB | change, 400)["error"]["message"]


def test_a_native_add_keeps_its_comparison(shop, store):
    body = {"topic": "native", "payload": "a"}
    job = shop.call("/v1/jobs", body, headers={"Idempotency-Key": "native"})["id"]
    with headrace.connect(store.endpoint) as client:
        assert client.jobs.add("native", payload=b"a", id=job, title="other").id == job
        with pytest.raises(headrace.Invalid, match="payload"):
            client.jobs.add("native", payload=b"b", id=job)
    assert shop.call("/v1/jobs", body | {"id": job, "title": "other"})["repeated"] is True


class Stores(contextlib.ExitStack):
    """Two stores, and gateways that know both."""

    def __init__(self, folder):
        super().__init__()
        self.folder = folder
        self.endpoints = {name: reserved_endpoint() for name in ("first", "second")}
        self.secret = add_token(folder / "tokens", "shop")

    def start(self, name):
        (other,) = (endpoint for key, endpoint in self.endpoints.items() if key != name)
        options = "--name", name, "--data", self.folder / name, "--join", other
        return self.enter_context(Daemon(*options, listen=self.endpoints[name]))

    def gateway(self):
        made = self.enter_context(
            Gateway(self.folder / "tokens", ",".join(self.endpoints.values()))
        )
        caller = made.caller(self.secret)
        wait_for(lambda: caller.status("/readyz") == 200)
        return caller

    def count(self, name):
        with headrace.connect(self.endpoints[name]) as client:
            return client.jobs.count(topic="charge")


@pytest.fixture
def stores(tmp_path):
    with Stores(tmp_path) as made:
        made.first, made.second = made.start("first"), made.start("second")
        with headrace.connect(made.second.endpoint) as client:
            wait_for(lambda: len(client.members()) == 2)
        yield made


def charge(caller, key="17"):
    return caller.status("/v1/jobs", {"topic": "charge"}, headers={"Idempotency-Key": key})


def await_move(caller):
    """Waits until requests without a key go to the second store."""
    wait_for(lambda: caller.status("/v1/jobs", {"topic": "other"}) == 200)


@pytest.mark.slow
def test_a_key_waits_for_its_store_at_old_and_new_gateways(stores):
    used, unused = stores.gateway(), stores.gateway()
    assert charge(used) == 200
    stores.first.kill()
    callers = used, unused, stores.gateway()
    for caller in callers:
        await_move(caller)
        assert charge(caller) in (503, 504)

    def refusal():
        key = {"Idempotency-Key": "a"}
        with used.open("/v1/jobs", {"topic": "a"}, headers=key, status=503) as refused:
            assert refused.response.headers["Retry-After"] == "1"
            return json.load(refused.response)["error"]["message"]

    # The gateway names the store only after its next probe has noticed the loss.
    first_that(lambda message: "store first" in message, refusal)
    stores.start("first")
    for caller in callers:
        wait_for(lambda caller=caller: charge(caller) == 200)
    assert (stores.count("first"), stores.count("second")) == (1, 0)

    def shares_a_store(caller):
        body = {"topic": "once", "unique": uuid.uuid4().hex}
        keyed = caller.call("/v1/jobs", body, headers={"Idempotency-Key": body["unique"]})
        return caller.call("/v1/jobs", body) == keyed | {"existed": True}

    wait_for(lambda: all(map(shares_a_store, callers)), what="the adds without a key to return")


@pytest.mark.slow
@pytest.mark.parametrize("end", ["retired", "forgotten"])
def test_the_next_store_takes_over_from_a_store_that_is_gone(stores, end):
    used = stores.gateway()
    assert charge(used) == 200
    stores.first.stop()
    second = stores.second.endpoint
    if end == "retired":
        run(
            "node",
            "--data",
            stores.first.data,
            "--listen",
            "tcp://127.0.0.1:*",
            "--join",
            second,
            "--retire",
        )
    else:
        wait_for(
            lambda: (
                run("host", "forget", "first", "-y", "--node", second, code=None).returncode == 0
            )
        )
    for caller in used, stores.gateway():
        wait_for(lambda caller=caller: charge(caller) == 200)
    assert stores.count("second") == 1


@pytest.mark.ci
def test_a_new_gateway_guesses_no_store_if_its_first_node_is_gone(stores):
    second = stores.second.endpoint
    stores.enter_context(Daemon("--data", stores.folder / "third", "--join", second))
    with headrace.connect(second) as client:
        wait_for(lambda: sum(member.has_store for member in client.members()) == 3)
    nodes = f"{reserved_endpoint()},{second}"
    with Gateway(stores.folder / "tokens", nodes) as gateway:
        assert charge(gateway.caller(stores.secret)) == 503
        gateway.wait_for_log("--owner")
    assert stores.count("second") == 0


@pytest.mark.ci
def test_keys_follow_their_store_into_a_replica_set_and_through_a_failover(tmp_path):
    secret = add_token(tmp_path / "tokens", "shop")

    def repeat(caller):
        wait_for(lambda: charge(caller, "probe") == 200)
        return caller.call("/v1/jobs", {"topic": "charge"}, headers={"Idempotency-Key": "17"})

    with Cluster(tmp_path) as cluster:
        cluster.start("a", "b", "c")
        with Gateway(tmp_path / "tokens", ",".join(cluster.endpoints)) as gateway:
            caller = gateway.caller(secret)
            first = repeat(caller)
            cluster.create()
            assert repeat(caller) == first | {"repeated": True}
            cluster["a"].kill()
            assert repeat(caller) == first | {"repeated": True}
