"""What release 0.5.0 added works between the nodes of a release and today's nodes, each way."""

import contextlib

import headrace
import pytest
from gateways import Gateway, add_token
from other_build import Elsewhere
from processes import DEADLINE
from releases import RELEASES, TODAY, since
from waiting import wait_for

pytestmark = [
    pytest.mark.long,
    pytest.mark.released,
    pytest.mark.parametrize("release", since("0.5.0")),
    pytest.mark.parametrize("older", ["owner", "other"]),
]

CANCEL = "lambda job: exec('raise headrace.Cancel(\"broken\")')"
FACTS = "node.metrics()['headrace_workflow_facts'].value"


def workflow(*topics, on_failure="fail", **root):
    """The expression for a workflow with one part for each topic."""
    parts = ", ".join(f"headrace.WorkflowSpec({{'topic': '{topic}'}})" for topic in topics)
    return f"headrace.WorkflowSpec({root | {'topic': 'sum'}}, [{parts}], on_failure='{on_failure}')"


def wait_for_states(node, root, **wanted):
    def states():
        counts = node.ask(f"dict(node.jobs.handle('{root}').workflow_counts())")
        return {state: count for state, count in counts.items() if count}

    wait_for(lambda: states() == wanted, DEADLINE, states)


@pytest.fixture
def builds(release, older):
    return {"owner": TODAY, "other": TODAY, older: RELEASES[release]}


@pytest.fixture
def start(builds, tmp_path):
    """Starts the store `owner` or `other`. A store that starts again keeps its data."""
    with contextlib.ExitStack() as stack:

        def start(name, build=None, **options):
            options = {"name": name, "data": str(tmp_path / name)} | options
            return stack.enter_context(Elsewhere(build or builds[name], options))

        yield start


@pytest.fixture
def owner(start):
    return start("owner")


@pytest.fixture
def other(start, owner):
    """The home of the jobs with the topic `far`."""
    other = start("other", join=[owner.endpoint])
    other.do("node.queues['far'].set(topics='far', scope='cluster')")
    wait_for(lambda: owner.ask("len(node.settings.items('$home.'))"), DEADLINE)
    return other


def test_a_stored_stop_reaches_an_owner_that_was_offline(start, owner, other):
    root = owner.ask(f"node.jobs.add_workflow({workflow('far', 'far')}).id")
    wait_for(lambda: other.ask("int(node.jobs.count())") == 2, DEADLINE)
    other.do("node.close()")
    away = owner.ask(f"[one.name for one in node.jobs.stop(tag='workflow:{root}').away]")
    assert (away, owner.ask(FACTS)) == (["other"], 1)
    back = start("other", join=[owner.endpoint])
    wait_for_states(back, root, STOPPED=3)
    wait_for(lambda: owner.ask(FACTS) + back.ask(FACTS) == 0, DEADLINE)


def test_a_failed_part_and_a_deadline_stop_the_parts_at_the_other_build(owner, other):
    root = owner.ask(f"node.jobs.add_workflow({workflow('far', 'near', on_failure='stop')}).id")
    wait_for(lambda: other.ask("int(node.jobs.count())") == 1, DEADLINE)
    other.do(f"(failing := node.consume('near', {CANCEL}))")
    wait_for_states(other, root, ERROR=2, STOPPED=1)
    other.do("failing.stop()")
    other.do("node.consume('*', lambda job: 7)")
    assert other.ask(f"node.jobs.handle('{root}').retry().result(30)") == 7
    assert owner.ask(f"node.jobs.handle('{root}').latest().info().state") == "SUCCEEDED"

    other.do("node.queues['far'].suspend()")
    late = owner.ask(f"node.jobs.add_workflow({workflow('far', deadline=2)}).id")
    wait_for_states(owner, late, STOPPED=2)


def test_a_job_holds_its_key_until_the_workflow_from_the_other_build_is_done(owner, other):
    other.do(f"node.consume('account', lambda job: {workflow('far')} if job.params else 'plain')")
    owner.do("(first := node.jobs.add('account', {'split': 1}, key='ada', key_until='done'))")
    owner.do("(second := node.jobs.add('account', key='ada'))")
    wait_for(lambda: other.ask("int(node.jobs.count(topic='far'))"), DEADLINE)
    assert owner.ask("node.jobs.add('account', key='alan').result(30)") == "plain"
    assert owner.ask("second.info().state") == "QUEUED"
    other.do("node.consume(['far', 'sum'], lambda job: {'z': 1, 'a': 2})")
    assert owner.ask("second.result(30), list(first.result(30))") == ("plain", ["z", "a"])


def test_the_builds_take_turns_with_the_tag_index(builds, start, tmp_path):
    def indexed():
        return any(b"\x09G\0\0\0\0" in log.read_bytes() for log in tmp_path.glob("owner/db/*.log"))

    for turn, name in enumerate(["owner", "owner", "other", "other", "owner"]):
        node = start("owner", builds[name])
        assert node.ask("[int(node.jobs.count(tag=f't{n}')) for n in range(3)]") == [100 * turn] * 3
        if turn == 1:
            wait_for(indexed, DEADLINE)
        node.do("node.jobs.add_many({'topic': 'a', 'tags': [f't{n % 3}']} for n in range(300))")
        node.do("node.close()")


def test_a_client_names_an_evaluator_of_the_other_build(owner, other):
    other.do("node.offer_evaluator('above', lambda event, limit: event.params['n'] > limit)")
    above = headrace.Evaluator("above", limit=40)
    with (
        headrace.connect(owner.endpoint) as client,
        client.subscribe("heat", evaluate=above) as hot,
    ):
        other.do("node.wait_listener('heat', 30)")
        assert other.ask("[node.publish('heat', {'n': n}).destinations for n in (20, 50)]") == [
            0,
            1,
        ]
        assert hot.next(DEADLINE).params == {"n": 50}


def test_the_gateways_of_both_builds_share_tokens_and_idempotency_keys(builds, owner, tmp_path):
    tokens = tmp_path / "tokens.toml"
    secret = add_token(tokens, "shop")
    with (
        Gateway(tokens, owner.endpoint, program=builds["owner"].program) as near,
        Gateway(tokens, owner.endpoint, program=builds["other"].program) as far,
    ):
        request = {"body": {"topic": "label"}, "headers": {"Idempotency-Key": "label-17"}}
        first, again = (one.caller(secret).call("/v1/jobs", **request) for one in (near, far))
        assert (again["id"], owner.ask("int(node.jobs.count())")) == (first["id"], 1)
        worker = far.caller(secret)
        with worker.work("label") as stream:
            worker.report(stream.next(), outcome="succeeded", result="printed")
        assert near.caller(secret).job(first["id"], wait=60)["result"] == "printed"
