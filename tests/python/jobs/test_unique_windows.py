"""What a key with `unique_for` returns after its job has failed, or after its window."""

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


def test_only_a_success_keeps_the_key_unless_any_end_is_asked_for(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        first = add(node)
        assert add(node).id == first.id
        fail(node, first)
        second = add(node, unique_after="any")
        assert second.id != first.id
        fail(node, second)
        assert add(node).id == second.id
        with pytest.raises(headrace.Invalid, match="needs unique_for"):
            node.jobs.add("sweep", unique="u", unique_after="any")


def test_removing_a_succeeded_job_does_not_repeat_its_work(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        node.consume("sweep", lambda _: 7)
        first = add(node)
        first.result(DEADLINE)
        node.jobs.remove(state="succeeded")
        assert add(node).id == first.id
    with headrace.Node(data=tmp_path) as node:
        duplicate = add(node)
        assert (duplicate.id, duplicate.existed) == (first.id, True)
        with pytest.raises(headrace.NotFound):
            duplicate.result(DEADLINE)


def end_windows(node):
    """Returns once the windows of 50 ms that have begun so far are over."""
    clock = node.jobs.add("clock", expires=0.06, delay=0.05)
    first_that(lambda info: info.finished, clock.info)


@pytest.mark.parametrize("after", ["any", "success"])
def test_an_unfinished_job_holds_its_key_after_the_window_also_after_a_restart(tmp_path, after):
    with headrace.Node(data=tmp_path) as node:
        first = add(node, unique_for=0.05, unique_after=after)
        end_windows(node)
        assert add(node).id == first.id
    with headrace.Node(data=tmp_path) as node:
        assert add(node).id == first.id
        node.consume("sweep", lambda _: 7)
        node.jobs.handle(first.id).result(DEADLINE)
    with headrace.Node(data=tmp_path) as node:
        assert not add(node).existed


def test_the_key_of_a_finished_job_ends_with_the_window_also_after_a_restart(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        node.consume("sweep", lambda _: 7)
        add(node, unique_for=0.5).result(DEADLINE)
    with headrace.Node(data=tmp_path) as node:
        first_that(lambda job: not job.existed, lambda: add(node))


def test_a_retry_after_the_window_holds_the_key_until_it_has_finished(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        first = add(node, unique_for=0.05)
        fail(node, first)
        end_windows(node)
        copy = first.retry()
        assert add(node).id == copy.id
        node.consume("sweep", lambda _: 7)
        copy.result(DEADLINE)
        assert not add(node).existed
