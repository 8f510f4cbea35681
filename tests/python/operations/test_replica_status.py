"""A replica set in `headrace status` and in the scrapes of its hosts."""

import json
import re
import shlex

import pytest
from replica_sets import DEADLINE, Cluster
from scraping import ROOT, needs_promtool, promtool, samples
from status_output import hosts, row, troubles
from waiting import first_that, wait_for

pytestmark = pytest.mark.ci


def expect(cluster, *codes):
    """Waits until the status has exactly these troubles, and returns the status."""
    return first_that(
        lambda status: "troubles" in status and set(troubles(status)) == set(codes),
        lambda: json.loads(cluster.run("status", "--json", code=None).stdout),
        DEADLINE,
    )


def apply(cluster, trouble):
    """Runs those remedies that are commands of `headrace replicas`, in their order."""
    commands = [shlex.split(remedy["command"]) for remedy in trouble["remedies"]]
    commands = [words[1:] for words in commands if words[:2] == ["headrace", "replicas"]]
    assert commands
    for words in commands:
        cluster.run(*words)


def check_scrapes(cluster):
    """Exactly one host exports the set's job, and the alert rules find their gauges."""
    texts = []

    def exported_once():
        texts[:] = [cluster.run("metrics", "--prometheus", at=one).stdout for one in cluster.hosts]
        queued = 'headrace_queue_jobs_queued{queue="default",replica_set="main"}'
        return sorted(samples(text).get(queued, -1) for text in texts) == [-1, -1, 1]

    wait_for(exported_once, DEADLINE)
    rules = "".join(file.read_text() for file in (ROOT / "tools/monitoring").iterdir())
    gauges = set(re.findall(r"headrace_replica_\w+", rules))
    assert gauges
    for text in texts:
        assert {f'{name}{{replica_set="main"}}' for name in gauges} <= set(samples(text))
        assert samples(text)['headrace_queue_jobs_queued{queue="default"}'] == 0
        promtool("check", "metrics", text=text)
    assert (
        sum(samples(t).get('headrace_jobs_unfinished{replica_set="main"}', 0) for t in texts) == 1
    )


@needs_promtool
def test_the_remedies_lead_a_set_through_a_lost_disk_and_a_lost_quorum(tmp_path):
    with Cluster(tmp_path) as cluster:
        cluster.start("a", "b", "c")
        assert "replica_sets" not in expect(cluster)
        cluster.create()
        cluster.run("job", "add", "frame")
        status = expect(cluster)
        assert set(hosts(status)) == {"a", "b", "c"}
        (main,) = status["replica_sets"]
        assert (main["state"], main["survives"], main["owns"]) == ("healthy", 1, 1)
        assert status["queues"][0]["queued"] == 1
        wait_for(
            lambda: "healthy" in row(cluster.run("status", code=None).stdout, "main"), DEADLINE
        )
        check_scrapes(cluster)

        old = hosts(status)["c"]["id"]
        cluster["c"].kill(wipe=True)
        cluster["c"].start()
        cluster.wait_for_members()
        degraded = troubles(expect(cluster, "replicas.degraded", "owner.offline"))
        assert degraded["owner.offline"]["subject"] == "c"
        apply(cluster, degraded["replicas.degraded"])
        cluster.run("host", "forget", old, "--yes")
        expect(cluster)

        cluster["b"].kill()
        cluster["c"].kill()
        cluster.wait(lambda info: info["state"] == "unavailable")
        status = expect(cluster, "replicas.unavailable", "owner.offline")
        assert [one["subject"] for one in status["troubles"]].count("main") == 1
        lost = troubles(status)["replicas.unavailable"]
        assert "Host b is offline." in lost["message"] and "Host c is offline." in lost["message"]
        assert not any("--force" in remedy["command"] for remedy in lost["remedies"])
        apply(cluster, lost)
        cluster.run("replicas", "recover", "main", "--force")
        status = expect(cluster, "replicas.single", "owner.offline")
        assert status["replica_sets"][0]["owns"] == 1
