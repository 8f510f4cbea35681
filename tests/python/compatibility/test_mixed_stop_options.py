"""Release 0.4.0 never runs a job without its deadline, key_until or on_failure="stop"."""

import headrace
import pytest
from headrace import WorkflowSpec
from other_build import Elsewhere
from processes import DEADLINE
from releases import RELEASES
from waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.released("0.4.0")]

OLD = RELEASES["0.4.0"]
PART = WorkflowSpec({"topic": "part"})
STOPS = WorkflowSpec({"topic": "root"}, [PART], on_failure="stop")
HAS_DEADLINE = WorkflowSpec({"topic": "root"}, [PART, WorkflowSpec({"topic": "a", "deadline": 60})])
REFUSAL = "does not support deadline.*upgrade"
ADDS = [
    lambda jobs: jobs.add("a", deadline="1h"),
    lambda jobs: jobs.add("a", deadline="2096-01-01T00:00:00Z"),
    lambda jobs: jobs.add("a", key="k", key_until="done"),
    lambda jobs: jobs.add_workflow(STOPS),
    lambda jobs: jobs.add_workflow(HAS_DEADLINE),
]


@pytest.fixture
def old(tmp_path):
    with Elsewhere(OLD, {"name": "old", "data": str(tmp_path / "old")}) as owner:
        yield owner


@pytest.fixture
def guest(old):
    with headrace.Node(join=old.endpoint, owner="old") as node:
        node.wait_ready(DEADLINE)
        yield node


def test_an_older_owner_gets_no_job_with_a_newer_option(old, guest):
    with headrace.connect(old.endpoint) as direct, headrace.connect(guest.endpoint) as forwarded:
        for adder in direct, guest, forwarded:
            for add in ADDS:
                with pytest.raises(headrace.Unreachable, match=REFUSAL):
                    add(adder.jobs)
            with pytest.raises(headrace.Unreachable, match=REFUSAL):
                adder.schedules.set("s", "every 1h", job="a", deadline=60)
        assert direct.jobs.count() == 0
        for adder in guest, forwarded:
            adds = [adder.jobs.submit("a", deadline=60 if n % 2 else None) for n in range(20)]
            assert [bool(add.exception(DEADLINE)) for add in adds] == [False, True] * 10


def test_an_older_owner_holds_back_a_workflow_and_retries_it(guest):
    job = guest.jobs.add_workflow(WorkflowSpec({"topic": "root"}, [PART], delay=600))
    assert guest.jobs.count(state="DELAYED") == 2
    with pytest.raises(headrace.Unreachable, match="upgrade"):
        job.workflow_counts()
    job.stop()
    assert job.retry().id == job.latest().id


@pytest.mark.parametrize("by_id", [True, False])
@pytest.mark.released("0.3.0", "0.4.0")
def test_a_repeated_stop_completes_an_interrupted_sweep_at_an_older_owner(old, guest, by_id):
    middle = WorkflowSpec({"topic": "middle"}, [PART, PART])
    root = guest.jobs.add_workflow(WorkflowSpec({"topic": "root"}, [middle]))
    # Release 0.3 stops only the root, like a caller that ends before its sweep.
    with Elsewhere(RELEASES["0.3.0"], {"join": [old.endpoint]}) as caller:
        caller.do(f"node.jobs.stop('{root.id}')")
    assert guest.jobs.count(state="STOPPED") == 1
    root.stop() if by_id else guest.jobs.stop(topic="root")
    assert guest.jobs.count(state="STOPPED") == 4


def test_an_attempt_that_gives_a_newer_option_to_an_older_owner_fails(guest):
    guest.consume("returns", lambda job: STOPS)
    guest.consume("adds", lambda job: job.add("a", deadline=60))
    for topic in "returns", "adds":
        with pytest.raises(headrace.JobFailed, match=REFUSAL):
            guest.jobs.add(topic, max_attempts=1).result(DEADLINE)
    assert guest.jobs.count() == 2


def test_an_older_node_runs_such_jobs_but_does_not_forward_them(node):
    with Elsewhere(OLD, {"join": [node.endpoint]}) as old, headrace.connect(old.endpoint) as client:
        old.do("node.consume('*', lambda job: 7)")
        for add in ADDS:
            with pytest.raises(headrace.Unreachable, match=REFUSAL):
                add(client.jobs)
            assert old.ask(f"node.jobs.handle('{add(node.jobs).id}').result(30)") == 7


def test_an_older_store_does_not_fire_a_schedule_with_a_deadline(old, tmp_path):
    with headrace.Node(data=tmp_path / "new", join=old.endpoint) as new:
        new.wait_ready(DEADLINE)
        new.schedules.set("limited", "every 1s", job="limited", deadline=60, overlap="allow")
        new.schedules.set("plain", "every 1s", job="plain", overlap="allow")
        wait_for(lambda: old.ask("len(node.schedules.list())") == 2, DEADLINE)
        wait_for(lambda: new.jobs.count(topic="limited"), DEADLINE)
    wait_for(lambda: old.ask("node.jobs.count(topic='plain')") > 1, 100)
    assert old.ask("node.jobs.count(topic='limited')") == 0


def test_the_release_reads_a_store_in_which_such_jobs_have_finished(tmp_path):
    with headrace.Node(data=tmp_path / "data") as new:
        new.consume("*", lambda job: None)
        for add in ADDS:
            add(new.jobs).result(DEADLINE)
    with Elsewhere(OLD, {"data": str(tmp_path / "data")}) as old:
        assert old.ask("[job.state for job in node.jobs.find()]") == ["SUCCEEDED"] * 8
