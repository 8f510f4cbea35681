"""Release 0.3.0 has no workflows. It refuses what it cannot do, and never starts a parent early."""

import contextlib
import sys

import headrace
import pytest
from headrace import WorkflowSpec
from other_build import Elsewhere
from processes import DEADLINE, run_command
from releases import RELEASES
from waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.released("0.3.0")]

OLD = RELEASES["0.3.0"]
PARTS = [WorkflowSpec({"topic": "step.square", "params": {"n": n}}) for n in range(4)]
SQUARES = WorkflowSpec({"topic": "step.sum"}, PARTS)


@pytest.fixture
def new(tmp_path):
    with headrace.Node(name="new", data=tmp_path / "new") as node:
        yield node


@pytest.fixture
def old_owner(tmp_path, new):
    options = {"name": "old", "data": str(tmp_path / "old"), "join": [new.endpoint]}
    with Elsewhere(OLD, options) as old:
        wait_for(lambda: "0.3.0" in {member.version for member in new.members()}, DEADLINE)
        yield old


def add_up(job):
    return sum(part.result for part in job.parts())


def square(job):
    return job.params["n"] ** 2


def test_an_older_owner_refuses_a_workflow_and_stores_nothing(old_owner):
    with contextlib.ExitStack() as stack:
        client = stack.enter_context(headrace.connect(old_owner.endpoint))
        guest = stack.enter_context(headrace.Node(join=old_owner.endpoint, owner="old"))
        guest.wait_ready(DEADLINE)
        for adder in (client, guest):
            with pytest.raises(headrace.Unreachable, match="has no workflows"):
                adder.jobs.add_workflow(SQUARES)
    assert old_owner.ask("node.jobs.count()") == 0


def test_an_attempt_that_returns_a_workflow_to_an_older_owner_fails(new, old_owner):
    new.consume("split", lambda job: SQUARES)
    split = old_owner.ask("node.jobs.add('split', max_attempts=1).id")
    with pytest.raises(headrace.JobFailed, match=r"release before 0\.4.*upgrade"):
        new.jobs.handle(split).result(DEADLINE)
    assert old_owner.ask("node.jobs.count()") == 1


def test_an_older_worker_runs_parts_but_gets_no_parent(new):
    with Elsewhere(OLD, {"join": [new.endpoint]}) as old:
        old.do("node.consume('step.*', lambda job: job.params.get('n', 0) ** 2)")
        root = new.jobs.add_workflow(SQUARES)
        wait_for(lambda: "release 0.4" in root.info().why, DEADLINE, root.info)
        # The parent holds up no other job.
        assert new.jobs.add("step.square", {"n": 5}).result(DEADLINE) == 25
        assert (root.info().state, root.info().deliveries) == ("QUEUED", 0)
        new.consume("step.sum", add_up)
        assert root.result(DEADLINE) == 14
        assert old.ask(f"node.jobs.handle('{root.id}').result(30)") == 14


def test_a_queue_with_a_workflow_does_not_move_to_an_older_owner(new, old_owner):
    queue = new.queues["steps"]
    queue.set(topics="step.*", scope="cluster")
    root = new.jobs.add_workflow(SQUARES)
    with pytest.raises(headrace.Error, match=r"node old runs a release before 0\.4"):
        queue.move("old", timeout=3)
    assert old_owner.ask("node.jobs.count()") == 0
    assert [job.owner for job in new.jobs.find(tag=f"workflow:{root.id}")] == [new.id] * 5

    queue.cancel_move()
    new.consume("step.square", square)
    new.consume("step.sum", add_up)
    assert root.result(DEADLINE) == 14


def test_the_release_opens_a_store_until_that_store_has_had_a_workflow(tmp_path):
    def count_with_release():
        code = "import headrace, sys\nprint(headrace.Node(data=sys.argv[1]).jobs.count())"
        command = [sys.executable, "-c", code, tmp_path / "data"]
        return run_command(command, env=OLD.environment, code=None)

    with headrace.Node(data=tmp_path / "data") as node:
        node.jobs.add("plain")
    assert count_with_release().stdout == "1\n"

    with headrace.Node(data=tmp_path / "data") as node:
        node.jobs.add_workflow(SQUARES)
    with headrace.Node(data=tmp_path / "data") as node:  # A later start keeps the format.
        assert node.jobs.count() == 6
    assert "its format 3 is newer than 2" in count_with_release().stderr
