"""help() and inspect.signature() show the texts of the stubs, and the signatures are true."""

from __future__ import annotations

import ast
import inspect
import pathlib
import pydoc
import re
import types
from inspect import Parameter

import headrace
import pytest
from headrace import outbox

PUBLIC = {name: getattr(module, name) for module in (headrace, outbox) for name in module.__all__}
CLASSES = {name: value for name, value in PUBLIC.items() if isinstance(value, type)}
MEMBERS = {
    f"{name}.{member}": getattr(cls, member)
    for name, cls in CLASSES.items()
    for member in vars(cls)
    if not member.startswith("_")
}
FUNCTIONS = {name: value for name, value in (PUBLIC | MEMBERS).items() if inspect.isroutine(value)}
# The stubs lack __repr__, and the binding does not name the arguments of the other two.
NOT_COMPARED = "__repr__", "__eq__", "__exit__"
PYBIND11_METHODS = {
    f"{name}.{member}": value
    for name, cls in CLASSES.items()
    for member, value in vars(cls).items()
    if type(value).__name__ == "instancemethod" and member not in NOT_COMPARED
    if member.startswith("__") or not member.startswith("_")
}


def stub_docstrings():
    """Yields the name and the docstring of each class and member that has one in the stubs."""
    for file in pathlib.Path(headrace.__file__).parent.glob("*.pyi"):
        for cls in ast.parse(file.read_text()).body:
            if isinstance(cls, ast.ClassDef) and not cls.name.startswith("_"):
                yield cls.name, ast.get_docstring(cls)
                for item in cls.body:
                    if isinstance(item, ast.FunctionDef) and ast.get_docstring(item):
                        yield f"{cls.name}.{item.name}", ast.get_docstring(item)


def shown(value):
    return pydoc.plain(pydoc.render_doc(value))


def test_the_docstrings_are_those_of_the_stubs():
    expected = dict(stub_docstrings())
    assert {name: (CLASSES | MEMBERS)[name].__doc__ for name in expected} == expected


def test_every_class_function_and_property_has_a_docstring():
    kinds = property, types.GetSetDescriptorType, types.MemberDescriptorType
    properties = {name: value for name, value in MEMBERS.items() if isinstance(value, kinds)}
    del properties["Evaluator.name"], properties["Evaluator.params"]  # plain attributes in slots
    everything = CLASSES | FUNCTIONS | properties
    assert [name for name, value in everything.items() if not value.__doc__] == []


@pytest.mark.parametrize("name", FUNCTIONS)
def test_a_function_has_a_signature_and_a_method_takes_self(name):
    parameters = list(inspect.signature(FUNCTIONS[name]).parameters)
    assert (parameters[:1] == ["self"]) == ("." in name)


def test_a_bound_method_has_the_same_signature_without_self(node):
    with node.subscribe("t") as events:
        node.publish("t")
        event = events.next(20)
    objects = [node, node.jobs, node.queues["q"], node.outbox, node.settings, events, event]
    for one in objects:
        for name, function in FUNCTIONS.items():
            cls, _, method = name.partition(".")
            if cls == type(one).__name__:
                unbound = list(inspect.signature(function).parameters.values())
                bound = getattr(one, method)
                assert list(inspect.signature(bound).parameters.values()) == unbound[1:], name
                assert bound.__doc__ == function.__doc__


def test_a_class_has_the_signature_of_its_constructor():
    for cls in headrace.Node, headrace.Ext:
        with_self = list(inspect.signature(cls.__init__).parameters.values())
        assert list(inspect.signature(cls).parameters.values()) == with_self[1:]
    assert str(inspect.signature(headrace.Ext)) == "(type, data)"


@pytest.mark.parametrize("module", [headrace, outbox], ids=lambda module: module.__name__)
def test_help_on_a_module_shows_every_public_name_with_its_text(module):
    text = shown(module)
    for name in module.__all__:
        if inspect.isclass(value := getattr(module, name)) or inspect.isroutine(value):
            assert f"{name}(" in text
            assert value.__doc__.splitlines()[0] in text
    assert module.__doc__.splitlines()[0] in text


