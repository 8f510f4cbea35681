"""What a key with `unique_for` returns after its job has failed."""

import time

import headrace
import pytest
from processes import DEADLINE
from waiting import first_that


def add(node, **options):
    return node.jobs.add("sweep", unique="u", **{"unique_for": "7d"} | options)


def fail(node, job):
    node.jobs.stop(job.id)
    first_that(lambda info: info.finished, job.info)


@pytest.mark.parametrize("after", ["any", "success"])
def test_a_duplicate_add_returns_the_retried_copy_also_after_a_restart(tmp_path, after):
    with headrace.Node(data=tmp_path) as node:
        first = add(node, unique_after=after)
        fail(node, first)
        copy = first.retry()
        assert add(node).id == copy.id != first.id
        node.consume("sweep", lambda _: 7)
        assert copy.result(DEADLINE) == 7
    with headrace.Node(data=tmp_path) as node:
        assert add(node).result(DEADLINE) == 7


def test_only_a_success_keeps_the_key_on_request(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        first = add(node, unique_after="success")
        assert add(node).id == first.id
        fail(node, first)
        second = add(node)
        assert second.id != first.id
        fail(node, second)
        assert add(node, unique_after="success").id == second.id
        with pytest.raises(headrace.Invalid, match="needs unique_for"):
            node.jobs.add("sweep", unique="u", unique_after="success")


def test_a_retry_does_not_renew_a_window_that_has_ended(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        first = add(node, unique_for=0.05, unique_after="success")
        fail(node, first)
        time.sleep(0.1)
        assert first.retry().id != add(node).id
