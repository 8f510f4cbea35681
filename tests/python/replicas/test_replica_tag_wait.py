"""`job wait --tag` in a cluster with a replica set."""

# ruff: noqa: F811 - the test takes the imported fixture `cluster`

import headrace
import pytest
from replica_sets import DEADLINE, cluster  # noqa: F401
from waiting import wait_for

pytestmark = pytest.mark.ci


def test_a_tag_does_not_wait_for_an_offline_host_of_a_working_set(cluster):
    cluster.start("single")
    cluster.create("a", "b", "c")
    primary = cluster.primary()
    down = next(cluster[name] for name in "abc" if name != primary.name)
    with headrace.connect(primary.endpoint) as client:
        for host in cluster.json("status", code=None)["hosts"]:
            record = f"$owner.{host['id']}"
            wait_for(lambda record=record: client.settings.get(record), DEADLINE)
        down.kill()
        client.jobs.stop(client.jobs.add("render", tags=["intro"]).id)
    wait = "job", "wait", "--tag", "intro", "--timeout"
    assert "1 stopped, 0 unfinished" in cluster.run(*wait, "60", at=primary, code=1).stdout

    # An owner outside the set may have accepted jobs since its last report.
    cluster["single"].stop()
    assert "store single is offline" in cluster.run(*wait, "1", at=primary, code=3).stderr
