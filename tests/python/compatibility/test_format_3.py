"""A store with workflows opens whole. tests/golden/format3/make_data.py describes it."""

import headrace
import pytest
from frozen_work import (
    CENTURY,
    WORKFLOW_CHECKS,
)
from releases import ROOT, unpack


@pytest.fixture
def kept(tmp_path):
    data = unpack(ROOT / "tests/golden/format3/data.tar.gz", tmp_path) / "store"
    with headrace.Node(name="store", data=data, moved=True, keep_results=CENTURY) as node:
        yield node


@pytest.mark.parametrize("check", WORKFLOW_CHECKS)
def test_the_workflows_go_on(kept, check):
    check(kept)
