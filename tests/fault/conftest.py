"""The fixtures of the replica tests. The tests of a file share one set and its load."""

import contextlib

import pytest
from harness import seeded
from replica_harness import under_load


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    """Returns a function that gives the previous test's load, unless that test has failed."""
    with contextlib.ExitStack() as stack:
        load = None

        def get(title, new=False):
            nonlocal load
            if new or not load or not load.verified or load.cluster.spent:
                stack.close()
                load = stack.enter_context(under_load(tmp_path_factory.mktemp("set"), title))
            return load

        yield get


@pytest.fixture
def load(shared, request):
    load = shared(request.node.originalname)
    load.run()
    yield load
    if not load.verified:
        print(*(program.report() for program in load.cluster.programs.all), sep="\n")


@pytest.fixture
def cluster(load):
    return load.cluster


@pytest.fixture
def chance():
    return seeded()
