"""tools/scripts/packages.sh must install what a group needs, and must name what a system lacks."""

import fcntl
import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from waiting import wait_for

TOOLS = Path(__file__).resolve().parents[3] / "tools"
TABLE = """\
# A comment
cmake     scripts        3.25  -      CMake
libold    library        2.0   old.h  Old, for one thing
libany    library,tests  -     -      Any
browser   all            -     -      A browser
"""
# Each program reads a version from the file `installed/NAME` or `offered/NAME`.
APT = {
    "dpkg-query": 'cat "installed/$3" | sed "s/^/installed /"',
    "apt-cache": 'cat "offered/$2" 2>/dev/null | sed "s/^/  Candidate: /"',
    "apt-get": 'echo "$*" >>calls; eval "${THEN:-}"',
    "sudo": 'shift; exec "$@"',
}

pytestmark = pytest.mark.skipif(not shutil.which("dpkg"), reason="dpkg compares the versions")


@pytest.fixture
def provide(tmp_path):
    """Runs the script against programs that stand in for apt, and returns the result."""

    def write(name, text):
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def provide(installed, offered, **environment):
        write("cmake/debian_packages.txt", TABLE)
        for name in ("scripts/steps.sh", "scripts/packages.sh"):
            write(f"tools/{name}", (TOOLS / name).read_text())
        write("tools/setup", 'for file in steps packages; do . tools/scripts/$file.sh; done; "$@"')
        for name, text in APT.items():
            write(f"bin/{name}", f"#!/bin/sh\n{text}\n")
        for folder, versions in (("installed", installed), ("offered", offered)):
            for name, version in versions.items():
                write(f"{folder}/{name}", f"{version}\n")
        write("calls", "")
        path = f"{tmp_path}/bin:{os.environ['PATH']}"
        done = subprocess.run(
            ["bash", "tools/setup", "provide_packages", "scripts library"],
            cwd=tmp_path,
            env=os.environ | {"PATH": path, "HEADRACE_PACKAGES": "apt"} | environment,
            capture_output=True,
            text=True,
            check=False,
        )
        return done, (tmp_path / "calls").read_text().splitlines()

    return provide


def test_apt_is_not_called_if_the_packages_of_the_groups_are_there(provide):
    done, calls = provide({"cmake": "3.25.1-1", "libold": "2.0~dfsg-3", "libany": "0~1"}, {})
    assert (done.returncode, calls) == (0, [])


def test_missing_and_outdated_packages_are_installed(provide):
    done, calls = provide({"cmake": "3.31", "libold": "1.9"}, {"libold": "2.1", "libany": "1"})
    assert done.returncode == 0
    assert calls == ["update", "install -y --no-install-recommends libold libany"]


def test_an_older_system_is_told_all_that_it_lacks_and_nothing_is_installed(provide):
    done, calls = provide({"cmake": "3.22.1-1"}, {"cmake": "3.22.1-1", "libold": "4:1.9"})
    assert (done.returncode, calls) == (1, ["update"])
    assert done.stderr.splitlines()[1:4] == [
        "    cmake is too old: apt has 3.22.1-1, and Headrace needs 3.25 or later",
        "    libold is too old: apt has 1.9, and Headrace needs 2.0 or later",
        "    libany is not available",
    ]
    assert "HEADRACE_PACKAGES=own" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "lock"), [("update", "lists/lock"), ("install", "lock-frontend")]
)
def test_the_script_waits_while_another_program_holds_a_lock(provide, tmp_path, command, lock):
    """The real apt-get takes the lock. It has folders of its own, no sources and no packages."""
    (tmp_path / "lists/partial").mkdir(parents=True)
    (tmp_path / "status").touch()
    folders = ("Dir", "Dir::State", "Dir::Cache", "Dir::Etc", "Dir::Log")
    settings = "".join(f'{name} "{tmp_path}";\n' for name in folders)
    (tmp_path / "settings").write_text(f'{settings}Dir::State::status "{tmp_path}/status";\n')
    real = f"APT_CONFIG={tmp_path}/settings {shutil.which('apt-get')} $1"
    versions = {"cmake": "3.31", "libold": "2.1"}, {"libany": "1"}

    def is_waiting():
        return any("waiting for" in log.read_text() for log in tmp_path.glob("build/log/*"))

    with ThreadPoolExecutor() as pool, open(tmp_path / lock, "w") as held:
        fcntl.lockf(held, fcntl.LOCK_EX)
        running = pool.submit(provide, *versions, THEN=real, LANGUAGE="de")
        wait_for(lambda: is_waiting() or running.done())
    done, calls = running.result()
    assert done.returncode == 0, done.stderr
    assert [call.split()[0] for call in calls].count(command) >= 2


def test_another_failure_of_apt_is_not_repeated(provide):
    done, calls = provide({}, {}, THEN="echo 'E: No space left'; exit 100")
    assert (done.returncode, calls) == (1, ["update"])
    assert "No space left" in done.stderr


def test_own_packages_are_named_with_their_versions(provide):
    done, calls = provide({}, {}, HEADRACE_PACKAGES="own")
    assert (done.returncode, calls) == (0, [])
    assert [" ".join(line.split()) for line in done.stdout.splitlines()[1:]] == [
        "3.25 or later CMake",
        "2.0 or later Old, for one thing",
        "any version Any",
    ]


def test_a_missing_compiler_is_named(provide):
    done, _ = provide({}, {}, HEADRACE_PACKAGES="own", CXX="no-such-compiler")
    assert done.returncode == 1
    assert "no-such-compiler is not on the PATH" in done.stderr


def test_an_unknown_choice_of_packages_is_refused(provide):
    done, calls = provide({}, {}, HEADRACE_PACKAGES="dnf")
    assert (done.returncode, calls) == (1, [])
    assert "must be apt or own" in done.stderr
