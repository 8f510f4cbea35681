"""Searches by tag stay right while a release and today's build take turns with one store."""

import headrace
import pytest
from other_build import Elsewhere
from releases import RELEASES
from waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.released("0.4.0")]

BATCH = [{"topic": "waits", "tags": [f"t{n % 3}"]} for n in range(300)]
SPLIT = "headrace.WorkflowSpec({'topic': 'sum'}, [headrace.WorkflowSpec({'topic': 'part'})])"


def test_the_tag_index_outlasts_the_changes_of_release_0_4(tmp_path):
    def has_index():
        return any(b"\x09G\0\0\0\0" in file.read_bytes() for file in tmp_path.glob("db/*.log"))

    with headrace.Node(data=tmp_path) as node:
        node.jobs.add_many(BATCH)
        roots = [node.jobs.add("split").id, node.jobs.add("split", id="7" * 32).id]
    with headrace.Node(data=tmp_path) as node:
        assert node.jobs.count(tag="t0") == 100
        wait_for(has_index)

    with Elsewhere(RELEASES["0.4.0"], {"data": str(tmp_path)}) as old:
        old.do("node.jobs.stop(tag='t1')")
        old.do(f"node.jobs.add_many({BATCH})")
        old.do(f"node.consume('split', lambda job: {SPLIT})")
        wait_for(lambda: old.ask("int(node.jobs.count(topic='part'))") == 2)
        old.do("node.close()")

    for _ in range(2):
        with headrace.Node(data=tmp_path) as node:
            assert node.jobs.count(tag="t0") == 200
            assert node.jobs.count(tag="t1", state="STOPPED") == 100
            for root in roots:
                jobs = node.jobs.find(tag=f"workflow:{root}")
                assert sorted(job.topic for job in jobs) == ["part", "split", "sum"]
