"""A node recognizes that an owner of another build has retired, and adds at the successor."""

import subprocess
import sys

import headrace
import pytest
from processes import DEADLINE, Daemon, Process
from releases import RELEASES, TODAY, since

pytestmark = [pytest.mark.long, pytest.mark.released]

# A node without a store, which keeps adds under way until it reads a line. Any failed add ends it.
FORWARDER = """
import collections, select, sys, headrace
with headrace.Node(join=sys.argv[1], owner="main") as node:
    adds, count = collections.deque(), 0
    while not select.select([sys.stdin], [], [], 0.001)[0]:
        adds.append(node.jobs.submit("work", {"n": count}))
        count += 1
        if len(adds) > 200:
            adds.popleft().result()
    for add in adds:
        add.result()
    print(count, flush=True)
"""


@pytest.mark.parametrize("older", ["owner", "forwarder"])
@pytest.mark.parametrize("release", since("0.3.0"))
def test_adds_that_a_dissolved_set_refuses_go_to_its_successor(tmp_path, release, older):
    """The set holds the last adds during its hand-over, and refuses them once it has retired."""
    builds = {"owner": TODAY, "forwarder": TODAY, older: RELEASES[release]}
    with (
        Daemon("--name", "anvil", "--data", tmp_path, program=builds["owner"].program) as anvil,
        headrace.connect(anvil.endpoint, timeout=DEADLINE) as client,
    ):
        client.replicas.create("main", ["anvil"])
        command = [sys.executable, "-c", FORWARDER, anvil.endpoint]
        with Process(command, env=builds["forwarder"].environment) as forwarder:
            forwarder.wait_until(lambda: client.jobs.count() >= 100, "the first adds")
            client.replicas.dissolve("main", "anvil", timeout=DEADLINE)
            forwarder.tell("stop")
            count = int(forwarder.line())

        jobs = list(page := client.jobs.find(limit=1000))
        while page.cursor:
            jobs += (page := client.jobs.find(limit=1000, after=page.cursor))
        assert sorted(job.params["n"] for job in jobs) == list(range(count))
        assert {job.owner for job in jobs} == {anvil.ready["id"]}


@pytest.mark.parametrize("release", since("0.4.0"))
def test_a_retirement_warns_if_its_successor_cannot_take_the_results(tmp_path, release):
    program = RELEASES[release].program
    with (
        Daemon("--name", "old", "--data", tmp_path / "old", program=program) as old,
        Daemon("--name", "new", "--data", tmp_path / "new", "--join", old.endpoint) as new,
        headrace.connect(new.endpoint, timeout=DEADLINE) as client,
    ):
        new.wait_until(lambda: len(client.members()) == 2, "both nodes")
        client.jobs.add("finished").stop()
        client.jobs.add("waiting")
        command = [TODAY.program, "host", "retire", "new", "--yes", "--node", new.endpoint]
        retired = subprocess.run(command, capture_output=True, text=True, check=True)
        assert "node old runs a release before 0.6" in retired.stderr
        assert "the successor did not get 1 finished job" in retired.stderr
        new.stderr.wait_for_match("job.results_dropped")
        with headrace.connect(old.endpoint, timeout=DEADLINE) as successor:
            assert [job.topic for job in successor.jobs.find()] == ["waiting"]
