"""wheel_licenses.py finds the licence of each library of a small build, or fails."""

import hashlib
import json
import subprocess
import sys
from pathlib import Path

import pytest
from processes import run_command

pytestmark = pytest.mark.ci  # The licences come from Debian's packages.

PROGRAM = Path(__file__).resolve().parents[3] / "tools/packaging/wheel_licenses.py"
NINJA_FILE = """
rule compile
  command = c++ -MD -MF $out.d -E $in -o $out
  depfile = $out.d
  deps = gcc
build python_package: compile main.cc
"""


def add_licenses(folder, library, header, *prefix):
    """Runs the program for a wheel with this library, and a build that has read this header."""
    (folder / "wheel/x-1.dist-info").mkdir(parents=True)
    (folder / "wheel/x.libs").mkdir()
    (folder / "wheel/x.libs" / library).touch()
    (folder / "build").mkdir()
    (folder / "build/build.ninja").write_text(NINJA_FILE)
    (folder / "build/main.cc").write_text(f"#include <{header}>\n")
    run_command(["ninja", "-C", folder / "build"])
    command = [sys.executable, PROGRAM, folder / "wheel", folder / "build", *prefix]
    return run_command(command, code=None)


@pytest.fixture(scope="module")
def libzmq():
    """The name that auditwheel gives to its copy of ZeroMQ."""
    found = subprocess.check_output(["c++", "-print-file-name=libzmq.so"], text=True)
    path = Path(found.strip()).resolve()
    return path.name.replace(".", f"-{hashlib.sha256(path.read_bytes()).hexdigest()[:8]}.", 1)


def test_shared_and_header_only_libraries_get_their_licences(tmp_path, libzmq):
    done = add_licenses(tmp_path, libzmq, "tl/expected.hpp")
    assert done.returncode == 0, done.stderr
    licenses = tmp_path / "wheel/x-1.dist-info/licenses/third-party"
    version = run_command(["dpkg-query", "-Wf", "${source:Version}", "libzmq5"]).stdout
    entry = f"libzmq5 {version} (source package zeromq3={version})\n    shared library: {libzmq}\n"
    assert entry in (licenses / "README.txt").read_text()
    for package in ("libzmq5", "libexpected-dev"):
        original = Path("/usr/share/doc", package, "copyright")
        assert (licenses / package / "copyright").read_bytes() == original.read_bytes()
    assert "LESSER GENERAL PUBLIC LICENSE" in (licenses / "common-licenses/LGPL-3").read_text()


def test_a_library_that_differs_from_the_packaged_one_is_refused(tmp_path, libzmq):
    other = "libzmq-00000000." + libzmq.partition(".")[2]
    done = add_licenses(tmp_path, other, "stddef.h")
    assert done.returncode == 1
    assert f"found no licence for {other}" in done.stderr


@pytest.mark.parametrize("has_notice", [True, False])
def test_a_conda_package_needs_a_notice(tmp_path, has_notice):
    prefix, notices = tmp_path / "prefix", tmp_path / "info/licenses/doc"
    (prefix / "conda-meta").mkdir(parents=True)
    notices.mkdir(parents=True)
    if has_notice:
        (notices / "COPYING").write_text("the terms")
    record = {"name": "y", "version": "2", "build": "h0", "license": "MIT"}
    record |= {"files": ["liby.so.2", "y.h"], "extracted_package_dir": str(tmp_path)}
    (prefix / "conda-meta/y.json").write_text(json.dumps(record))
    for name in record["files"]:
        (prefix / name).touch()
    library = f"liby-{hashlib.sha256().hexdigest()[:8]}.so.2"
    done = add_licenses(tmp_path, library, prefix / "y.h", prefix)
    if has_notice:
        licenses = tmp_path / "wheel/x-1.dist-info/licenses/third-party"
        entry = f"y 2 (conda-forge, build h0, MIT)\n    shared library: {library}\n    compiled in"
        assert entry in (licenses / "README.txt").read_text()
        assert (licenses / "y/COPYING").read_text() == "the terms"
    else:
        assert done.returncode == 1
        assert "found no licence for y" in done.stderr


def test_a_header_from_no_package_is_refused(tmp_path, libzmq):
    header = tmp_path / "stray.h"
    header.touch()
    done = add_licenses(tmp_path, libzmq, header)
    assert done.returncode == 1
    assert f"found no licence for {header}" in done.stderr
