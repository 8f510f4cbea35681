"""Changes of waiting jobs, and a replay of durable events, in a cluster with a replica set."""

# ruff: noqa: F811 - the test takes the imported fixture `cluster`

import contextlib

import headrace
import pytest
from durable_site import Heard
from replica_sets import DEADLINE, cluster  # noqa: F401
from travel_site import consume
from waiting import wait_for

pytestmark = pytest.mark.ci


def publish_if_registered(client, n):
    """`register()` returns before the other stores have heard of the registration."""
    with contextlib.suppress(headrace.NotFound):
        client.publish("order", {"n": n}, durable=True, require=1)
        return True
    return False


def test_changed_jobs_and_a_replay_outlast_a_failover(cluster, tmp_path):
    cluster.create("a", "b", "c")
    primary = cluster.primary()
    survivor = next(cluster[name] for name in "abc" if name != primary.name)
    options = {"cluster": cluster.name, "join": cluster.endpoints}
    with (
        headrace.Node(name="bank", data=tmp_path / "bank", **options) as bank,
        headrace.connect(survivor.endpoint) as client,
    ):
        bank.wait_ready(DEADLINE)
        heard = Heard()
        bank.register("order", heard, durable=headrace.Durable("bill", keep_sent=3600))
        jobs = [client.jobs.add("work.a", {"n": n}, delay=3600 * (n == 3)) for n in range(4)]
        assert jobs[0].info().owner == cluster.info()["id"]
        assert client.jobs.change(where="n >= 2", priority=9, run_now=True) == 2
        wait_for(lambda: publish_if_registered(client, 0))
        for n in (1, 2):
            client.publish("order", {"n": n}, durable=True, require=1)
        heard.expect(0, 1, 2)

        primary.kill()
        cluster.primary(other_than=primary, at=survivor)
        assert jobs[0].change(priority=0, timeout=DEADLINE)
        consume(bank).expect([jobs[2], jobs[3], jobs[1], jobs[0]])
        replayed = cluster.json("outbox", "replay", "bill", "--since", "1h", at=survivor)
        assert replayed["replayed"] == 3
        heard.expect(0, 1, 2, 0, 1, 2)
