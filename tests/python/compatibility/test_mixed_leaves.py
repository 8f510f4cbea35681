"""Today's leaves share a cluster with the stores and the workers of a release."""

import headrace
import pytest
from other_build import Elsewhere
from processes import DEADLINE, Daemon
from releases import RELEASES, since
from waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.released]


@pytest.mark.parametrize("release", ["0.3.0"])
def test_a_leaf_warns_of_a_released_store_and_runs_the_jobs_of_the_others(
    release, tmp_path, caplog
):
    program = RELEASES[release].program
    with (
        Daemon("--name", "old", "--data", tmp_path / "old", program=program) as old,
        headrace.Node(data=tmp_path / "new", join=old.endpoint) as new,
        headrace.Node(join=new.endpoint, leaf=True) as leaf,
        headrace.connect(old.endpoint) as client,
    ):
        leaf.consume("work", lambda job: "leaf")
        unserved = client.jobs.add("work")
        assert new.jobs.add("work").result(DEADLINE) == "leaf"
        wait_for(lambda: "which serves no leaves" in caplog.text, DEADLINE, lambda: caplog.text)
        assert "node old runs release 0.3" in caplog.text
        assert unserved.info().state == "QUEUED"


@pytest.mark.parametrize("release", since("0.3.0"))
def test_a_released_worker_runs_jobs_beside_a_leaf(release, tmp_path):
    with (
        headrace.Node(data=tmp_path) as store,
        headrace.Node(join=store.endpoint, leaf=True) as leaf,
        Elsewhere(RELEASES[release], {"join": store.endpoint}) as old,
    ):
        leaf.consume("work", lambda job: "leaf")
        old.do("node.consume('work', lambda job: 'old')")
        workers = set()

        def both_have_worked():
            jobs = store.jobs.add_many([{"topic": "work"}] * 20)
            workers.update(job.result(DEADLINE) for job in jobs)
            return workers == {"leaf", "old"}

        wait_for(both_have_worked, DEADLINE, lambda: f"another worker than {workers}")
        assert leaf.id not in old.ask("[member.id for member in node.members()]")
