"""A burst of adds travels in shared calls, and each add keeps its own result and its place."""

import contextlib

import headrace
import pytest

DEADLINE = 60


@pytest.mark.parametrize("way", ["owner", "client", "guest", "client of a guest"])
def test_a_refused_add_does_not_fail_its_neighbours(tmp_path, way):
    with contextlib.ExitStack() as stack:
        adder = owner = stack.enter_context(headrace.Node(data=tmp_path))
        owner.queues["small"].set(topics=["small"], max_length=100)
        if "guest" in way:
            adder = stack.enter_context(headrace.Node(join=owner.endpoint))
        if "client" in way:
            adder = stack.enter_context(headrace.connect(adder.endpoint))
        adder.jobs.add("first", timeout=DEADLINE)

        adds = [adder.jobs.submit("small" if n % 2 else "free", {"n": n}) for n in range(2000)]

        errors = [add.exception(DEADLINE) for add in adds]
        accepted = [n for n in range(2000) if n % 2 == 0 or n < 200]
        assert [n for n, error in enumerate(errors) if error is None] == accepted
        assert all(isinstance(error, headrace.Full) for error in errors if error is not None)
        stored = owner.jobs.find(limit=10_000, timeout=DEADLINE)[1:]
        assert [job.id for job in stored] == [adds[n].result().id for n in accepted]
