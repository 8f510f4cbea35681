"""The Python reference is current, and has every public name of the imported package."""

import builtins
import collections.abc
import contextlib
import inspect
import re
import subprocess
import sys
import typing

import headrace
import pytest
from headrace import aio, django, outbox, testing
from page import ROOT

PAGE = (ROOT / "docs/reference/python.md").read_text()
SECTIONS = dict(re.findall(r"^#{3,4} `?([\w.]+)`?\n(.*?)(?=^#|\Z)", PAGE, re.M | re.S))
PUBLIC = {
    f"{module.__name__}.{name}": getattr(module, name)
    for module in (headrace, outbox, testing)
    for name in module.__all__
}
CLASSES = {title: value for title, value in PUBLIC.items() if isinstance(value, type)}


def is_awaited(method):
    return any(map(inspect.iscoroutinefunction, (method, getattr(method, "__wrapped__", None))))


def rows(text):
    return set(re.findall(r"^\| `(\w+)` \|", text, re.M))


def documented(title):
    """Returns the attributes in a class's section, and in those of the bases that it names."""
    section, prefix = SECTIONS[title], title.rpartition(".")[2] + "."
    names = rows(section) | {name.removeprefix(prefix) for name in SECTIONS}
    for line in re.findall(r"^Inherits from .*", section, re.M):
        for base in re.findall(r"\[`(\w+)[^`]*`\]\(", line):
            names |= documented(f"headrace.{base}")
    return names


def attributes(cls):
    """Returns the public attributes of a class, except those from Python's own classes."""
    own = [base for base in cls.__mro__ if base.__module__.startswith("headrace")]
    names = {name for base in own for name in [*vars(base), *inspect.get_annotations(base)]}
    return {name for name in names if not name.startswith("_")}


def test_the_page_is_current():
    generator = ROOT / "tools/reference/python_page.py"
    printed = subprocess.check_output([sys.executable, generator], text=True)
    assert printed == PAGE, "run python3 tools/reference/python_page.py > docs/reference/python.md"


def test_every_public_name_has_a_section():
    more = {f"{module.__name__}.{name}" for module in (aio, django) for name in module.__all__}
    assert (PUBLIC.keys() | more) - SECTIONS.keys() == set()


@pytest.mark.parametrize("name", sorted({*aio.__all__} - {"NodeOptions", "connect", "current_job"}))
def test_an_async_class_says_which_of_its_attributes_are_awaited(name):
    cls, section = getattr(aio, name), SECTIONS[f"headrace.aio.{name}"]

    def listed(start):
        lists = re.findall(rf"^{start}: (.*?)\.$", section, re.M | re.S)
        return set(re.findall(r"`(\w+)", "".join(lists)))

    awaited = listed("Awaited") | set(re.findall(r"^- `await (\w+)\(", section, re.M))
    others = listed("Not awaited") | set(re.findall(r"^- `(\w+)\(", section, re.M))
    assert awaited | others == attributes(cls)
    assert awaited == {one for one in attributes(cls) if is_awaited(getattr(cls, one, None))}


@pytest.mark.parametrize("title", CLASSES)
def test_every_attribute_of_a_class_is_there(title):
    assert attributes(CLASSES[title]) - documented(title) == set()


def test_every_attribute_that_a_constructor_sets_is_there():
    for title, cls in CLASSES.items():
        init = vars(cls).get("__init__")
        if inspect.isfunction(init) and init.__code__.co_filename.endswith(".py"):
            assigned = set(re.findall(r"self\.([a-z]\w*) = ", inspect.getsource(init)))
            assert assigned - documented(title) == set(), title


def test_every_type_in_a_signature_or_table_is_explained():
    signatures = re.findall(r"```python\n((?:def|async|class) .*?)```", PAGE, re.S)
    cells = re.findall(r"^\| `\w+` \| `(.*?)` \|", PAGE, re.M)
    source = re.sub(r'"[^"]*"', "", "\n".join(signatures + cells))
    standard = {*dir(builtins), *dir(typing), *dir(collections.abc), *dir(contextlib)}
    standard |= {"Buffer", "Future", "PathLike", "R_co", "Self", "Unpack", "UUID", "ZoneInfo"}
    standard |= {"MetaData", "Table"}  # Of SQLAlchemy.
    standard |= {"Span", "TracerProvider"}  # Of OpenTelemetry.
    explained = {title.rpartition(".")[2] for title in SECTIONS} | rows(PAGE)
    assert set(re.findall(r"\b_?[A-Z]\w+", source)) - standard - explained == set()
