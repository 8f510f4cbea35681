"""What release 0.4.0 added works between the nodes of a release and today's nodes, each way."""

import contextlib

import headrace
import pytest
from other_build import Elsewhere
from processes import DEADLINE, Program
from releases import RELEASES, TODAY, since
from waiting import wait_for

pytestmark = [
    pytest.mark.long,
    pytest.mark.released,
    pytest.mark.parametrize("release", since("0.4.0")),
    pytest.mark.parametrize("older", ["owner", "other"]),
]

SQUARES = """headrace.WorkflowSpec(
    {'topic': 'step.sum'},
    [headrace.WorkflowSpec({'topic': f'step.{n}', 'params': {'n': n}}) for n in (2, 3)],
)""".replace("\n", "")
SQUARE = "lambda job: job.params['n'] ** 2"
ADD_UP = "lambda job: sum(part.result for part in job.parts())"


@pytest.fixture
def builds(release, older):
    return {"owner": TODAY, "other": TODAY, older: RELEASES[release]}


@pytest.fixture
def owner(builds, tmp_path):
    with Elsewhere(builds["owner"], {"name": "owner", "data": str(tmp_path / "owner")}) as node:
        yield node


@pytest.fixture
def join(builds, owner):
    """Starts a node of the build that the owner does not have."""
    with contextlib.ExitStack() as stack:

        def start(**options):
            options |= {"name": "other", "join": [owner.endpoint]}
            return stack.enter_context(Elsewhere(builds["other"], options))

        yield start


@pytest.mark.parametrize("leaf", [False, True], ids=["member", "leaf"])
def test_a_worker_adds_returns_and_runs_workflows_and_reads_headers(owner, join, leaf):
    worker = join(leaf=leaf)
    owner.do(f"node.consume('step.2', {SQUARE})")
    worker.do(f"node.consume('step.3', {SQUARE})")
    worker.do(f"node.consume('step.sum', {ADD_UP})")
    worker.do(f"node.consume('split', lambda job: {SQUARES})")
    worker.do("node.consume('mail', lambda job: [job.headers, job.is_last_attempt])")
    for node in (owner, worker):
        assert node.ask(f"node.jobs.add_workflow({SQUARES}).result(30)") == 13
        assert node.ask("node.jobs.add('split').result(30)") == 13
        mail = "node.jobs.add('mail', headers={'locale': 'de'}, max_attempts=1)"
        assert node.ask(f"{mail}.result(30)") == [{"locale": "de"}, True]
    assert owner.ask("[one.leaf for one in node.members() if one.name == 'other']") == [leaf]


def test_workers_get_jobs_again_after_their_owner_has_forgotten_them(owner, join):
    workers = {"member": join(), "leaf": join(leaf=True)}
    for topic, worker in workers.items():
        worker.do(f"node.consume('{topic}', lambda job: bytes(2_000_000))")
        owner.do(f"node.jobs.add('{topic}').result(30)")
        worker.pause()
    wait_for(lambda: owner.ask("len(node.members())") == 1, 150, interval=1)
    for topic, worker in workers.items():
        worker.resume()
        assert owner.ask(f"len(node.jobs.add('{topic}').result(30))") == 2_000_000


def test_a_leaf_serves_the_stores_of_both_builds(builds, owner, join, tmp_path):
    other = join(data=str(tmp_path / "other"))
    with Elsewhere(builds["other"], {"join": [owner.endpoint], "leaf": True}) as leaf:
        leaf.do("node.consume('work', lambda job: 'leaf')")
        for store in (owner, other):
            assert store.ask("node.jobs.add('work').result(30)") == "leaf"


@pytest.mark.parametrize("how", ["move", "retire"])
def test_a_half_finished_workflow_goes_on_at_another_owner(owner, join, tmp_path, how):
    other = join(data=str(tmp_path / "other"))
    if how == "move":
        owner.do("node.queues['steps'].set(topics='step.*', scope='cluster')")
    owner.do(f"(first := node.consume('step.2', {SQUARE}))")
    root = owner.ask(f"(root := node.jobs.add_workflow({SQUARES})).id")
    wait_for(lambda: owner.ask("root.info().parts.succeeded") == 1, DEADLINE)
    owner.do("first.stop()")  # The finished part cannot run again.
    owner.do("node.queues['steps'].move('other')" if how == "move" else "node.close(retire=True)")

    other.do(f"node.consume('step.3', {SQUARE})")
    other.do(f"node.consume('step.sum', {ADD_UP})")
    assert other.ask(f"node.jobs.handle('{root}').result(30)") == 13
    assert other.ask(f"node.jobs.get('{root}').owner == node.id")


@pytest.mark.parametrize("caller", ["owner", "other"])
def test_a_stop_and_a_retry_reach_the_parts_at_the_other_build(owner, join, tmp_path, caller):
    other = join(data=str(tmp_path / "other"))
    other.do("node.queues['steps'].set(topics='step.3', scope='cluster')")
    wait_for(lambda: owner.ask("len(node.settings.items('$home.'))"), DEADLINE)
    root = owner.ask(f"node.jobs.add_workflow({SQUARES}).id")
    wait_for(lambda: other.ask("int(node.jobs.count())") == 1, DEADLINE)
    node = {"owner": owner, "other": other}[caller]
    assert node.ask(f"node.jobs.stop('{root}')")
    assert node.ask("int(node.jobs.count(state='STOPPED', everywhere=True))") == 3
    wait_for(lambda: owner.ask(f"len(list(node.jobs.parts('{root}')))") == 2, DEADLINE)
    for topic, handler in {"step.2": SQUARE, "step.3": SQUARE, "step.sum": ADD_UP}.items():
        node.do(f"node.consume('{topic}', {handler})")
    assert node.ask(f"node.jobs.retry('{root}').result(30)") == 13


def test_a_change_a_kill_and_a_search_by_tenant_pass_through_the_other_build(builds, owner, join):
    command = "job", "run", "hang", "--node", owner.endpoint, "--", "sh", "-c"
    with (
        Program(*command, "trap '' TERM; exec sleep 600", program=builds["other"].program),
        headrace.connect(join().endpoint, timeout=DEADLINE) as client,
    ):
        job = client.jobs.add("hang", delay="24h")
        assert (client.jobs.count(), client.jobs.count(tenant="thief")) == (1, 0)
        assert job.change(priority=9, run_now=True)
        wait_for(lambda: job.info().state == "ACTIVE", DEADLINE)
        assert job.stop(kill_after=0)
        wait_for(lambda: job.info().state == "STOPPED", DEADLINE)
        assert job.info().priority == 9
