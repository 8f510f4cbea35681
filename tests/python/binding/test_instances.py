"""Objects that Python makes without their constructor: an exception, and no crash."""

from __future__ import annotations

import copy
import pickle

import pytest

import headrace
from processes import run_script


def test_an_object_without_its_constructor_is_refused_whatever_is_done_with_it() -> None:
    # A program of its own: what is wrong here ends the interpreter.
    done = run_script("""
        import headrace._headrace as module

        def refused(use):
            try:
                use()
            except TypeError as error:
                return str(error)
            return None

        made = {}
        for name, kind in vars(module).items():
            if isinstance(kind, type) and not issubclass(kind, BaseException):
                assert refused(lambda: object.__new__(kind)), name
                if refused(lambda: kind.__new__(kind)) is None:
                    made[name] = kind.__new__(kind)
        expected = ["Ext", "Node", "_Interruptible", "_JobInbox", "_Service", "_StoreList", "_Wakeups"]
        assert sorted(made) == expected, made
        for name, one in made.items():
            complaint = f"{name}.__init__() has not been called"
            for member in sorted(set(vars(type(one))) - {"__init__", "__doc__", "__module__"}):
                if member.startswith("_pybind11"):
                    continue
                print(name, member, flush=True)
                value = [refused(lambda: getattr(one, member))]
                if value == [None] and callable(getattr(one, member)):
                    value = [refused(lambda: getattr(one, member)(*["t"] * n)) for n in range(8)]
                    value.append(refused(lambda: getattr(one, member)("t", print)))
                assert complaint in value or member in ("__enter__", "on", "consumer"), value
        print("over")
    """)
    assert done.returncode == 0 and done.stdout.endswith("over\n"), done.stdout + done.stderr


def test_a_constructor_that_uses_the_node_too_early_is_told_so() -> None:
    class Early(headrace.Node):
        def __init__(self) -> None:
            self.publish("t")

    with pytest.raises(TypeError, match=r"Node.__init__\(\) has not been called"):
        Early()


def test_a_node_is_neither_copied_nor_pickled(node: headrace.Node) -> None:
    for use in copy.copy, copy.deepcopy, pickle.dumps:
        for one in node, node.jobs, node.settings, node.members()[0]:
            with pytest.raises(TypeError):
                use(one)
