from __future__ import annotations

import ast
import importlib.metadata
import pathlib
import re
import subprocess
import sys

import headrace
import pytest
from processes import run_script
from scikit_build_core.settings.skbuild_read_settings import SettingsReader

ROOT = pathlib.Path(__file__).resolve().parents[3]


def test_the_version_is_the_one_that_cmake_states() -> None:
    lists = (ROOT / "CMakeLists.txt").read_text()
    stated = re.search(r"project\(headrace VERSION ([0-9.]+)", lists)
    assert stated is not None
    assert headrace.__version__ == stated.group(1)
    assert importlib.metadata.version("headrace") == stated.group(1)


def test_the_package_tells_type_checkers_that_it_is_typed() -> None:
    assert (pathlib.Path(headrace.__file__).parent / "py.typed").is_file()


def test_the_package_offers_all_that_its_stubs_name() -> None:
    stubs = pathlib.Path(headrace.__file__).parent.glob("*.pyi")
    items = [item for file in stubs for item in ast.parse(file.read_text()).body]
    classes = {item.name for item in items if isinstance(item, ast.ClassDef)}
    assert {name for name in classes if not name.startswith("_")} <= set(headrace.__all__)
    assert all(hasattr(headrace, name) for name in headrace.__all__)


def run_tool(*arguments: str, cwd: pathlib.Path) -> None:
    done = subprocess.run(
        [sys.executable, "-m", *arguments], cwd=cwd, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


# The stubs of the extension module are split into modules that exist only for type checkers.
# stubtest checks a class in the module that defines it, so each of these names gets an alias.
PARTS = "client|errors|events|jobs|outbox|records|replicas|settings|supervision"
STUBTEST = f"""
import sys
from headrace import _headrace
from mypy import stubtest
sys.modules.update((f"headrace._{{part}}", _headrace) for part in "{PARTS}".split("|"))
sys.exit(stubtest.main())
"""
# Each part lacks the names of the other parts. pybind11 has its own metaclass, and an __init__ that
# always raises. Only Python 3.12 and later show __buffer__. stubtest takes a Literal for a Union,
# and wants a mark on subclasses of int that Python 3.10 lacks. It cannot inspect headrace.django,
# which has no stubs, without Django's settings.
ALLOWED = rf"""
headrace\._(headrace|{PARTS})\.\w+
headrace\._({PARTS})\.(?!Ext|_JobInbox|_Service|_Wakeups)\w+\.__init__
(headrace\._jobs\.RunningJob\.__buffer__)?
(headrace\._events\.Loan\.__buffer__)?
(headrace\._reports\.Tally)?
headrace\._types\.\w+
headrace\.testing\._client\.IsolatedNode
headrace\._worker\.leaves\.LeafNode
headrace\.django\..*
"""


@pytest.mark.slow
@pytest.mark.timeout(900)  # A type checker gets a tenth of a core beside the other tests.
def test_the_stubs_are_what_the_module_is(tmp_path: pathlib.Path) -> None:
    (tmp_path / "allowed").write_text(ALLOWED)
    (tmp_path / "run_stubtest.py").write_text(STUBTEST)
    run_tool("run_stubtest", "headrace", "--concise", "--allowlist", "allowed", cwd=tmp_path)


@pytest.mark.slow
@pytest.mark.timeout(900)  # A type checker gets a tenth of a core beside the other tests.
def test_the_package_passes_a_strict_type_check(tmp_path: pathlib.Path) -> None:
    run_tool("mypy", "--strict", "--cache-dir", str(tmp_path), "-p", "headrace", cwd=tmp_path)


def test_the_package_brings_the_program() -> None:
    program = pathlib.Path(sys.executable).parent / "headrace"
    done = subprocess.run([program, "--version"], capture_output=True, text=True, check=True)
    assert done.stdout == f"headrace {headrace.__version__}\n"


def test_a_package_has_the_program_whatever_the_last_build_left_out() -> None:
    def tools(config: dict[str, str | list[str]]) -> str:
        project = ROOT / "pyproject.toml"
        return str(SettingsReader.from_file(project, config).settings.cmake.define["HEADRACE_TOOLS"])

    assert tools({}) == "ON"
    assert tools({"cmake.define.HEADRACE_TOOLS": "OFF"}) == "OFF"


def test_a_sub_interpreter_is_told_that_it_cannot_import_headrace() -> None:
    done = run_script(
        """
        try:
            import _xxsubinterpreters as interpreters
            like_mod_wsgi = interpreters.create(isolated=False)
        except ImportError:
            import _interpreters as interpreters
            like_mod_wsgi = interpreters.create("legacy")
        import headrace  # here it works
        interpreters.run_string(like_mod_wsgi, '''
        try:
            import headrace
        except ImportError as error:
            print(error, flush=True)
        '''.replace("        ", ""))
        """,
        timeout=20,
    )
    assert done.returncode == 0, done.stderr
    assert "sub-interpreter" in done.stdout
