"""An owner that gives no answer never counts as an owner that has nothing."""

import uuid
from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from commands import say
from headrace import WorkflowSpec
from processes import DEADLINE, Daemon
from waiting import wait_for


def daemon(folder, name, *options):
    return Daemon("--name", name, "--data", str(folder / name), *options)


@pytest.fixture
def pair(tmp_path):
    """Two daemons, and the ID of a job at the second. A client has made that ID."""
    with (
        daemon(tmp_path, "anvil") as anvil,
        daemon(tmp_path, "birch", "--join", anvil.endpoint) as birch,
    ):
        say(anvil, "register add order null durable=shop")
        job = say(birch, "job add mail").stdout.strip()
        with headrace.connect(anvil.endpoint) as client:
            wait_for(lambda: report_of(client, "birch")[1] == 1)
        yield anvil, birch, job


def report_of(client, owner):
    """The name of the shared record with the owner's last report, and the number of its jobs."""
    for name, record in client.settings.items("$"):
        if isinstance(record, dict) and record.get("name") == owner and "unfinished" in record:
            return name, record["unfinished"]
    return None, None


@pytest.mark.slow
def test_a_paused_owner_may_have_the_job_the_leaf_or_the_set(pair):
    anvil, birch, job = pair
    with headrace.connect(anvil.endpoint) as client, ThreadPoolExecutor(5) as pool:
        birch.pause()
        calls = [pool.submit(call, job, DEADLINE) for call in (client.jobs.get, client.jobs.stop)]
        sets = pool.submit(say, anvil, "replicas list main", code=1)
        with pytest.raises(headrace.Timeout, match="birch has not listed its leaves"):
            client.metrics("picker")
        assert [type(call.exception()) for call in calls] == [headrace.Unreachable] * 2
        assert "birch does not answer" in sets.result().stderr
        birch.resume()


@pytest.mark.slow
def test_an_offline_owner_counts_until_it_is_forgotten(pair, tmp_path):
    anvil, birch, job = pair
    birch.stop()
    anvil.stop()  # After the restart, only the shared records name birch.
    with daemon(tmp_path, "anvil") as anvil, headrace.Node(join=anvil.endpoint) as node:
        with pytest.raises(headrace.Unreachable):
            node.jobs.get(job, DEADLINE)
        for id in job, job[-8:]:
            assert '"Unreachable"' in say(anvil, f"job show {id} --json", code=1).stderr
        assert "birch has given no count" in say(anvil, "register remove shop", code=2).stderr
        say(anvil, "host forget birch --yes")
        with pytest.raises(headrace.NotFound):
            node.jobs.get(job, DEADLINE)
        say(anvil, "register remove shop")


def add_part_at(home, client):
    """Adds a workflow through `client`, and waits until its part has reached `home`."""
    with headrace.connect(home.endpoint) as at_home:
        at_home.queues["parts"].set(topics="b", scope="cluster")
        wait_for(lambda: client.settings.items("$home."))
        root = client.jobs.add_workflow(
            WorkflowSpec({"topic": "a"}, [WorkflowSpec({"topic": "b"})])
        )
        wait_for(lambda: at_home.jobs.count(topic="b") == 1)
    return root


def test_the_stop_of_a_workflow_stays_unconfirmed_while_an_owner_is_offline(pair):
    anvil, birch, _ = pair
    with headrace.Node(join=anvil.endpoint) as node, headrace.connect(anvil.endpoint) as client:
        wait_for(lambda: len(node.members()) == 3)
        root = add_part_at(birch, client)
        birch.stop()
        for _ in range(2):
            with pytest.raises(headrace.Unreachable, match="birch is offline"):
                client.jobs.stop(root.id)
        say(anvil, "host forget birch --yes")
        client.jobs.stop(root.id)
        with pytest.raises(headrace.NotFound):  # The node still lists birch as a member.
            node.jobs.get(uuid.uuid4().hex, DEADLINE)


@pytest.mark.slow
def test_an_offline_home_may_have_got_parts_after_it_reported_no_jobs(pair):
    anvil, birch, _ = pair
    with headrace.connect(anvil.endpoint) as client:
        root = add_part_at(birch, client)
        birch.stop()
        name, _ = report_of(client, "birch")
        client.settings[name] = {"name": "birch", "unfinished": 0}
        with pytest.raises(headrace.Unreachable, match="birch is offline"):
            client.jobs.stop(root.id)