def test_help_on_node_shows_signatures_and_texts_and_no_types_of_the_binding():
    text = shown(headrace.Node)
    # Python 3.13 and later give each parameter of a long signature its own line.
    assert "Node(*,name=None,data=None,listen=None,join=()," in "".join(
        text.replace("|", "").split()
    )
    assert "close(self, /, drain=5.0, *, hand_over=False, retire=False)\n" in text
    for name, value in MEMBERS.items():
        if name.startswith("Node."):
            assert value.__doc__.splitlines()[0] in text
    assert "self: headrace" not in shown(headrace)


def described(function):
    """Returns the name, kind and default of each parameter after self."""
    parameters = list(inspect.signature(function).parameters.values())[1:]
    return [
        # A caller cannot see the name of **options.
        ("" if each.kind is Parameter.VAR_KEYWORD else each.name, each.kind, each.default)
        for each in parameters
    ]


def accepted_by_pybind11(cls, method):
    """Returns a function with the parameters that pybind11 lists when it refuses a call."""
    instance = cls.__new__(cls) if method.__name__ == "__init__" else None
    with pytest.raises(TypeError) as refusal:
        method(instance, *[None] * 20)
    constructed, listed = re.search(r"1\. ([\w.]*)\((.*)\)", str(refusal.value)).groups()
    untyped = re.sub(r": [^,=]+", "", listed)
    return eval(f"lambda {'self, ' if constructed else ''}{untyped}: None")


@pytest.mark.parametrize("name", PYBIND11_METHODS)
def test_a_signature_is_what_pybind11_accepts(name):
    method = PYBIND11_METHODS[name]
    accepted = described(accepted_by_pybind11(CLASSES[name.partition(".")[0]], method))
    if name == "Node.relay":  # passes its keywords on
        assert [each[0] for each in accepted] == ["connect", ""]
        accepted = described(outbox.Relay)
    assert described(method) == accepted


def test_only_these_methods_are_written_without_pybind11():
    by_hand = {name for name, value in FUNCTIONS.items() if type(value) is type(str.join)}
    of_event = {"Event.json", "Event.reply", "Event.reply_later"}
    assert by_hand == {"Client.publish", "Node.publish", "Node.try_publish", *of_event}


@pytest.mark.parametrize("name", ["publish", "try_publish"])
def test_the_signature_of_publish_is_what_it_accepts(node, name):
    publish = getattr(node, name)
    signature = inspect.signature(publish)
    for count, parameter in enumerate(signature.parameters, 1):
        with pytest.raises(TypeError, match=f"multiple values for argument '{parameter}'"):
            publish(*[None] * count, **{parameter: None})
    with pytest.raises(TypeError, match=f"takes at most {count} arguments"):
        publish(*[None] * (count + 1))

    defaults = signature.bind("t")
    defaults.apply_defaults()
    with node.subscribe("t") as events:
        for arguments in ["t"], defaults.args:
            assert publish(*arguments).destinations == 1
            event = events.next(20)
            assert (event.params, event.payload, event.headers) == ({}, b"", {})
            assert not event.durable


def test_the_signatures_of_reply_are_what_it_accepts(node):
    def answer(event):
        bound = inspect.signature(event.reply).bind(**event.params)
        bound.apply_defaults()
        inspect.signature(event.reply_later).bind()
        event.reply_later()
        if event.topic == "t.by_name":
            event.reply(**bound.arguments)
        else:
            event.reply(*bound.args)

    node.register("t", answer)
    for topic in "t.by_name", "t.by_position":
        reply = node.request(topic, timeout=20)
        assert (reply.params, reply.payload) == ({}, b"")
        reply = node.request(topic, {"params": {"a": 1}, "payload": b"x"}, timeout=20)
        assert (reply.params, reply.payload) == ({"a": 1}, b"x")
