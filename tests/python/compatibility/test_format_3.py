"""A store with workflows opens whole. tests/golden/format3/make_data.py describes it."""

import headrace
import pytest
from headrace import JobParts
from processes import DEADLINE
from releases import ROOT, unpack
from waiting import wait_for

CENTURY = 100 * 365 * 86400
WAITING, FAILED, RETRIED, RETURNED, READY, DONE = (f"a{number}" * 16 for number in range(1, 7))


@pytest.fixture
def kept(tmp_path):
    data = unpack(ROOT / "tests/golden/format3/data.tar.gz", tmp_path) / "store"
    with headrace.Node(name="store", data=data, moved=True, keep_results=CENTURY) as node:
        yield node


def start_workers(node):
    for topic in ("later", "drill"):
        node.consume(topic, lambda job: job.params["value"])
    node.consume("collect", lambda job: [part.error or part.result for part in job.parts()])


def check_parents_and_outcomes(kept):
    infos = {id: kept.jobs.get(id) for id in (WAITING, FAILED, RETRIED, RETURNED, READY, DONE)}
    assert {id: (info.state, info.parts) for id, info in infos.items()} == {
        WAITING: ("DELAYED", JobParts(total=4, succeeded=2, unsuccessful=1)),
        FAILED: ("ERROR", JobParts(total=2, succeeded=1, unsuccessful=1)),
        RETRIED: ("DELAYED", JobParts(total=2, succeeded=0, unsuccessful=0)),
        RETURNED: ("DELAYED", JobParts(total=1, succeeded=0, unsuccessful=0)),
        READY: ("QUEUED", JobParts(total=1, succeeded=1, unsuccessful=0)),
        DONE: ("SUCCEEDED", JobParts(total=2, succeeded=2, unsuccessful=0)),
    }
    assert infos[DONE].result == 7
    assert [(part.index, part.result, part.error) for part in kept.jobs.parts(WAITING)] == [
        (0, 1, ""),
        (1, "x" * 1000, ""),
        (3, None, "the drill is blunt"),
    ]
    (retried,) = kept.jobs.parts(RETRIED)
    copy = kept.jobs.get(retried.retried_as)
    assert (copy.state, copy.retry_of, copy.parent) == ("QUEUED", retried.id, RETRIED)
    assert kept.jobs.count(tag=f"workflow:{WAITING}") == 6


def check_waiting_workflows_finish(kept):
    start_workers(kept)
    results = [kept.jobs.handle(id).result(DEADLINE) for id in (WAITING, RETRIED, RETURNED, READY)]
    assert results == [[1, "x" * 1000, [2], "the drill is blunt"], [None, 5], [4], [6]]
    # The error handler of the returned workflow is discarded, and that of the failed one is left.
    wait_for(lambda: [job.state for job in kept.jobs.find(topic="alarm")] == ["QUEUED"], DEADLINE)


def check_error_handler_and_retry(kept):
    alarms = []
    kept.consume("alarm", lambda job: alarms.extend(part.id for part in job.parts()))
    assert wait_for(lambda: alarms, DEADLINE) == [FAILED]
    start_workers(kept)  # Nobody consumes `echo`, so that part cannot run again.
    assert kept.jobs.retry(FAILED).result(DEADLINE) == [3, None]


# The stores of release 0.4.0 have the same workflows, and pass these checks in this order.
WORKFLOW_CHECKS = (
    check_parents_and_outcomes,
    check_waiting_workflows_finish,
    check_error_handler_and_retry,
)


@pytest.mark.parametrize("check", WORKFLOW_CHECKS)
def test_the_workflows_go_on(kept, check):
    check(kept)
