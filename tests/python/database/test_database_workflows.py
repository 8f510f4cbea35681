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
    node.queues["frames"].set(topics="render", max_length=1)
    db.sql(FRAMES)
    add(db.own, 1)
    with pytest.raises(headrace.Full, match="max_length"):
        outbox.Relay(node, db.connect).once()
    assert (db.states(), node.jobs.find()) == (["PENDING", "PENDING"], [])
    node.queues["frames"].set(max_length=2)
    assert outbox.Relay(node, db.connect).once() == 2
    assert [job.topic for job in node.jobs.find()] == ["encode", "render", "render", "work"]
