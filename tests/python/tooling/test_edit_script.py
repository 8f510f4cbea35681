"""tools/edit in a small project that has the real scripts and the real rules for units."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
FILES = {
    "CMakeLists.txt": """
cmake_minimum_required(VERSION 3.25)
project(small CXX)
set(PROJECT_IS_TOP_LEVEL OFF)  # Saves the time for the precompiled headers.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
include(cmake/parts.cmake)
add_executable(test_unit_small core/main.cc core/wanted.cc)
headrace_groups(test_unit_small)
""",
    "core/main.cc": "int wanted(); int main(int count, char**) { return count - 1 != wanted(); }",
    "core/wanted.cc": "int wanted() { return 0; }",
    "cmake/debian_packages.txt": "",
}


@pytest.fixture
def edit(tmp_path):
    copied = ["cmake/parts.cmake", "CMakePresets.json"]
    copied += [f"tools/{name}" for name in ("edit", "setup")]
    for folder in ("cmake", "core", "tools", "build"):
        (tmp_path / folder).mkdir()
    shutil.copytree(ROOT / "tools/scripts", tmp_path / "tools/scripts")
    for name in copied:
        shutil.copy(ROOT / name, tmp_path / name)
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    (tmp_path / "build/venv").symlink_to(sys.prefix)
    with open(tmp_path / "tools/setup", "a") as setup:
        setup.write("setup_venv() { :; }\n")  # The environment belongs to the running tests.

    def edit(*words, code=0):
        env = os.environ | {"CMAKE_CXX_COMPILER_LAUNCHER": ""}
        options = {"cwd": tmp_path / "core", "env": env, "capture_output": True, "text": True}
        done = subprocess.run([tmp_path / "tools/edit", *words], check=False, **options)
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    return edit


def test_a_second_edit_compiles_only_its_file_until_that_file_is_forgotten(edit, tmp_path):
    assert "unity_main" in edit("wanted.cc", "unit_small")
    (tmp_path / "core/wanted.cc").write_text("int wanted() { return 1; }")
    output = edit("unit_small", code=1)
    assert "wanted.cc.o" in output and "unity_main" not in output
    assert "Building" not in edit("wanted.cc", "unit_small", "--", "one argument")
    assert "unity_main" in edit("--forget", "unit_small", "--", "one argument")


@pytest.mark.parametrize(
    ("word", "message"),
    [("gone.cc", "no file gone.cc"), ("a/b.py::c", "no file a/b.py"), ("-k", "after --")],
)
def test_a_wrong_argument_is_refused_before_the_build(edit, word, message):
    output = edit(word, code=1)
    assert message in output and "configure" not in output


PACKAGE_RULES = """
cmake_minimum_required(VERSION 3.25)
project(small NONE)
add_custom_target(_headrace COMMAND mkdir -p bindings/python
                            COMMAND touch bindings/python/_headrace.so)
add_custom_target(installed_files COMMAND mkdir -p bin COMMAND echo rebuilt > bin/headrace)
"""


def test_a_python_test_runs_with_the_rebuilt_package(edit, tmp_path):
    venv = tmp_path / "build/venv"
    venv.unlink()  # The script must not replace the package of the running tests.
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", venv], check=True)
    (packages,) = venv.glob("lib/*/site-packages")
    for name, text in {
        "CMakeLists.txt": PACKAGE_RULES,
        "bindings/python/headrace/new.py": "",
        "bindings/python/pytest_headrace/plugin.py": "",
        "tests/python/test_a.py": "",
        "tests/python/run": '#!/bin/sh\necho "pytest $* with $HEADRACE_BIN"; exit 5',
        packages / "pybind11.py": "",
        packages / "headrace/deleted.py": "",
        venv / "bin/headrace": "old",
        venv / "headrace-package": "the stamp of tools/setup",
    }.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    output = edit("../tests/python/test_a.py::test_b", "--", "-x", code=5)
    assert f"pytest tests/python/test_a.py::test_b -x with {tmp_path}/build/edit/bin" in output
    installed = {file.name for file in packages.glob("*headrace/*")}
    assert installed == {"new.py", "_headrace.so", "plugin.py"}
    assert (venv / "bin/headrace").read_text() == "rebuilt\n"
    assert not (venv / "headrace-package").exists()
