"""Arrays and large batches beside release 0.5.0."""

import sys

import headrace
import pytest
from other_build import Elsewhere
from processes import DEADLINE, run_command
from releases import RELEASES

pytestmark = [pytest.mark.long, pytest.mark.released("0.5.0")]

OLD = RELEASES["0.5.0"]
READER = """
import sys, numpy, headrace
from headrace._values import Signature
def listed(value: list[float] = []): ...
def array(value: numpy.ndarray = None): ...
def untyped(value=None): ...
for function, plain in eval(sys.argv[1]):
    try:
        print(type(Signature(function).decode_by_name({"value": plain})["value"]).__name__)
    except headrace.Invalid:
        print("refused")
"""


def test_an_old_reader_never_takes_a_default_for_a_new_form():
    whole = {"dtype": "<f8", "data": bytes(8), "shape": [1]}
    placeholder, marked = {"dtype": "<f8", "offset": 0, "shape": [1]}, whole | {"$array": "ndarray"}
    cases = f"[(listed, {whole}), (array, {placeholder}), (array, {marked}), (untyped, {marked})]"
    done = run_command([sys.executable, "-c", READER, cases], env=OLD.environment)
    assert done.stdout.split() == ["refused", "refused", "ndarray", "dict"]


@pytest.mark.parametrize("is_connected", [False, True])
def test_an_old_node_refuses_a_large_batch_with_its_own_limit(tmp_path, is_connected):
    batch = [{"topic": "large", "payload": bytes(200_000)}] * 20
    with Elsewhere(OLD, {"data": str(tmp_path)}) as old, headrace.connect(old.endpoint) as client:
        if is_connected:
            client.members(DEADLINE)
        with pytest.raises(headrace.Invalid, match=r"release 0\.5 or older; its limit is 2 MiB"):
            client.jobs.add_many(batch)
        assert client.jobs.count() == 0
        with headrace.Node(join=old.endpoint) as between, headrace.connect(between.endpoint) as new:
            between.wait_ready(DEADLINE)
            assert len(new.jobs.add_many(batch)) == client.jobs.count() == 20


def test_an_old_node_takes_eight_tasks_whose_arguments_are_below_1_mib(tmp_path):
    with Elsewhere(OLD, {"data": str(tmp_path)}) as old:
        app = headrace.App("lab", node=old.endpoint)
        size = app.task(name="size")(lambda data: None)
        assert len(size.enqueue_many([(bytes(800_000),)] * 8)) == 8
        with pytest.raises(headrace.Invalid, match="eight jobs above 256 KiB"):
            size.enqueue_many([(bytes(800_000),)] * 9)
