"""What pip needs to build the package: the sdist, and a message that names missing packages."""

import re
import shutil
import subprocess
import sys
import sysconfig
import tarfile
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
on_debian = pytest.mark.skipif(not Path("/etc/debian_version").exists(), reason="needs Debian")


def files_in(folder):
    files = (path for path in folder.rglob("*") if path.is_file())
    return {str(path.relative_to(folder)) for path in files}


@pytest.mark.slow
def test_the_sdist_has_the_sources_and_nothing_else_from_the_checkout(tmp_path):
    checkout = tmp_path / "checkout"
    built = shutil.ignore_patterns("__pycache__", "*.so")
    tools = ["tools/bench", "tools/cli", "tools/console"]
    for folder in ["bindings/python", "cmake", "core", "nodes", *tools, "transport"]:
        shutil.copytree(ROOT / folder, checkout / folder, ignore=built)
    for file in [
        "CMakeLists.txt",
        "LICENSE",
        "README.md",
        "pyproject.toml",
        "tools/CMakeLists.txt",
    ]:
        shutil.copy(ROOT / file, checkout / file)
    sources = files_in(checkout)
    shutil.copy(ROOT / ".gitignore", checkout)
    for stray in [
        "admin.credential",
        "bindings/go/go.mod",
        "bindings/java/pom.xml",
        "bindings/node/package.json",
        "bindings/python/headrace/__pycache__/outbox.pyc",
        "bindings/python/headrace/_headrace.so",
        "build/python/CMakeCache.txt",
        "data/CURRENT",
        "tests/CMakeLists.txt",
    ]:
        (checkout / stray).parent.mkdir(parents=True, exist_ok=True)
        (checkout / stray).touch()

    script = "from scikit_build_core.build import build_sdist; build_sdist('..')"
    subprocess.run([sys.executable, "-c", script], cwd=checkout, check=True)

    (sdist,) = tmp_path.glob("headrace-*.tar.gz")
    with tarfile.open(sdist) as archive:
        assert {name.partition("/")[2] for name in archive.getnames()} == sources | {"PKG-INFO"}


def packages_asked_for(tmp_path, hidden, *options):
    """Configures as pip does, without the hidden headers. Returns the packages that CMake names."""
    system = tmp_path / "system"
    (system / "usr/include").mkdir(parents=True)
    for path in Path("/usr/include").iterdir():
        if path.name not in hidden:
            (system / "usr/include" / path.name).symlink_to(path)
    headers = Path(sysconfig.get_path("include"))
    if not (link := system / headers.relative_to("/")).exists():  # This Python is not Debian's.
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(headers)
    if "javascript" not in hidden:
        (system / "usr/share").symlink_to("/usr/share")
    command = ["cmake", "-G", "Ninja", "-S", ROOT, "-B", tmp_path / "build", "-DSKBUILD=2"]
    command += [f"-DPython_INCLUDE_DIR={sysconfig.get_path('include')}", *options]
    command += [f"-DCMAKE_FIND_ROOT_PATH={system}", "-DCMAKE_FIND_ROOT_PATH_MODE_INCLUDE=ONLY"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode != 0
    assert done.stderr.count("CMake Error") == 1, done.stderr
    (line,) = re.findall(r"^ +sudo apt-get install (.*)", done.stderr, re.M)
    return line.split()


@on_debian
def test_one_message_names_all_missing_packages_except_those_for_tests(tmp_path):
    hidden = ["zmq.hpp", "leveldb", "postgresql", "catch2", "javascript"]
    asked = packages_asked_for(tmp_path, hidden)
    assert asked == ["cppzmq-dev", "libleveldb-dev", "libjs-chart.js", "libpq-dev"]


@on_debian
def test_a_build_without_the_program_does_not_ask_for_its_packages(tmp_path):
    asked = packages_asked_for(tmp_path, ["nlohmann", "postgresql"], "-DHEADRACE_TOOLS=OFF")
    assert asked == ["nlohmann-json3-dev"]


@on_debian
def test_a_missing_compiler_is_in_the_same_message(tmp_path, monkeypatch):
    monkeypatch.delenv("CXX", raising=False)
    options = [f"-DCMAKE_MAKE_PROGRAM={shutil.which('ninja')}"]
    options += ["-DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=ONLY"]
    asked = packages_asked_for(tmp_path, ["sodium.h"], *options)
    assert asked == ["g++", "pkg-config", "libsodium-dev"]


@pytest.mark.slow
def test_the_program_that_tries_each_wheel_accepts_this_installation():
    command = [sys.executable, "-I", ROOT / "tools/packaging/try_package.py"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
