"""Rows of the kind `workflow` that a program writes in SQL.

tests/unit/database has the malformed rows, the order and the repeats.
"""

import headrace
import pytest
from headrace import outbox
from outbox_support import add, examples
from processes import DEADLINE

(FRAMES,) = (block for block in examples("sql") if "'workflow'" in block)


def test_the_manuals_workflow_runs_its_root_last(db, node):
    db.sql(FRAMES)
    ((root,),) = db.sql("SELECT id FROM headrace_outbox")
    assert outbox.Relay(node, db.connect).once() == 1
    frames = []
    node.consume("encode", lambda job: list(frames))
    node.consume("render", lambda job: frames.append(job.params["frame"]))
    assert node.jobs.handle(root).result(DEADLINE) == [1, 2]


def test_a_workflow_without_room_waits_whole_and_holds_back_later_rows(db, node):
    node.queues["frames"].set(topics="render", max_length=2)
    in_the_way = node.jobs.add("render")
    db.sql(FRAMES)
    add(db.own, 1)
    with pytest.raises(headrace.Full, match="max_length"):
        outbox.Relay(node, db.connect).once()
    assert (db.states(), node.jobs.count()) == (["PENDING", "PENDING"], 1)
    node.jobs.stop(in_the_way.id)
    assert outbox.Relay(node, db.connect).once() == 2
    assert [job.topic for job in node.jobs.find()[1:]] == ["encode", "render", "render", "work"]


@pytest.mark.parametrize("waiting", [0, 1])
def test_a_workflow_that_can_never_fit_is_dead_and_holds_back_no_row(db, node, waiting):
    node.queues["frames"].set(topics="render", max_length=1)
    for _ in range(waiting):
        node.jobs.add("render")
    db.sql(FRAMES)
    add(db.own, 1)
    outbox.Relay(node, db.connect).once()
    ((state, error),) = db.sql("SELECT state, error FROM headrace_outbox")
    assert state == "DEAD"
    assert "2 parts in queue frames, whose max_length is 1" in error
    assert [job.topic for job in node.jobs.find()[waiting:]] == ["work"]
