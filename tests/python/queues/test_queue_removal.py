"""A queue is not removed while its waiting jobs depend on it for their order."""

from pathlib import Path
from typing import Any

import headrace
import pytest
from commands import at, reply_at_terminal, say
from travel_site import agree, misses
from waiting import wait_for

ORDERED, KEYED = {"type": "ordered"}, {"type": "keyed"}


@pytest.mark.parametrize(
    ("removed", "successor", "key", "loses_order"),
    [
        (ORDERED, {}, None, True),
        (ORDERED, KEYED, None, True),
        (ORDERED, ORDERED, None, False),
        (ORDERED | {"scope": "cluster"}, ORDERED, None, True),
        (KEYED, {}, None, True),
        (KEYED, KEYED, None, False),
        (KEYED, ORDERED, None, False),
        ({}, {}, "k", False),
        ({}, {"per_key": 2}, "k", True),
        ({}, {"per_key": 2}, None, False),
        ({"per_key": 2}, {}, "k", False),
    ],
)
def test_a_removal_is_refused_if_the_next_queue_keeps_less_order(
    node: headrace.Node,
    removed: dict[str, Any],
    successor: dict[str, Any],
    key: str | None,
    loses_order: bool,
) -> None:
    node.queues["next"].set(topics="work.>", **successor)
    queue = node.queues["work"]
    queue.set(topics="work.a", **removed)
    jobs = [node.jobs.add("work.a", key=key) for _ in range(2)]
    if loses_order:
        with pytest.raises(headrace.Invalid, match="2 waiting jobs would lose.*force"):
            queue.remove()
        assert jobs[0].info().queue == "work"
    queue.remove(force=loses_order)
    assert jobs[0].info().queue == "next"


def test_a_key_must_not_be_split_between_two_queues(node: headrace.Node) -> None:
    node.queues["other"].set(topics="*.b")
    node.queues["work"].set(topics="work.>")
    for topic in ("work.a", "work.b"):
        node.jobs.add(topic, key="k")
    with pytest.raises(headrace.Invalid, match="order"):
        node.queues["work"].remove()


def test_a_removal_does_not_start_suspended_jobs(node: headrace.Node) -> None:
    queue = node.queues["work"]
    queue.set(topics="work.>")
    queue.suspend()
    node.jobs.add("work.a")
    with pytest.raises(headrace.Invalid, match="1 waiting job would start.*force"):
        queue.remove()
    queue.resume()
    queue.remove()


def test_an_empty_queue_needs_no_force(node: headrace.Node) -> None:
    node.queues["work"].set(topics="work.>", type="ordered")
    node.jobs.add("work.a")
    node.queues["work"].purge()
    node.queues["work"].remove()


def test_the_command_asks_or_needs_yes(node: headrace.Node) -> None:
    node.queues["work"].set(topics="work.>", type="ordered")
    node.jobs.add("work.a", delay="1h")
    assert "--yes" in say(node, "queue remove work", code=2).stderr
    assert "queue remove work" in say(node, "settings remove $queue.work", code=2).stderr
    assert "order" in reply_at_terminal("n", "queue", "remove", "work", *at(node), code=1)
    assert "work" in list(node.queues)
    reply_at_terminal("y", "queue", "remove", "work", *at(node), code=0)
    assert "work" not in list(node.queues)


@pytest.mark.slow
def test_the_jobs_of_an_offline_owner_count_too(node: headrace.Node, tmp_path: Path) -> None:
    node.queues["work"].set(topics="work.>", type="ordered")
    with headrace.Node(name="away", data=tmp_path / "away", join=node.endpoint) as away:
        agree([node, away], "$queue.work")
        away.jobs.add("work.a")
    misses(node, "away")
    wait_for(lambda: any(owner.unfinished for owner in node.queues.info().away))
    with pytest.raises(headrace.Invalid, match="1 waiting job may lose"):
        node.queues["work"].remove()
